// The clocks of the operating system. Any thread.
#pragma once

#include "runtime/precise_clock.h"

namespace rmq::real {

// CLOCK_MONOTONIC since `start_ns`.
Tick MonotonicNow(int64_t start_ns);
int64_t MonotonicNanoseconds();
// The CPU time that the calling thread has used.
nanoseconds ThreadCpuTime();

class SystemClock final : public runtime::PreciseClock {
 public:
  explicit SystemClock(int64_t start_ns) : start_ns_(start_ns) {}
  // On the thread of an EventLoop: what its Executor says.
  Tick Now() const override;
  Tick ReadNow() const override { return MonotonicNow(start_ns_); }
  WallTime WallNow() const override;
  seconds LocalOffset(WallTime at) const override;

 private:
  const int64_t start_ns_;
};

}  // namespace rmq::real
