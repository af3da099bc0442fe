#include "broker/tables/consumer_offsets.h"

#include <algorithm>
#include <ranges>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/files/state_file.h"
#include "wire/checksum.h"
#include "wire/json_bean.h"
#include "wire/json_file.h"
#include "wire/light_queues.h"

namespace rmq::broker {
namespace {

// Where Java keeps the offsets of all groups while enableLmq is set.
constexpr store::StateFile kLmqOffsetsFile{"lmqConsumerOffset.json",
                                           store::StateFile::Policy::kSnapshot};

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

template <typename Visit>
void ForEachOffset(const OffsetTable& table, const Visit& visit) {
  for (const auto& [key, queues] : table) {
    for (const auto& [queue_id, offset] : queues) visit(std::pair(key, queue_id), offset);
  }
}

std::optional<std::vector<OffsetEntry>> ToEntries(const OffsetTable& table) {
  if (table.empty()) return std::nullopt;
  std::vector<OffsetEntry> entries;
  ForEachOffset(table, [&](const auto& queue, int64_t offset) {
    entries.push_back({.key = queue.first, .offset = offset, .queue_id = queue.second});
  });
  return entries;
}

OffsetTable ToTable(const std::optional<std::vector<OffsetEntry>>& entries) {
  OffsetTable table;
  if (!entries.has_value()) return table;
  for (const OffsetEntry& entry : *entries) table[entry.key][entry.queue_id] = entry.offset;
  return table;
}

// The entries of a table by queue that belong to `key`.
auto OfKey(auto& table, const std::string& key) {
  return std::ranges::subrange(table.lower_bound({key, INT32_MIN}),
                               table.upper_bound({key, INT32_MAX}));
}

void EraseKey(auto& table, const std::string& key) {
  const auto entries = OfKey(table, key);
  table.erase(entries.begin(), entries.end());
}

// The first text behind all that begin with `prefix`.
std::string BehindPrefix(std::string prefix) {
  ++prefix.back();
  return prefix;
}

void SetOrErase(QueueOffsets& queues, int32_t queue_id, std::optional<int64_t> offset) {
  if (offset.has_value()) {
    queues[queue_id] = *offset;
  } else {
    queues.erase(queue_id);
  }
}

}  // namespace

std::string OffsetKey(std::string_view topic, std::string_view group) {
  return std::string(topic).append("@").append(group);
}

Result<void> ConsumerOffsets::FinishLoading(Context& ctx, runtime::Log& log,
                                            runtime::Directory& config) {
  OffsetsState lmq;
  const auto parse = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(lmq, wire::FromJsonFile<OffsetsState>(text));
    lmq.lmq_taken = wire::MessageBodyCrc(AsBytes(text));
    return {};
  };
  RMQ_TRY(kLmqOffsetsFile.Load(ctx, log, config, parse));
  if (std::exchange(lmq_taken_, lmq.lmq_taken) == lmq.lmq_taken || !lmq_taken_.has_value()) {
    return {};
  }
  // Nobody knows which of two is newer: whoever has one at all misses nothing.
  for (const auto& [key, queues] : lmq.offset_table) {
    if (key.contains('@') && !offsets_.contains(key)) FindOrMake(key) = queues;
  }
  MarkChanged();
  return {};
}

