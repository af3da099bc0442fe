#include "store/write/checkpointer.h"

#include <algorithm>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "runtime/log_event.h"
#include "runtime/remove_file.h"

namespace rmq::store {
namespace {

bool HasEntriesInFiles(const ConsumeQueue& queue, CommitLogOffset end) {
  const UnitWindow& window = queue.window();
  const QueueOffset first = std::max(queue.written(), window.begin());
  return first >= window.end() || window.At(first).hole() || window.At(first).offset >= end;
}

// Whether the files of all queues have the entries of the messages in front of `end`.
bool HasEntriesInFiles(const ConsumeQueueStore& queues, CommitLogOffset end) {
  return std::ranges::all_of(queues.Topics(), [&](const std::string& topic) {
    return std::ranges::all_of(queues.QueuesOf(topic),
                               [&](const auto& queue) { return HasEntriesInFiles(*queue, end); });
  });
}

}  // namespace

void Checkpointer::Run(Context& ctx) {
  const StoreOptions& options = state_.options;
  Tick next_checkpoint = ctx.Now() + options.checkpoint_interval;
  Tick next_warning;
  for (;;) {
    while (state_.positions.readable() == promised() && state_.queues->unwritten_count() == 0 &&
           !IndexIsFarBehind() && !state_.failure.has_value()) {
      if (!state_.published.Wait(ctx).has_value()) return;
      next_checkpoint = std::max(next_checkpoint, ctx.Now());
    }
    if (state_.failure.has_value()) return;
    if (!ctx.SleepFor(options.consume_queue_flush_interval).has_value()) return;
    Result<void> written = WriteQueuesBack(ctx);
    const bool much = state_.positions.readable() - promised() >= options.checkpoint_bytes ||
                      !state_.newly_deleted_topics.empty();
    if (written.has_value() && (much || ctx.Now() >= next_checkpoint)) {
      written = Write(ctx, /*clean_exit=*/false);
      if (written.has_value()) next_checkpoint = ctx.Now() + options.checkpoint_interval;
    }
    if (!ctx.Check().has_value()) return;
    // Derived state: what did not get to disk stays in memory, and is tried again.
    if (!written.has_value() && ctx.Now() >= next_warning) {
      RMQ_REACHED("store: queues can't be written back");
      next_warning = ctx.Now() + minutes(1);
      RMQ_LOG(state_.runtime.log(), kWarn, "store",
              "queues can't be written to disk; nothing is lost, trying again: {}",
              written.error().ToString());
    }
  }
}

// CHECKSUM-8: a start drops what no checkpoint knows of the index, however long that has taken.
bool Checkpointer::IndexIsFarBehind() const {
  if (state_.index == nullptr) return false;
  const CommitLogOffset indexed = std::min(last_.positions->indexed, state_.index->indexed());
  return promised() - std::max(indexed, state_.log->min_offset()) >=
         state_.options.checkpoint_bytes;
}

Result<void> Checkpointer::WriteQueuesBack(Context& ctx) {
  return state_.queues->WriteBack(
      ctx, {.log_synced = state_.positions.synced(), .hot_begin = state_.hot.begin()});
}

Result<void> Checkpointer::Write(Context& ctx, bool clean_exit) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  // The store was closed while this waited.
  if (closed()) return {};
  return WriteLocked(ctx, clean_exit);
}

