// StepTimer finds the CPU time of an executor's steps. Reading a thread's CPU time is a system
// call, so it does that only once for each millisecond of steps. Belongs to the executor's thread.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "base/time.h"
#include "real/system_clock.h"

namespace rmq::real {

class StepTimer {
 public:
  // `elapsed` is the time of the last step by the clock. Returns its CPU time, unless it was short.
  // A step in which the thread was stopped or had no processor is thus no long one.
  std::optional<nanoseconds> Measure(nanoseconds elapsed) {
    elapsed_ += elapsed;
    if (elapsed_ < milliseconds(1)) return std::nullopt;
    elapsed_ = {};
    const nanoseconds before = std::exchange(cpu_time_, ThreadCpuTime());
    return std::min(elapsed, cpu_time_ - before);
  }

 private:
  nanoseconds elapsed_{};  // in the steps since `cpu_time_` was read
  nanoseconds cpu_time_{};
};

}  // namespace rmq::real
