// The rows of Cursors, its commits, and an operator's changes.
#include "broker/tables/cursors.h"

#include <algorithm>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "wire/json_bean.h"
#include "wire/json_file.h"
#include "wire/light_queues.h"

namespace rmq::broker {
namespace {

using CursorState = Cursor::State;

// The most JSON that one offset takes, beside its key.
constexpr size_t kOffsetSize = 40;

struct UnloggedOffsetsOfSlave {
  int64_t applied_offset = 0;
  OffsetTable offsets;

  template <typename V>
  void Fields(V& v) {
    v.Field("appliedOffset", applied_offset);
    v.Field("offsets", offsets);
  }
};

void ForEachOffset(const OffsetTable& table, const auto& visit) {
  for (const auto& [key, queues] : table) {
    if (!key.contains('@')) continue;
    for (const auto& [queue_id, offset] : queues) visit(key, queue_id, offset);
  }
}

// The first text behind all that begin with `prefix`.
std::string BehindPrefix(std::string prefix) {
  ++prefix.back();
  return prefix;
}

// What the indexes and counts of the table have of a cursor.
struct IndexedFacts {
  explicit IndexedFacts(const Cursor& cursor)
      : lease_count(cursor.leases() == nullptr ? 0 : cursor.leases()->pending_count()),
        popped_count(cursor.leases() == nullptr ? 0 : 1),
        is_shared(cursor.shares() != nullptr),
        is_holding(cursor.held() != nullptr),
        has_pending(cursor.has_pending()) {}

