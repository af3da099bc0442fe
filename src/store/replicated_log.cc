#include "store/replicated_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/indexer.h"
#include "store/queue/dispatch.h"
#include "store/recovery/queue_replay.h"
#include "store/recovery/truncation.h"
#include "store/repair/queue_mender.h"
#include "store/repair/unreadable.h"
#include "store/store_state.h"
#include "store/visit_messages.h"
#include "store/write/appender.h"
#include "store/write/checkpointer.h"

namespace rmq::store {
namespace {

// The whole records at the front of some bytes, as far as they lie in one file.
struct WholeRecords {
  std::vector<Appender::Copy> copies;
  size_t size = 0;
  bool ends_file = false;
};

Result<WholeRecords> SplitRecords(const CommitLog& log, CommitLogOffset begin, Slice bytes) {
  WholeRecords whole;
  while (!whole.ends_file && bytes.size() - whole.size >= wire::kRecordHeadSize) {
    const CommitLogOffset at = begin + static_cast<int64_t>(whole.size);
    const auto wrong = [&](std::string_view why) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("the bytes for {} are no record: {}", log.Place(at), why));
    };
    const Slice rest = bytes.subspan(whole.size);
    const Result<wire::RecordHead> head = wire::PeekRecord(rest);
    if (!head.has_value()) return wrong(head.error().message());
    const bool blank = head->kind == wire::RecordKind::kBlank;
    const int64_t left = log.SpaceLeft(at) - head->total_size;
    if (blank ? left != 0 : left < static_cast<int64_t>(wire::kBlankRecordSize)) {
      return wrong("it does not fit the file; mappedFileSizeCommitLog must be the same on both");
    }
    if (rest.size() < head->total_size) break;
    whole.size += head->total_size;
    whole.ends_file = blank;
    if (blank) break;
    const Slice record = rest.first(head->total_size);
    const auto message = wire::DecodeStoredMessage(record, {.verify_crc = true});
    if (!message.has_value()) return wrong(message.error().message());
    if (message->physical_offset != at) return wrong("it names another place");
    whole.copies.push_back({.message = *message, .record = record});
  }
  return whole;
}

}  // namespace

CommitLogOffset ReplicatedLog::begin() const {
  return state_.log->min_offset();
}
CommitLogOffset ReplicatedLog::held() const {
  return state_.positions.held();
}
CommitLogOffset ReplicatedLog::offered() const {
  return state_.positions.offered();
}
CommitLogOffset ReplicatedLog::written() const {
  return state_.positions.written();
}
int64_t ReplicatedLog::file_size() const {
  return state_.log->file_size();
}
CommitLogOffset ReplicatedLog::committed() const {
  return state_.positions.committed();
}
DiskUse& ReplicatedLog::disk() {
  return state_.disk;
}
void ReplicatedLog::RequireQuorum() {
  state_.positions.RequireQuorum(begin());
  state_.disk.NoteElections();
}
void ReplicatedLog::Commit(CommitLogOffset until) {
  state_.positions.MarkCommitted(until);
}
bool ReplicatedLog::NeedsSync(CommitLogOffset from) const {
  return appender_.flush_mode() == FlushMode::kSyncFlush || from < appender_.sync_wanted();
}
bool ReplicatedLog::has_messages() const {
  if (empty()) return false;
  const bool only_metadata =
      state_.queues->queue_count() > 0 &&
      state_.queues->queue_count() == state_.queues->QueuesOf(kMetadataTopic).size();
  return !only_metadata || begin() > CommitLogOffset{} || !state_.deletions.positions().empty() ||
         !state_.damage.ranges().empty();
}
void ReplicatedLog::SetWriting(Writing writing, nanoseconds replica_timeout) {
  appender_.SetWriting(writing, replica_timeout);
  state_.offered_moved.NotifyAll();
}
void ReplicatedLog::RequireSync(bool required) {
  appender_.RequireSync(required);
}
void ReplicatedLog::RefuseMessages(std::string reason) {
  appender_.RefuseMessages(std::move(reason));
}
const std::string& ReplicatedLog::refusal() const {
  return appender_.refusal();
}
Writing ReplicatedLog::writing() const {
  return appender_.writing();
}
void ReplicatedLog::Confirm(CommitLogOffset until) {
  appender_.Confirm(until);
}
void ReplicatedLog::OfferUnwritten(UniqueFunction<void(const Error&)> withdrawn) {
  appender_.OfferUnwritten(std::move(withdrawn));
}
nanoseconds ReplicatedLog::UnconfirmedFor() const {
  return appender_.UnconfirmedFor();
}
Result<void> ReplicatedLog::Settle(Context& ctx) {
  return appender_.Settle(ctx);
}