// META-15. What stays unlogged was committed at a slave, or comes from a file of 0.2.
Result<OffsetsState> ConsumerOffsets::CopyState(Context& ctx) const {
  RMQ_ASSERT(is_master_ || logged_.empty());
  RMQ_SIM_ASSERT(std::ranges::all_of(resets_, [&](const auto& reset) {
    const auto& [key, queue_id] = reset.first;
    return Find(GroupOfKey(key), TopicOfKey(key), queue_id) == reset.second.to;
  }));
  OffsetTable offsets;
  OffsetTable resets;
  OffsetTable unlogged;
  RMQ_TRY(ForEachInSteps(ctx, offsets_, [&](const std::string& key, const QueueOffsets& present) {
    QueueOffsets queues = present;
    for (const auto& [queue, reset] : OfKey(resets_, key))
      resets[key][queue.second] = reset.to.value;
    for (const auto* of_no_record : {&unlogged_, &in_flight_}) {
      for (const QueueKey& queue : OfKey(*of_no_record, key)) {
        if (!logged_.contains(queue)) unlogged[key][queue.second] = present.at(queue.second);
      }
    }
    for (const auto& [queue, logged] : OfKey(logged_, key)) {
      SetOrErase(queues, queue.second, logged.offset);
      if (logged.reset.has_value()) resets[key][queue.second] = logged.reset->to.value;
    }
    ctx.Spend(std::ssize(present));
    if (!queues.empty() || present.empty())
      offsets.emplace_hint(offsets.end(), key, std::move(queues));
  }));
  return OffsetsState{.last_operator_change = last_operator_change_,
                      .lmq_taken = lmq_taken_,
                      .offset_table = std::move(offsets),
                      .pending_resets = ToEntries(resets),
                      .unlogged = ToEntries(unlogged)};
}

void ConsumerOffsets::BecomeMaster(int64_t /*term*/) {
  RMQ_ASSERT(!is_master_);
  RMQ_ASSERT(logged_.empty());
  is_master_ = true;
  unlogged_added_.NotifyAll();
}

void ConsumerOffsets::BecomeReplica() {
  is_master_ = false;
  RMQ_SOMETIMES("broker: a former master drops offsets without a record", !logged_.empty());
  for (const auto& [queue, logged] : std::exchange(logged_, {})) {
    QueueOffsets& queues = FindOrMake(queue.first);
    SetOrErase(queues, queue.second, logged.offset);
    if (logged.reset.has_value()) resets_[queue] = *logged.reset;
    unlogged_.erase(queue);
    in_flight_.erase(queue);
    if (queues.empty()) RemoveKey(queue.first);
  }
}

// To be called before a master changes `queue` without a record.
void ConsumerOffsets::KeepLogged(const QueueKey& queue) {
  if (!is_master_) return;
  const auto [entry, is_new] = logged_.try_emplace(queue);
  if (!is_new) return;
  if (const auto queues = offsets_.find(queue.first); queues != offsets_.end()) {
    const auto offset = queues->second.find(queue.second);
    if (offset != queues->second.end()) entry->second.offset = offset->second;
  }
  if (const auto reset = resets_.find(queue); reset != resets_.end())
    entry->second.reset = reset->second;
}

void ConsumerOffsets::ReplaceState(OffsetsState state) {
  RMQ_ASSERT(!is_master_);
  by_group_.clear();
  offsets_.clear();
  for (auto& [key, queues] : state.offset_table) {
    if (key.contains('@')) FindOrMake(key) = std::move(queues);
  }
  lmq_taken_ = state.lmq_taken;
  last_operator_change_ = state.last_operator_change;
  resets_.clear();
  ForEachOffset(ToTable(state.pending_resets), [&](const QueueKey& queue, int64_t to) {
    // An operator may have edited the offset since.
    if (Find(GroupOfKey(queue.first), TopicOfKey(queue.first), queue.second) != QueueOffset{to})
      return;
    resets_[queue] = {.to = QueueOffset{to}, .until = clock_.Now() + kResetTimeout};
  });
  unlogged_.clear();
  in_flight_.clear();
  MarkUnlogged(ToTable(state.unlogged));
}

