// OrderBook knows what has to become of timed messages and of transactions, and compares it with
// what a queue shows: I9 and I10, ORACLE-34 to ORACLE-36. It reports to the Oracle.
//
// Each order is sent to one broker and stored there once at most, unless a proxy repeats it.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"
#include "harness/checkers/oracle.h"

namespace rmq::simtest {

class OrderBook {
 public:
  enum class Fate {
    kOpen,        // it may come or not: an answer is missing
    kOwed,        // a timer that was acked, a transaction that its program has committed
    kRecalled,    // with success
    kRolledBack,  // also a transaction whose work has not been done
  };
  struct Order {
    std::string broker;
    std::string topic;
    bool timed = false;   // else of a transaction
    bool is_far = false;  // a timer that is not owed before FarTimersAreDue
    Fate fate = Fate::kOpen;
    WallTime not_before;            // by the broker's clock
    Tick hidden_until;              // a timer's time, or when its program knows the outcome
    int cuts_before = 0;            // set by Add
    WallTime not_after{INT64_MAX};  // by the broker's clock
    Tick immune_until;              // its producers are not asked before
    Tick first_check = kNever;
    Tick sent;
    WallTime sent_by_clock;
    nanoseconds doubt{0};     // how much wrong clocks may have shifted its times
    std::string recall_name;  // of the mark, once it is being recalled
    int cuts_before_recall = 0;
    bool may_be_due_at_recall = false;  // by a wrong clock
    bool through_proxy = false;
    Tick acked = kNever;
    std::set<std::string> born_hosts;   // of its visible copies
    std::set<CommitLogOffset> origins;  // the waiting records from which those were made
  };
  // The store times of each order's copies in the queues that consumers read.
  using Shown = std::map<MessageId, std::vector<WallTime>>;

  explicit OrderBook(Oracle& oracle) : oracle_(oracle) {}

  // Before it is sent. The reference stays valid.
  Order& Add(const MessageId& id, Order order);
  Order& at(const MessageId& id) { return orders_.at(id); }
  bool empty() const { return orders_.empty(); }

  // Sets the doubt of each order that was added since the last call.
  void SetDoubts(const std::function<nanoseconds(const Order&)>& doubt_of);
  // The brokers' clocks were set ahead. So are the deadlines of the timers that are not `shown`.
  void PostponeDeadlines(const Shown& shown, milliseconds step);

  // The brokers' clocks were set ahead beyond the last far timer.
  void FarTimersAreDue() { far_timers_are_due_ = true; }

  // The orders that are owed and not shown.
  std::vector<MessageId> Missing(const Shown& shown) const;
  void Check(const Shown& shown);

 private:
  bool IsExcused(const MessageId& id, const Order& order) const;
  bool RecallIsExcused(const Order& order) const;
  void CheckTimes(const MessageId& id, const Order& order, WallTime stored);
  void CountPromises(const Shown& shown);
  void Report(const MessageId& id, const std::string& what);

  Oracle& oracle_;
  std::map<MessageId, Order> orders_;
  std::set<MessageId> without_doubt_;  // SetDoubts has not seen them
  std::set<MessageId> uncounted_;
  bool far_timers_are_due_ = false;
};

}  // namespace rmq::simtest
