#include "store/first_behind.h"

#include <algorithm>

#include "store/replicated_log.h"
#include "wire/message.h"

namespace rmq::store {
namespace {

// FirstBehind by the units alone. It goes back from `end` in growing steps before it bisects, so it
// reads no unit that is much older than its result.
Result<QueueOffset> FirstUnitBehind(Context& ctx, MessageStore& store, std::string_view topic,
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

}  // namespace

Result<QueueOffset> FirstBehind(Context& ctx, MessageStore& store, std::string_view topic,
                                int32_t queue_id, CommitLogOffset at, QueueOffset end) {
  return store.CheckedSearch(ctx, topic, queue_id,
                             [&] { return FirstUnitBehind(ctx, store, topic, queue_id, at, end); });
}

Result<QueueOffset> FirstThatMayBeBehind(Context& ctx, MessageStore& store, std::string_view topic,
                                         int32_t queue_id, CommitLogOffset at, QueueOffset end) {
  for (;;) {
    RMQ_TRY(const QueueOffset first, FirstUnitBehind(ctx, store, topic, queue_id, at, end));
    if (first <= store.MinOffset(topic, queue_id).value_or(first)) return first;
    // The search was right if the unit in front of its result is.
    end = first + -1;
    RMQ_TRY(const ConsumeQueueUnit unit, store.UnitAt(ctx, topic, queue_id, end));
    const Bytes record = store.MessageAt(ctx, unit.offset).value_or(Bytes());
    const auto message = wire::DecodeStoredMessage(record.view());
    if (message.has_value() && message->queue_offset == end && message->topic == topic)
      return first;
  }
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
  return FirstUnitBehind(ctx, store, topic, queue_id, store.log().committed(), end);
}

}  // namespace rmq::store
