// Parts of texts.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

namespace rmq {

// Takes the first part of a list off, with the separator behind it, and returns it. `separators`: a
// character, or any of several.
template <typename Separators>
std::string_view TakePart(std::string_view& list, Separators separators) {
  size_t end = 0;
  if constexpr (std::is_same_v<Separators, char>) {
    end = list.find(separators);
  } else {
    end = list.find_first_of(separators);
  }
  const std::string_view part = list.substr(0, end);
  list.remove_prefix(std::min(part.size() + 1, list.size()));
  return part;
}

// These change only ASCII letters, whatever the locale is.
constexpr char ToLower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}
constexpr char ToUpper(char c) {
  return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
}
std::string LowerCase(std::string_view text);
std::string UpperCase(std::string_view text);

// Equal but for the case of ASCII letters.
bool SameIgnoringCase(std::string_view a, std::string_view b);

// As Java reads a flag: "true" in any case is true, everything else false.
inline bool IsTrue(std::optional<std::string_view> text) {
  return text.has_value() && SameIgnoringCase(*text, "true");
}

}  // namespace rmq
