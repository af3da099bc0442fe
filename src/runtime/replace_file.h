// Small files that are replaced whole: configuration and offsets. After a crash or a power cut at
// any point a reader finds the old or the new contents, never a mixture and never nothing
// (invariant I14, museum M07).
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "base/unique_function.h"
#include "runtime/file_system.h"
#include "runtime/log.h"

namespace rmq::runtime {

enum class OldFile {
  kBecomesBackup,  // name.bak, as Apache RocketMQ keeps it: for readers that use LoadReplacedFile
  kGoes,           // there is a file called `name` at any time
};

// Writes name.tmp, syncs it, renames it into place and syncs the directory. Durable when it
// returns, and as private as the old file before it holds anything. One caller at a time for each
// name.
Result<void> ReplaceFile(Context& ctx, Directory& directory, std::string_view name,
                         std::string_view contents, OldFile old = OldFile::kBecomesBackup);

// The first two steps of ReplaceFile, for several files that share one sync of the directory. The
// replacement is as private as the file `model`.
Result<void> WriteReplacement(Context& ctx, Directory& directory, std::string_view name,
                              std::string_view contents, std::string_view model);
Result<void> RenameReplacement(Context& ctx, Directory& directory, std::string_view name,
                               OldFile old);

// Replaces a text in which `#` begins a comment and the last word counts, as in a .properties file.
// One that can't be replaced, since a container has it mounted by itself, keeps what it holds and
// gets `lines` at its end, which say what has changed. After a power cut that text lacks all of
// them or some, and can be read.
Result<void> ReplaceOrAppend(Context& ctx, Directory& directory, std::string_view name,
                             std::string_view contents, std::string_view lines);

// Reads `name` and gives it to `parse`; if it is missing, or `parse` refuses it, does the same with
// name.bak, and warns of it; what was refused is called name.damaged then. Returns which file was
// taken, or "" when neither exists. When files exist but all are refused: the first refusal, naming
// the file.
Result<std::string> LoadReplacedFile(Context& ctx, Log& log, Directory& directory,
                                     std::string_view name,
                                     UniqueFunction<Result<void>(std::string_view)> parse);

// kCorruption above `max_bytes`. After any other error the file may be intact.
Result<std::string> ReadWholeFile(Context& ctx, Directory& directory, std::string_view name,
                                  uint64_t max_bytes = 256 * 1024 * 1024);
// The same by its path, absolute or below the current directory.
Result<std::string> ReadWholeFile(Context& ctx, FileSystem& files, std::string_view path,
                                  uint64_t max_bytes = 256 * 1024 * 1024);

}  // namespace rmq::runtime
