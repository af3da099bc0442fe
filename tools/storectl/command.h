// The command line of storectl.
#pragma once

#include <span>
#include <string>

namespace rmq::storectl {

inline constexpr int kClean = 0;
inline constexpr int kFound = 1;
inline constexpr int kUsage = 2;

// Runs `storectl` with these arguments, but for those of import/import_command.h and
// reset_command.h. What it prints is appended to `out` and `err`. Returns the exit code. Reads
// files, and writes none.
int RunCommand(std::span<const std::string> arguments, std::string& out, std::string& err);

}  // namespace rmq::storectl
