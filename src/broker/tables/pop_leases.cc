#include "broker/tables/pop_leases.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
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
  return kFixedSize + change.key.size() + (change.leases.has_value() ? change.leases->size() : 0) +
         (change.done.has_value() ? change.done->size() * kNumberSize : 0);
}

// Whether `later` has become a part of `earlier`. Acks come in bursts.
bool MergeAcks(QueueChange& earlier, const QueueChange& later) {
  const auto only_acks = [](const QueueChange& change) {
    return change.done.has_value() && !change.next.has_value() && !change.leases.has_value() &&
           !change.skip_to.has_value() && !change.drop.has_value();
  };
  if (!only_acks(earlier) || !only_acks(later) || earlier.queue_id != later.queue_id ||
      earlier.begun != later.begun || earlier.key != later.key ||
      earlier.done->size() + later.done->size() > kMostDoneOfOneChange) {
    return false;
  }
  earlier.done->insert(earlier.done->end(), later.done->begin(), later.done->end());
  return true;
}

PopQueue* FindPopQueue(PopLeases::All& all, std::string_view key, int32_t queue_id) {
  const auto queues = all.find(key);
  if (queues == all.end()) return nullptr;
  const auto queue = queues->second.by_id.find(queue_id);
  return queue == queues->second.by_id.end() ? nullptr : &queue->second;
}

// Whether the counts of pending messages are the sums over their queues.
bool ArePendingCountsRight(const PopLeases::All& all, int64_t pending_count) {
  bool are_right = true;
  for (const auto& [key, queues] : all) {
    int64_t of_key = 0;
    for (const auto& [id, queue] : queues.by_id) of_key += std::ranges::distance(queue.pending());
    are_right &= !queues.by_id.empty() && of_key == queues.pending_count;
    pending_count -= of_key;
  }
  return are_right && pending_count == 0;
}

// Whether both have the same queues with the same leases.
bool HaveSameLeases(const PopLeases::All& one, const PopLeases::All& other) {
  const auto is_same_queue = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.begun() == b.second.begun() &&
           a.second.next() == b.second.next() &&
           std::ranges::equal(a.second.pending(), b.second.pending());
  };
  return std::ranges::equal(one, other, [&](const auto& a, const auto& b) {
    return a.first == b.first && std::ranges::equal(a.second.by_id, b.second.by_id, is_same_queue);
  });
}

}  // namespace

PopLeases::PopLeases(MetadataLog& log, ConsumerOffsets& offsets, const runtime::Clock& clock)
    : Table("popLeases"), log_(log), offsets_(offsets), clock_(clock), clock_set_at_(clock.Now()) {}

int64_t PopLeases::now() const {
  return clock_set_to_ + (clock_.Now() - clock_set_at_) / milliseconds(1);
}

void PopLeases::SetClock(int64_t now) {
  clock_set_at_ = clock_.Now();
  clock_set_to_ = std::clamp<int64_t>(now, 0, int64_t{1} << 60);
}

int64_t PopLeases::PopTime() {
  last_pop_time_ = std::max(last_pop_time_, clock_.WallNow().ms);
  return last_pop_time_;
}

PopQueue* PopLeases::Find(std::string_view key, int32_t queue_id) {
  return FindPopQueue(live_.all, key, queue_id);
}

int64_t PopLeases::PendingCountOf(std::string_view key) const {
  const auto queues = live_.all.find(key);
  return queues == live_.all.end() ? 0 : queues->second.pending_count;
}

const PopQueue* PopLeases::InUse(std::string_view group, std::string_view topic,
                                 int32_t queue_id) const {
  if (live_.all.empty()) return nullptr;
  const auto queues = live_.all.find(OffsetKey(topic, group));
  if (queues == live_.all.end()) return nullptr;
  const auto queue = queues->second.by_id.find(queue_id);
  if (queue == queues->second.by_id.end()) return nullptr;
  const bool is_passed = offsets_.Find(group, topic, queue_id) > QueueOffset{queue->second.floor()};
  return is_passed ? nullptr : &queue->second;
}

