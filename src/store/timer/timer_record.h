// What the messages of the timer topic say in their properties.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "wire/message.h"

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

// How often drains have moved the message to another broker group (SCALE-21).
inline constexpr std::string_view kPropertyMovedTimes = "MOVED_TIMES";

// TIMER-35: the name by which a mark means this message, and no other one with its unique key. It
// stays when the message rolls, and changes when the message is moved.
std::string ExactName(const wire::StoredMessage& message);
// Whether `name` is the ExactName of a message with this key.
inline bool IsExactName(std::string_view name, std::string_view unique_key) {
  return name.starts_with(unique_key) && name.substr(unique_key.size()).starts_with('@');
}

}  // namespace rmq::store
