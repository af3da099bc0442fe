#include "broker/common/wait_until_readable.h"

#include "base/marks.h"
#include "store/replicated_log.h"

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
  return store.MessageAt(ctx, offset);
}

}  // namespace rmq::broker
