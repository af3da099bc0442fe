#include "wire/unicode_escape.h"

#include <algorithm>
#include <array>
#include <bit>

namespace rmq::wire {
namespace {

bool IsHighSurrogate(uint32_t unit) {
  return unit >= 0xd800 && unit < 0xdc00;
}
bool IsLowSurrogate(uint32_t unit) {
  return unit >= 0xdc00 && unit < 0xe000;
}

constexpr uint8_t kNoDigit = 16;

constexpr std::array<uint8_t, 256> MakeDigitTable() {
  std::array<uint8_t, 256> values{};
  values.fill(kNoDigit);
  for (uint8_t i = 0; i < 10; ++i) values[static_cast<size_t>('0' + i)] = i;
  for (uint8_t i = 10; i < 16; ++i) values[static_cast<size_t>('a' + i - 10)] = i;
  for (uint8_t i = 10; i < 16; ++i) values[static_cast<size_t>('A' + i - 10)] = i;
  return values;
}
constexpr std::array<uint8_t, 256> kDigits = MakeDigitTable();

}  // namespace

bool IsUtf8(std::string_view text) {
  int missing = 0;
  for (const char c : text) {
    const int ones = std::countl_one(static_cast<unsigned char>(c));
    if ((ones == 1) != (missing > 0) || ones > 4) return false;
    missing = ones == 1 ? missing - 1 : std::max(ones - 1, 0);
  }
  return missing == 0;
}

size_t Utf8CharacterSize(std::string_view text) {
  const auto first = static_cast<uint8_t>(text[0]);
  if (first < 0x80) return 1;
  const size_t size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  if (first < 0xc2 || first > 0xf4 || text.size() < size) return 0;
  // The second byte rules out longer forms, surrogates and what lies beyond U+10FFFF.
  uint8_t low = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
  uint8_t high = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
  for (size_t i = 1; i < size; ++i, low = 0x80, high = 0xbf) {
    const auto byte = static_cast<uint8_t>(text[i]);
    if (byte < low || byte > high) return 0;
  }
  return size;
}

bool IsSurrogate(uint32_t unit) {
  return IsHighSurrogate(unit) || IsLowSurrogate(unit);
}

std::optional<uint32_t> JoinSurrogates(uint32_t high, uint32_t low) {
  if (!IsHighSurrogate(high) || !IsLowSurrogate(low)) return std::nullopt;
  return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
}

void AppendUtf8(std::string& to, uint32_t character) {
  const auto put = [&to](uint32_t byte) { to.push_back(static_cast<char>(byte)); };
  const auto put_continuation = [&](int shift) { put(0x80 | ((character >> shift) & 0x3f)); };
  if (character < 0x80) {
    put(character);
  } else if (character < 0x800) {
    put(0xc0 | (character >> 6));
    put_continuation(0);
  } else if (character < 0x10000) {
    put(0xe0 | (character >> 12));
    put_continuation(6);
    put_continuation(0);
  } else {
    put(0xf0 | (character >> 18));
    put_continuation(12);
    put_continuation(6);
    put_continuation(0);
  }
}

std::optional<uint32_t> ReadHexDigits(std::string_view text, size_t& at, int digits) {
  uint32_t value = 0;
  for (int i = 0; i < digits; ++i) {
    if (at == text.size()) return std::nullopt;
    const uint8_t digit = kDigits[static_cast<unsigned char>(text[at])];
    if (digit == kNoDigit) return std::nullopt;
    value = value << 4 | digit;
    ++at;
  }
  return value;
}

std::optional<uint32_t> ReadUnicodeEscape(std::string_view text, size_t& at) {
  const auto unit = ReadHexDigits(text, at, 4);
  if (!unit.has_value()) return std::nullopt;
  if (text.substr(at, 2) == "\\u") {
    size_t behind = at + 2;
    const auto low = ReadHexDigits(text, behind, 4);
    const auto joined = low.has_value() ? JoinSurrogates(*unit, *low) : std::nullopt;
    if (joined.has_value()) {
      at = behind;
      return joined;
    }
  }
  return IsSurrogate(*unit) ? 0xfffd : *unit;
}

}  // namespace rmq::wire
