// Reads integers from text. An integer consists of digits, with a minus sign in front if the type
// is signed. Blanks and prefixes such as 0x are not skipped. Each function returns nothing if the
// text has no such integer, or if the integer does not fit in the type.
#pragma once

#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>

namespace rmq {

// Removes the integer from the front of `text`. After a failure `text` is unchanged.
template <std::integral Integer = int64_t>
std::optional<Integer> TakeInteger(std::string_view& text, int base = 10) {
  Integer value = 0;
  const char* const begin = text.data();
  const auto [end, error] = std::from_chars(begin, begin + text.size(), value, base);
  if (error != std::errc{}) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - begin));
  return value;
}

// Ignores whatever follows the integer.
template <std::integral Integer = int64_t>
std::optional<Integer> ParseLeadingInteger(std::string_view text, int base = 10) {
  return TakeInteger<Integer>(text, base);
}

// The integer must be the whole text.
template <std::integral Integer = int64_t>
std::optional<Integer> ParseInteger(std::string_view text, int base = 10) {
  const std::optional<Integer> value = TakeInteger<Integer>(text, base);
  if (!text.empty()) return std::nullopt;
  return value;
}

// Like ParseInteger, but it also accepts a plus sign, as Java's Long.parseLong does.
template <std::integral Integer = int64_t>
std::optional<Integer> ParseJavaInteger(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  return ParseInteger<Integer>(text);
}

}  // namespace rmq