void ConsumerOffsets::ApplyChange(OffsetsChange change, const RecordInfo& record) {
  // The master has had its own commits before their record, and may have newer ones.
  ForEachOffset(change.commit, [&](const QueueKey& queue, int64_t offset) {
    if (!record.own) return Set(queue, offset);
    in_flight_.erase(queue);
    if (Find(GroupOfKey(queue.first), TopicOfKey(queue.first), queue.second) ==
        QueueOffset{offset}) {
      logged_.erase(queue);
    } else {
      logged_[queue] = {.offset = offset};
    }
  });
  MarkChanged();
  if (!change.commit.empty()) return;
  last_operator_change_ = record.offset.value;
  if (change.remove_group.has_value()) RemoveGroup(*change.remove_group);
  if (change.remove_topic.has_value()) RemoveTopic(*change.remove_topic);
  if (change.remove_queues.has_value()) {
    for (const std::string& queue : *change.remove_queues) RemoveTopic(queue);
  }
  ForEachOffset(change.set.value_or(OffsetTable()),
                [&](const QueueKey& queue, int64_t offset) { Set(queue, offset); });
  if (change.replace.has_value()) {
    for (auto& [key, queues] : *change.replace) {
      RemoveKey(key);
      FindOrMake(key) = std::move(queues);
    }
  }
  ForEachOffset(change.reset.value_or(OffsetTable()), [&](const QueueKey& queue, int64_t to) {
    Set(queue, to);
    resets_[queue] = {.to = QueueOffset{to}, .until = clock_.Now() + kResetTimeout};
    if (on_reset_) on_reset_(TopicOfKey(queue.first), queue.second);
  });
}

// As a record says.
void ConsumerOffsets::Set(const QueueKey& queue, int64_t offset) {
  FindOrMake(queue.first)[queue.second] = offset;
  resets_.erase(queue);
  unlogged_.erase(queue);
  logged_.erase(queue);
  MarkChanged();
}

void ConsumerOffsets::AddUnlogged(QueueKey queue) {
  if (unlogged_.empty()) unlogged_added_.NotifyAll();
  unlogged_.insert(std::move(queue));
  MarkChanged();
}

bool ConsumerOffsets::ClampTo(
    UniqueFunction<QueueOffset(std::string_view topic, int32_t queue_id)> max) {
  RMQ_SIM_ASSERT(!is_master_);
  bool clamped = false;
  for (auto& [key, queues] : offsets_) {
    for (auto& [queue_id, offset] : queues) {
      const QueueOffset end = max(TopicOfKey(key), queue_id);
      if (offset <= end.value) continue;
      RMQ_REACHED("broker: a committed offset lies behind what survived");
      offset = end.value;
      if (const auto reset = resets_.find({key, queue_id}); reset != resets_.end()) {
        reset->second.to = end;
      }
      clamped = true;
      MarkChanged();
    }
  }
  return clamped;
}

Result<OffsetsState> ConsumerOffsets::CopyOffsets(Context& ctx) const {
  OffsetsState state;
  RMQ_TRY(ForEachInSteps(ctx, offsets_, [&](const std::string& key, const QueueOffsets& queues) {
    state.offset_table.emplace_hint(state.offset_table.end(), key, queues);
    ctx.Spend(std::ssize(queues));
  }));
  return state;
}

std::optional<QueueOffset> ConsumerOffsets::Find(std::string_view group, std::string_view topic,
                                                 int32_t queue_id) const {
  const QueueOffsets* queues = FindAll(group, topic);
  if (queues == nullptr) return std::nullopt;
  const auto found = queues->find(queue_id);
  if (found == queues->end()) return std::nullopt;
  return QueueOffset{found->second};
}

const QueueOffsets* ConsumerOffsets::FindAll(std::string_view group, std::string_view topic) const {
  const auto found = offsets_.find(OffsetKey(topic, group));
  return found == offsets_.end() ? nullptr : &found->second;
}

void ConsumerOffsets::Commit(std::string_view group, std::string_view topic, int32_t queue_id,
                             QueueOffset offset) {
  QueueKey queue(OffsetKey(topic, group), queue_id);
  const auto queues = offsets_.find(queue.first);
  if (queues != offsets_.end() && !resets_.contains(queue)) {
    const auto present = queues->second.find(queue_id);
    if (present != queues->second.end() && present->second == offset.value) return;
  }
  KeepLogged(queue);
  (queues == offsets_.end() ? FindOrMake(queue.first) : queues->second)[queue_id] = offset.value;
  resets_.erase(queue);
  AddUnlogged(std::move(queue));
}

