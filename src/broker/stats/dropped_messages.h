// DroppedMessages is the one place where the broker reports a message that will not reach its
// consumers. Each report is counted by reason and logged with topic and key. The log gets a bounded
// number of lines for each reason. Rule: BROKER-105.
//
// It lives as long as the broker's store. One executor; no call suspends.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/time.h"
#include "metrics/page.h"
#include "runtime/runtime.h"

namespace rmq::broker {

enum class DropReason : uint8_t {
  kTransactionGivenUp,   // No producer ended it. It is in TRANS_CHECK_MAX_TIME_TOPIC.
  kCommitAfterRollback,  // A commit came for a transaction that had been rolled back.
  kUnreadable,           // A waiting message is corrupt, or its file is gone.
  kUndeliverable,        // A waiting message names no queue or time, or its copy does not fit.
  kExpiredUnread,        // Its retention or its lite topic ended before a group had read it.
  kPurgedUnread,         // An operator purged its topic before a group had read it.
  kDeletedUnread,        // The disk was nearly full before a group had read it.
  kDeadLettered,         // A group has used up its retries. It is in the group's %DLQ% topic.
  kNoRetryQueue,         // A group without retry queues sent it back.
  kOnewayRefused,        // A one-way send was refused, which its producer does not learn.
  kNoMemberSelects,      // It has waited for a member with another filter, which is gone.
  kLeftByApache,         // It waited in state that only Apache's broker reads (BROKER-107).
};

struct Drop {
  std::string_view topic;       // Where it was to go. Empty if that is not known.
  std::string_view properties;  // For its keys and its id. Empty if they are not known.
  std::string_view detail;      // What happened.
  int64_t count = 1;
};

class DroppedMessages {
 public:
  explicit DroppedMessages(runtime::Runtime& runtime) : runtime_(runtime) {}

  void Report(DropReason reason, const Drop& drop);
  // Logs how many messages have got no line of their own since the last call.
  void LogSuppressed();

  // Since the start.
  int64_t count(DropReason reason) const { return tallies_[static_cast<size_t>(reason)].count; }
  void Describe(std::map<std::string, std::string>& status) const;
  void Measure(metrics::Page& page) const;

 private:
  struct Tally {
    int64_t count = 0;
    int64_t suppressed_count = 0;
    int lines_left = 0;  // until `window_end`
    Tick window_end;
  };

  runtime::Runtime& runtime_;
  std::array<Tally, static_cast<size_t>(DropReason::kLeftByApache) + 1> tallies_;
};

}  // namespace rmq::broker
