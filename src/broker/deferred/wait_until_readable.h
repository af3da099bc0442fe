// A put may be answered before its message is readable: when the disk or a replica is late, and
// while a record in front of it waits for a sync (STORE-13).
#pragma once

#include "store/message_store.h"
#include "store/replicated_log.h"

namespace rmq::broker {

// Waits until all that is written now can be read. Fails after 30 s, or when `ctx` ends.
inline Result<void> WaitUntilReadable(Context& ctx, store::MessageStore& store) {
  const CommitLogOffset written = store.log().written();
  Context timed = ctx.WithTimeout(seconds(30));
  while (store.MaxCommitLogOffset() < written) RMQ_TRY(timed.SleepFor(milliseconds(5)));
  return {};
}

}  // namespace rmq::broker
