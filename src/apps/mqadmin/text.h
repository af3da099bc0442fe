// Text as mqadmin reads and prints it.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/clock.h"

namespace rmq::mqadmin {

// `text` with \n, \x1b or \u202e in place of what would steer a terminal or begin a line, and of
// bytes that are no UTF-8 (MQADMIN-5). Tabs stay.
std::string Printable(std::string_view text);

template <typename T>
auto PrintableIfText(const T& value) {
  if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    return Printable(value);
  } else {
    static_assert(std::is_arithmetic_v<T>);
    return value;
  }
}

// fmt::format with each text among the values made Printable.
template <typename... Values>
std::string Safe(fmt::format_string<const Values&...> format, const Values&... values) {
  return fmt::format(fmt::runtime(fmt::string_view(format)), PrintableIfText(values)...);
}

std::string_view Trimmed(std::string_view text);
// The parts between separators, trimmed, without empty ones.
std::vector<std::string> SplitList(std::string_view list, char separator);
// The text in UTF-8. kInvalidArgument: there is no such charset.
Result<std::string> FromCharset(std::string_view text, const std::string& charset);

// "; did you mean X?" with the closest of `known`, or nothing if none is close.
std::string DidYouMean(std::string_view wrong, const std::vector<std::string>& known);

// Later times are printed as this one.
inline constexpr int64_t kLastMsOfYear9999 = 253'402'300'799'999;
// In local time: "2025-03-01 17:05:09", and with ",123" behind it.
std::string SecondText(const runtime::Clock& clock, int64_t ms);
std::string MillisecondText(const runtime::Clock& clock, int64_t ms);

// As Java prints them: "{a=1, b=2}", "1.0E10", "MessageQueue [topic=…]".
template <typename Pairs>
std::string JavaMap(const Pairs& pairs) {
  std::string text;
  for (const auto& [key, value] : pairs) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ", ", key, value);
  }
  return "{" + text + "}";
}
// JSON without blanks, with each member and element on a line of its own.
std::string JavaPretty(std::string_view json);
std::string JavaDouble(double value);
std::string JavaQueue(const MessageQueue& queue);

// The name that an enumerator has in JSON.
template <typename Enum>
std::string EnumName(Enum value) {
  return std::string(JsonNames(value).at(static_cast<size_t>(value)));
}

}  // namespace rmq::mqadmin
