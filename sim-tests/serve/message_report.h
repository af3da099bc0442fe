// What has become of the messages of a served run, in the lists of its report. SERVE-13.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "serve/message_ledger.h"

namespace rmq::simtest {

struct Finding {
  std::string id;
  std::string topic;
  std::string keys;
  std::string group;  // empty: it concerns no consumer group
  int count = 0;      // of copies, or of deliveries to the group
  Reason reason;
};

struct FindingList {
  std::string_view name;   // in JSON
  std::string_view title;  // for people
  std::vector<Finding> findings = {};
};

struct MessageReport {
  size_t sent = 0;  // Each message counts once in these two.
  size_t acknowledged = 0;
  size_t stored = 0;  // Each copy and each delivery counts in these two.
  size_t delivered = 0;

  FindingList stored_twice{"storedTwice", "stored twice"};
  FindingList delivered_twice{"deliveredTwice", "delivered twice"};
  FindingList never_acknowledged{"neverAcknowledged", "delivered and never acknowledged"};
  FindingList dead{"dead", "dead-lettered"};
  FindingList stored_without_answer{"storedWithoutAnswer", "stored, though no send got SEND_OK"};
  FindingList never_delivered{"neverDelivered", "stored and never delivered"};
  FindingList lost{"lost", "acknowledged and lost"};
  FindingList dropped{"dropped", "dropped before they reached their topic"};
  FindingList open_transactions{"openTransactions", "open transactions"};
  FindingList waiting_timers{"waitingTimers", "waiting timers"};
  FindingList rolled_back_after_commit{"rolledBackAfterCommit",
                                       "committed by the producer, and rolled back by its checker"};
  FindingList committed_after_rollback{"committedAfterRollback",
                                       "rolled back by the producer, and committed by its checker"};
  FindingList acknowledged_before_kill{"acknowledgedBeforeKill",
                                       "acknowledged just before the application was killed"};
  FindingList reordered{"reordered", "delivered after a later message"};

  [[nodiscard]] auto lists() const {
    return std::array{&stored_twice,
                      &delivered_twice,
                      &reordered,
                      &acknowledged_before_kill,
                      &never_acknowledged,
                      &dead,
                      &stored_without_answer,
                      &never_delivered,
                      &waiting_timers,
                      &open_transactions,
                      &rolled_back_after_commit,
                      &committed_after_rollback,
                      &dropped,
                      &lost};
  }
};

MessageReport ReportOn(const MessageLedger& ledger, const MessageLedger::Stored& stored,
                       const FaultLog& faults);

}  // namespace rmq::simtest
