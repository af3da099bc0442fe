#include "store/repair/queue_mender.h"

#include <utility>
#include <vector>

#include "base/marks.h"
#include "store/queue/dispatch.h"
#include "store/recovery/truncation.h"

namespace rmq::store {
namespace {

// Until a stretch that could not be mended is tried again.
constexpr seconds kMendingPause{5};

}  // namespace

// The write needs no sync: a unit that a crash makes wrong again is corrected again.
Result<std::optional<ConsumeQueueUnit>> QueueMender::Correct(
    Context& ctx, const ConsumeQueueStore::QueueRef& queue, QueueOffset at,
    const ConsumeQueueUnit& unit, const Error& why) {
  const uint64_t cuts = state_.hot.resets();
  RMQ_TRY(const std::optional<ConsumeQueueUnit> right,
          search_.RightUnit(ctx, queue, at, unit, why));
  if (state_.hot.resets() != cuts) {
    return Fail(ErrorCode::kUnavailable, "the log was cut during the search for a unit");
  }
  if (!right.has_value()) return std::nullopt;
  RMQ_LOG(state_.runtime.log(), kError, "store", "unit {} of {} queue {} is {}: {}", at.value,
          queue->topic(), queue->queue_id(), right->hole() ? "given up" : "corrected",
          why.message());
  static_cast<void>(state_.queues->Rewrite(ctx, state_.queues->StretchOf(queue, at), {&*right, 1}));
  return right->hole() ? std::nullopt : right;
}

void QueueMender::Run(Context& ctx) {
  while (ctx.Check().has_value() && !state_.failure.has_value()) {
    const Result<void> mended = MendNextStretch(ctx);
    if (mended.has_value() || !ctx.Check().has_value()) continue;
    RMQ_REACHED("store: units can't be written again");
    RMQ_LOG(state_.runtime.log(), kWarn, "store", "a damaged queue file can't be repaired yet: {}",
            mended.error().ToString());
    static_cast<void>(ctx.SleepFor(kMendingPause));
  }
}

Result<void> QueueMender::MendNextStretch(Context& ctx) {
  RMQ_TRY(state_.queues->WaitForFailingFile(ctx));
  // Waits for a retention step whose read may have failed: the queue's front follows the log's.
  RMQ_TRY(checkpointer_.Lock(ctx));
  const uint64_t cuts = state_.hot.resets();
  RMQ_TRY(const auto stretch, state_.queues->NextFailingStretch(ctx));
  if (!stretch.has_value()) return {};
  RMQ_LOG(state_.runtime.log(), kWarn, "store",
          "units {} to {} of {} queue {} can't be read; they are written again from the log",
          stretch->from.value, stretch->to.value, stretch->queue->topic(),
          stretch->queue->queue_id());
  RMQ_TRY(const auto units, search_.UnitsInLog(ctx, stretch->queue, stretch->from, stretch->to));
  RMQ_ASSERT(std::ssize(units) == stretch->to - stretch->from);
  RMQ_REACHED("store: units that can't be read are written again");
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  // The units may be of messages that were cut off meanwhile. The stretch is found again.
  if (state_.hot.resets() != cuts || checkpointer_.closed()) return {};
  return WriteDurably(ctx, [&] { return state_.queues->Rewrite(ctx, *stretch, units); });
}

// A queue that was rebuilt without a message has a hole for it, begins behind it or ends before it.
Result<void> QueueMender::Restore(Context& ctx, std::span<const Appender::Copy> copies) {
  std::vector<std::pair<ConsumeQueueStore::QueueRef, const wire::StoredMessage*>> lacking;
  for (const Appender::Copy& copy : copies) {
    const wire::StoredMessage& message = copy.message;
    const QueueOffset at = message.queue_offset;
    const bool deleted = state_.deletions.Find(message.topic) > message.physical_offset;
    if (deleted || !HasUnit(message) || at < QueueOffset{0} || at >= kNoQueueOffset) continue;
    auto queue = state_.queues->FindOrMake(message.topic, message.queue_id);
    RMQ_TRY(const bool lacks, state_.queues->LacksUnit(ctx, queue, at));
    if (lacks) lacking.emplace_back(std::move(queue), &message);
  }
  if (lacking.empty()) return {};
  // A queue can grow at its front only when its first unit is in a file.
  RMQ_TRY(checkpointer_.WriteLocked(ctx, /*clean_exit=*/false));
  return WriteDurably(ctx, [&]() -> Result<void> {
    for (const auto& [queue, message] : lacking) {
      RMQ_TRY(state_.queues->RestoreUnit(ctx, queue, message->queue_offset,
                                         UnitOf(*message, state_.options.delay_levels),
                                         state_.options.MostHoles()));
    }
    return {};
  });
}

// A start after a crash in between rebuilds all queues, since the files may be half written. The
// checkpoint at the end syncs them before their messages can expire: then nothing else would say
// where a queue ended.
Result<void> QueueMender::WriteDurably(Context& ctx, const std::function<Result<void>()>& write) {
  RMQ_TRY(checkpointer_.ForgetQueueSnapshot(ctx));
  RMQ_TRY(appender_.FailIfDataMayBeLost(Truncation(state_).PromiseNoQueues(ctx)));
  RMQ_TRY(write());
  return checkpointer_.WriteLocked(ctx, /*clean_exit=*/false);
}

}  // namespace rmq::store
