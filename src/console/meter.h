// Meter turns the steps of a count into a rate over the last moments.
#pragma once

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

}  // namespace rmq::console
