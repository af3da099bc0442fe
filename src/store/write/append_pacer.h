// AppendPacer slows appends down to the disk's speed before the log's unsynced bytes reach their
// limit, where appends would stop until a sync ends (STORE-103). Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/time.h"

namespace rmq::store {

class AppendPacer {
 public:
  static constexpr milliseconds kLongestPause{50};

  // The time of a small sync tells nothing of the disk's speed: leave those out.
  void SyncBegan(Tick now, int64_t bytes) { running_ = Sync{.began = now, .bytes = bytes}; }

  void SyncEnded(Tick now) {
    if (!running_.has_value()) return;
    last_per_kib_ = RunningPerKib(now);
    running_.reset();
  }

  // How long to wait after a batch of `batch_bytes`. With half of `max_unsynced` in use appends may
  // be twice as fast as the disk, and with three quarters as fast as it.
  [[nodiscard]] nanoseconds PauseAfter(Tick now, int64_t batch_bytes, int64_t unsynced,
                                       int64_t max_unsynced) const {
    if (unsynced <= max_unsynced / 2 || unsynced >= max_unsynced) return nanoseconds(0);
    const nanoseconds per_kib = std::max(last_per_kib_, RunningPerKib(now));
    const nanoseconds on_disk = std::min<nanoseconds>(per_kib * batch_bytes / kKib, seconds(1));
    return std::min<nanoseconds>(on_disk * (max_unsynced / 4) / (max_unsynced - unsynced),
                                 kLongestPause);
  }

 private:
  static constexpr int64_t kKib = 1024;
  struct Sync {
    Tick began;
    int64_t bytes = 0;
  };

  // The disk is at least so slow. The upper bound keeps products small.
  [[nodiscard]] nanoseconds RunningPerKib(Tick now) const {
    if (!running_.has_value()) return nanoseconds(0);
    return std::min<nanoseconds>(
        (now - running_->began) * kKib / std::max<int64_t>(running_->bytes, 1), seconds(1));
  }

  std::optional<Sync> running_;
  nanoseconds last_per_kib_{0};
};

}  // namespace rmq::store
