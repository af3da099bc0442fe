// QueueLocks says who may consume a queue in order. Grants and releases are records in the log.
// Renewals are in the master's memory: a new master counts each lock as just renewed, unless the
// lock has a grace period (META-11). One executor.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "broker/tables/grace_periods.h"
#include "broker/tables/state_machine.h"
#include "runtime/runtime.h"

namespace rmq::broker {

struct LocksChange {
  std::string group;
  std::string client_id;
  std::set<MessageQueue> grant;    // if they are free, or have lapsed
  std::set<MessageQueue> release;  // if this client holds them
  // The change does not touch a lock that was granted at or behind this offset: its proposer has
  // not seen that grant.
  int64_t seen_until = INT64_MAX;

  template <typename V>
  void Fields(V& v) {
    v.Field("clientId", client_id);
    v.Field("grant", grant);
    v.Field("group", group);
    v.Field("release", release);
    v.Field("seenUntil", seen_until);
  }
};

struct LocksState {
  struct Lock {
    std::string group;
    std::string client_id;
    MessageQueue queue;
    int64_t granted_at = 0;

    template <typename V>
    void Fields(V& v) {
      v.Field("clientId", client_id);
      v.Field("grantedAt", granted_at);
      v.Field("group", group);
      v.Field("queue", queue);
    }
  };
  std::vector<Lock> locks;
  std::optional<int64_t> stopped_at_ms;

  template <typename V>
  void Fields(V& v) {
    v.Field("locks", locks);
    v.Field("stoppedAt", stopped_at_ms);
  }
};

class QueueLocks final : public Table<LocksChange, LocksState> {
 public:
  // Apache: rocketmq.broker.rebalance.lockMaxLiveTime. Clients renew every 20 s.
  static constexpr seconds kLockLifetime{60};

  // Both outlive it.
  QueueLocks(Proposer& proposer, const runtime::Clock& clock)
      : Table("queueLocks"), proposer_(proposer), clock_(clock) {}

  // Renews those of `queues` that the client holds, and returns them.
  std::set<MessageQueue> Renew(std::string_view group, std::string_view client_id,
                               const std::set<MessageQueue>& queues);
  // The change that gives the client those of `queues` that nobody holds. Empty: there are none.
  std::optional<TableChange> Grant(const std::string& group, const std::string& client_id,
                                   const std::set<MessageQueue>& queues);
  // The change that takes `queues` from the client, who holds them no more from now on.
  std::optional<LocksChange> Release(const std::string& group, const std::string& client_id,
                                     const std::set<MessageQueue>& queues);
  // Proposes a change of Release. Until it has an outcome, the client can't renew those locks.
  Proposer::Outcome BeginRelease(const LocksChange& change);
  Result<void> ReleaseLapsed(Context& ctx);
  // A broker without replicas stops: a start after the lifetime of a lock finds all of them lapsed.
  void NoteStop();

  // At a new master, before its first request.
  void ResumeGracePeriods(const GracePeriods& periods);
  Result<void> ListGracePeriods(Context& ctx, GracePeriods::List& list) const;
  // META-31: call it after Renew, with the queues that it has returned.
  GracePeriods::Removals RemoveGracePeriods(GracePeriods& periods, std::string_view group,
                                            const std::set<MessageQueue>& renewed);

  // Whether somebody holds a queue of `group` now: it consumes in order.
  [[nodiscard]] bool AnyHeld(std::string_view group) const;
  // The same, but also for kLockLifetime after its last lock has ended.
  [[nodiscard]] bool AnyHeldRecently(std::string_view group) const;
  [[nodiscard]] size_t group_count() const { return locks_.size(); }

  void BecomeMaster(int64_t term) override;

 private:
  struct Holder {
    std::string client_id;
    int64_t granted_at = 0;     // the offset of the record
    Tick until;                 // at the master; Tick{} once it is released
    bool is_inherited = false;  // This master has neither granted nor renewed it.
  };
  using Holders = std::map<MessageQueue, Holder>;

  void ApplyChange(LocksChange change, const RecordInfo& record) override;
  Result<LocksState> CopyState(Context& ctx) const override;
  void ReplaceState(LocksState state) override;
  Holder* Find(std::string_view group, const MessageQueue& queue);
  [[nodiscard]] bool IsHeld(const Holder& holder) const;
  static std::string GraceName(std::string_view group, const MessageQueue& queue,
                               const Holder& holder);

  Proposer& proposer_;
  const runtime::Clock& clock_;
  Rows<std::string, Holders> locks_;                      // by group
  std::map<std::string, Tick, std::less<>> unlocked_at_;  // by group: when its last lock ended
  // The group, client id and queue of each release that is proposed and not yet applied.
  std::multiset<std::tuple<std::string, std::string, MessageQueue>, std::less<>> releasing_;
  std::optional<int64_t> stopped_at_ms_;
};

}  // namespace rmq::broker
