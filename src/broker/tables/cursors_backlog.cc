// How a master writes the changes of leases, shares and held retries, and how replicas apply them.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "broker/tables/cursors.h"
#include "broker/tables/metadata_log.h"
#include "wire/pop_headers.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostUnloggedLeaseChanges = 100'000;
constexpr milliseconds kPauseAfterFailedLeaseRecord{200};
// POP-3: a start finds the clock of the leases at most this old.
constexpr seconds kLeaseClockInterval{10};

// The most JSON that `change` takes.
size_t JsonSizeOf(const QueueChange& change) {
  constexpr size_t kFixedSize = 200;
  constexpr size_t kNumberSize = 20;
  if (change.shares.has_value() || change.hold.has_value()) return wire::ToJson(change).size() + 1;
  return kFixedSize + change.key.size() + (change.leases.has_value() ? change.leases->size() : 0) +
         (change.done.has_value() ? change.done->size() * kNumberSize : 0);
}

// Whether `later` has become a part of `earlier`. Acks come in bursts.
bool MergeAcks(QueueChange& earlier, const QueueChange& later) {
  const auto only_acks = [](const QueueChange& change) {
    return change.done.has_value() && !change.next.has_value() && !change.leases.has_value() &&
           !change.skip_to.has_value() && !change.drop.has_value() && change.concerns_only_leases();
  };
  if (!only_acks(earlier) || !only_acks(later) || earlier.queue_id != later.queue_id ||
      earlier.begun != later.begun || earlier.key != later.key ||
      earlier.done->size() + later.done->size() > kMostDoneOfOneChange) {
    return false;
  }
  earlier.done->insert(earlier.done->end(), later.done->begin(), later.done->end());
  return true;
}

}  // namespace

// --- leases ---

int64_t Cursors::now() const {
  return clock_set_to_ + (clock_.Now() - clock_set_at_) / milliseconds(1);
}

void Cursors::SetClock(int64_t now) {
  clock_set_at_ = clock_.Now();
  clock_set_to_ = std::clamp<int64_t>(now, 0, int64_t{1} << 60);
}

int64_t Cursors::PopTime() {
  return latest_lease_.pop_time = std::max(latest_lease_.pop_time, clock_.WallNow().ms);
}

size_t Cursors::max_lease_count() const {
  return std::clamp<size_t>(log_.max_change_size() / kLeaseTextSize, 1, wire::kMaxPopCount);
}

bool Cursors::ForgetRejections(std::string_view key) const {
  const auto queues = popped_.find(key);
  if (queues == popped_.end()) return false;
  bool had_some = false;
  for (const auto& [id, queue] : queues->second->popped()) {
    if (queue.rejected_count() == 0) continue;
    had_some = true;
    queue.ForgetRejections();
  }
  return had_some;
}

// --- applying ---

void Cursors::BeginLeases(const QueueChange& state) {
  if (!state.key.contains('@')) return;
  latest_lease_.pop_time = std::max(latest_lease_.pop_time, state.begun);
  EditLiveAndLogged(state.key, state.queue_id,
                    [&](Cursor& cursor) { cursor.BeginLeases(state, latest_lease_); });
}

bool Cursors::ApplyOwnBacklog(std::string_view change) {
  if (!in_record_.has_value() || !is_master_ || change != record_text_) return false;
  if (RMQ_BUGGIFY("broker: a master parses its own record of leases")) return false;
  RMQ_ASSERT(*in_record_ <= backlog_.size());
  pending_records_.MarkChanged();
  for (size_t i = 0; i < *in_record_; ++i) ApplyToLogged(backlog_[i]);
  return true;
}

void Cursors::ApplyToLogged(const QueueChange& change) {
  const auto logged = logged_.find(QueueView(change.key, change.queue_id));
  if (logged != logged_.end()) logged->second.cursor.Apply(change, latest_lease_);
  MarkChanged();
}

