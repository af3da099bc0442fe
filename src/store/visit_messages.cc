#include "store/visit_messages.h"

#include <algorithm>
#include <optional>

#include "base/marks.h"
#include "store/log/log_scanner.h"
#include "store/repair/unreadable.h"

namespace rmq::store {

Result<void> VisitMessages(Context& ctx, StoreState& state, CommitLogOffset from,
                           const MessageStore::Visitor& visit) {
  RMQ_TRY(VisitRecords(ctx, state, from, INT64_MAX,
                       [&](const wire::StoredMessage& message, Slice) { visit(message); }));
  return {};
}

Result<CommitLogOffset> VisitRecords(Context& ctx, StoreState& state, CommitLogOffset from,
                                     int64_t max_bytes, const ReplicatedLog::RecordVisitor& visit) {
  const CommitLogOffset begin = from;
  const CommitLogOffset end = state.positions.readable();
  // What a replica can give back is waited for; without replicas damage is passed over.
  const bool mends = state.mending_time > nanoseconds(0);
  while (from < end) {
    RMQ_TRY(AwaitMending(ctx, state));
    RMQ_TRY(state.CheckUsable());
    from = std::max(from, state.log->min_offset());
    LogScanner scanner(
        *state.log, from, end,
        {.verify_crc = mends, .detect_lost_sectors = false, .damage = &state.damage});
    std::optional<CommitLogOffset> damaged;
    for (;;) {
      const auto message = mends ? scanner.Next(ctx) : scanner.NextGood(ctx);
      if (!message.has_value()) {
        if (scanner.position() < state.log->min_offset()) break;  // It has expired meanwhile.
        RMQ_REACHED("store: a part of the log can't be visited");
        RMQ_TRY(GoOnBehindUnreadable(ctx, state, scanner, message.error()));
        break;
      }
      if (message->has_value()) {
        visit(**message, scanner.record());
        // The scanner stays at a record until it is asked for the next one.
        const CommitLogOffset next = scanner.position() + std::ssize(scanner.record());
        if (next - begin >= max_bytes) return next;
        continue;
      }
      if (scanner.position() < state.log->min_offset()) break;
      if (!mends || scanner.position() >= end) return end;
      damaged = scanner.position();
      RMQ_TRY(NoteEndOfScan(ctx, state, scanner, end));
      break;
    }
    from = damaged.value_or(scanner.position());
  }
  return end;
}

}  // namespace rmq::store
