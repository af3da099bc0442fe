// Finds messages in a store of Apache's broker that wait in state of its own: popped messages
// without an ack, which this broker takes over (POP-17), and what is in RocksDB, which it can't
// (BROKER-107).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/tables/consumer_offsets.h"
#include "broker/tables/pop_leases.h"
#include "runtime/file_system.h"
#include "store/message_store.h"

namespace rmq::broker {

struct Leftover {
  std::string what;  // a sentence for the operator, without its full stop
  std::string way_out;
  std::string topic;       // empty if that is not known
  int64_t lost_count = 0;  // messages that would never come, as far as they can be counted
};

// `root` is the directory of `store`. Changes nothing. Errors are those of the disk.
Result<std::vector<Leftover>> FindLeftovers(Context& ctx, runtime::Directory& root,
                                            store::MessageStore& store);
// The same for popped messages. Returns the states of their queues, for PopLeases::Adopt.
Result<std::vector<QueueChange>> FindPoppedMessages(Context& ctx, runtime::Directory& root,
                                                    store::MessageStore& store,
                                                    const ConsumerOffsets& offsets);
// Whether Apache's broker has written users or policies into the store at `root` (ACCESS-22).
bool HasApachesUsers(Context& ctx, runtime::Directory& root);

}  // namespace rmq::broker
