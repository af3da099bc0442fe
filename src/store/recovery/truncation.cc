#include "store/recovery/truncation.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <vector>

#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/log/log_scanner.h"

namespace rmq::store {

Result<void> Truncation::To(Context& ctx, const Point& point) {
  RMQ_ASSERT(point.queues_end <= std::max(point.end, state_.log->min_offset()));
  // Who comes after a crash from here on knows no more what is damage; but there may be no space
  // yet.
  static_cast<void>(state_.damage.Save(ctx, directory_));
  // Before the log is cut: a checkpoint that promises more than there is means damage (STORE-61).
  RMQ_TRY(LowerCheckpoint(ctx, point));
  // Before anything that needs space: that frees some.
  RMQ_TRY(state_.log->CutTail(ctx, point.end));
  RMQ_SIM_ASSERT(state_.log->empty() || point.end <= state_.log->end_of_files());
  state_.damage.Keep(state_.log->min_offset(), point.end);
  RMQ_TRY(state_.damage.Save(ctx, directory_));
  state_.deletions.Keep(state_.log->min_offset(), point.end);
  RMQ_TRY(state_.deletions.Save(ctx, directory_));
  RMQ_TRY(state_.queues->CutFiles(ctx));
  if (state_.index != nullptr) {
    RMQ_TRY(state_.index->TruncateTo(ctx, state_.log->min_offset(), point.end));
  }
  state_.hot.Reset(point.end);
  state_.positions.ResetTo(point.end);
  state_.written_time = state_.flushed_time = state_.readable_time = point.last_time;
  RMQ_SIM_ASSERT(state_.index == nullptr ||
                 state_.index->indexed() <= std::max(point.end, state_.log->min_offset()));
  return {};
}

Result<void> Truncation::PromiseNoQueues(Context& ctx) {
  RMQ_TRY(auto present, ReadCheckpoint(ctx, directory_, state_.options.commit_log_file_size));
  // Java's has given way to one of ours that promises none.
  if (present.has_value() && present->positions.has_value()) {
    present->positions->queue_offset_sum = std::numeric_limits<uint64_t>::max();
    present->positions->clean_exit = false;
    RMQ_TRY(OpenAndWrite(ctx, *present));
  }
  // Removed queues may come back now, and the next checkpoint may have the same offset.
  return state_.queues->removed().Reset(ctx, std::nullopt);
}

Result<void> Truncation::DropExpired(Context& ctx) {
  RMQ_REACHED("store: a log that begins behind 0 is dropped");
  RMQ_TRY(PromiseNoQueues(ctx));
  for (const std::string& topic : state_.queues->Topics()) {
    RMQ_TRY(state_.queues->RemoveTopic(ctx, topic, [](Context&) { return Result<void>(); }));
  }
  return state_.log->RemoveExpired(ctx);
}

Result<void> Truncation::OpenAndWrite(Context& ctx, const Checkpoint& checkpoint) {
  if (state_.checkpoint == nullptr) {
    RMQ_TRY(state_.checkpoint, CheckpointFile::Open(ctx, directory_));
  }
  return state_.checkpoint->Write(ctx, checkpoint);
}

// Of the index it promises nothing: that costs a look at its newest file.
Result<void> Truncation::LowerCheckpoint(Context& ctx, const Point& point) {
  RMQ_TRY(const auto present, ReadCheckpoint(ctx, directory_, state_.options.commit_log_file_size));
  if (!present.has_value()) return {};
  // Java's has no positions. By its times the next start would believe queues that this one has
  // only begun to make.
  CommitLogOffset log_durable;
  std::optional<Checkpoint::Checksums> checksums;
  if (present->positions.has_value()) {
    const Checkpoint::Positions& promised = *present->positions;
    if (promised.log_durable <= point.end && promised.queues_durable <= point.end) return {};
    log_durable = std::min(promised.log_durable, point.end);
    checksums = promised.checksums;
  }
  RMQ_REACHED("store: the checkpoint is lowered before the log is cut");
  const ConsumeQueueStore::Totals totals = state_.queues->totals();
  Checkpoint lowered;
  lowered.physic_time = lowered.logics_time = std::min(present->physic_time, point.last_time);
  lowered.positions = Checkpoint::Positions{.log_durable = log_durable,
                                            .queues_durable = point.queues_end,
                                            .queue_offset_sum = totals.offset_sum,
                                            .queue_first_sum = totals.first_sum,
                                            .queue_count = totals.filled_count,
                                            .indexed = {},
                                            .index_last = CommitLogOffset{-1},
                                            .log_begin = point.queues_begin,
                                            .checksums = checksums};
  return OpenAndWrite(ctx, lowered);
}

Result<std::optional<ConsumeQueueUnit>> Truncation::NewestUnit(Context& ctx) {
  ConsumeQueueStore::QueueRef newest;
  for (const std::string& topic : state_.queues->Topics()) {
    for (const auto& queue : state_.queues->QueuesOf(topic)) {
      if (newest == nullptr || queue->last_offset() > newest->last_offset()) newest = queue;
    }
  }
  std::optional<ConsumeQueueUnit> found;
  if (newest == nullptr) return found;
  std::vector<ConsumeQueueUnit> units;
  for (QueueOffset at = newest->max(); at > newest->min(); at = at + -1) {
    units.clear();
    RMQ_TRY(state_.queues->Read(&ctx, newest, at + -1, 1, units));
    if (units.empty()) break;
    RMQ_SOMETIMES("store: the newest unit is a hole", units[0].hole());
    if (units[0].hole()) continue;
    if (units[0].offset >= state_.log->min_offset()) found = units[0];
    break;
  }
  return found;
}

Result<WallTime> Truncation::NewestTime(Context& ctx) {
  RMQ_TRY(const std::optional<ConsumeQueueUnit> unit, NewestUnit(ctx));
  if (!unit.has_value()) return WallTime{};
  LogScanner scanner(*state_.log, unit->offset, unit->offset + unit->size,
                     {.verify_crc = false, .detect_lost_sectors = false});
  RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
  return message.has_value() ? message->store_time : WallTime{};
}

}  // namespace rmq::store
