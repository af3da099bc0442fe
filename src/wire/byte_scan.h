// Searches and copies of the few dozen bytes that a name or a value has, 8 or 16 bytes at a time
// and inline: for such sizes the call of memchr or memcpy costs more than its work.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace rmq::wire {

static_assert(std::endian::native == std::endian::little);

inline constexpr uint64_t kEachByte = 0x0101010101010101;

[[gnu::always_inline]] inline uint64_t LoadWord(const char* at) {
  uint64_t word = 0;
  std::memcpy(&word, at, sizeof word);
  return word;
}

// Has the bit 0x80 in the first byte of `word` that is below `limit`, and in none before it.
// REQUIRES: limit <= 0x80.
[[gnu::always_inline]] inline uint64_t BytesBelow(uint64_t word, uint8_t limit) {
  return (word - kEachByte * limit) & ~word & (kEachByte << 7);
}

// The same for the first byte that is `byte`.
[[gnu::always_inline]] inline uint64_t BytesEqual(uint64_t word, char byte) {
  return BytesBelow(word ^ (kEachByte * static_cast<unsigned char>(byte)), 1);
}

using Lanes = char __attribute__((vector_size(16)));
inline constexpr ptrdiff_t kLanes = sizeof(Lanes);

[[gnu::always_inline]] inline Lanes LoadLanes(const char* at) {
  Lanes lanes;
  std::memcpy(&lanes, at, kLanes);
  return lanes;
}

// The first lane in which a comparison is true; kLanes if there is none.
template <typename Comparison>
[[gnu::always_inline]] inline ptrdiff_t FirstLane(Comparison lanes) {
#ifdef __SSE2__
  const auto bits = static_cast<unsigned>(__builtin_ia32_pmovmskb128(std::bit_cast<Lanes>(lanes)));
  return bits == 0 ? kLanes : std::countr_zero(bits);
#else
  const auto [low, high] = std::bit_cast<std::array<uint64_t, 2> >(lanes);
  return (low != 0 ? std::countr_zero(low) : 64 + std::countr_zero(high)) / 8;
#endif
}

// The first byte in [at, end) that is `one` or `other`; `end` if there is none.
[[gnu::always_inline]] inline const char* FindEither(const char* at, const char* end, char one,
                                                     char other) {
  for (; end - at >= kLanes; at += kLanes) {
    const Lanes lanes = LoadLanes(at);
    const ptrdiff_t first = FirstLane((lanes == one) | (lanes == other));
    if (first < kLanes) return at + first;
  }
  if (end - at >= 8) {
    const uint64_t word = LoadWord(at);
    const uint64_t found = BytesEqual(word, one) | BytesEqual(word, other);
    if (found != 0) return at + std::countr_zero(found) / 8;
    at += 8;
  }
  while (at < end && *at != one && *at != other) ++at;
  return at;
}

// The first byte in [at, end) that is `first` and has `second` at `distance` behind it, before
// `end`; `end` if there is none.
[[gnu::always_inline]] inline const char* FindSpaced(const char* at, const char* end, char first,
                                                     char second, size_t distance) {
  const auto reach = static_cast<ptrdiff_t>(distance);
  if (end - at < reach + kLanes) {
    for (; end - at > reach; ++at) {
      if (*at == first && at[reach] == second) return at;
    }
    return end;
  }
  // The last step goes over some bytes again.
  for (const char* const last = end - reach - kLanes;; at = std::min(at + kLanes, last)) {
    const ptrdiff_t found = FirstLane((LoadLanes(at) == first) & (LoadLanes(at + reach) == second));
    if (found < kLanes) return at + found;
    if (at == last) return end;
  }
}

// Returns the end of the copy.
[[gnu::always_inline]] inline char* CopyShort(const char* from, size_t size, char* to) {
  if (size > 32) {
    std::memcpy(to, from, size);
  } else if (size >= 16) {
    std::memcpy(to, from, 16);
    std::memcpy(to + size - 16, from + size - 16, 16);
  } else if (size >= 8) {
    std::memcpy(to, from, 8);
    std::memcpy(to + size - 8, from + size - 8, 8);
  } else if (size >= 4) {
    std::memcpy(to, from, 4);
    std::memcpy(to + size - 4, from + size - 4, 4);
  } else if (size > 0) {
    to[0] = from[0];
    to[size / 2] = from[size / 2];
    to[size - 1] = from[size - 1];
  }
  return to + size;
}

}  // namespace rmq::wire
