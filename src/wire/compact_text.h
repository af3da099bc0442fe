// The steps of the decoders of JSON headers, for text as clients write it (WIRE-19).
#pragma once

#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "wire/byte_scan.h"

namespace rmq::wire {

// JSON without space, in double quotes. A call that fails may have passed some of the text.
struct CompactText {
  const char* at;
  const char* end;

  [[gnu::always_inline]] bool Pass(std::string_view expected) {
    if (static_cast<size_t>(end - at) < expected.size()) return false;
    if (std::memcmp(at, expected.data(), expected.size()) != 0) return false;
    at += expected.size();
    return true;
  }
  [[nodiscard]] bool AtEndOfMember() const { return at < end && (*at == ',' || *at == '}'); }
  std::string_view TakeUpToQuoteOrEscape() {
    const char* const begin = std::exchange(at, FindEither(at, end, '"', '\\'));
    return {begin, at};
  }
  bool TakeNumber(int32_t& into) {
    constexpr ptrdiff_t kMostDigits = 10;
    const char* const begin = at;
    int64_t number = 0;
    for (; at < end && at - begin < kMostDigits && *at >= '0' && *at <= '9'; ++at) {
      number = number * 10 + (*at - '0');
    }
    if (at == begin || number > INT32_MAX || !AtEndOfMember()) return false;
    into = static_cast<int32_t>(number);
    return true;
  }
  // The rest of a string that began with `first`, and its closing quote. Its only escapes are
  // \u0000 to \u0009, which the separators of properties are among.
  bool TakeEscaped(std::string_view first, std::string& side) {
    constexpr ptrdiff_t kLongestRest = 4096;  // Room is made for all of it.
    if (end - at > kLongestRest) return false;
    const size_t before = side.size();
    bool closed = false;
    side.resize_and_overwrite(before + first.size() + (end - at), [&](char* text, size_t) {
      char* to = CopyShort(first.data(), first.size(), text + before);
      while (Pass("\\u000") && at < end && *at >= '0' && *at <= '9') {
        *to++ = static_cast<char>(*at++ - '0');
        const std::string_view plain = TakeUpToQuoteOrEscape();
        to = CopyShort(plain.data(), plain.size(), to);
        if ((closed = Pass("\""))) return static_cast<size_t>(to - text);
      }
      return before;
    });
    return closed;
  }
};

}  // namespace rmq::wire
