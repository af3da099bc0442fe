#include "store/first_behind.h"

#include <algorithm>

#include "store/replicated_log.h"

namespace rmq::store {

// It goes back from `end` in growing steps before it bisects: the result is usually near the end.
Result<QueueOffset> FirstBehind(Context& ctx, MessageStore& store, std::string_view topic,
                                int32_t queue_id, CommitLogOffset at, QueueOffset end) {
  QueueOffset low = store.MinOffset(topic, queue_id).value_or(end);
  for (QueueOffset high = end; low < high;) {
    const QueueOffset probe = std::max(low + (high - low) / 2, high + -(end - high + 1));
    const auto unit = store.UnitAt(ctx, topic, queue_id, probe);
    if (!unit.has_value() && unit.error().code() != ErrorCode::kNotFound) return Fail(unit.error());
    if (unit.has_value() && unit->offset < at) {
      low = probe + 1;
    } else {
      high = probe;
    }
  }
  return low;
}

bool IsAllCommitted(MessageStore& store) {
  return store.log().committed() >= store.MaxCommitLogOffset();
}

Result<QueueOffset> CommittedEnd(Context& ctx, MessageStore& store, std::string_view topic,
                                 int32_t queue_id) {
  const QueueOffset end = store.MaxOffset(topic, queue_id).value_or(QueueOffset{});
  if (IsAllCommitted(store)) return end;
  if (store.log().committed() <= store.MinCommitLogOffset()) {
    return Fail(ErrorCode::kUnavailable, "this member has not heard from a leader since its start");
  }
  return FirstBehind(ctx, store, topic, queue_id, store.log().committed(), end);
}

}  // namespace rmq::store
