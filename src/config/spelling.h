// How far a name in a file is from the name of a key.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace rmq::config {

// A longer name is no misspelling of any key; comparing it would only take time.
inline constexpr size_t kLongestKeyName = 128;
// A name within this distance of a critical key was meant to be that key (CONFIG-10).
inline constexpr size_t kMostSpellingMistakes = 2;

// In lower case, and without dashes, underscores and dots.
std::string LettersOf(std::string_view name);

// The letters that have to be added, removed or replaced to make `name` into `key`. Case, dashes,
// underscores and dots do not count. A name with its halves swapped ("enableAcl") is one away.
size_t SpellingDistance(std::string_view name, std::string_view key);

}  // namespace rmq::config