void Cursors::PendingRecords::ApplyChange(PendingChange change, const RecordInfo& record) {
  MarkChanged();
  for (const CursorScope& scope : change.forget.value_or(std::vector<CursorScope>())) {
    for (const auto& [key, id] : cursors_.QueuesIn(scope)) {
      cursors_.EditLiveAndLogged(key, id, [](Cursor& cursor) { cursor.ForgetLeases(); });
    }
  }
  if (change.begin.has_value()) {
    for (const QueueChange& state : *change.begin) cursors_.BeginLeases(state);
  }
  if (!change.changes.has_value()) return;
  if (record.own) {
    for (const QueueChange& one : *change.changes) cursors_.ApplyToLogged(one);
    return;
  }
  // A master has applied all records of its predecessors.
  RMQ_SIM_ASSERT(!cursors_.is_master_);
  cursors_.SetClock(change.clock.value_or(cursors_.now()));
  for (const QueueChange& one : *change.changes) {
    if (!one.key.contains('@')) continue;
    cursors_.EditLive(one.key, one.queue_id,
                      [&](Cursor& cursor) { cursor.Apply(one, cursors_.latest_lease_); });
  }
}

// --- the master ---

void Cursors::BecomeMaster(int64_t /*term*/) {
  RMQ_ASSERT(!is_master_);
  RMQ_ASSERT(logged_.empty() && backlog_.empty() && !in_record_.has_value());
  is_master_ = true;
  failure_.reset();
  unlogged_added_.NotifyAll();
  work_.NotifyAll();
}

// No change of the backlog was answered. Its record may still come, as one of another master does.
void Cursors::BecomeReplica() {
  RMQ_ASSERT(!in_record_.has_value());
  is_master_ = false;
  RMQ_SOMETIMES("broker: a former master drops offsets without a record", !unlogged_.empty());
  RMQ_SOMETIMES("broker: a former master drops pops without a record", !backlog_.empty());
  backlog_.clear();
  for (auto& [queue, logged] : std::exchange(logged_, {})) {
    unlogged_.erase(queue);
    in_flight_.erase(queue);
    EditLive(queue.first, queue.second, [&](Cursor& cursor) { cursor = std::move(logged.cursor); });
  }
  record_ended_.NotifyAll();
}

Result<void> Cursors::CheckRoom() const {
  if (!log_.is_master()) return Fail(ErrorCode::kUnavailable, "this broker is no master any more");
  if (failure_.has_value()) return Fail(*failure_);
  if (backlog_.size() < kMostUnloggedLeaseChanges) return {};
  return Fail(ErrorCode::kResourceExhausted,
              fmt::format("{} pops and acks wait for the disk or the replicas", backlog_.size()));
}

void Cursors::Submit(QueueChange change) {
  RMQ_ASSERT(backlog_.size() <= last_number_);
  Logged& logged = KeepLogged(change.key, change.queue_id);
  // The change may rest on a commit that no record has yet, so it takes that commit along.
  const QueueView queue(change.key, change.queue_id);
  const auto unlogged = unlogged_.find(queue);
  if (!change.commit.has_value() && (unlogged != unlogged_.end() || in_flight_.contains(queue))) {
    change.commit = Find(change.key, change.queue_id)->offset();
  }
  if (unlogged != unlogged_.end()) unlogged_.erase(unlogged);
  EditLive(change.key, change.queue_id, [&](Cursor& own) { own.Apply(change, latest_lease_); });
  if (backlog_.size() > in_record_.value_or(0) && !RMQ_BUGGIFY("broker: acks are not merged") &&
      MergeAcks(backlog_.back(), change))
    return;
  backlog_.push_back(std::move(change));
  ++logged.in_backlog;
  ++last_number_;
  if (!in_record_.has_value()) work_.NotifyAll();
}

void Cursors::Replace(const std::string& key, int32_t queue_id, const std::vector<Lease>& leases) {
  RMQ_ASSERT(LeasesOf(key, queue_id) != nullptr);
  const int64_t begun = LeasesOf(key, queue_id)->begun();
  const size_t most = max_lease_count();
  LeaseWriter writer;
  for (size_t i = 0; i < leases.size(); ++i) {
    // It must not come back to life.
    RMQ_SIM_ASSERT(LeasesOf(key, queue_id)->Find(leases[i].offset) != nullptr);
    writer.Add(leases[i]);
    if ((i + 1) % most != 0 && i + 1 != leases.size()) continue;
    Submit({.key = key, .queue_id = queue_id, .begun = begun, .leases = writer.Finish()});
  }
}