Result<void> ReplicatedLog::AwaitOfferedWritten(Context& ctx) const {
  const CommitLogOffset end = offered();
  while (written() < end) {
    if (offered() < end) return Fail(ErrorCode::kUnavailable, "a write to the log has failed");
    RMQ_TRY(ctx.SleepFor(milliseconds(1)));
  }
  return {};
}

Result<void> ReplicatedLog::WaitBeyond(Context& ctx, CommitLogOffset end) {
  const Writing was = writing();
  while (offered() <= end) {
    if (writing() != was) return Fail(ErrorCode::kUnavailable, "the log is written in another way");
    RMQ_TRY(state_.offered_moved.Wait(ctx));
    // A leader that hands over refuses puts first, and once more when it resigns (DLEDGER-8).
    if (was == Writing::kRefused && offered() <= end) {
      return Fail(ErrorCode::kUnavailable, "the log is not written any more");
    }
  }
  return {};
}

Result<Bytes> ReplicatedLog::Read(Context& ctx, CommitLogOffset from, int64_t most) {
  RMQ_SIM_ASSERT(most > 0);
  RMQ_TRY(state_.CheckUsable());
  if (from < begin() || from >= offered()) {
    return Fail(ErrorCode::kNotFound, fmt::format("{} is not within the log, {} to {}", from.value,
                                                  begin().value, offered().value));
  }
  const auto size =
      static_cast<size_t>(std::min({most, offered() - from, state_.log->SpaceLeft(from)}));
  state_.hot.NoteReader(from);
  const bool misses = RMQ_BUGGIFY("store: a replica misses the hot tail") && from < written();
  if (const Slice hot = state_.hot.View(from); !hot.empty() && !misses) {
    return *state_.hot.Read(from, std::min(size, hot.size()));
  }
  std::span<std::byte> memory;
  RMQ_ASSERT(from < written());
  const size_t in_file = std::min(size, static_cast<size_t>(written() - from));
  Bytes bytes = Bytes::Make(in_file, [&](std::span<std::byte> into) { memory = into; });
  RMQ_TRY(state_.log->Read(ctx, from, memory));
  return bytes;
}

Result<CommitLogOffset> ReplicatedLog::VisitRecords(Context& ctx, CommitLogOffset from,
                                                    int64_t max_bytes, const RecordVisitor& visit) {
  return store::VisitRecords(ctx, state_, from, max_bytes, visit);
}

ReplicatedLog::Deletions ReplicatedLog::DeletionsAt(CommitLogOffset at) const {
  Deletions deletions;
  for (const auto& [topic, places] : state_.deletions.positions()) {
    if (places.contains(at)) deletions.topics.push_back(topic);
    const auto next = places.upper_bound(at);
    if (next != places.end()) deletions.next = std::min(deletions.next, *next);
  }
  return deletions;
}

ReplicatedLog::LastDeletions ReplicatedLog::last_deletions() const {
  LastDeletions last;
  for (const auto& [topic, places] : state_.deletions.positions()) {
    last[topic] = places.rbegin()->value;
  }
  return last;
}

ReplicatedLog::QueueEnds ReplicatedLog::ExpiredQueues() const {
  QueueEnds ends;
  for (const std::string& topic : state_.queues->Topics()) {
    for (const auto& queue : state_.queues->QueuesOf(topic)) {
      if (queue->min() < queue->max() || queue->max() == QueueOffset{0}) continue;
      ends[topic][queue->queue_id()] = queue->max().value;
    }
  }
  return ends;
}