// --- applying ---

bool PopLeases::ApplyOwn(std::string_view change) {
  if (!in_record_.has_value() || !committed_.has_value() || change != record_text_) return false;
  if (RMQ_BUGGIFY("broker: a master parses its own record of leases")) return false;
  RMQ_ASSERT(*in_record_ <= backlog_.size());
  MarkChanged();
  for (size_t i = 0; i < *in_record_; ++i) Change(*committed_, backlog_[i]);
  return true;
}

void PopLeases::ApplyChange(LeasesChange change, const RecordInfo& record) {
  if (change.forget.has_value()) {
    for (const LeasesToForget& which : *change.forget) {
      Forget(live_, which);
      if (committed_.has_value()) Forget(*committed_, which);
      if (listener_.forgotten) listener_.forgotten(which);
    }
  }
  if (change.begin.has_value()) {
    for (const QueueChange& state : *change.begin) {
      Begin(live_, state);
      if (committed_.has_value()) Begin(*committed_, state);
      if (record.own) CommitFloor(state.key, state.queue_id);
    }
  }
  if (!change.changes.has_value()) return;
  MarkChanged();
  if (committed_.has_value()) {
    for (const QueueChange& one : *change.changes) Change(*committed_, one);
  }
  if (record.own) return;
  // A master has applied all records of its predecessors.
  RMQ_SIM_ASSERT(!committed_.has_value());
  SetClock(change.clock.value_or(now()));
  for (const QueueChange& one : *change.changes) Change(live_, one);
}

void PopLeases::Begin(States& states, const QueueChange& state) {
  if (!state.key.contains('@')) return;
  Drop(states, state.key, state.queue_id);
  states.all[state.key].by_id.try_emplace(state.queue_id, state.begun, 0);
  last_pop_time_ = std::max(last_pop_time_, state.begun);
  Change(states, state);
}

void PopLeases::Change(States& states, const QueueChange& change) {
  PopQueue* const queue = FindPopQueue(states.all, change.key, change.queue_id);
  if (queue == nullptr || queue->begun() != change.begun) return;
  MarkChanged();
  const int64_t pending_before = queue->pending_count();
  // A record in front of this one could not be read (META-7).
  bool is_lost = change.from.value_or(0) > queue->next();
  if (change.next.has_value()) queue->Advance(*change.next);
  if (change.leases.has_value()) {
    is_lost |= !ReadLeases(*change.leases, [&](const Lease& lease) {
                  queue->Put(lease);
                  last_pop_time_ = std::max(last_pop_time_, lease.pop_time);
                  latest_due_ = std::max(latest_due_, lease.due);
                }).has_value();
  }
  if (change.skip_to.has_value()) queue->SkipTo(*change.skip_to);
  if (change.done.has_value()) {
    for (const int64_t offset : *change.done) queue->Remove(offset);
  }
  const int64_t growth = queue->pending_count() - pending_before;
  states.pending_count += growth;
  states.all.find(change.key)->second.pending_count += growth;
  RMQ_ASSERT(states.pending_count >= queue->pending_count());
  if (is_lost || change.drop.value_or(false)) Drop(states, change.key, change.queue_id);
}

void PopLeases::Drop(States& states, std::string_view key, int32_t queue_id) {
  const auto queues = states.all.find(key);
  if (queues == states.all.end()) return;
  const auto queue = queues->second.by_id.extract(queue_id);
  if (queue.empty()) return;
  states.pending_count -= queue.mapped().pending_count();
  queues->second.pending_count -= queue.mapped().pending_count();
  RMQ_ASSERT(!queues->second.by_id.empty() || queues->second.pending_count == 0);
  if (queues->second.by_id.empty()) states.all.erase(queues);
  RMQ_ASSERT(!states.all.empty() || states.pending_count == 0);
  MarkChanged();
}

