// The version of this release. The root CMakeLists.txt reads it from here.
#pragma once

#include <string_view>

namespace rmq {

inline constexpr std::string_view kVersion = "0.5.0";

}  // namespace rmq
