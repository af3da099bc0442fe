#include "wire/saved_text.h"

#include <cstdint>
#include <optional>

#include "wire/unicode_escape.h"

namespace rmq::wire {
namespace {

enum class ByteOrder { kLittleEndian, kBigEndian };

// All our files begin with a character of ASCII: UTF-16 without a mark has a zero beside it.
std::optional<ByteOrder> Utf16OrderOf(std::string_view bytes) {
  if (bytes.size() < 2) return std::nullopt;
  if (bytes.starts_with("\xFF\xFE") || (bytes[0] != '\0' && bytes[1] == '\0')) {
    return ByteOrder::kLittleEndian;
  }
  if (bytes.starts_with("\xFE\xFF") || (bytes[0] == '\0' && bytes[1] != '\0')) {
    return ByteOrder::kBigEndian;
  }
  return std::nullopt;
}

// Half a character, also at the end, becomes U+FFFD.
std::string FromUtf16(std::string_view bytes, ByteOrder order) {
  const auto unit_at = [&](size_t at) -> uint32_t {
    if (at + 1 >= bytes.size()) return 0xfffd;
    const auto first = static_cast<unsigned char>(bytes[at]);
    const auto second = static_cast<unsigned char>(bytes[at + 1]);
    return order == ByteOrder::kLittleEndian ? first | second << 8 : first << 8 | second;
  };
  std::string text;
  text.reserve(bytes.size() / 2);
  for (size_t at = 0; at < bytes.size(); at += 2) {
    const uint32_t unit = unit_at(at);
    if (at == 0 && unit == 0xfeff) continue;
    const auto character = JoinSurrogates(unit, unit_at(at + 2));
    if (character.has_value()) at += 2;
    AppendUtf8(text, character.value_or(IsSurrogate(unit) ? 0xfffd : unit));
  }
  return text;
}

}  // namespace

std::string_view SavedText(std::string_view bytes, std::string& storage) {
  if (const auto order = Utf16OrderOf(bytes)) return storage = FromUtf16(bytes, *order);
  if (bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
  return bytes;
}

}  // namespace rmq::wire
