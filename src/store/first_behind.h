// From a place in the log to an offset in a queue.
#pragma once

#include "store/message_store.h"

namespace rmq::store {

// The first message of a queue that lies at or behind `at`; `end` if none in front of that does. A
// hole may count as such a message.
Result<QueueOffset> FirstBehind(Context& ctx, MessageStore& store, std::string_view topic,
                                int32_t queue_id, CommitLogOffset at, QueueOffset end);

// Whether every readable message is committed. False only at a DLedger follower.
bool IsAllCommitted(MessageStore& store);
// The end of a queue as clients may see it: without messages that are not committed (HA-9). 0 if
// there is no such queue. kUnavailable: a follower has not learnt a commit position yet.
Result<QueueOffset> CommittedEnd(Context& ctx, MessageStore& store, std::string_view topic,
                                 int32_t queue_id);

}  // namespace rmq::store