bool ConsumerOffsets::IgnoresCommits(std::string_view group, std::string_view topic,
                                     int32_t queue_id, bool by_operator, Tick now) const {
  if (resets_.empty()) return false;
  const auto found = resets_.find({OffsetKey(topic, group), queue_id});
  if (found == resets_.end()) return false;
  // A member may have so much in work that it asks for no more for a long time.
  return now < found->second.until || (!by_operator && !found->second.told);
}

std::optional<QueueOffset> ConsumerOffsets::FollowReset(std::string_view group,
                                                        std::string_view topic, int32_t queue_id,
                                                        QueueOffset from, Tick now) {
  if (resets_.empty()) return std::nullopt;
  const auto found = resets_.find({OffsetKey(topic, group), queue_id});
  if (found == resets_.end()) return std::nullopt;
  PendingReset& reset = found->second;
  RMQ_SIM_ASSERT(Find(group, topic, queue_id) == reset.to);
  // Who asks for it without having been told may have all in front of it in work.
  const bool told = std::exchange(reset.told, true);
  if (!told) reset.until = now + kResetTimeout;
  if (!told || (from != reset.to && now < reset.until)) return reset.to;
  RMQ_SOMETIMES("broker: a member has followed a reset", from == reset.to);
  KeepLogged(found->first);
  AddUnlogged(found->first);  // The record ends the reset at the replicas.
  resets_.erase(found);
  return std::nullopt;
}

std::vector<std::pair<std::string_view, const QueueOffsets*>> ConsumerOffsets::OfTopic(
    std::string_view topic) const {
  std::vector<std::pair<std::string_view, const QueueOffsets*>> groups;
  for (auto at = offsets_.lower_bound(OffsetKey(topic, ""));
       at != offsets_.end() && TopicOfKey(at->first) == topic; ++at) {
    groups.emplace_back(GroupOfKey(at->first), &at->second);
  }
  return groups;
}

std::set<std::string> ConsumerOffsets::TopicsOf(std::string_view group) const {
  std::set<std::string> topics;
  for (auto at = by_group_.lower_bound({group, ""}); at != by_group_.end() && at->first == group;
       ++at) {
    topics.emplace_hint(topics.end(), at->second);
  }
  return topics;
}

