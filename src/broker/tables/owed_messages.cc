#include "broker/tables/owed_messages.h"

#include <algorithm>
#include <iterator>
#include <numeric>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "broker/tables/subscription_groups.h"

namespace rmq::broker {
namespace {

// A reader that waits for messages pulls again within 30 s.
constexpr minutes kUnusedProgressTimeout{2};

// Most of `offsets` lie in the range, so it counts the others.
int64_t CountInRange(const std::set<int64_t>& offsets, int64_t from, int64_t until) {
  if (from >= until) return 0;
  return std::ssize(offsets) - std::distance(offsets.begin(), offsets.lower_bound(from)) -
         std::distance(offsets.lower_bound(until), offsets.end());
}

}  // namespace

ReaderIdentity IdentityOfReader(const ClientChannel* member, uint64_t connection,
                                std::string_view topic) {
  if (member == nullptr || member->subscriptions == nullptr) return {.connection = connection};
  const auto own = member->subscriptions->find(topic);
  return {.client_id = member->client_id,
          .filter = own == member->subscriptions->end() ? FilterKey() : own->second.key};
}

void OwedMessages::NoteChange() {
  ++change_count_;
  changed_.NotifyAll();
}

int64_t OwedMessages::SizeOf(const GroupQueue& queue) const {
  const auto row = rows_.find(queue);
  return row == rows_.end() ? 0 : std::ssize(row->second);
}

int64_t OwedMessages::FirstFrom(const GroupQueue& queue, int64_t from) const {
  const auto row = rows_.find(queue);
  if (row == rows_.end()) return INT64_MAX;
  const OwedProgress* progress = FindProgress(queue);
  for (auto owed = row->second.lower_bound(from); owed != row->second.end(); ++owed) {
    if (progress == nullptr || !progress->done.contains(*owed)) return *owed;
  }
  return INT64_MAX;
}

int64_t OwedMessages::CountBetween(const GroupQueue& queue, int64_t from, int64_t until) const {
  const auto row = rows_.find(queue);
  if (row == rows_.end()) return 0;
  const OwedProgress* progress = FindProgress(queue);
  const int64_t done = progress == nullptr ? 0 : CountInRange(progress->done, from, until);
  RMQ_SIM_ASSERT(done <= CountInRange(row->second, from, until));
  return CountInRange(row->second, from, until) - done;
}

int64_t OwedMessages::OffsetOf(const GroupQueue& queue) const {
  return offsets_.Find(queue.group, queue.topic, queue.queue_id).value_or(QueueOffset{}).value;
}

std::optional<int64_t> OwedMessages::FurthestCommit(const GroupQueue& queue) const {
  const OwedProgress* progress = FindProgress(queue);
  const bool is_valid = progress != nullptr && offsets_.Find(queue.group, queue.topic,
                                                             queue.queue_id) == progress->held_at;
  return is_valid ? progress->furthest_commit : std::nullopt;
}

QueueOffset OwedMessages::HoldBack(const GroupQueue& queue, const ReaderIdentity& reader,
                                   QueueOffset offset) {
  if (!Has(queue) && !progresses_.contains(queue)) return offset;
  OwedProgress& progress = ProgressOf(queue);
  std::optional<QueueReading>& reading = progress.reading;
  // A commit beyond the last pull is left over from an earlier reading.
  if (reading.has_value() && reading->reader == reader && offset.value <= reading->next) {
    const auto passed = reading->pulled.lower_bound(offset.value);
    for (auto pulled = reading->pulled.begin(); pulled != passed; ++pulled) {
      if (FirstFrom(queue, *pulled) == *pulled) progress.done.insert(*pulled);
    }
    reading->pulled.erase(reading->pulled.begin(), passed);
    if (!progress.done.empty()) NoteChange();
  }
  const int64_t present = OffsetOf(queue);
  const bool catches_up = reading.has_value() && reading->catches_up;
  const bool goes_back = offset.value < present && !catches_up;
  const int64_t furthest =
      goes_back ? offset.value : std::max(offset.value, FurthestCommit(queue).value_or(0));
  const int64_t held = std::min(furthest, FirstFrom(queue, present));
  RMQ_SIM_ASSERT(held <= present || CountBetween(queue, present, held) == 0);
  RMQ_SOMETIMES("broker: an offset is held back at an owed message", held < offset.value);
  progress.furthest_commit = furthest;
  progress.held_at = QueueOffset{held};
  if (held == furthest && offset.value == furthest) {
    progress.furthest_commit.reset();
    if (reading.has_value()) reading->catches_up = false;
  }
  return QueueOffset{held};
}

Result<void> OwedMessages::RaiseOffsetsToThoseOfSlave(std::string_view json) {
  std::map<GroupQueue, int64_t> limits;
  for (const auto& [queue, offsets] : rows_) limits[queue] = FirstFrom(queue, OffsetOf(queue));
  RMQ_TRY(offsets_.RaiseToUnlogged(json));
  for (const auto& [queue, limit] : limits) {
    if (OffsetOf(queue) <= limit) continue;
    offsets_.Commit(queue.group, queue.topic, queue.queue_id, QueueOffset{limit});
  }
  return {};
}

void OwedMessages::Finish(const GroupQueue& queue, int64_t offset) {
  if (FirstFrom(queue, offset) != offset) return;
  OwedProgress& progress = ProgressOf(queue);
  progress.done.insert(offset);
  NoteChange();
  const int64_t present = OffsetOf(queue);
  const int64_t held = std::min(FurthestCommit(queue).value_or(0), FirstFrom(queue, present));
  if (held <= present) return;
  progress.held_at = QueueOffset{held};
  offsets_.Commit(queue.group, queue.topic, queue.queue_id, progress.held_at);
}

bool OwedMessages::ClampTo(const std::function<QueueOffset(std::string_view, int32_t)>& max) {
  std::vector<OwedOffsets> lost;
  for (const auto& [queue, offsets] : rows_) {
    const auto first = offsets.lower_bound(max(queue.topic, queue.queue_id).value);
    if (first != offsets.end()) lost.push_back({.queue = queue, .offsets = {first, offsets.end()}});
  }
  if (lost.empty()) return false;
  for (const OwedOffsets& of_queue : lost) Remove(of_queue);
  MarkChanged();
  return true;
}

OwedProgress& OwedMessages::ProgressOf(const GroupQueue& queue) {
  const auto [progress, is_new] = progresses_.try_emplace(queue);
  progress->second.used_at = clock_.Now();
  if (is_new) NoteChange();
  return progress->second;
}

const OwedProgress* OwedMessages::FindProgress(const GroupQueue& queue) const {
  const auto found = progresses_.find(queue);
  return found == progresses_.end() ? nullptr : &found->second;
}

void OwedMessages::ForgetProgress(std::string_view topic, int32_t queue_id) {
  std::erase_if(progresses_, [&](const auto& progress) {
    return progress.first.queue_id == queue_id && progress.first.topic == topic;
  });
}

void OwedMessages::ForgetUnusedProgress() {
  std::erase_if(progresses_, [&](const auto& entry) {
    const auto& [queue, progress] = entry;
    if (Has(queue)) return false;
    const bool is_needed = progress.wait.has_value() || FurthestCommit(queue).has_value();
    return !is_needed || clock_.Now() - progress.used_at > kUnusedProgressTimeout;
  });
}

// MEMBERS-6. A consumer group that the table of groups lacks need not be deleted: its record may
// come later than its owed messages (META-4).
void OwedMessages::Observe(std::string_view table, std::string_view change,
                           const RecordInfo& record) {
  if (rows_.empty() || table != "subscriptionGroup") return;
  // The table of groups reports a change that can't be read.
  const auto groups = wire::FromJson<GroupsChange>(change, {.max_value_count = SIZE_MAX});
  if (!groups.has_value()) return;
  std::vector<OwedOffsets> deleted;
  for (const auto& [queue, offsets] : rows_) {
    if (!std::ranges::contains(groups->remove, queue.group)) continue;
    deleted.push_back({.queue = queue, .offsets = {offsets.begin(), offsets.end()}});
  }
  if (!deleted.empty()) ApplyChange({.remove = std::move(deleted)}, record);
}

void OwedMessages::ApplyChange(OwedChange change, const RecordInfo& /*record*/) {
  for (const OwedOffsets& owed : change.add) Add(owed);
  if (change.remove.has_value()) {
    for (const OwedOffsets& done : *change.remove) Remove(done);
  }
  MarkChanged();
  NoteChange();
}

void OwedMessages::Add(const OwedOffsets& owed) {
  const auto progress = progresses_.find(owed.queue);
  for (const int64_t offset : owed.offsets) {
    if (offset < 0 || offset == INT64_MAX) continue;
    size_ += rows_[owed.queue].insert(offset).second ? 1 : 0;
    if (progress == progresses_.end()) continue;
    progress->second.examined_until = std::min(progress->second.examined_until, offset);
  }
}

void OwedMessages::Remove(const OwedOffsets& done) {
  const auto row = rows_.find(done.queue);
  if (row == rows_.end()) return;
  const auto progress = progresses_.find(done.queue);
  for (const int64_t offset : done.offsets) {
    size_ -= static_cast<int64_t>(row->second.erase(offset));
    if (progress != progresses_.end()) progress->second.done.erase(offset);
  }
  if (row->second.empty()) rows_.erase(row);
  RMQ_ASSERT(rows_.empty() == (size_ == 0));
}

Result<OwedChange> OwedMessages::CopyState(Context& ctx) const {
  RMQ_SIM_ASSERT(std::transform_reduce(rows_.begin(), rows_.end(), int64_t{0}, std::plus(),
                                       [](const auto& row) { return std::ssize(row.second); }) ==
                 size_);
  OwedChange state;
  RMQ_TRY(ForEachInSteps(ctx, rows_, [&](const GroupQueue& queue, const auto& offsets) {
    state.add.push_back({.queue = queue, .offsets = {offsets.begin(), offsets.end()}});
    ctx.Spend(std::ssize(offsets));
  }));
  return state;
}

void OwedMessages::ReplaceState(OwedChange state) {
  rows_.clear();
  size_ = 0;
  progresses_.clear();
  for (const OwedOffsets& owed : state.add) Add(owed);
}

}  // namespace rmq::broker
