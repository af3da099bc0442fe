// The command line of `storectl import`, and what it prints.
#pragma once

#include <span>
#include <string>

#include "base/result.h"
#include "storectl/import/import.h"

namespace rmq::storectl {

// `words` follow "import". The result has no `progress`. kInvalidArgument names what is wrong.
Result<ImportOptions> ParseImportCommand(std::span<const std::string> words);

std::string DescribeImport(const ImportOptions& options, const ImportReport& report);

// Runs the import on real files. Prints its progress and errors on stderr, and the report on
// stdout. Returns the exit code.
int RunImportCommand(std::span<const std::string> words);

}  // namespace rmq::storectl
