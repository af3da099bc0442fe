// What the messages of the timer topic say in their properties.
#pragma once

#include <optional>
#include <string_view>

#include "base/time.h"

namespace rmq::store {

// Views of the properties.
struct TimerRecord {
  WallTime out;                 // TIMER_OUT_MS: it is due one precision later (TIMER-30)
  WallTime dequeued;            // TIMER_DEQUEUE_MS of a copy
  std::string_view topic;       // REAL_TOPIC
  std::string_view unique_key;  // UNIQ_KEY
  std::string_view recalls;     // TIMER_DEL_UNIQKEY: it only marks another one as recalled
};

// Empty: no time is among the properties.
std::optional<TimerRecord> ParseTimerRecord(std::string_view properties);

}  // namespace rmq::store