Result<void> Checkpointer::WriteLocked(Context& ctx, bool clean_exit) {
  RMQ_ASSERT(busy_.locked());
  RMQ_TRY(state_.CheckUsable());
  RMQ_SIM_ASSERT(!closed());
  // What is promised is what is so now; what comes meanwhile may be synced along with it.
  Checkpoint checkpoint;
  Checkpoint::Positions& positions = checkpoint.positions.emplace(Checkpoint::Positions{});
  positions.queues_durable = state_.positions.readable();
  positions.log_begin = state_.queues->log_begin();
  const ConsumeQueueStore::Totals totals = state_.queues->totals();
  positions.queue_offset_sum = totals.offset_sum;
  positions.queue_first_sum = totals.first_sum;
  positions.queue_count = totals.filled_count;
  positions.clean_exit = clean_exit;
  checkpoint.logics_time = state_.readable_time;
  std::optional<QueueSnapshot> snapshot = TakeQueueSnapshot();
  ChecksumFiles::Saved checksums{.queues = state_.queues->EncodeChecksums()};

  RMQ_BUGGIFY_PAUSE(ctx, "store: the log grows during a checkpoint");
  RMQ_TRY(appender_.SyncLog(ctx));
  positions.log_durable = state_.positions.synced();
  RMQ_ASSERT(positions.queues_durable <= positions.log_durable);  // STORE-33
  checkpoint.physic_time = state_.flushed_time;
  RMQ_TRY(WriteQueuesBack(ctx));
  RMQ_SIM_ASSERT(state_.queues->unwritten_count() > 0 ||
                 HasEntriesInFiles(*state_.queues, positions.queues_durable));
  RMQ_TRY(appender_.FailIfDataMayBeLost(state_.queues->Sync(ctx)));
  RMQ_TRY(FlushIndex(ctx, checkpoint, checksums));
  state_.damage.Keep(state_.log->min_offset(), state_.positions.written());
  RMQ_TRY(state_.damage.Save(ctx, *state_.directory));
  state_.deletions.Keep(state_.log->min_offset(), state_.positions.written());
  RMQ_TRY(state_.deletions.Save(ctx, *state_.directory));
  RMQ_TRY(SaveUnwrittenQueues(ctx));
  if (state_.queues->unwritten_count() > 0) snapshot.reset();
  RMQ_TRY(SaveQueueSnapshot(ctx, snapshot));
  RMQ_TRY(positions.checksums, SaveChecksums(ctx, checksums));
  RMQ_BUGGIFY_PAUSE(ctx, "store: a checkpoint is written late");
  // The lock has kept truncation and retention out since the positions were taken.
  RMQ_ASSERT(positions.log_durable <= state_.positions.synced());
  RMQ_ASSERT(positions.queues_durable <= state_.positions.readable());
  RMQ_SIM_ASSERT(positions.log_begin == state_.queues->log_begin());
  RMQ_TRY(appender_.FailIfDataMayBeLost(state_.checkpoint->Write(ctx, checkpoint)));
  if (positions.checksums.has_value()) state_.checksum_files->NoteNamed(*positions.checksums);
  last_ = checkpoint;
  RMQ_SIM_ASSERT(promised() == positions.queues_durable);
  state_.newly_deleted_topics.clear();  // A deletion holds the lock.
  RMQ_TRY(state_.queues->removed().Reset(ctx, positions.queues_durable));
  // Last, and not on a full disk: the queues need the space more.
  if (!clean_exit && !state_.disk.Plan().is_short) state_.queues->SealChecksums(ctx);
  return {};
}

// CHECKSUM-3: a full disk needs checkpoints, because they let log files go.
Result<std::optional<Checkpoint::Checksums>> Checkpointer::SaveChecksums(
    Context& ctx, const ChecksumFiles::Saved& checksums) {
  const Result<Checkpoint::Checksums> saved = state_.checksum_files->Save(ctx, checksums);
  if (saved.has_value()) return *saved;
  RMQ_TRY(ctx.Check());
  RMQ_REACHED("store: a checkpoint names older checksums");
  RMQ_LOG(state_.runtime.log(), kWarn, "store",
          "the checksums of queues and index can't be written; the next checkpoint tries again: {}",
          saved.error().ToString());
  return state_.checksum_files->named();
}

// A bad sector below the index keeps no checkpoint back: that one promises nothing of the index.
Result<void> Checkpointer::FlushIndex(Context& ctx, Checkpoint& checkpoint,
                                      ChecksumFiles::Saved& checksums) {
  Checkpoint::Positions& positions = *checkpoint.positions;
  positions.index_last = CommitLogOffset{-1};
  if (state_.index == nullptr) return {};
  Result<IndexService::Durable> durable = state_.index->Flush(ctx, positions.log_begin);
  if (durable.has_value()) {
    positions.indexed = durable->indexed;
    positions.index_last = durable->last;
    positions.index_file_count = durable->file_count;
    checkpoint.index_time = durable->time;
    checksums.index = std::move(durable->checksums);
    return {};
  }
  if (durable.error().code() != ErrorCode::kIoError || state_.index->sync_failed()) {
    return appender_.FailIfDataMayBeLost(Fail(durable.error()));
  }
  RMQ_REACHED("store: a checkpoint promises nothing of the index");
  RMQ_LOG(state_.runtime.log(), kWarn, "store",
          "this checkpoint leaves the index out; a start after a crash reads more of the log: {}",
          durable.error().ToString());
  return {};
}

