// Clock::Now() stands still while one task of an executor runs. PreciseNow also measures work that
// begins and ends in one task.
#pragma once

#include "runtime/clock.h"

namespace rmq::runtime {

// A Clock on which time passes during a task. In the simulator a task takes no time.
class PreciseClock : public Clock {
 public:
  // Never before Now().
  virtual Tick ReadNow() const = 0;
};

// For measurements only: it may be ahead of a later Now().
inline Tick PreciseNow(const Clock& clock) {
  const auto* precise = dynamic_cast<const PreciseClock*>(&clock);
  return precise == nullptr ? clock.Now() : precise->ReadNow();
}

}  // namespace rmq::runtime
