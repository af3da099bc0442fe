#include "store/extractor.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "base/buggify.h"
#include "base/marks.h"
#include "runtime/steps.h"
#include "store/queue/dispatch.h"

namespace rmq::store {
namespace {

// KEPT-24. An extract is written again if this part of it is done.
constexpr int64_t kPartWorthShrinking = 8;
// Erased messages are worth it in any number, but a reserve.time erases some all the time.
constexpr hours kPauseBetweenErasures{12};

}  // namespace

Result<void> Extractor::ExtractOldest(Context& ctx) {
  const CommitLogOffset file = state_.log->min_offset();
  if (!extracts_.choice().files.contains(file.value)) return {};
  // After a power cut, the choice must still say that this file has an extract.
  RMQ_TRY(appender_.SyncLog(ctx));
  const auto& damage = state_.damage.ranges();
  if (appender_.writing() == Writing::kRefused && !damage.empty() &&
      damage.front().from < file + state_.log->file_size()) {
    return {};  // KEPT-30: the master's extract has the messages that are damaged here.
  }
  RMQ_REACHED("store: the kept messages of a log file are extracted");
  return extracts_.Write(ctx, file, [&](PagedWriter& writer) -> Result<void> {
    ExtractBuilder builder(writer, file);
    const auto add = [&](const std::string& topic, const auto& chosen) -> Result<void> {
      for (const auto& [queue_id, kept] : std::map(chosen)) {
        const auto queue = state_.FindReadable(topic, queue_id);
        if (queue == nullptr) continue;
        RMQ_TRY(AddQueue(ctx, builder, topic, queue_id,
                         std::max(QueueOffset{kept.from}, state_.floors.MinOf(*queue)), file));
      }
      return {};
    };
    RMQ_TRY(ForEachInSteps(ctx, extracts_.choice().topics, add));
    RMQ_BUGGIFY_PAUSE(ctx, "store: an extract is finished late");
    return builder.Finish(ctx);
  });
}

// Adds the messages from `from` on that lie in the log file `file`.
Result<void> Extractor::AddQueue(Context& ctx, ExtractBuilder& builder, const std::string& topic,
                                 int32_t queue_id, QueueOffset from, CommitLogOffset file) {
  const CommitLogOffset end = file + state_.log->file_size();
  const ConsumeQueueStore::QueueRef queue = state_.FindReadable(topic, queue_id);
  if (queue == nullptr) return {};
  while (from < queue->max() && !queue->removed) {
    if (from >= queue->min() && (file < state_.log->min_offset() || queue->front() >= end)) break;
    RMQ_TRY(const GetResult got,
            reader_.Get(&ctx, {.topic = topic, .queue_id = queue_id, .from = from}));
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
      if (message.physical_offset >= end || queue->removed) return {};
      const std::optional<QueueOffset> at = OffsetIn(*queue, message);
      if (!at.has_value() || message.physical_offset < file) continue;
      RMQ_TRY(builder.Add(ctx, topic, queue_id, *at, UnitOf(message, state_.options.delay_levels),
                          message, record.view()));
    }
    if (got.next_begin <= from) {
      if (queue->removed || state_.floors.HasEnded(*queue)) break;
      return Fail(ErrorCode::kUnavailable, "a queue has changed while it was read");
    }
    from = got.next_begin;
    RMQ_TRY(ctx.Pace(1 + got.message_count));
  }
  return {};
}

Result<void> Extractor::Tidy(Context& ctx, bool shrinks) {
  const auto is_done = [this](const auto& file) { return extracts_.IsDone(file.first); };
  // After a power cut, the choice must not name a message that is gone.
  if (std::ranges::any_of(extracts_.files(), is_done)) RMQ_TRY(appender_.SyncLog(ctx));
  RMQ_TRY(extracts_.RemoveDone(ctx));
  if (!shrinks || extracts_.awaits_copy()) return {};
  int count = 0;
  for (const auto& [begin, file] : Extracts::Files(extracts_.files())) {
    if (begin >= state_.log->min_offset() || !extracts_.choice().files.contains(begin.value))
      continue;
    RMQ_TRY(const bool is_worth, IsWorthShrinking(ctx, *file));
    if (!is_worth) continue;
    const Result<void> shrunk = Shrink(ctx, file);
    // A smaller one may still fit.
    if (!shrunk.has_value() && shrunk.error().code() != ErrorCode::kNoSpace) return shrunk;
    if (++count >= state_.retention.files_at_a_time) break;
  }
  return {};
}

Result<bool> Extractor::IsWorthShrinking(Context& ctx, const ExtractFile& file) {
  int64_t all_bytes = 0;
  int64_t visible_bytes = 0;
  bool has_erased = false;
  for (const ExtractRun& run : file.contents().runs) {
    all_bytes += run.record_bytes;
    visible_bytes += extracts_.VisibleBytesOf(run);
    has_erased = has_erased || extracts_.HasErased(run);
    RMQ_TRY(ctx.Pace());
  }
  if (visible_bytes == 0 || file.is_damaged) return false;  // It is about to be done or replaced.
  return all_bytes - visible_bytes > all_bytes / kPartWorthShrinking ||
         (has_erased && ctx.Now() - file.written_at >= kPauseBetweenErasures);
}

Result<void> Extractor::Shrink(Context& ctx, const Extracts::FileRef& file) {
  RMQ_REACHED("store: an extract is written again, smaller");
  RMQ_TRY(appender_.SyncLog(ctx));
  const CommitLogOffset begin = file->name().file;
  const auto paused = state_.disk.PauseMeasuring();
  return extracts_.Write(ctx, begin, [&](PagedWriter& writer) -> Result<void> {
    ExtractBuilder builder(writer, begin);
    const ExtractRun* added = nullptr;  // The runs of a queue follow each other.
    for (const ExtractRun& run : file->contents().runs) {
      if (added != nullptr && added->queue_id == run.queue_id && added->topic == run.topic)
        continue;
      const auto piece = extracts_.Find(run.topic, run.queue_id, run.first);
      if (!piece.has_value() || piece->file->name().file != begin) continue;
      if (state_.FindReadable(run.topic, run.queue_id) == nullptr) {
        return Fail(ErrorCode::kUnavailable, "a queue with kept messages has not been copied yet");
      }
      RMQ_TRY(AddQueue(ctx, builder, run.topic, run.queue_id, piece->from, begin));
      added = &run;
    }
    return builder.Finish(ctx);
  });
}

}  // namespace rmq::store