// The last checkpoint again, but for where the log begins now. It needs no space, as a whole one
// does: on a full disk it is this that lets files go. The minimum offsets count for it as they are,
// since only messages that it promises have expired.
Result<void> Checkpointer::WriteFrontLocked(Context& ctx) {
  RMQ_ASSERT(busy_.locked());
  RMQ_ASSERT(last_.positions.has_value());
  RMQ_TRY(state_.CheckUsable());
  Checkpoint checkpoint = last_;
  Checkpoint::Positions& positions = *checkpoint.positions;
  const CommitLogOffset log_begin = state_.queues->log_begin();
  if (positions.log_begin == log_begin) return {};
  RMQ_REACHED("store: a checkpoint moves its front alone");
  if (state_.index != nullptr) {
    // Some of those that go may be younger than the checkpoint, and not be counted in it.
    const uint64_t gone =
        state_.index->CountFrom(positions.log_begin) - state_.index->CountFrom(log_begin);
    positions.index_file_count -= std::min(gone, positions.index_file_count);
  }
  positions.log_begin = log_begin;
  positions.queue_first_sum = state_.queues->CountedFirstSum();
  RMQ_TRY(appender_.FailIfDataMayBeLost(state_.checkpoint->Write(ctx, checkpoint)));
  last_ = checkpoint;
  return {};
}

Result<void> Checkpointer::PrepareRemoval(Context& ctx) {
  RMQ_TRY(ForgetQueueSnapshot(ctx));
  // A start takes the minimum offsets of the removed queues out of the checkpoint's sum, so both
  // have to be for the same begin of the log. If they are not, it rebuilds the queues.
  if (state_.queues->log_begin() <= promised()) static_cast<void>(WriteFrontLocked(ctx));
  return state_.CheckUsable();
}

Result<void> Checkpointer::SyncLogAndPrepareRemoval(Context& ctx) {
  RMQ_TRY(appender_.SyncLog(ctx));
  return PrepareRemoval(ctx);
}

// --- snapshots of queues ---

// With few queues the files themselves are looked at in no time, and damage is found at once.
std::optional<QueueSnapshot> Checkpointer::TakeQueueSnapshot() const {
  const ConsumeQueueStore& queues = *state_.queues;
  if (queues.found_damage() || queues.queue_count() < state_.options.queue_snapshot_from) {
    return std::nullopt;
  }
  return queues.Snapshot(state_.positions.readable());
}

// Without it, for instance on a full disk, the next start takes longer: an older one is of another
// checkpoint.
Result<void> Checkpointer::SaveQueueSnapshot(Context& ctx,
                                             const std::optional<QueueSnapshot>& snapshot) {
  if (!snapshot.has_value()) return ForgetQueueSnapshot(ctx);
  has_queue_snapshot_ = true;
  const Result<void> written = WriteQueueSnapshot(ctx, *state_.directory, *snapshot);
  if (!written.has_value()) {
    RMQ_REACHED("store: a queue snapshot can't be written");
    RMQ_LOG(state_.runtime.log(), kWarn, "store",
            "the queue snapshot can't be written; the next start takes longer: {}",
            written.error().ToString());
  }
  return {};
}

Result<void> Checkpointer::ForgetQueueSnapshot(Context& ctx) {
  RMQ_ASSERT(busy_.locked());
  if (!has_queue_snapshot_) return {};
  RMQ_TRY(runtime::RemoveDurably(ctx, *state_.directory, kAllQueues));
  has_queue_snapshot_ = false;
  return {};
}

// STORE-94. Before a checkpoint that promises their units all the same.
Result<void> Checkpointer::SaveUnwrittenQueues(Context& ctx) {
  const auto unwritten = state_.queues->UnwrittenQueues();
  if (unwritten.empty()) {
    if (has_unwritten_queues_) {
      RMQ_TRY(kUnwrittenQueues.Remove(ctx, *state_.directory));
    }
    has_unwritten_queues_ = false;
    return {};
  }
  RMQ_REACHED("store: a checkpoint goes on without a queue that can't be written");
  RMQ_LOG_EVENT(
      state_.runtime.log(), kError, "store", "store.queues-not-written",
      "{} queues can't be written, one is {}/{}: {}; until they can, a start rebuilds all queues",
      unwritten.size(), unwritten[0].queue->topic(), unwritten[0].queue->queue_id(),
      unwritten[0].why.ToString());
  QueueSnapshot snapshot{.position = state_.positions.readable(),
                         .log_begin = state_.queues->log_begin()};
  for (const auto& entry : unwritten) {
    snapshot.queues.push_back(state_.queues->StateOf(*entry.queue));
  }
  has_unwritten_queues_ = true;
  return kUnwrittenQueues.Save(ctx, *state_.directory, EncodeQueueSnapshot(snapshot));
}

}  // namespace rmq::store
