// The files that an operator writes for the Console: users, clusters, masks.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "runtime/runtime.h"

namespace rmq::console {

// The text of a file in UTF-8, without byte order marks and with "\n" for each kind of line end.
std::string NormalizedText(std::string_view bytes);

// A file's NormalizedText. Fails as ReadWholeFile does, also above 1 MiB.
Result<std::string> ReadSavedText(Context& ctx, runtime::FileSystem& files,
                                  const std::string& path);

// Where a `#` begins a comment.
enum class Comments : uint8_t { kAnywhere, kAtLineBegin };

// Calls `take` for each line that has more than space and a comment, without these. It returns
// why the line is wrong, or "". kInvalidArgument names the file, and that line.
Result<void> ForEachSavedLine(Context& ctx, runtime::FileSystem& files, const std::string& path,
                              const std::function<std::string(std::string_view line)>& take,
                              Comments comments = Comments::kAnywhere);

}  // namespace rmq::console