void PopLeases::Forget(States& states, const LeasesToForget& which) {
  std::vector<std::pair<std::string, int32_t>> matches;
  const auto first = states.all.lower_bound(which.topic ? OffsetKey(*which.topic, "") : "");
  for (const auto& [key, queues] : std::ranges::subrange(first, states.all.end())) {
    if (which.topic.has_value() && *which.topic != TopicOfKey(key)) break;
    if (which.group.has_value() && *which.group != GroupOfKey(key)) continue;
    for (const auto& [id, queue] : queues.by_id) {
      if (which.queue_id.value_or(id) == id) matches.emplace_back(key, id);
    }
  }
  for (const auto& [key, id] : matches) Drop(states, key, id);
}

Result<LeasesState> PopLeases::CopyState(Context& ctx) const {
  RMQ_SIM_ASSERT(ArePendingCountsRight(live_.all, live_.pending_count));
  RMQ_SIM_ASSERT(!committed_.has_value() ||
                 ArePendingCountsRight(committed_->all, committed_->pending_count));
  RMQ_SIM_ASSERT(!committed_.has_value() || !backlog_.empty() ||
                 committed_->pending_count == live_.pending_count);
  RMQ_SIM_ASSERT(!committed_.has_value() || !backlog_.empty() ||
                 HaveSameLeases(committed_->all, live_.all));
  LeasesState state{.clock = now(), .last_pop_time = last_pop_time_};
  // META-15. A change of role replaces the states, so they are looked up for each key.
  std::vector<std::vector<Lease>> pending;
  for (std::string after;;) {
    const All& all = committed_.has_value() ? committed_->all : live_.all;
    const auto next = all.upper_bound(after);
    if (next == all.end()) break;
    after = next->first;
    for (const auto& [id, queue] : next->second.by_id) {
      state.queues.push_back(
          {.key = after, .queue_id = id, .begun = queue.begun(), .next = queue.next()});
      pending.emplace_back(std::from_range, queue.pending());
    }
    RMQ_TRY(ctx.Pace(std::ssize(next->second.by_id) + next->second.pending_count));
  }
  if (pending.empty()) return state;
  ctx.executor().Offload(ctx, [&] {
    for (auto&& [queue, leases] : std::views::zip(state.queues, pending)) {
      LeaseWriter writer;
      for (const Lease& lease : std::exchange(leases, {})) writer.Add(lease);
      queue.leases = writer.Finish();
    }
  });
  return state;
}

void PopLeases::ReplaceState(LeasesState state) {
  RMQ_ASSERT(!committed_.has_value());
  live_ = {};
  latest_due_ = 0;
  last_pop_time_ = std::clamp<int64_t>(state.last_pop_time, 0, int64_t{1} << 60);
  SetClock(state.clock);
  for (const QueueChange& queue : state.queues) Begin(live_, queue);
}

bool PopLeases::ClampTo(const std::function<QueueOffset(std::string_view, int32_t)>& max) {
  RMQ_ASSERT(!committed_.has_value());
  bool clamped = false;
  for (auto& [key, queues] : live_.all) {
    for (auto& [id, queue] : queues.by_id) {
      const int64_t pending_before = queue.pending_count();
      clamped |= queue.ClampTo(max(TopicOfKey(key), id).value);
      live_.pending_count -= pending_before - queue.pending_count();
      queues.pending_count -= pending_before - queue.pending_count();
    }
  }
  RMQ_SIM_ASSERT(ArePendingCountsRight(live_.all, live_.pending_count));
  if (!clamped) return false;
  // The caller saves the table, and replicas take a snapshot of it.
  MarkChanged();
  return true;
}

void PopLeases::Adopt(const std::vector<QueueChange>& queues) {
  Forget(live_, {});
  for (const QueueChange& state : queues) {
    Begin(live_, state);
    if (const PopQueue* queue = Find(state.key, state.queue_id)) {
      offsets_.Commit(GroupOfKey(state.key), TopicOfKey(state.key), state.queue_id,
                      QueueOffset{queue->floor()});
    }
  }
  if (committed_.has_value()) committed_ = live_;
}

