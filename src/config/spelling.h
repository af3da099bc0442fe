// How far a name in a file is from the name of a key.
#pragma once

#include <cstddef>
#include <string_view>

namespace rmq::config {

// The letters that have to be added, removed or replaced to make `name` into `key`. Case, dashes,
// underscores and dots do not count. A name with its halves swapped ("enableAcl") is one away.
size_t SpellingDistance(std::string_view name, std::string_view key);

}  // namespace rmq::config