std::set<std::string> ConsumerOffsets::OrdinaryTopicsOf(std::string_view group) const {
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

std::optional<std::string> ConsumerOffsets::GroupAfter(std::string_view group) const {
  const auto next = by_group_.lower_bound({std::string(group) + '\0', ""});
  return next == by_group_.end() ? std::nullopt : std::optional(std::string(next->first));
}

bool ConsumerOffsets::HasOffsets(std::string_view group) const {
  const auto first = by_group_.lower_bound({group, ""});
  return first != by_group_.end() && first->first == group;
}

std::set<std::string> ConsumerOffsets::GroupsOf(std::string_view topic) const {
  std::set<std::string> groups;
  for (const auto& [group, queues] : OfTopic(topic)) groups.emplace_hint(groups.end(), group);
  return groups;
}

OffsetsChange ConsumerOffsets::Clone(std::string_view from_group, std::string_view to_group,
                                     std::string_view topic) const {
  OffsetTable copies;
  for (const std::string& name : TopicsOf(from_group)) {
    if (topic.empty() || name == topic)
      copies[OffsetKey(name, to_group)] = *FindAll(from_group, name);
  }
  return {.replace = std::move(copies)};
}

QueueOffsets& ConsumerOffsets::FindOrMake(const std::string& key) {
  const auto [row, is_new] = offsets_.try_emplace(key);
  if (is_new) by_group_.emplace(GroupOfKey(row->first), TopicOfKey(row->first));
  return row->second;
}

void ConsumerOffsets::RemoveKey(const std::string& key) {
  EraseKey(resets_, key);
  EraseKey(logged_, key);
  EraseKey(unlogged_, key);
  EraseKey(in_flight_, key);
  by_group_.erase({GroupOfKey(key), TopicOfKey(key)});
  if (offsets_.erase(key) > 0) MarkChanged();
  RMQ_ASSERT(by_group_.size() == offsets_.size());
}

void ConsumerOffsets::RemoveGroup(std::string_view group) {
  for (const std::string& topic : TopicsOf(group)) RemoveKey(OffsetKey(topic, group));
}

void ConsumerOffsets::RemoveTopic(std::string_view topic) {
  for (const std::string& group : GroupsOf(topic)) RemoveKey(OffsetKey(topic, group));
}

void ConsumerOffsets::BeginAnew(std::string_view topic, int32_t queue_id) {
  for (const auto& [group, queues] : OfTopic(topic)) {
    if (queues->contains(queue_id)) Commit(group, topic, queue_id, QueueOffset{0});
  }
}

// --- commits that no record has ---

OffsetTable ConsumerOffsets::UnloggedOffsets() const {
  OffsetTable table;
  for (const auto* queues : {&unlogged_, &in_flight_}) {
    for (const auto& [key, queue_id] : *queues) {
      table[key][queue_id] = offsets_.at(key).at(queue_id);
    }
  }
  return table;
}

bool ConsumerOffsets::HasUnloggedOf(std::string_view group) const {
  return std::ranges::any_of(
      unlogged_, [&](const QueueKey& queue) { return GroupOfKey(queue.first) == group; });
}

std::vector<OffsetsChange> ConsumerOffsets::TakeUnlogged(size_t max_size) {
  std::vector<OffsetsChange> changes;
  size_t size = 0;
  for (const auto& [key, queue_id] : unlogged_) {
    if (changes.empty() || size + key.size() + kOffsetSize > max_size) {
      changes.emplace_back();
      size = 0;
    }
    QueueOffsets& queues = changes.back().commit[key];
    size += kOffsetSize + (queues.empty() ? key.size() : 0);
    queues[queue_id] = offsets_.at(key).at(queue_id);
  }
  in_flight_.merge(std::exchange(unlogged_, {}));
  return changes;
}

void ConsumerOffsets::MarkUnlogged(const OffsetTable& commits) {
  ForEachOffset(commits, [&](const QueueKey& queue, int64_t) {
    in_flight_.erase(queue);
    const auto queues = offsets_.find(queue.first);
    const bool exists = queues != offsets_.end() && queues->second.contains(queue.second);
    if (exists && !resets_.contains(queue)) AddUnlogged(queue);
  });
}

std::string ConsumerOffsets::UnloggedToJson() const {
  return wire::ToJson(UnloggedOffsetsOfSlave{.applied_offset = applied_offset().value,
                                             .offsets = UnloggedOffsets()});
}

Result<void> ConsumerOffsets::RaiseToUnlogged(std::string_view json) {
  RMQ_TRY(const auto slave, wire::FromJsonFile<UnloggedOffsetsOfSlave>(json));
  // They would undo a reset or a deletion that the slave has missed.
  if (last_operator_change_ >= slave.applied_offset) return {};
  ForEachOffset(slave.offsets, [&](const QueueKey& queue, int64_t offset) {
    if (!queue.first.contains('@')) return;
    const std::string_view group = GroupOfKey(queue.first);
    const std::string_view topic = TopicOfKey(queue.first);
    if (Find(group, topic, queue.second) < QueueOffset{offset}) {
      Commit(group, topic, queue.second, QueueOffset{offset});
    }
  });
  return {};
}

}  // namespace rmq::broker
