// LogThrottle bounds the rate of a log line that peers can cause. One executor.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <utility>

#include "base/time.h"

namespace rmq::runtime {

class LogThrottle {
 public:
  LogThrottle(int most_lines, nanoseconds period) : most_lines_(most_lines), period_(period) {}

  // Whether a line may be written now. If not, it is counted as suppressed.
  bool Admit(Tick now) {
    if (now >= period_end_) {
      period_end_ = now + period_;
      lines_in_period_ = 0;
    }
    if (lines_in_period_ == most_lines_) {
      ++suppressed_;
      return false;
    }
    ++lines_in_period_;
    return true;
  }

  // The end of an admitted line: how many were suppressed since the last call. Empty if none was.
  std::string TakeSuffix() {
    if (suppressed_ == 0) return {};
    return fmt::format(" (and {} more since the last such line)", std::exchange(suppressed_, 0));
  }

 private:
  int most_lines_;
  nanoseconds period_;
  Tick period_end_;
  int lines_in_period_ = 0;
  int64_t suppressed_ = 0;
};

}  // namespace rmq::runtime