  int64_t lease_count;
  int32_t popped_count;
  bool is_shared;
  bool is_holding;
  bool has_pending;
};

CursorScope ScopeOfKey(std::string_view key) {
  return {.topic = std::string(TopicOfKey(key)), .group = std::string(GroupOfKey(key))};
}

}  // namespace

Cursors::Cursors(Proposer& log, const runtime::Clock& clock)
    : Table("consumerOffset"), log_(log), clock_(clock), clock_set_at_(clock.Now()) {}

// --- reading ---

// CURSOR-3: whoever took a provisional offset for a committed one would skip messages.
QueueOffsets Cursors::Queues::Offsets() const {
  QueueOffsets offsets;
  for (const auto& [id, cursor] : by_id) {
    if (cursor.state() == CursorState::kProvisional) continue;
    offsets.emplace_hint(offsets.end(), id, cursor.offset());
  }
  return offsets;
}

const Cursors::Queues* Cursors::Of(std::string_view key) const {
  const auto row = rows_.find(key);
  return row == rows_.end() ? nullptr : &row->second;
}

const Cursor* Cursors::Find(std::string_view key, int32_t queue_id) const {
  const Queues* queues = Of(key);
  if (queues == nullptr) return nullptr;
  const auto found = queues->by_id.find(queue_id);
  return found == queues->by_id.end() ? nullptr : &found->second;
}

std::optional<QueueOffset> Cursors::OffsetOf(std::string_view group, std::string_view topic,
                                             int32_t queue_id) const {
  const Cursor* cursor = Find(group, topic, queue_id);
  if (cursor == nullptr || cursor->state() == CursorState::kProvisional) return std::nullopt;
  return QueueOffset{cursor->offset()};
}

PopQueue* Cursors::LeasesOf(std::string_view key, int32_t queue_id) const {
  const Cursor* cursor = Find(key, queue_id);
  return cursor == nullptr ? nullptr : cursor->leases();
}

int64_t Cursors::LeaseCountOf(std::string_view key) const {
  const Queues* queues = Of(key);
  return queues == nullptr ? 0 : queues->lease_count;
}

CommitLogOffset Cursors::OldestHeld() const {
  int64_t oldest = INT64_MAX;
  for (const auto& [queue, cursor] : holding_) {
    oldest = std::min(oldest, cursor->held()->begin()->first);
  }
  return CommitLogOffset{oldest};
}

std::vector<std::pair<std::string_view, const Cursors::Queues*>> Cursors::OfTopic(
    std::string_view topic) const {
  std::vector<std::pair<std::string_view, const Queues*>> groups;
  for (auto at = rows_.lower_bound(OffsetKey(topic, ""));
       at != rows_.end() && TopicOfKey(at->first) == topic; ++at) {
    groups.emplace_back(GroupOfKey(at->first), &at->second);
  }
  return groups;
}

std::set<std::string> Cursors::GroupsOf(std::string_view topic) const {
  std::set<std::string> groups;
  for (const auto& [group, queues] : OfTopic(topic)) groups.emplace_hint(groups.end(), group);
  return groups;
}

std::set<std::string> Cursors::TopicsOf(std::string_view group) const {
  std::set<std::string> topics;
  for (auto at = by_group_.lower_bound({group, ""}); at != by_group_.end() && at->first == group;
       ++at) {
    topics.emplace_hint(topics.end(), at->second);
  }
  return topics;
}

std::set<std::string> Cursors::OrdinaryTopicsOf(std::string_view group) const {
  std::set<std::string> topics;
  for (auto at = by_group_.lower_bound({group, ""}); at != by_group_.end() && at->first == group;) {
    if (wire::IsLiteQueue(at->second)) {
      at = by_group_.lower_bound({group, BehindPrefix(std::string(wire::kLiteQueuePrefix))});
    } else {
      topics.emplace_hint(topics.end(), (at++)->second);
    }
  }
  return topics;
}

std::optional<std::string> Cursors::GroupAfter(std::string_view group) const {
  const auto next = by_group_.lower_bound({std::string(group) + '\0', ""});
  return next == by_group_.end() ? std::nullopt : std::optional(std::string(next->first));
}

bool Cursors::HasOffsets(std::string_view group) const {
  const auto first = by_group_.lower_bound({group, ""});
  return first != by_group_.end() && first->first == group;
}

OffsetsChange Cursors::Clone(std::string_view from_group, std::string_view to_group,
                             std::string_view topic) const {
  OffsetTable copies;
  for (const std::string& name : TopicsOf(from_group)) {
    if (!topic.empty() && name != topic) continue;
    QueueOffsets offsets = Of(from_group, name)->Offsets();
    if (!offsets.empty()) copies[OffsetKey(name, to_group)] = std::move(offsets);
  }
  return {.replace = std::move(copies)};
}

Result<OffsetsState> Cursors::CopyOffsets(Context& ctx) const {
  OffsetsState state;
  RMQ_TRY(ForEachInSteps(ctx, rows_, [&](const std::string& key, const Queues& queues) {
    QueueOffsets offsets = queues.Offsets();
    ctx.Spend(std::ssize(queues.by_id));
    if (offsets.empty()) return;
    state.offset_table.emplace_hint(state.offset_table.end(), key, std::move(offsets));
  }));
  return state;
}

std::vector<Cursors::QueueKey> Cursors::QueuesIn(const CursorScope& scope) const {
  std::vector<std::string> keys;
  if (scope.topic.has_value() && scope.group.has_value()) {
    keys.push_back(OffsetKey(*scope.topic, *scope.group));
  } else if (scope.topic.has_value()) {
    for (const auto& group : GroupsOf(*scope.topic)) keys.push_back(OffsetKey(*scope.topic, group));
  } else if (scope.group.has_value()) {
    for (const auto& topic : TopicsOf(*scope.group)) keys.push_back(OffsetKey(topic, *scope.group));
  } else {
    keys.append_range(rows_ | std::views::keys);
  }
  std::vector<QueueKey> found;
  for (const std::string& key : keys) {
    if (Of(key) == nullptr) continue;
    for (const int32_t id : Of(key)->by_id | std::views::keys) {
      if (scope.queue_id.value_or(id) == id) found.emplace_back(key, id);
    }
  }
  return found;
}

// --- editing ---

// The only place that changes a row. It makes the cursor if there is none, and removes an empty
// one.
void Cursors::EditLive(std::string_view key, int32_t queue_id, const Edit& edit) {
  auto row = rows_.find(key);
  if (row == rows_.end()) {
    row = rows_.try_emplace(std::string(key)).first;
    by_group_.emplace(GroupOfKey(row->first), TopicOfKey(row->first));
  }
  Queues& queues = row->second;
  Cursor& cursor = queues.by_id[queue_id];
  const IndexedFacts before(cursor);
  edit(cursor);
  const IndexedFacts after(cursor);

  queues.lease_count += after.lease_count - before.lease_count;
  lease_count_ += after.lease_count - before.lease_count;
  queues.popped_count += after.popped_count - before.popped_count;
  RMQ_ASSERT(queues.lease_count >= after.lease_count && lease_count_ >= queues.lease_count);
  if (after.popped_count > before.popped_count) popped_[row->first] = &queues;
  if (before.popped_count > 0 && queues.popped_count == 0) popped_.erase(row->first);
  const auto index = [&](CursorIndex& cursors, bool belonged, bool belongs) {
    if (belongs && !belonged) cursors[{row->first, queue_id}] = &cursor;
    if (belonged && !belongs) cursors.erase({row->first, queue_id});
  };
  index(shared_, before.is_shared, after.is_shared);
  index(holding_, before.is_holding, after.is_holding);
  MarkChanged();
  if (before.has_pending || after.has_pending) pending_records_.MarkChanged();

  if (!cursor.empty()) return;
  unlogged_.erase({row->first, queue_id});
  in_flight_.erase({row->first, queue_id});
  queues.by_id.erase(queue_id);
  if (!queues.by_id.empty()) return;
  by_group_.erase({GroupOfKey(row->first), TopicOfKey(row->first)});
  rows_.erase(row);
  RMQ_ASSERT(by_group_.size() == rows_.size());
}

// For a record that takes effect when it is committed.
void Cursors::EditLiveAndLogged(std::string_view key, int32_t queue_id, const Edit& edit) {
  EditLive(key, queue_id, edit);
  const auto logged = logged_.find(QueueView(key, queue_id));
  if (logged == logged_.end()) return;
  edit(logged->second.cursor);
  ForgetLoggedIfCurrent(key, queue_id);
}

void Cursors::EditAll(const Edit& edit) {
  RMQ_ASSERT(!is_master_);
  for (const auto& [key, id] : QueuesIn({})) EditLive(key, id, edit);
}

// Call it before a master changes a cursor without a record.
Cursors::Logged& Cursors::KeepLogged(std::string_view key, int32_t queue_id) {
  RMQ_ASSERT(is_master_);
  const auto kept = logged_.find(QueueView(key, queue_id));
  if (kept != logged_.end()) return kept->second;
  const Cursor* cursor = Find(key, queue_id);
  return logged_[{std::string(key), queue_id}] = {.cursor = cursor == nullptr ? Cursor() : *cursor};
}

// A copy with something pending stays, because each new copy would cost as much as is pending.
void Cursors::ForgetLoggedIfCurrent(std::string_view key, int32_t queue_id) {
  const QueueView queue(key, queue_id);
  const auto logged = logged_.find(queue);
  if (logged == logged_.end() || logged->second.in_backlog > 0) return;
  if (logged->second.cursor.has_pending() || unlogged_.contains(queue)) return;
  if (in_flight_.contains(queue)) return;
  RMQ_SIM_ASSERT(logged->second.cursor.StandsAs(
      Find(key, queue_id) == nullptr ? Cursor() : *Find(key, queue_id)));
  logged_.erase(logged);
}

// --- commits ---

// A commit must not overtake the backlog, nor may a change of leases overtake a commit.
bool Cursors::NeedsBacklog(std::string_view key, int32_t queue_id) const {
  if (!is_master_) return false;
  const Cursor* cursor = Find(key, queue_id);
  if (cursor != nullptr && cursor->has_pending()) return true;
  if (backlog_.empty()) return false;
  const auto logged = logged_.find(QueueView(key, queue_id));
  return logged != logged_.end() && logged->second.in_backlog > 0;
}

void Cursors::Commit(std::string_view group, std::string_view topic, int32_t queue_id,
                     QueueOffset offset, CursorState state) {
  std::string key = OffsetKey(topic, group);
  const Cursor* cursor = Find(key, queue_id);
  const PopQueue* leases = cursor == nullptr ? nullptr : cursor->leases();
  if (cursor != nullptr && cursor->state() != CursorState::kReset) {
    const bool is_bound = leases != nullptr || cursor->shares() != nullptr;
    if (is_bound && offset.value <= cursor->offset()) return;
    if (cursor->state() == CursorState::kCommitted && offset.value == cursor->offset()) return;
  }
  if (NeedsBacklog(key, queue_id)) {
    QueueChange change{.key = std::move(key), .queue_id = queue_id, .commit = offset.value};
    if (leases != nullptr && offset.value >= leases->next() && offset.value > cursor->offset()) {
      change.begun = leases->begun();
      change.drop = true;
    }
    return Submit(std::move(change));
  }
  if (is_master_) KeepLogged(key, queue_id);
  EditLive(key, queue_id, [&](Cursor& own) { own.Commit(offset.value, state); });
  if (unlogged_.empty()) unlogged_added_.NotifyAll();
  unlogged_.emplace(std::move(key), queue_id);
}

void Cursors::MoveTo(std::string_view group, std::string_view topic, int32_t queue_id,
                     QueueOffset offset) {
  const QueueKey queue(OffsetKey(topic, group), queue_id);
  if (!NeedsBacklog(queue.first, queue_id)) return Commit(group, topic, queue_id, offset);
  const Cursor* cursor = Find(queue.first, queue_id);
  // CURSOR-1: messages behind the new offset keep their leases.
  if (cursor != nullptr && cursor->shares() == nullptr && offset.value >= cursor->offset()) {
    return Commit(group, topic, queue_id, offset);
  }
  Submit({.key = queue.first, .queue_id = queue_id, .move_to = offset.value});
  if (on_move_) on_move_(queue);
  if (listener_.moved) listener_.moved(ScopeOfKey(queue.first));
}

void Cursors::BeginAnew(std::string_view topic, int32_t queue_id) {
  for (const auto& [key, id] : QueuesIn({.topic = std::string(topic), .queue_id = queue_id})) {
    if (NeedsBacklog(key, id)) {
      Submit({.key = key, .queue_id = id, .move_to = 0});
    } else {
      Commit(GroupOfKey(key), topic, id, QueueOffset{0});
    }
  }
}

bool Cursors::IgnoresCommits(const Cursor& cursor, bool by_operator) const {
  // A member may have so much in work that it asks for no more for a long time.
  return cursor.state() == CursorState::kReset &&
         (clock_.Now() < cursor.notes().reset_until || (!by_operator && !cursor.notes().is_told));
}

std::optional<QueueOffset> Cursors::FollowReset(std::string_view group, std::string_view topic,
                                                int32_t queue_id, QueueOffset from) {
  const Cursor* cursor = Find(group, topic, queue_id);
  if (cursor == nullptr || cursor->state() != CursorState::kReset) return std::nullopt;
  const QueueOffset to{cursor->offset()};
  Cursor::Notes& notes = cursor->notes();
  // A member that asks for it without having been told may have all in front of it in work.
  const bool was_told = std::exchange(notes.is_told, true);
  if (!was_told) notes.reset_until = clock_.Now() + kResetTimeout;
  if (!was_told || (from != to && clock_.Now() < notes.reset_until)) return to;
  RMQ_SOMETIMES("broker: a member has followed a reset", from == to);
  Commit(group, topic, queue_id, to);  // Its record ends the reset at the replicas.
  return std::nullopt;
}

// --- commits that no record has ---

bool Cursors::HasUnloggedOf(std::string_view group) const {
  return std::ranges::any_of(
      unlogged_, [&](const QueueKey& queue) { return GroupOfKey(queue.first) == group; });
}

std::vector<OffsetsChange> Cursors::TakeUnlogged(size_t max_size) {
  std::vector<OffsetsChange> changes;
  size_t size = 0;
  for (const auto& [key, queue_id] : unlogged_) {
    const Cursor& cursor = *Find(key, queue_id);
    const bool is_started = cursor.state() == CursorState::kStarted;
    const size_t started_size = is_started ? key.size() + kOffsetSize : 0;
    if (changes.empty() || size + key.size() + kOffsetSize + started_size > max_size) {
      changes.emplace_back();
      size = 0;
    }
    QueueOffsets& queues = changes.back().commit[key];
    size += kOffsetSize + (queues.empty() ? key.size() : 0) + started_size;
    queues[queue_id] = cursor.offset();
    if (!is_started) continue;
    std::optional<OffsetTable>& started = changes.back().started;
    (started.has_value() ? *started : started.emplace())[key][queue_id] = cursor.offset();
  }
  in_flight_.merge(std::exchange(unlogged_, {}));
  return changes;
}

void Cursors::MarkUnlogged(const OffsetTable& commits) {
  ForEachOffset(commits, [&](const std::string& key, int32_t queue_id, int64_t /*offset*/) {
    in_flight_.erase({key, queue_id});
    const Cursor* cursor = Find(key, queue_id);
    const CursorState state = cursor == nullptr ? CursorState::kNone : cursor->state();
    if (state != CursorState::kCommitted && state != CursorState::kStarted) return;
    if (NeedsBacklog(key, queue_id)) {
      return Submit({.key = key, .queue_id = queue_id, .commit = cursor->offset()});
    }
    if (unlogged_.empty()) unlogged_added_.NotifyAll();
    unlogged_.emplace(key, queue_id);
    MarkChanged();
  });
}

std::string Cursors::UnloggedToJson() const {
  UnloggedOffsetsOfSlave slave{.applied_offset = applied_offset().value};
  for (const auto* queues : {&unlogged_, &in_flight_}) {
    for (const auto& [key, id] : *queues) slave.offsets[key][id] = Find(key, id)->offset();
  }
  return wire::ToJson(slave);
}

Result<void> Cursors::RaiseToUnlogged(std::string_view json) {
  RMQ_TRY(const auto slave, wire::FromJsonFile<UnloggedOffsetsOfSlave>(json));
  // They would undo a reset or a deletion that the slave has missed.
  if (last_operator_change_ >= slave.applied_offset) return {};
  ForEachOffset(slave.offsets, [&](const std::string& key, int32_t queue_id, int64_t offset) {
    const Cursor* cursor = Find(key, queue_id);
    // The slave may lack the record of the shares, so its commit may be that of one set.
    if (cursor != nullptr && (cursor->shares() != nullptr || cursor->offset() >= offset)) return;
    Commit(GroupOfKey(key), TopicOfKey(key), queue_id, QueueOffset{offset});
  });
  return {};
}

// --- records of offsets ---

void Cursors::ApplyChange(OffsetsChange change, const RecordInfo& record) {
  MarkChanged();
  const OffsetTable started = std::move(change.started).value_or(OffsetTable());
  ForEachOffset(change.commit, [&](const std::string& key, int32_t queue_id, int64_t offset) {
    const bool is_started = started.contains(key) && started.at(key).contains(queue_id);
    ApplyCommit(key, queue_id, offset, is_started ? CursorState::kStarted : CursorState::kCommitted,
                record.own);
  });
  ForEachOffset(change.begin.value_or(OffsetTable()),
                [&](const std::string& key, int32_t queue_id, int64_t offset) {
                  EditLiveAndLogged(key, queue_id, [&](Cursor& cursor) { cursor.Begin(offset); });
                });
  if (!change.commit.empty() || change.begin.has_value()) return;
  last_operator_change_ = record.offset.value;
  if (change.remove_group.has_value()) ApplyRemoval({.group = change.remove_group});
  if (change.remove_topic.has_value()) ApplyRemoval({.topic = change.remove_topic});
  for (const std::string& queue : change.remove_queues.value_or(std::set<std::string>())) {
    ApplyRemoval({.topic = queue});
  }
  const auto move = [&](const std::optional<OffsetTable>& offsets, CursorState state) {
    if (!offsets.has_value()) return;
    ForEachOffset(*offsets, [&](const std::string& key, int32_t queue_id, int64_t offset) {
      ApplyMove({key, queue_id}, offset, state);
    });
    for (const std::string& key : *offsets | std::views::keys) {
      if (listener_.moved) listener_.moved(ScopeOfKey(key));
    }
  };
  for (const auto& [key, offsets] : change.replace.value_or(OffsetTable())) {
    for (const QueueKey& queue : QueuesIn(ScopeOfKey(key))) {
      if (offsets.contains(queue.second) || holding_.contains(queue)) continue;
      ApplyMove(queue, std::nullopt, CursorState::kNone);
    }
  }
  move(change.replace, CursorState::kCommitted);
  move(change.set, CursorState::kCommitted);
  move(change.reset, CursorState::kReset);
}

// The master has had its own commits before their record, and may have newer ones.
void Cursors::ApplyCommit(const std::string& key, int32_t queue_id, int64_t offset,
                          CursorState state, bool own) {
  if (!own) {
    unlogged_.erase({key, queue_id});
    return EditLiveAndLogged(key, queue_id, [&](Cursor& cursor) { cursor.Commit(offset, state); });
  }
  in_flight_.erase({key, queue_id});
  const auto logged = logged_.find(QueueView(key, queue_id));
  if (logged == logged_.end()) return;
  logged->second.cursor.Commit(offset, state);
  ForgetLoggedIfCurrent(key, queue_id);
}

// An empty `offset` removes the cursor.
void Cursors::ApplyMove(const QueueKey& queue, std::optional<int64_t> offset, CursorState state) {
  unlogged_.erase(queue);
  in_flight_.erase(queue);
  EditLiveAndLogged(queue.first, queue.second, [&](Cursor& cursor) {
    if (!offset.has_value()) {
      cursor = Cursor();
      return;
    }
    cursor.MoveTo(*offset, state);
    cursor.notes() = {.reset_until = clock_.Now() + kResetTimeout};
  });
  CancelBacklogOf(queue, /*keeps_held=*/offset.has_value());
  if (offset.has_value() && on_move_) on_move_(queue);
}

void Cursors::ApplyRemoval(const CursorScope& scope) {
  for (const QueueKey& queue : QueuesIn(scope)) ApplyMove(queue, std::nullopt, CursorState::kNone);
  if (listener_.moved) listener_.moved(scope);
}

// --- without a record ---

void Cursors::RemoveGroup(std::string_view group) {
  for (const QueueKey& queue : QueuesIn({.group = std::string(group)})) {
    ApplyMove(queue, std::nullopt, CursorState::kNone);
  }
}

Result<bool> Cursors::ClampTo(Context& ctx,
                              const std::function<QueueOffset(std::string_view, int32_t)>& max,
                              CommitLogOffset log_end) {
  RMQ_SIM_ASSERT(!is_master_);
  bool is_changed = false;
  RMQ_TRY(ForEachInSteps(ctx, rows_, [&](const std::string& key, const Queues& queues) {
    ctx.Spend(std::ssize(queues.by_id));
    // An edit may remove the cursor, and with the last one the row.
    std::vector<std::pair<int32_t, int64_t>> to_clamp;
    for (const auto& [id, cursor] : queues.by_id) {
      const int64_t end = max(TopicOfKey(key), id).value;
      if (cursor.has_pending() || cursor.offset() > end) to_clamp.emplace_back(id, end);
    }
    for (const auto& [id, end] : to_clamp) {
      EditLive(key, id, [&](Cursor& cursor) { is_changed |= cursor.ClampTo(end, log_end.value); });
    }
  }));
  RMQ_SOMETIMES("broker: a committed offset lies behind what survived", is_changed);
  return is_changed;
}

void Cursors::AdoptLeases(const std::vector<QueueChange>& queues) {
  EditAll([](Cursor& cursor) { cursor.ForgetLeases(); });
  for (const QueueChange& state : queues) {
    EditLive(state.key, state.queue_id, [](Cursor& cursor) { cursor.ForgetOffset(); });
    BeginLeases(state);
  }
}

}  // namespace rmq::broker
