// The files that an operator writes for the Console: users, clusters, masks.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "runtime/runtime.h"

namespace rmq::console {

// In UTF-8, however an editor has saved it. Fails as ReadWholeFile does, also above 1 MiB.
Result<std::string> ReadSavedText(Context& ctx, runtime::FileSystem& files,
                                  const std::string& path);

// Calls `take` for each line that has more than space and a `#` comment, without these. It returns
// why the line is wrong, or "". kInvalidArgument names the file, and that line.
Result<void> ForEachSavedLine(Context& ctx, runtime::FileSystem& files, const std::string& path,
                              const std::function<std::string(std::string_view line)>& take);

std::string_view WithoutSpace(std::string_view text);

}  // namespace rmq::console
