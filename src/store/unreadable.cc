#include "store/unreadable.h"

#include "base/marks.h"
#include "store/checkpointer.h"
#include "store/log_scanner.h"
#include "store/store_state.h"
#include "store/unit_search.h"

namespace rmq::store {
namespace {

constexpr seconds kPatience{10};
// More than that is no bad sector but a bad disk.
constexpr int64_t kMostUnreadable = 256 << 10;

// Until a page that could not be mended is tried again.
constexpr seconds kMendingPause{5};

Result<void> MendNextPage(Context& ctx, StoreState& state, UnitSearch& search,
                          Checkpointer& checkpointer) {
  RMQ_TRY(const auto page, state.queues->NextUnreadablePage(ctx));
  if (!page.has_value()) return {};
  RMQ_LOG(state.runtime.log(), kWarn, "store",
          "units {} to {} of {} queue {} can't be read; they are written again from the log",
          page->from.value, page->to.value, page->queue->topic(), page->queue->queue_id());
  RMQ_TRY(const auto units, search.UnitsInLog(ctx, page->queue, page->from, page->to));
  RMQ_REACHED("store: units that can't be read are written again");
  // The rest of the file may be cut off for it. After a power cut it may be missing, and a start
  // that finds a snapshot of the queues looks at no file.
  RMQ_TRY(const auto checkpointing, checkpointer.Lock(ctx));
  RMQ_TRY(checkpointer.ForgetQueueSnapshot(ctx));
  RMQ_TRY(state.queues->RewritePage(ctx, *page, units));
  // Before its messages can expire: then nothing else says where the queue ended.
  return checkpointer.SyncQueues(ctx);
}

}  // namespace

Result<bool> NoteEndOfScan(Context& ctx, StoreState& state, LogScanner& scanner,
                           CommitLogOffset end) {
  const LogDamage::Range rest{
      .from = scanner.position(), .to = end, .reason = scanner.end_reason()};
  RMQ_TRY(const std::optional<LogDamage::Range> lost, scanner.SkipDamage(ctx));
  state.NoteDamage(lost.value_or(rest));
  return lost.has_value();
}

void MendQueues(Context& ctx, StoreState& state, UnitSearch& search, Checkpointer& checkpointer) {
  while (ctx.Check().has_value() && !state.failure.has_value()) {
    const Result<void> mended = MendNextPage(ctx, state, search, checkpointer);
    if (mended.has_value() || !ctx.Check().has_value()) continue;
    RMQ_REACHED("store: units can't be written again");
    RMQ_LOG(state.runtime.log(), kWarn, "store", "a damaged queue file can't be repaired yet: {}",
            mended.error().ToString());
    static_cast<void>(ctx.SleepFor(kMendingPause));
  }
}

Result<bool> NoteUnreadable(Context& ctx, StoreState& state, CommitLogOffset at) {
  if (state.damage.Find(at) != nullptr) return true;
  if (state.log->FailingFor(at) < kPatience) return false;

  LogScanner scanner(*state.log, at, state.readable,
                     {.most_unreadable = kMostUnreadable, .damage = &state.damage});
  RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
  if (message.has_value()) return false;
  RMQ_TRY(const std::optional<LogDamage::Range> lost, scanner.SkipDamage(ctx));
  if (!lost.has_value()) return false;
  RMQ_REACHED("store: a bad sector is damage");
  state.NoteDamage(*lost);
  return true;
}

Result<void> GoOnBehindUnreadable(Context& ctx, StoreState& state, const LogScanner& scanner,
                                  const Error& why) {
  if (why.code() != ErrorCode::kIoError) return Fail(why);
  RMQ_TRY(const bool lost, NoteUnreadable(ctx, state, scanner.position()));
  return lost ? Result<void>() : Fail(why);
}

}  // namespace rmq::store
