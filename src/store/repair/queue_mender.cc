#include "store/repair/queue_mender.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/marks.h"
#include "runtime/log_event.h"
#include "store/queue/dispatch.h"
#include "store/recovery/truncation.h"

namespace rmq::store {
namespace {

// Until a stretch that could not be mended is tried again.
constexpr seconds kMendingPause{5};

}  // namespace

Result<std::optional<ConsumeQueueUnit>> QueueMender::FindMessage(
    Context& ctx, const ConsumeQueueStore::QueueRef& queue, QueueOffset at,
    const ConsumeQueueUnit& unit, const Error& why) {
  const uint64_t cuts = state_.hot.resets();
  RMQ_TRY(state_.queues->pages().CompareWithLog(ctx, queue, at));
  std::vector<ConsumeQueueUnit> units;
  RMQ_TRY(state_.queues->Read(&ctx, queue, at, 1, units));
  if (state_.hot.resets() != cuts)
    return Fail(ErrorCode::kUnavailable, "the log was cut during the read");
  if (units.empty() || units[0].hole() || state_.damage.Find(units[0].offset) != nullptr)
    return std::nullopt;
  if (units[0] != unit) return units[0];
  RMQ_TRY(const bool is_there, search_.ReadAgain(ctx, *queue, at, unit, why));
  return is_there ? std::optional(unit) : std::nullopt;
}

void QueueMender::RepairPages(Context& ctx) {
  state_.queues->pages().repairs().Serve(ctx,
                                         [this](Context& own, const PageRepairs::Request& request) {
                                           return RepairPage(own, request);
                                         });
}

// If the page has grown or changed meanwhile, what was found serves as hints for the next round.
Result<void> QueueMender::RepairPage(Context& ctx, const PageRepairs::Request& request) {
  const ConsumeQueueStore::QueueRef& queue = request.queue;
  for (std::vector<ConsumeQueueUnit> right;;) {
    RMQ_TRY(state_.CheckUsable());
    RMQ_TRY(const QueuePages::Page page, state_.queues->pages().ReadPage(ctx, queue, request.page));
    if (page.bytes.empty() || (page.intact && !request.even_if_intact)) return {};
    const std::vector<ConsumeQueueUnit> read = page.Entries();
    std::vector<ConsumeQueueUnit> hints = read;
    std::copy_n(right.begin(), std::min(right.size(), hints.size()), hints.begin());
    RMQ_TRY(right, search_.RightUnits(ctx, queue, page.begin, hints, page.intact));
    if (page.intact && right == read) return {};
    RMQ_TRY(const bool replaced, state_.queues->pages().ReplacePage(ctx, queue, page, right));
    RMQ_SOMETIMES("store: a page changes during its repair", !replaced);
    if (!replaced) continue;
    if (right == read) return {};
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.page-rewritten",
                  "{}: entries {} to {} {}; they are written again from the log",
                  state_.queues->PathOf(*queue, page.begin), page.begin.value, page.end().value,
                  page.intact ? "differ from the log" : "are corrupt");
    return {};
  }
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
  if (!stretch.has_value()) return WriteRepairedPages(ctx);
  RMQ_LOG_EVENT(
      state_.runtime.log(), kWarn, "store", "store.queue-entries-unreadable",
      "entries {} to {} of {} queue {} can't be read; they are written again from the log",
      stretch->from.value, stretch->to.value, stretch->queue->topic(), stretch->queue->queue_id());
  RMQ_TRY(const auto units, search_.UnitsInLog(ctx, stretch->queue, stretch->from, stretch->to));
  RMQ_ASSERT(std::ssize(units) == stretch->to - stretch->from);
  RMQ_REACHED("store: units that can't be read are written again");
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  // The units may be of messages that were cut off meanwhile. The stretch is found again.
  if (state_.hot.resets() != cuts || checkpointer_.closed()) return {};
  return WriteDurably(ctx, [&] { return state_.queues->Rewrite(ctx, *stretch, units); });
}

// The checkpoint saves their checksums, too. The file of a page that stays is looked at again.
Result<void> QueueMender::WriteRepairedPages(Context& ctx) {
  if (!state_.queues->pages().has_repaired_pages()) return {};
  RMQ_TRY(checkpointer_.Write(ctx, /*clean_exit=*/false));
  return state_.queues->pages().repaired_page_failed() ? ctx.SleepFor(kMendingPause)
                                                       : Result<void>();
}

// A queue that was rebuilt without a message has a hole for it, begins behind it or ends before it.
Result<void> QueueMender::Restore(Context& ctx, std::span<const Appender::Copy> copies) {
  std::vector<WriteBatch::Entry> lacking;
  const auto look_at = [&](const wire::StoredMessage& message, std::string_view topic,
                           int32_t queue_id, QueueOffset at) -> Result<void> {
    if (message.physical_offset < state_.BeginOfLife(topic)) return {};
    auto queue = state_.queues->FindOrMake(topic, queue_id);
    RMQ_TRY(const bool lacks, state_.queues->LacksUnit(ctx, queue, at));
    if (lacks) {
      lacking.push_back({std::move(queue), at, UnitOf(message, state_.options.delay_levels)});
    }
    return {};
  };
  for (const Appender::Copy& copy : copies) {
    const wire::StoredMessage& message = copy.message;
    const QueueOffset at = message.queue_offset;
    if (!HasUnit(message) || at < QueueOffset{0} || at >= kNoQueueOffset) continue;
    RMQ_TRY(look_at(message, message.topic, message.queue_id, at));
    for (const auto& [name, offset] : LightUnitsOf(message)) {
      RMQ_TRY(look_at(message, name, 0, offset));
    }
  }
  if (lacking.empty()) return {};
  // A queue can grow at its front only when its first unit is in a file.
  RMQ_TRY(checkpointer_.WriteLocked(ctx, /*clean_exit=*/false));
  return WriteDurably(ctx, [&]() -> Result<void> {
    for (const auto& [queue, at, unit] : lacking) {
      RMQ_TRY(state_.queues->RestoreUnit(ctx, queue, at, unit, state_.options.MostHoles()));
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
