#include "broker/common/wait_until_readable.h"

#include <fmt/format.h>

#include "base/marks.h"
#include "store/replicated_log.h"
#include "wire/message.h"

namespace rmq::broker {

Result<void> WaitUntilReadable(Context& ctx, store::MessageStore& store) {
  const CommitLogOffset written = store.log().written();
  Context timed = ctx.WithTimeout(seconds(30));
  while (store.MaxCommitLogOffset() < written) RMQ_TRY(timed.SleepFor(milliseconds(5)));
  return {};
}

Result<Bytes> AwaitMessageAt(Context& ctx, store::MessageStore& store, CommitLogOffset offset) {
  if (offset >= store.MaxCommitLogOffset() && offset < store.log().written()) {
    RMQ_REACHED("broker: a message is asked for by its id before it is readable");
    RMQ_TRY(WaitUntilReadable(ctx, store));
  }
  RMQ_TRY(Bytes record, store.MessageAt(ctx, offset));
  RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
  const auto unit = store.UnitAt(ctx, message.topic, message.queue_id, message.queue_offset);
  if (unit.has_value() && unit->offset == offset) return record;
  // Such a read repairs a damaged unit.
  RMQ_TRY(const store::GetResult got, store.Get(ctx, {.topic = message.topic,
                                                      .queue_id = message.queue_id,
                                                      .from = message.queue_offset,
                                                      .max_count = 1}));
  if (!got.messages.empty() && got.last_offset == offset) return record;
  return Fail(ErrorCode::kNotFound, fmt::format("no queue has a message at {}", offset.value));
}

}  // namespace rmq::broker
