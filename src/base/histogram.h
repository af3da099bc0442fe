// A Histogram counts values by the first of its bounds that they do not exceed.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>

namespace rmq {

// REQUIRES: the bounds ascend.
template <int64_t... kUpper>
struct Histogram {
  static constexpr std::array<int64_t, sizeof...(kUpper)> kBounds = {kUpper...};

  // `times` values that make `total` together; each counts as their mean. REQUIRES: times > 0.
  void Add(int64_t total, int64_t times = 1) {
    size_t bucket = 0;
    while (bucket < kBounds.size() && total > kBounds[bucket] * times) ++bucket;
    counts[bucket] += times;
    sum += total;
  }
  int64_t count() const { return std::accumulate(counts.begin(), counts.end(), int64_t{0}); }

  std::array<int64_t, kBounds.size() + 1> counts{};  // the last one: above all bounds
  int64_t sum = 0;
};

}  // namespace rmq
