// WaitingTimers lists the timed messages that are neither delivered, recalled nor moved. The wheel
// only counts them, and its count is wrong after a recall that has found no message, or several.
//
// It reads the timer topic, a part with each call, and keeps 80 bytes for each of the first million
// messages. It reads the others again when half of those are gone. Only a master uses it. One
// executor, one call at a time. Rule: SCALE-22.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "broker/common/local_broker.h"
#include "broker/deferred/timed_delivery.h"
#include "store/message_store.h"

namespace rmq::broker {

class WaitingTimers {
 public:
  struct Timer {
    WallTime due;
    CommitLogOffset record;
  };

  // All outlive it.
  WaitingTimers(const LocalBroker& self, store::MessageStore& store, const TimedDelivery& timed)
      : self_(self), store_(store), timed_(timed) {}

  // Reads the records that have arrived. False: `until` has come first. Errors are the store's.
  Result<bool> CatchUp(Context& ctx, Tick until);
  // 0 only if no timer waits.
  [[nodiscard]] int64_t count() const;
  // The first `max` that are due after `time`, by their times. REQUIRES: CatchUp has returned true.
  [[nodiscard]] std::vector<Timer> DueAfter(WallTime time, size_t max) const;

 private:
  struct Key {
    int64_t due_ms = 0;
    uint64_t id = 0;    // hash of the topic and the unique key
    uint64_t name = 0;  // hash of the store::ExactName; 0 in a recall, which means all
    auto operator<=>(const Key&) const = default;
  };

  void Take(const wire::StoredMessage& message);
  void TakeMark(const wire::StoredMessage& message, Key key);
  void ForgetDelivered();

  const LocalBroker& self_;
  store::MessageStore& store_;
  const TimedDelivery& timed_;
  std::optional<QueueOffset> next_;
  CommitLogOffset begin_;      // No record in front of this is read.
  CommitLogOffset first_end_;  // of the log, at the first call
  std::map<Key, CommitLogOffset> waiting_;
  std::set<Key> marks_;                 // that may meet their message later
  std::optional<QueueOffset> no_room_;  // the first message that was left out
  int64_t left_out_count_ = 0;
  // All records that were skipped, because they are damaged or have expired, lie before this.
  CommitLogOffset skipped_before_;
};

}  // namespace rmq::broker