// --- the master ---

void PopLeases::BecomeMaster(int64_t /*term*/) {
  RMQ_ASSERT(backlog_.empty());
  RMQ_ASSERT(!committed_.has_value());
  RMQ_ASSERT(!in_record_.has_value());
  committed_ = live_;
  failure_.reset();
  for (const auto& [key, queues] : live_.all) {
    for (const auto& [id, queue] : queues.by_id) CommitFloor(key, id);
  }
  work_.NotifyAll();
}

// No change of the backlog was answered. Its record may still come, as one of another master does.
void PopLeases::BecomeReplica() {
  RMQ_ASSERT(!in_record_.has_value());
  RMQ_ASSERT(committed_.has_value());
  RMQ_SOMETIMES("broker: a former master drops pops without a record", !backlog_.empty());
  live_ = std::exchange(committed_, std::nullopt).value();
  backlog_.clear();
}

void PopLeases::CommitFloor(std::string_view key, int32_t queue_id) {
  const PopQueue* queue = Find(key, queue_id);
  if (queue == nullptr) return;
  const QueueOffset floor{queue->floor()};
  if (offsets_.Find(GroupOfKey(key), TopicOfKey(key), queue_id) < floor) {
    offsets_.Commit(GroupOfKey(key), TopicOfKey(key), queue_id, floor);
  }
}

Result<void> PopLeases::CheckRoom() const {
  if (!log_.is_master()) return Fail(ErrorCode::kUnavailable, "this broker is no master any more");
  if (failure_.has_value()) return Fail(*failure_);
  if (backlog_.size() < kMostUnloggedLeaseChanges) return {};
  return Fail(ErrorCode::kResourceExhausted,
              fmt::format("{} pops and acks wait for the disk or the replicas", backlog_.size()));
}

size_t PopLeases::max_lease_count() const {
  return std::clamp<size_t>(log_.max_change_size() / kLeaseTextSize, 1, wire::kMaxPopCount);
}

void PopLeases::Submit(QueueChange change) {
  RMQ_ASSERT(log_.is_master());
  RMQ_ASSERT(committed_.has_value());
  RMQ_ASSERT(backlog_.size() <= last_number_);
  Change(live_, change);
  if (backlog_.size() > in_record_.value_or(0) && !RMQ_BUGGIFY("broker: acks are not merged") &&
      MergeAcks(backlog_.back(), change))
    return;
  backlog_.push_back(std::move(change));
  ++last_number_;
  if (!in_record_.has_value()) work_.NotifyAll();
}

void PopLeases::Replace(const std::string& key, int32_t queue_id,
                        const std::vector<Lease>& leases) {
  RMQ_ASSERT(Find(key, queue_id) != nullptr);
  const int64_t begun = Find(key, queue_id)->begun();
  const size_t most = max_lease_count();
  LeaseWriter writer;
  for (size_t i = 0; i < leases.size(); ++i) {
    // It must not come back to life.
    RMQ_SIM_ASSERT(Find(key, queue_id)->Find(leases[i].offset) != nullptr);
    writer.Add(leases[i]);
    if ((i + 1) % most != 0 && i + 1 != leases.size()) continue;
    Submit({.key = key, .queue_id = queue_id, .begun = begun, .leases = writer.Finish()});
  }
}

void PopLeases::FollowCommit(std::string_view group, std::string_view topic, int32_t queue_id) {
  if (live_.all.empty() || !log_.is_master()) return;
  const std::string key = OffsetKey(topic, group);
  const PopQueue* queue = Find(key, queue_id);
  if (queue == nullptr || offsets_.Find(group, topic, queue_id) >= QueueOffset{queue->floor()}) {
    return;
  }
  Submit({.key = key, .queue_id = queue_id, .begun = queue->begun(), .drop = true});
  RMQ_SIM_ASSERT(Find(key, queue_id) == nullptr);
  if (listener_.forgotten) {
    listener_.forgotten({.topic = std::string(topic), .group = std::string(group)});
  }
}