// HA-17.
Result<void> ReplicatedLog::AddExpiredQueues(Context& ctx, const QueueEnds& ends) {
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  bool added = false;
  for (const auto& [topic, queues] : ends) {
    for (const auto& [queue_id, end] : queues) {
      if (!IsStorableQueue(topic, queue_id) || end <= 0 || QueueOffset{end} >= kNoQueueOffset ||
          state_.queues->Find(topic, queue_id) != nullptr) {
        continue;
      }
      RMQ_REACHED("store: a copy gets a queue whose messages have all expired");
      state_.queues->MakeExpired(state_.queues->FindOrMake(topic, queue_id), QueueOffset{end});
      added = true;
    }
  }
  return added ? checkpointer_.WriteLocked(ctx, /*clean_exit=*/false) : Result<void>();
}

// HA-6.
Result<void> ReplicatedLog::MatchDeletions(Context& ctx, const LastDeletions& theirs,
                                           int64_t their_begin) {
  LastDeletions own = last_deletions();
  for (const auto& [topic, before] : theirs) own.try_emplace(topic, 0);
  for (const auto& [topic, before] : own) {
    const int64_t there = theirs.contains(topic) ? theirs.at(topic) : 0;
    // One that lies ahead comes with the bytes, and leaves ours to MatchDeletionsAtEnd. What has
    // expired on one side says nothing.
    if (there == before || there >= state_.positions.written().value ||
        std::max(there, before) <= std::max(their_begin, begin().value)) {
      continue;
    }
    RMQ_REACHED("store: a topic was deleted on one replica alone");
    RMQ_TRY(MatchDeletion(ctx, topic, CommitLogOffset{there}, CommitLogOffset{their_begin}));
  }
  return {};
}

// HA-6. A truncation moves the deletions of the removed bytes to the end of the log (STORE-27).
Result<void> ReplicatedLog::MatchDeletionsAtEnd(Context& ctx,
                                                const std::vector<std::string>& theirs,
                                                int64_t their_begin) {
  const CommitLogOffset end = written();
  // A log forgets the deletions up to its begin.
  if (end.value <= std::max(their_begin, begin().value)) return {};
  // A copy, because each repair changes the notes.
  const TopicDeletions::Positions own = state_.deletions.positions();
  for (const auto& [topic, places] : own) {
    if (!places.contains(end) || std::ranges::count(theirs, topic) > 0) continue;
    const auto undone = places.find(end);
    const CommitLogOffset earlier =
        undone == places.begin() ? CommitLogOffset{} : *std::prev(undone);
    RMQ_REACHED("store: a deletion in a truncated part of the log is undone");
    RMQ_TRY(MatchDeletion(ctx, topic, earlier, CommitLogOffset{their_begin}));
  }
  return {};
}

Result<void> ReplicatedLog::MatchDeletion(Context& ctx, const std::string& topic,
                                          CommitLogOffset deleted_before,
                                          CommitLogOffset their_begin) {
  Result<void> restored = RestoreTopic(ctx, topic, deleted_before, their_begin);
  if (!restored.has_value()) appender_.FailStore(restored.error());
  return restored;
}

Result<void> ReplicatedLog::RestoreTopic(Context& ctx, const std::string& topic,
                                         CommitLogOffset deleted_before,
                                         CommitLogOffset their_begin) {
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  RMQ_TRY(checkpointer_.ForgetQueueSnapshot(ctx));
  RMQ_TRY(appender_.SyncLog(ctx));
  RMQ_SIM_ASSERT(state_.positions.synced() == state_.positions.readable());
  // A start in between rebuilds all queues.
  RMQ_TRY(Truncation(state_).PromiseNoQueues(ctx));
  // The other log has forgotten the deletions in front of its begin: those stay.
  state_.deletions.UndoAfter(topic, std::max(deleted_before, their_begin));
  if (deleted_before > begin()) state_.deletions.Add(topic, deleted_before);
  RMQ_TRY(state_.deletions.Save(ctx, *state_.directory));
  RMQ_TRY(state_.queues->RemoveTopic(ctx, topic, [](Context&) { return Result<void>(); }));
  QueueReplay replay(state_, {.end = state_.positions.readable(),
                              .scan = {.detect_lost_sectors = false, .damage = &state_.damage},
                              .only_topic = topic});
  RMQ_TRY(replay.All(ctx));
  state_.floors.MarkUnsettled(topic);
  return checkpointer_.WriteLocked(ctx, /*clean_exit=*/false);
}

