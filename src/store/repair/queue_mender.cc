#include "store/repair/queue_mender.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/marks.h"
#include "runtime/log_event.h"
#include "store/queue/dispatch.h"
#include "store/recovery/truncation.h"

namespace rmq::store {
namespace {

// Until a file that could not be repaired is tried again.
constexpr seconds kPauseAfterFailedRepair{5};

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
  QueuePages& pages = state_.queues->pages();
  for (std::vector<ConsumeQueueUnit> found;;) {
    RMQ_TRY(state_.CheckUsable());
    RMQ_TRY(const QueuePages::Page page, pages.ReadPage(ctx, queue, request.page));
    if (page.bytes.empty()) return {};
    const std::vector<ConsumeQueueUnit> read = page.Entries();
    std::vector<ConsumeQueueUnit> right = read;
    if (!page.intact || request.even_if_intact) {
      std::copy_n(found.begin(), std::min(found.size(), right.size()), right.begin());
      RMQ_TRY(found, search_.RightUnits(ctx, queue, page, right));
      right = found;
    }
    const bool was_wrong = right != read;
    if (const auto& restored = request.restored; restored && restored->life == queue->life()) {
      RMQ_ASSERT(page.begin <= restored->at && restored->at < page.end());
      right[static_cast<size_t>(restored->at - page.begin)] = restored->entry;
    }
    if (page.intact && right == read) return {};
    RMQ_TRY(const bool replaced, pages.ReplacePage(ctx, queue, page, right));
    RMQ_SOMETIMES("store: a page changes during its repair", !replaced);
    if (!replaced) continue;
    needs_checkpoint_ = needs_checkpoint_ || right != read;
    if (was_wrong) LogRepair(request, page);
    return {};
  }
}

void QueueMender::LogRepair(const PageRepairs::Request& request, const QueuePages::Page& page) {
  const std::string path = state_.queues->PathOf(*request.queue, page.begin);
  if (page.read_error.empty()) {
    RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.page-rewritten",
                  "{}: entries {} to {} {}; they are written again from the log", path,
                  page.begin.value, page.end().value,
                  page.intact ? "differ from the log" : "are corrupt");
    return;
  }
  RMQ_REACHED("store: units that can't be read are written again");
  RMQ_LOG_EVENT(state_.runtime.log(), kWarn, "store", "store.queue-entries-unreadable",
                "{}: entries {} to {} can't be read ({}); they are written again from the log",
                path, page.begin.value, page.end().value, page.read_error);
}

void QueueMender::CheckFiles(Context& ctx) {
  while (ctx.Check().has_value() && !state_.failure.has_value()) {
    const Result<void> checked = CheckSuspects(ctx);
    if (checked.has_value() || !ctx.Check().has_value()) continue;
    RMQ_REACHED("store: units can't be written again");
    RMQ_LOG(state_.runtime.log(), kWarn, "store", "a damaged queue file can't be repaired yet: {}",
            checked.error().ToString());
    static_cast<void>(ctx.SleepFor(kPauseAfterFailedRepair));
  }
}

Result<void> QueueMender::CheckSuspects(Context& ctx) {
  RMQ_TRY(state_.queues->WaitForSuspects(ctx));
  // Waits for a retention step whose read may have failed: the queue's front follows the log's.
  RMQ_TRY(checkpointer_.Lock(ctx));
  Result<void> checked = state_.queues->CheckSuspects(ctx);
  const QueuePages& pages = state_.queues->pages();
  if (!std::exchange(needs_checkpoint_, false) && !pages.has_repaired_pages()) return checked;
  // The checkpoint syncs the pages and saves their checksums. Once their messages have expired,
  // nothing else says where a queue ended.
  RMQ_TRY(checkpointer_.Write(ctx, /*clean_exit=*/false));
  RMQ_TRY(checked);
  return pages.repaired_page_failed() ? ctx.SleepFor(kPauseAfterFailedRepair) : Result<void>();
}

// A queue that was rebuilt without a message has a hole for it, begins behind it or ends before it.
Result<void> QueueMender::Restore(Context& ctx, std::span<const Appender::Copy> copies) {
  std::vector<WriteBatch::Entry> lacking;
  const auto look_at = [&](const wire::StoredMessage& message, std::string_view topic,
                           int32_t queue_id, QueueOffset at) -> Result<void> {
    if (message.physical_offset < state_.extracts.BeginOfLife(topic)) return {};
    auto queue = state_.queues->FindOrMake(topic, queue_id);
    RMQ_TRY(const bool lacks, state_.queues->LacksEntry(ctx, queue, at));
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
  // The bounds of the queues change, so a start after a crash in between has to rebuild them.
  RMQ_TRY(checkpointer_.ForgetQueueSnapshot(ctx));
  RMQ_TRY(appender_.FailIfDataMayBeLost(Truncation(state_).PromiseNoQueues(ctx)));
  for (const auto& [queue, at, entry] : lacking) {
    RMQ_TRY(state_.queues->RestoreEntry(ctx, queue, at, entry, state_.options.MostHoles()));
  }
  return checkpointer_.WriteLocked(ctx, /*clean_exit=*/false);
}

}  // namespace rmq::store