bool PopLeases::ForgetRejections(std::string_view key) {
  const auto queues = live_.all.find(key);
  if (queues == live_.all.end()) return false;
  bool had_some = false;
  for (auto& [id, queue] : queues->second.by_id) {
    if (queue.rejected_count() == 0) continue;
    had_some = true;
    queue.ForgetRejections();
  }
  return had_some;
}

void PopLeases::DropIdle(const std::vector<std::pair<std::string, int64_t>>& keys_and_ends) {
  for (const auto& [key, end] : keys_and_ends) {
    if (!CheckRoom().has_value()) return;
    const PopQueue* queue = Find(key, 0);
    if (queue == nullptr || queue->pending_count() > 0 || queue->next() != end) continue;
    RMQ_REACHED("broker: the leases of an idle light queue are dropped");
    Submit({.key = key, .begun = queue->begun(), .drop = true});
  }
}

void PopLeases::BeginAnew(std::string_view topic, int32_t queue_id) {
  if (!log_.is_master()) return;
  for (const std::string& group : offsets_.GroupsOf(topic)) {
    const std::string key = OffsetKey(topic, group);
    const PopQueue* queue = Find(key, queue_id);
    if (queue == nullptr) continue;
    Submit({.key = key, .queue_id = queue_id, .begun = queue->begun(), .drop = true});
  }
}

void PopLeases::Run(Context& ctx) {
  Tick last_record = ctx.Now();
  int64_t recorded_clock = clock_set_to_;
  while (ctx.Check().has_value()) {
    const bool may_write = log_.is_master() && !in_record_.has_value();
    // Until a record has a later clock, each start would hide the message again.
    const bool has_running_leases =
        live_.pending_count > 0 && latest_due_ > std::min(recorded_clock, now());
    Tick next_record = has_running_leases ? last_record + kLeaseClockInterval : kNever;
    if (!backlog_.empty()) next_record = last_record;
    if (failure_.has_value()) next_record = last_record + kPauseAfterFailedLeaseRecord;
    if (may_write && next_record <= ctx.Now()) {
      last_record = ctx.Now();
      recorded_clock = now();
      WriteRecord();
      continue;
    }
    Context until = ctx.WithDeadline(may_write ? next_record : kNever);
    static_cast<void>(work_.Wait(until));
  }
}

void PopLeases::WriteRecord() {
  RMQ_ASSERT(!in_record_.has_value());
  LeasesChange record{.clock = now(), .changes = std::vector<QueueChange>()};
  size_t size = 0;
  for (const QueueChange& change : backlog_) {
    size += JsonSizeOf(change);
    if (size > log_.max_change_size() && !record.changes->empty()) break;
    if (!record.changes->empty() && RMQ_BUGGIFY("broker: a record of leases ends early")) break;
    record.changes->push_back(change);
  }
  in_record_ = record.changes->size();
  RMQ_ASSERT(backlog_.empty() || *in_record_ > 0);
  TableChange encoded = Encode(record);
  record_text_ = encoded.json;
  log_.Propose({std::move(encoded)}, Flush::kAsMessages,
               [this](const Result<void>& outcome) { RecordEnded(outcome); });
}

void PopLeases::RecordEnded(const Result<void>& outcome) {
  RMQ_ASSERT(in_record_.has_value());
  const size_t count = *std::exchange(in_record_, std::nullopt);
  RMQ_ASSERT(count <= backlog_.size());
  if (outcome.has_value()) {
    failure_.reset();
    for (size_t i = 0; i < count; ++i) {
      CommitFloor(backlog_.front().key, backlog_.front().queue_id);
      backlog_.pop_front();
    }
  } else {
    RMQ_REACHED("broker: a record of leases fails");
    failure_ = outcome.error();
  }
  work_.NotifyAll();
  if (listener_.logged) {
    listener_.logged(outcome.has_value() ? last_number_ - backlog_.size() : last_number_, outcome);
  }
}

}  // namespace rmq::broker
