// OrderBook knows what has to become of timed messages and of transactions, and compares it with
// what a queue shows: I9 and I10, ORACLE-34 to ORACLE-36. It reports to the Oracle.
//
// Each order is sent to one broker and stored there once at most.
#pragma once

#include <map>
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
    bool timed = false;  // else of a transaction
    Fate fate = Fate::kOpen;
    WallTime not_before;            // by the broker's clock
    Tick hidden_until;              // retention can't take it before
    int cuts_before = 0;            // set by Add
    WallTime not_after{INT64_MAX};  // by the broker's clock
    Tick immune_until;              // its producers are not asked before
    Tick first_check = kNever;
  };
  // The store times of each order's copies in the queues that consumers read.
  using Shown = std::map<MessageId, std::vector<WallTime>>;

  explicit OrderBook(Oracle& oracle) : oracle_(oracle) {}

  // Before it is sent. The reference stays valid.
  Order& Add(const MessageId& id, Order order);
  Order& at(const MessageId& id) { return orders_.at(id); }
  bool empty() const { return orders_.empty(); }

  // Retention may have taken what was visible before `now`.
  void MayHaveExpired(Tick now) { expired_until_ = now; }
  // Wall clocks have been wrong: timers may have come at any time.
  void ClocksWereWrong() { clocks_are_good_ = false; }

  // The orders that are owed and not shown.
  std::vector<MessageId> Missing(const Shown& shown) const;
  void Check(const Shown& shown);

 private:
  bool RecordsMayBeLost(const Order& order) const;
  void Report(const MessageId& id, const std::string& what);

  Oracle& oracle_;
  std::map<MessageId, Order> orders_;
  Tick expired_until_;
  bool clocks_are_good_ = true;
};

}  // namespace rmq::simtest
