#include "http2/grpc.h"

#include <fmt/format.h>

#include <array>
#include <charconv>

#include "base/bytes.h"

namespace rmq::http2 {

void AppendMessagePrefix(std::string& to, size_t size) {
  to += '\0';
  AppendBigEndian(to, static_cast<uint32_t>(size));
}

std::optional<nanoseconds> ParseGrpcTimeout(std::string_view text) {
  constexpr std::string_view kUnits = "HMSmun";
  constexpr std::array<nanoseconds, kUnits.size()> kLengths = {
      hours(1), minutes(1), seconds(1), milliseconds(1), microseconds(1), nanoseconds(1)};
  constexpr nanoseconds kLongest = hours(24 * 365);
  if (text.size() < 2 || !kUnits.contains(text.back())) return std::nullopt;
  const nanoseconds unit = kLengths[kUnits.find(text.back())];
  const char* digits_end = &text.back();
  int64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), digits_end, count);
  if (error != std::errc() || end != digits_end || count < 0) return std::nullopt;
  return count >= kLongest / unit ? kLongest : count * unit;
}

std::string EscapeGrpcMessage(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (c >= ' ' && c <= '~' && c != '%') {
      escaped += c;
    } else {
      escaped += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return escaped;
}

}  // namespace rmq::http2
