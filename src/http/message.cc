#include "http/message.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>

#include "base/parse_integer.h"
#include "base/text.h"

namespace rmq::http {
namespace {

bool IsAlphanumericOr(std::string_view others, char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
         others.contains(c);
}

std::string DecodeFormPart(std::string_view part) {
  std::string spaced(part);
  std::ranges::replace(spaced, '+', ' ');
  return PercentDecode(spaced);
}

}  // namespace

std::optional<std::string_view> FindField(const Fields& fields, std::string_view name) {
  for (const auto& [key, value] : fields) {
    if (key == name) return value;
  }
  return std::nullopt;
}

std::optional<std::string_view> FindHeader(const Fields& headers, std::string_view name) {
  for (const auto& [key, value] : headers) {
    if (SameIgnoringCase(key, name)) return value;
  }
  return std::nullopt;
}

std::string PercentEncode(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    if (IsAlphanumericOr("-._~", c)) {
      encoded += c;
    } else {
      encoded += fmt::format("%{:02X}", static_cast<uint8_t>(c));
    }
  }
  return encoded;
}

std::string PercentDecode(std::string_view text) {
  std::string decoded;
  while (!text.empty()) {
    const bool may_be_escape = text.size() >= 3 && text[0] == '%';
    const auto byte = may_be_escape ? ParseInteger<uint8_t>(text.substr(1, 2), 16) : std::nullopt;
    decoded += byte.has_value() ? static_cast<char>(*byte) : text[0];
    text.remove_prefix(byte.has_value() ? 3 : 1);
  }
  return decoded;
}

Fields ParseForm(std::string_view text) {
  Fields fields;
  while (!text.empty()) {
    std::string_view pair = TakePart(text, '&');
    if (pair.empty()) continue;
    const std::string_view name = TakePart(pair, '=');
    fields.emplace_back(DecodeFormPart(name), DecodeFormPart(pair));
  }
  return fields;
}

std::string DateText(WallTime time) {
  static constexpr std::array kDays = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  static constexpr std::array kMonths = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                         "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  const std::chrono::sys_seconds moment(seconds(time.ms / 1000));
  const auto day = std::chrono::floor<std::chrono::days>(moment);
  const std::chrono::year_month_day date(day);
  const int64_t second = (moment - day).count();
  return fmt::format(
      "{}, {:02} {} {:04} {:02}:{:02}:{:02} GMT", kDays[std::chrono::weekday(day).c_encoding()],
      static_cast<unsigned>(date.day()), kMonths[static_cast<unsigned>(date.month()) - 1],
      static_cast<int>(date.year()), second / 3600, second / 60 % 60, second % 60);
}

std::string_view ReasonOf(int status) {
  static constexpr std::pair<int, std::string_view> kReasons[] = {
      {200, "OK"},
      {201, "Created"},
      {204, "No Content"},
      {302, "Found"},
      {303, "See Other"},
      {304, "Not Modified"},
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {408, "Request Timeout"},
      {409, "Conflict"},
      {413, "Content Too Large"},
      {414, "URI Too Long"},
      {415, "Unsupported Media Type"},
      {429, "Too Many Requests"},
      {431, "Request Header Fields Too Large"},
      {500, "Internal Server Error"},
      {501, "Not Implemented"},
      {502, "Bad Gateway"},
      {503, "Service Unavailable"},
      {504, "Gateway Timeout"},
      {505, "HTTP Version Not Supported"},
  };
  for (const auto& [code, reason] : kReasons) {
    if (code == status) return reason;
  }
  return {};
}

std::optional<std::string_view> Request::cookie(std::string_view name) const {
  for (const auto& [key, value] : headers) {
    if (!SameIgnoringCase(key, "Cookie")) continue;
    for (std::string_view list = value; !list.empty();) {
      std::string_view pair = TakePart(list, ';');
      while (pair.starts_with(' ')) pair.remove_prefix(1);
      if (TakePart(pair, '=') == name) return pair;
    }
  }
  return std::nullopt;
}

std::optional<std::string> HeaderLines(const Fields& headers) {
  const auto in_token = [](char c) { return IsAlphanumericOr("!#$%&'*+-.^_`|~", c); };
  const auto is_control = [](char c) {
    return (static_cast<uint8_t>(c) < 0x20 && c != '\t') || c == 0x7f;
  };
  std::string lines;
  for (const auto& [name, value] : headers) {
    if (name.empty() || !std::ranges::all_of(name, in_token)) return std::nullopt;
    if (std::ranges::any_of(value, is_control)) return std::nullopt;
    lines += fmt::format("{}: {}\r\n", name, value);
  }
  return lines;
}

}  // namespace rmq::http
