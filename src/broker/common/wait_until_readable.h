// A put may be answered before its message is readable: when the disk or a replica is late, and
// while a record in front of it waits for a sync (STORE-13).
#pragma once

#include "store/message_store.h"

namespace rmq::broker {

// Waits until all that is written now can be read. Fails after 30 s, or when `ctx` ends.
Result<void> WaitUntilReadable(Context& ctx, store::MessageStore& store);

// Reads the message at an offset that a client names. Waits if it is written and not yet readable.
// kNotFound unless the message is in its queue: an offset may point into a body, which may look
// like the head of any record. Also fails as WaitUntilReadable, MessageStore::MessageAt and Get do.
Result<Bytes> AwaitMessageAt(Context& ctx, store::MessageStore& store, CommitLogOffset offset);

}  // namespace rmq::broker
