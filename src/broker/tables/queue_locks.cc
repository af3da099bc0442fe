#include "broker/tables/queue_locks.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"

namespace rmq::broker {

QueueLocks::Holder* QueueLocks::Find(std::string_view group, const MessageQueue& queue) {
  const auto holders = locks_.find(group);
  if (holders == locks_.end()) return nullptr;
  const auto holder = holders->second.find(queue);
  return holder == holders->second.end() ? nullptr : &holder->second;
}

bool QueueLocks::IsHeld(const Holder& holder) const {
  return holder.until != Tick{} && clock_.Now() <= holder.until;
}

std::set<MessageQueue> QueueLocks::Renew(std::string_view group, std::string_view client_id,
                                         const std::set<MessageQueue>& queues) {
  std::set<MessageQueue> held;
  for (const MessageQueue& queue : queues) {
    Holder* holder = Find(group, queue);
    if (holder == nullptr || holder->client_id != client_id || !IsHeld(*holder)) continue;
    if (releasing_.contains(std::tie(group, client_id, queue))) continue;
    holder->until = clock_.Now() + kLockLifetime;
    holder->is_inherited = false;
    held.insert(queue);
  }
  return held;
}

std::optional<TableChange> QueueLocks::Grant(const std::string& group, const std::string& client_id,
                                             const std::set<MessageQueue>& queues) {
  LocksChange change{.group = group, .client_id = client_id, .seen_until = applied_offset().value};
  for (const MessageQueue& queue : queues) {
    const Holder* holder = Find(group, queue);
    RMQ_SOMETIMES("broker: the lock of a queue lapses",
                  holder != nullptr && holder->until != Tick{} && !IsHeld(*holder));
    // META-11: a pending release will end the client's lock, so it needs a new grant.
    if (holder == nullptr || !IsHeld(*holder) ||
        (holder->client_id == client_id &&
         releasing_.contains(std::tie(group, client_id, queue)))) {
      change.grant.insert(queue);
    }
  }
  if (change.grant.empty()) return std::nullopt;
  return Encode(change);
}

std::optional<LocksChange> QueueLocks::Release(const std::string& group,
                                               const std::string& client_id,
                                               const std::set<MessageQueue>& queues) {
  LocksChange change{.group = group, .client_id = client_id};
  for (const MessageQueue& queue : queues) {
    Holder* holder = Find(group, queue);
    // A queue that is free, or is being released, may be on its way to this client.
    if (holder != nullptr && holder->client_id != client_id && IsHeld(*holder)) continue;
    if (holder != nullptr) holder->until = Tick{};
    change.release.insert(queue);
  }
  if (change.release.empty()) return std::nullopt;
  return change;
}

Proposer::Outcome QueueLocks::BeginRelease(const LocksChange& change) {
  for (const MessageQueue& queue : change.release) {
    releasing_.emplace(change.group, change.client_id, queue);
  }
  return proposer_.Begin({Encode(change)}, Flush::kSync, [this, change](const Result<void>&) {
    for (const MessageQueue& queue : change.release) {
      RMQ_ASSERT(releasing_.contains(std::tie(change.group, change.client_id, queue)));
      releasing_.erase(releasing_.find(std::tie(change.group, change.client_id, queue)));
    }
  });
}

Result<void> QueueLocks::ReleaseLapsed(Context& ctx) {
  return ForEachInSteps(ctx, locks_, [&](const std::string& group, const Holders& holders) {
    std::map<std::string, std::set<MessageQueue>> lapsed;  // by client id
    for (const auto& [queue, holder] : holders) {
      if (!IsHeld(holder)) lapsed[holder.client_id].insert(queue);
    }
    ctx.Spend(std::ssize(holders));
    for (auto& [client_id, queues] : lapsed) {
      if (!proposer_.CheckRoom().has_value()) return;
      const LocksChange change{.group = group,
                               .client_id = client_id,
                               .release = std::move(queues),
                               .seen_until = applied_offset().value};
      proposer_.Propose({Encode(change)}, Flush::kAsMessages, nullptr);
    }
  });
}

void QueueLocks::ApplyChange(LocksChange change, const RecordInfo& record) {
  stopped_at_ms_.reset();  // The broker has run since, and a full disk has kept the old file.
  Holders& holders = locks_[change.group];
  const bool had_locks = !holders.empty();
  for (const MessageQueue& queue : change.release) {
    const auto holder = holders.find(queue);
    if (holder == holders.end() || holder->second.client_id != change.client_id) continue;
    if (holder->second.granted_at < change.seen_until) holders.erase(holder);
  }
  for (const MessageQueue& queue : change.grant) {
    const auto holder = holders.find(queue);
    if (holder != holders.end() && holder->second.granted_at >= change.seen_until) continue;
    // META-11: a master gives no queue to a second client while the first one holds it.
    RMQ_SIM_ASSERT(!record.own || holder == holders.end() ||
                   holder->second.client_id == change.client_id || !IsHeld(holder->second));
    holders[queue] = {.client_id = change.client_id,
                      .granted_at = record.offset.value,
                      .until = clock_.Now() + kLockLifetime};
  }
  if (holders.empty() && had_locks) {
    const Tick now = clock_.Now();
    std::erase_if(unlocked_at_,
                  [&](const auto& group) { return now - group.second > kLockLifetime; });
    unlocked_at_[change.group] = now;
  }
  if (holders.empty()) locks_.erase(change.group);
  MarkChanged();
}

bool QueueLocks::AnyHeld(std::string_view group) const {
  const auto holders = locks_.find(group);
  return holders != locks_.end() && std::ranges::any_of(holders->second, [&](const auto& lock) {
           return IsHeld(lock.second);
         });
}

bool QueueLocks::AnyHeldRecently(std::string_view group) const {
  const auto unlocked = unlocked_at_.find(group);
  return locks_.contains(group) ||
         (unlocked != unlocked_at_.end() && clock_.Now() - unlocked->second <= kLockLifetime);
}

void QueueLocks::NoteStop() {
  if (locks_.empty()) return;
  stopped_at_ms_ = clock_.WallNow().ms;
  MarkChanged();
}

void QueueLocks::BecomeMaster(int64_t /*term*/) {
  RMQ_SIM_ASSERT(releasing_.empty());
  const std::optional<int64_t> stopped_at_ms = std::exchange(stopped_at_ms_, std::nullopt);
  if (stopped_at_ms.has_value()) MarkChanged();
  const bool lapsed = stopped_at_ms.has_value() &&
                      *stopped_at_ms < clock_.WallNow().ms - kLockLifetime / milliseconds(1);
  for (auto& [group, holders] : locks_) {
    for (auto& [queue, holder] : holders) {
      holder.until = lapsed ? Tick{} : clock_.Now() + kLockLifetime;
      holder.is_inherited = true;
      // The log may have lost its end: a later change must count as one that has seen the grant.
      holder.granted_at = std::min(holder.granted_at, applied_offset().value - 1);
    }
  }
}

// The offset of the grant tells this lock from later ones of its queue.
std::string QueueLocks::GraceName(std::string_view group, const MessageQueue& queue,
                                  const Holder& holder) {
  return fmt::format("lock {} {} {} {} {}", group, queue.topic, queue.broker_name, queue.queue_id,
                     holder.granted_at);
}

void QueueLocks::ResumeGracePeriods(const GracePeriods& periods) {
  for (auto& [group, holders] : locks_) {
    for (auto& [queue, holder] : holders) {
      const auto period = periods.Find(GraceName(group, queue, holder));
      if (period.has_value()) holder.until = std::min(holder.until, clock_.Now() + period->left);
    }
  }
}

// A client that is alive renews before half of the lifetime is over.
Result<void> QueueLocks::ListGracePeriods(Context& ctx, GracePeriods::List& list) const {
  return ForEachInSteps(ctx, locks_, [&](const std::string& group, const Holders& holders) {
    ctx.Spend(std::ssize(holders));
    for (const auto& [queue, holder] : holders) {
      const nanoseconds left = holder.until - clock_.Now();
      if (holder.until == Tick{} || (!holder.is_inherited && left > kLockLifetime / 2)) continue;
      list.Add(GraceName(group, queue, holder), {.left = left});
    }
  });
}

GracePeriods::Removals QueueLocks::RemoveGracePeriods(GracePeriods& periods, std::string_view group,
                                                      const std::set<MessageQueue>& renewed) {
  std::vector<std::string> names;
  for (const MessageQueue& queue : renewed) {
    const Holder* holder = Find(group, queue);
    RMQ_ASSERT(holder != nullptr);
    names.push_back(GraceName(group, queue, *holder));
  }
  return periods.Remove(names);
}

Result<LocksState> QueueLocks::CopyState(Context& ctx) const {
  LocksState state{.stopped_at_ms = stopped_at_ms_};
  RMQ_TRY(ForEachInSteps(ctx, locks_, [&](const std::string& group, const Holders& holders) {
    RMQ_ASSERT(!holders.empty());
    ctx.Spend(std::ssize(holders));
    for (const auto& [queue, holder] : holders) {
      state.locks.push_back({.group = group,
                             .client_id = holder.client_id,
                             .queue = queue,
                             .granted_at = holder.granted_at});
    }
  }));
  return state;
}

void QueueLocks::ReplaceState(LocksState state) {
  locks_.clear();
  for (LocksState::Lock& lock : state.locks) {
    locks_[lock.group][lock.queue] = {.client_id = std::move(lock.client_id),
                                      .granted_at = lock.granted_at};
  }
  stopped_at_ms_ = state.stopped_at_ms;
}

}  // namespace rmq::broker
