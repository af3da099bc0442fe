// The commands `storectl reset-replica` and `storectl reset-identity` (STORECTL-21 to 23).
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace rmq::storectl {

[[nodiscard]] bool IsResetCommand(std::string_view word);

// Runs the command on real files. What it prints is appended to `out` and `err`. Returns the exit
// code. REQUIRES: IsResetCommand holds for the first of `words`.
int RunResetCommand(std::span<const std::string> words, std::string& out, std::string& err);

}  // namespace rmq::storectl
