// WaitingTimers pairs the copies that Apache's broker has made of timed messages with their records
// in the timer topic. Our broker knows a delivery by that link (TIMER-31), and Apache's writes
// none. It holds the timers that wait at the present place in the log. No I/O.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>

#include "base/ids.h"
#include "store/timer/timer_record.h"
#include "wire/message.h"

namespace rmq::storectl {

class WaitingTimers {
 public:
  // The record of which `message` is the delivered or rolled copy. That record waits no more.
  std::optional<CommitLogOffset> TakeRecordOf(const wire::StoredMessage& message);
  // Notes a message of the timer topic, which now lies at `offset`. Others are ignored.
  void Add(const wire::StoredMessage& message, CommitLogOffset offset);

 private:
  // What a copy has in common with its record. A recall knows only the first two.
  struct Identity {
    int64_t out_ms = 0;
    uint64_t unique_key_hash = 0;
    uint64_t rest_hash = 0;
    auto operator<=>(const Identity&) const = default;
  };
  static Identity IdentityOf(const wire::StoredMessage& message, const store::TimerRecord& timer);

  // A producer that repeats a send makes equal records. Their copies come in the same order.
  std::multimap<Identity, CommitLogOffset> records_;
};

}  // namespace rmq::storectl
