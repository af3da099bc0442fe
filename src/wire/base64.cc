#include "wire/base64.h"

#include <cstdint>

namespace rmq::wire {

std::string ToBase64(std::string_view bytes, std::string_view digits) {
  std::string text((bytes.size() + 2) / 3 * 4, '=');
  char* next = text.data();
  uint32_t bits = 0;
  int count = 0;
  for (const char byte : bytes) {
    bits = bits << 8 | static_cast<uint8_t>(byte);
    for (count += 8; count >= 6; count -= 6) *next++ = digits[bits >> (count - 6) & 63];
  }
  if (count > 0) *next = digits[bits << (6 - count) & 63];
  return text;
}

std::optional<std::string> FromBase64(std::string_view text, std::string_view digits) {
  if (text.ends_with('=') && text.size() % 4 != 0) return std::nullopt;
  if (text.ends_with('=')) text.remove_suffix(1);
  if (text.ends_with('=')) text.remove_suffix(1);
  if (text.size() % 4 == 1) return std::nullopt;
  std::string bytes;
  uint32_t bits = 0;
  int count = 0;
  for (const char digit : text) {
    const size_t value = digits.find(digit);
    if (value == std::string_view::npos) return std::nullopt;
    bits = bits << 6 | static_cast<uint32_t>(value);
    count += 6;
    if (count < 8) continue;
    count -= 8;
    bytes += static_cast<char>(bits >> count & 255);
  }
  return bytes;
}

}  // namespace rmq::wire
