// `storectl import` makes this empty file in a store's root first, and removes it last. No broker
// starts on a store that has it (STORECTL-19).
#pragma once

#include <string_view>

namespace rmq::store {

inline constexpr std::string_view kUnfinishedImportFile = "unfinished-import";

}  // namespace rmq::store
