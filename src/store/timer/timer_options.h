// The settings of a TimerStore.
#pragma once

#include <cstdint>
#include <string>

#include "base/time.h"
#include "store/timer/timer_wheel.h"

namespace rmq::store {

struct TimerOptions {
  std::string root;                              // storePathRootDir
  int64_t log_file_size = int64_t{100} << 20;    // mappedFileSizeTimerLog
  milliseconds precision{1000};                  // timerPrecisionMs: the time of one slot
  int64_t roll_window = int64_t{2} * 24 * 3600;  // timerRollWindowSlot
  int64_t wheel_slots = TimerWheel::kSlotCount;  // part of Apache's format; fewer in tests
};

}  // namespace rmq::store
