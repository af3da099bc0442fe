// Meter turns the steps of a count into a rate over the last moments, and RecentCount into a sum
// over the last minutes.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <vector>

namespace rmq::console {

class Meter {
 public:
  // The count has grown by `step` until `at`; the step of the first call does not count. Samples
  // are kept for `window_ms`, and one more.
  void Add(int64_t at, int64_t step, int64_t window_ms) {
    if (!samples_.empty() && at < samples_.back().at) samples_.clear();  // The clock was set back.
    if (samples_.empty() || at > samples_.back().at) {
      samples_.push_back({at, samples_.empty() ? 0 : samples_.back().count});
    }
    samples_.back().count += step;
    while (samples_.size() > 2 && at - samples_[1].at >= window_ms) {
      samples_.erase(samples_.begin());
    }
  }

  // Empty until the samples span some time.
  std::optional<double> PerSecond() const {
    constexpr int64_t kShortestMs = 200;
    if (samples_.empty() || samples_.back().at - samples_.front().at < kShortestMs) return {};
    return 1000.0 * static_cast<double>(samples_.back().count - samples_.front().count) /
           static_cast<double>(samples_.back().at - samples_.front().at);
  }

 private:
  struct Sample {
    int64_t at;
    int64_t count;
  };
  std::vector<Sample> samples_;
};

// A step's weight halves every five minutes, so it keeps no samples.
class RecentCount {
 public:
  void Add(int64_t at, int64_t step) {
    count_ = At(at) + static_cast<double>(step);
    at_ = at;
  }
  [[nodiscard]] double At(int64_t at) const {
    constexpr double kHalfLifeMs = 300'000;
    if (count_ == 0) return 0;
    return count_ * std::exp2(-static_cast<double>(std::max<int64_t>(at - at_, 0)) / kHalfLifeMs);
  }

 private:
  double count_ = 0;
  int64_t at_ = 0;
};

}  // namespace rmq::console
