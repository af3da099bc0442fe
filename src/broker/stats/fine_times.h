// FineTimes counts durations in classes that are at most an eighth wide, for quantiles. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <optional>

#include "base/time.h"

namespace rmq::broker {

class FineTimes {
 public:
  void Add(nanoseconds took, uint64_t count = 1) {
    const auto us = static_cast<uint64_t>(std::clamp<int64_t>(took / microseconds(1), 0, kMostUs));
    // The class is made of the position of the highest bit, and the three bits after it.
    const auto shift = std::max<uint64_t>(std::bit_width(us), 4) - 4;
    counts_[shift * kClassesOfADoubling + (us >> shift)] += count;
    count_ += count;
    longest_us_ = std::max(longest_us_, us);
  }

  // A time that 99 % did not exceed, and that is at most an eighth too long. Empty: none was added.
  [[nodiscard]] std::optional<microseconds> P99() const {
    uint64_t left = count_ - count_ / 100;
    for (size_t i = 0; i < counts_.size() && count_ > 0; ++i) {
      if (counts_[i] < left) {
        left -= counts_[i];
        continue;
      }
      const size_t shift = std::max<size_t>(i / kClassesOfADoubling, 1) - 1;
      const uint64_t upper = ((i - shift * kClassesOfADoubling + 1) << shift) - 1;
      return microseconds(std::min(upper, longest_us_));
    }
    return std::nullopt;
  }

 private:
  static constexpr size_t kClassesOfADoubling = 8;
  static constexpr int64_t kMostUs = UINT32_MAX;

  std::array<uint64_t, 30 * kClassesOfADoubling> counts_{};
  uint64_t count_ = 0;
  uint64_t longest_us_ = 0;
};

}  // namespace rmq::broker
