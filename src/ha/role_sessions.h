// RoleSessions is how replication tells the broker in which role to serve. There is one role
// session at a time, and each new role starts a new one. Used on one executor.
#pragma once

#include <cstdint>
#include <optional>

#include "runtime/mutex.h"

namespace rmq::ha {

struct Role {
  int64_t broker_id = 0;  // 0: the master
  int64_t term = 0;
  // False on a DLedger follower, whose log may hold uncommitted messages.
  bool serves_consumers = true;
  // Consumers may have read messages from another master that this log lacks.
  bool may_lack_messages = false;

  bool master() const { return broker_id == 0; }
  bool operator==(const Role&) const = default;
};

class RoleSessions {
 public:
  // --- for replication ---
  // Sets the role to serve in. Ends the current session if its role is different.
  void Assign(const Role& role) {
    if (assigned_ != role) Change(role);
  }
  // Ends the current session, and waits until the broker has stopped serving.
  Result<void> Revoke(Context& ctx) {
    Change(std::nullopt);
    while (over_.has_value()) RMQ_TRY(changed_.Wait(ctx));
    return {};
  }

  // --- for the broker ---
  // Waits for a role and begins a session. over() is cancelled when the session must end.
  Result<Role> Begin(Context& ctx) {
    while (!assigned_.has_value()) RMQ_TRY(changed_.Wait(ctx));
    over_.emplace();
    return *assigned_;
  }
  runtime::Cancellation& over() { return *over_; }
  void End() {
    over_.reset();
    changed_.NotifyAll();
  }

 private:
  void Change(std::optional<Role> role) {
    assigned_ = role;
    if (over_.has_value()) over_->Cancel();
    changed_.NotifyAll();
  }

  std::optional<Role> assigned_;
  std::optional<runtime::Cancellation> over_;  // set during a session
  runtime::Condition changed_;
};

}  // namespace rmq::ha
