// OffsetProcessor: consumer offsets (14, 15), and the offsets of queues: max (30), min (31), by
// time (29), earliest store time (32). Rules: spec/wire/broker.md.
#pragma once

#include "broker/broker_parts.h"

namespace rmq::broker {

// Commits what may count of `offset` (BROKER-21, BROKER-54). kInvalidArgument if it lies outside of
// the queue. `by_operator`: as ConsumerOffsets::IgnoresCommits.
Result<void> CommitOffset(BrokerParts& parts, uint64_t connection, std::string_view group,
                          std::string_view topic, int32_t queue_id, int64_t offset,
                          bool by_operator);

class OffsetProcessor {
 public:
  OffsetProcessor(BrokerParts& parts, remoting::Dispatcher& dispatcher)
      : parts_(parts), dispatcher_(dispatcher) {}

  Answer QueryConsumerOffset(Request& request);
  Answer UpdateConsumerOffset(Request& request);
  Answer GetMaxOffset(Request& request);
  Answer GetMinOffset(Request& request);
  // These two read the disk.
  Answer SearchOffset(Context& ctx, Request& request);
  Answer GetEarliestStoreTime(Context& ctx, Request& request);

 private:
  BrokerParts& parts_;
  remoting::Dispatcher& dispatcher_;
};

}  // namespace rmq::broker
