// What push, lite pull and simple consumers do alike with their options.
#pragma once

#include "client/consumer/allocation.h"
#include "client/library/convert.h"
#include "rocketmq/push_consumer.h"
#include "wire/heartbeat_data.h"

namespace rocketmq::internal {

inline rmq::wire::ConsumeFromWhere CoreFrom(ConsumeFrom from) {
  switch (from) {
    case ConsumeFrom::kFirstOffset:
      return rmq::wire::ConsumeFromWhere::kFirstOffset;
    case ConsumeFrom::kTime:
      return rmq::wire::ConsumeFromWhere::kTimestamp;
    case ConsumeFrom::kLastOffset:
      break;
  }
  return rmq::wire::ConsumeFromWhere::kLastOffset;
}

rmq::client::Allocation CoreAllocation(Allocation allocation);

// Subscribes a new consumer to the tags and conditions of `options`, and starts it.
template <typename Consumer, typename Options>
rmq::Result<void> SubscribeAndStart(rmq::Context& ctx, const Namespace& names, Consumer& consumer,
                                    const Options& options) {
  for (const auto& [topic, tags] : options.subscriptions)
    RMQ_TRY(consumer.Subscribe(names.Add(topic), tags));
  for (const auto& [topic, condition] : options.conditions) {
    if (options.subscriptions.contains(topic)) {
      return rmq::Fail(rmq::ErrorCode::kInvalidArgument,
                       "topic " + topic + " has both tags and an SQL filter");
    }
    RMQ_TRY(consumer.SubscribeWhere(names.Add(topic), condition));
  }
  return consumer.Start(ctx);
}

}  // namespace rocketmq::internal
