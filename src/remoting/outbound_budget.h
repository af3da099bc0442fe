// An OutboundBudget bounds the bytes that wait to be written on all connections of a daemon. It is
// the share of a MemoryBudget for responses.
//
//   under half of the limit   each connection has its own bound alone (CONN-5)
//   above half                a connection with a backlog gets no more
//   above the limit           no connection gets more, and the slowest readers are cut
//
// It outlives the open time of its connections, on their executor. Rule: CONN-27.
#pragma once

#include <cstddef>

#include "base/intrusive_list.h"
#include "runtime/executor.h"

namespace rmq::remoting {

class OutboundBudget {
 public:
  // So much may wait on each connection without counting as a backlog.
  static constexpr size_t kFreeBytes = 16 << 10;

  // One connection.
  class Account : public ListNode {
   public:
    virtual ~Account() = default;
    // Closes the connection, and updates its account to 0. Called from the run queue.
    virtual void Cut() = 0;

   private:
    friend class OutboundBudget;
    size_t backlog_ = 0;
    Tick since_;
    size_t owed_ = 0;  // what waited at `since_`, and is not written yet
  };

  OutboundBudget(runtime::Executor& executor, size_t limit_bytes)
      : executor_(executor), limit_(limit_bytes), review_(executor) {}

  void Update(Account& account, size_t outbound_bytes);
  // Whether this connection has to write its backlog before it takes more requests.
  bool HoldsBack(const Account& account) const {
    return account.backlog_ > 0 && used_ > limit_ / 2;
  }
  bool exhausted() const { return used_ > limit_; }
  [[nodiscard]] size_t limit_bytes() const { return limit_; }
  [[nodiscard]] size_t used_bytes() const { return used_; }

 private:
  void CutSlowest();

  runtime::Executor& executor_;
  const size_t limit_;
  size_t used_ = 0;
  IntrusiveList<Account> slowest_first_;  // those with a backlog, by `since_`
  runtime::Timer review_;
};

}  // namespace rmq::remoting
