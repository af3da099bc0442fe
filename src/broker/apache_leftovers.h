// Finds the popped messages without an ack in a store of Apache's broker, which this broker takes
// over (POP-17).
#pragma once

#include <vector>

#include "broker/tables/cursors.h"
#include "runtime/file_system.h"
#include "store/message_store.h"

namespace rmq::broker {

// `root` is the directory of `store`. Changes nothing. Errors are those of the disk.
// Returns the states of their queues, for Cursors::Adopt.
Result<std::vector<QueueChange>> FindPoppedMessages(Context& ctx, runtime::Directory& root,
                                                    store::MessageStore& store,
                                                    const Cursors& offsets);

}  // namespace rmq::broker