std::vector<LogDamage::Range> ReplicatedLog::damage() const {
  return state_.damage.ranges();
}

Result<void> ReplicatedLog::WaitForDamage(Context& ctx) {
  while (state_.damage.ranges().empty()) RMQ_TRY(state_.damaged.Wait(ctx));
  return ctx.Check();
}

void ReplicatedLog::SetMendingTime(nanoseconds time) {
  // No replica could be asked so far about what the start has found, however long that took.
  if (state_.mending_time == nanoseconds(0) && !state_.damage.ranges().empty()) {
    state_.damage_noted = state_.executor.Now();
  }
  state_.mending_time = time;
}

Result<void> ReplicatedLog::Check(Context& ctx, CommitLogOffset at) {
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  return NoteDamageFrom(ctx, state_, at);
}

Result<void> ReplicatedLog::AwaitRepair(Context& ctx, CommitLogOffset at) {
  if (state_.mending_time == nanoseconds(0) || at < begin()) return {};
  if (state_.damage.Find(at) == nullptr) RMQ_TRY(Check(ctx, at));
  return AwaitMending(ctx, state_);
}

Result<size_t> ReplicatedLog::Mend(Context& ctx, CommitLogOffset at, Slice bytes) {
  RMQ_TRY(const WholeRecords whole, SplitRecords(*state_.log, at, bytes));
  if (whole.size == 0) return 0;
  RMQ_BUGGIFY_PAUSE(ctx, "store: the repair of a byte range is late");
  RMQ_TRY(const auto indexing, indexer_.Lock(ctx));
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  const CommitLogOffset end = at + static_cast<int64_t>(whole.size);
  const auto is_damaged = [&] {
    const LogDamage::Range* range = state_.damage.Find(at);
    return range != nullptr && range->from == at && range->to >= end;
  };
  if (!is_damaged()) return Fail(ErrorCode::kNotFound, "the log has changed meanwhile");
  RMQ_SIM_ASSERT(end <= written());
  RMQ_TRY(appender_.Overwrite(ctx, at, bytes.first(whole.size)));
  RMQ_TRY(mender_.Restore(ctx, whole.copies));
  ++state_.repair_count;
  RMQ_TRY(const bool has_gone_back, indexer_.GoBackIfSkipped(ctx, whole.copies));
  if (has_gone_back) RMQ_TRY(checkpointer_.WriteLocked(ctx, /*clean_exit=*/false));
  if (!is_damaged()) return whole.size;
  LogDamage::Range rest = *state_.damage.Find(at);
  state_.damage.Remove(std::exchange(rest.from, end));
  if (rest.from < rest.to) state_.damage.Add(std::move(rest));
  RMQ_TRY(state_.damage.Save(ctx, *state_.directory));
  return whole.size;
}

Result<void> ReplicatedLog::BeginAt(Context& ctx, CommitLogOffset at) {
  RMQ_SIM_ASSERT(writing() == Writing::kRefused);
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  if (written() > CommitLogOffset{} || at.value < 0 || state_.log->FileBegin(at) != at) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("the log can't begin at {}", at.value));
  }
  RMQ_REACHED("store: a copy of a log begins behind offset 0");
  // A log that was cut to 0 has kept its first file.
  RMQ_TRY(appender_.FailIfDataMayBeLost(state_.log->CutTail(ctx, CommitLogOffset{-1})));
  // The file comes first: a checkpoint must not promise a place that has none.
  RMQ_TRY(appender_.FailIfDataMayBeLost(state_.log->PrepareFile(ctx, at)));
  state_.positions.ResetTo(at);
  state_.hot.Reset(at);
  RMQ_SIM_ASSERT(begin() == at);
  state_.extracts.Wake();
  return state_.queues->Expire(ctx, at);
}

