// Removes blanks from the two ends of a text. Each caller says what counts as blank.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string_view>

namespace rmq {

inline constexpr std::string_view kSpaceAndTab = " \t";
// For a line that was split off at "\n", and may have ended with "\r\n".
inline constexpr std::string_view kLineBlanks = " \t\r";

// Returns `text` without the characters of `blanks` at its ends. `text` may be any bytes.
// REQUIRES: `blanks` is UTF-8.
constexpr std::string_view Trim(std::string_view text, std::string_view blanks) {
  while (!text.empty() && (blanks.contains(text.front()) || blanks.contains(text.back()))) {
    const size_t size_before = text.size();
    for (std::string_view rest = blanks; !rest.empty();) {
      const int blank_size = std::max(std::countl_one(static_cast<uint8_t>(rest.front())), 1);
      const std::string_view blank = rest.substr(0, static_cast<size_t>(blank_size));
      rest.remove_prefix(blank.size());
      if (text.starts_with(blank)) text.remove_prefix(blank.size());
      if (text.ends_with(blank)) text.remove_suffix(blank.size());
    }
    if (text.size() == size_before) break;  // Another character shares a byte with a blank.
  }
  return text;
}

}  // namespace rmq