// An operator's record has overtaken these changes. They keep their places, because responses wait
// for their numbers. The shares that they had made are then submitted as they are now.
void Cursors::CancelBacklogOf(const QueueKey& queue, bool keeps_held) {
  const auto logged = logged_.find(queue);
  if (logged == logged_.end() || logged->second.in_backlog == 0) return;
  RMQ_REACHED("broker: an operator's change overtakes changes of a cursor");
  for (QueueChange& change : backlog_) {
    if (change.queue_id != queue.second || change.key != queue.first) continue;
    change = {.key = queue.first,
              .queue_id = queue.second,
              .hold = keeps_held ? std::move(change.hold) : std::nullopt,
              .release = change.release};
  }
  const Shares* shares = keeps_held ? Find(queue.first, queue.second)->shares() : nullptr;
  if (shares == nullptr && logged->second.cursor.shares() == nullptr) return;
  Submit({.key = queue.first,
          .queue_id = queue.second,
          .shares = shares == nullptr ? Shares() : *shares});
}

Result<void> Cursors::AwaitLogged(Context& ctx, uint64_t number) {
  while (log_.is_master()) {
    if (number <= last_number_ - backlog_.size()) return {};
    if (failure_.has_value()) return Fail(*failure_);
    RMQ_TRY(record_ended_.Wait(ctx));
  }
  return CheckRoom();
}

void Cursors::Run(Context& ctx, MetadataLog& log) {
  Tick last_record = ctx.Now();
  int64_t recorded_clock = clock_set_to_;
  while (ctx.Check().has_value()) {
    const bool may_write = log_.is_master() && !in_record_.has_value();
    // Until a record has a later clock, each start would hide the message again.
    const bool has_running_leases =
        lease_count_ > 0 && latest_lease_.due > std::min(recorded_clock, now());
    Tick next_record = has_running_leases ? last_record + kLeaseClockInterval : kNever;
    if (!backlog_.empty()) next_record = last_record;
    if (failure_.has_value()) next_record = last_record + kPauseAfterFailedLeaseRecord;
    if (!may_write || next_record > ctx.Now()) {
      Context until = ctx.WithDeadline(may_write ? next_record : kNever);
      static_cast<void>(work_.Wait(until));
    } else if (WriteRecord(log)) {
      last_record = ctx.Now();
      recorded_clock = now();
    } else {
      static_cast<void>(log.AwaitProposed(ctx));
    }
  }
}

// False: the first change has to wait for a record of offsets. It might undo an operator's change
// that is not applied yet. Changes of leases can't, because they name the leases that they are for.
bool Cursors::WriteRecord(const MetadataLog& log) {
  RMQ_ASSERT(!in_record_.has_value());
  PendingChange record{.clock = now(), .changes = std::vector<QueueChange>()};
  const bool follows_offsets = log.HasProposalFor(*this);
  size_t size = 0;
  for (const QueueChange& change : backlog_) {
    if (follows_offsets && !change.concerns_only_leases()) break;
    size += JsonSizeOf(change);
    if (size > log_.max_change_size() && !record.changes->empty()) break;
    if (!record.changes->empty() && RMQ_BUGGIFY("broker: a record of leases ends early")) break;
    record.changes->push_back(change);
  }
  if (record.changes->empty() && !backlog_.empty()) return false;
  in_record_ = record.changes->size();
  TableChange encoded = pending_records_.Encode(record);
  record_text_ = encoded.json;
  log_.Propose({std::move(encoded)}, Flush::kAsMessages,
               [this](const Result<void>& outcome) { RecordEnded(outcome); });
  return true;
}

void Cursors::RecordEnded(const Result<void>& outcome) {
  RMQ_ASSERT(in_record_.has_value());
  const size_t count = *std::exchange(in_record_, std::nullopt);
  RMQ_ASSERT(count <= backlog_.size());
  if (outcome.has_value()) {
    failure_.reset();
    for (size_t i = 0; i < count; ++i) {
      const QueueChange& change = backlog_.front();
      Logged& logged = logged_.find(QueueView(change.key, change.queue_id))->second;
      if (--logged.in_backlog == 0) ForgetLoggedIfCurrent(change.key, change.queue_id);
      backlog_.pop_front();
    }
  } else {
    RMQ_REACHED("broker: a record of leases fails");
    failure_ = outcome.error();
  }
  work_.NotifyAll();
  record_ended_.NotifyAll();
  if (listener_.logged) {
    listener_.logged(outcome.has_value() ? last_number_ - backlog_.size() : last_number_, outcome);
  }
}

}  // namespace rmq::broker