Result<size_t> ReplicatedLog::Append(Context& ctx, Slice bytes) {
  const CommitLogOffset begin = written();
  size_t size = 0;
  for (;;) {
    RMQ_TRY(const size_t taken, AppendInOneFile(ctx, bytes.subspan(size)));
    if (taken == 0) break;
    size += taken;
  }
  RMQ_ASSERT(written() - begin == static_cast<int64_t>(size));
  if (!appender_.defers_dispatch()) RMQ_TRY(appender_.Settle(ctx));
  return size;
}

Result<size_t> ReplicatedLog::AppendInOneFile(Context& ctx, Slice bytes) {
  RMQ_TRY(const WholeRecords whole, SplitRecords(*state_.log, state_.positions.written(), bytes));
  if (whole.size == 0) return 0;
  const auto is_of_deleted_topic = [this](const Appender::Copy& copy) {
    return state_.newly_deleted_topics.contains(copy.message.topic);
  };
  if (!state_.newly_deleted_topics.empty() &&
      std::ranges::any_of(whole.copies, is_of_deleted_topic)) {
    RMQ_REACHED("store: a topic's next life waits for a checkpoint");
    RMQ_TRY(checkpointer_.Write(ctx, /*clean_exit=*/false));
  }
  for (std::span<const Appender::Copy> rest = whole.copies;;) {
    RMQ_TRY(const size_t taken, appender_.AppendCopy(ctx, rest, whole.ends_file));
    rest = rest.subspan(taken);
    if (rest.empty()) return whole.size;
    RMQ_TRY(MoveQueuesTo(ctx, rest.front().message));
  }
}

// HA-3: makes each offset of `message` the next one of its queue.
Result<void> ReplicatedLog::MoveQueuesTo(Context& ctx, const wire::StoredMessage& message) {
  RMQ_TRY(appender_.Settle(ctx));
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  RMQ_TRY(MoveQueueTo(ctx, message, message.topic, message.queue_id, message.queue_offset));
  for (const auto& [name, offset] : LightUnitsOf(message)) {
    RMQ_TRY(MoveQueueTo(ctx, message, name, 0, offset));
  }
  return {};
}

Result<void> ReplicatedLog::MoveQueueTo(Context& ctx, const wire::StoredMessage& message,
                                        std::string_view topic, int32_t queue_id,
                                        QueueOffset offset) {
  const auto queue = state_.queues->FindOrMake(topic, queue_id);
  RMQ_SIM_ASSERT(queue->next() == queue->max());  // No message is on its way to it.
  if (offset == queue->next()) return {};
  const bool possible = offset >= QueueOffset{0} && offset < kNoQueueOffset;
  const bool follows = offset > queue->max() && offset - queue->max() <= state_.options.MostHoles();
  // Apache's broker loses count of light queues. That must not stop the copy of its log.
  const bool is_light_and_lost = topic != message.topic && !follows;
  if (possible && (offset == QueueOffset{0} || queue->min() == queue->max() || is_light_and_lost)) {
    if (topic == message.topic) {
      RMQ_REACHED("store: a copied queue begins anew");
    } else {
      // Each replica removes a lite topic that has ended in its own time (LITE-9).
      RMQ_REACHED("store: a copied light queue begins anew");
    }
    RMQ_TRY(queue->max().value > 0 ? checkpointer_.SyncLogAndPrepareRemoval(ctx)
                                   : checkpointer_.ForgetQueueSnapshot(ctx));
    return appender_.FailIfDataMayBeLost(state_.queues->RestartQueue(ctx, queue, offset));
  }
  if (!possible || !follows) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("the message for {} has offset {} in {} queue {}, which ends at {}",
                            state_.log->Place(message.physical_offset), offset.value, message.topic,
                            message.queue_id, queue->max().value));
  }
  while (queue->max() < offset) state_.queues->Append(queue, ConsumeQueueUnit::Hole());
  RMQ_SIM_ASSERT(queue->next() == offset);
  return {};
}

}  // namespace rmq::store
