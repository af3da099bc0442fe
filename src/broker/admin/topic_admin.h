// What operators do to topics: create, change, delete, list, count. Rules:
// spec/wire/broker-admin.md.
#pragma once

#include "broker/broker_parts.h"

namespace rmq::broker {

Answer UpdateTopic(Context& ctx, BrokerParts& parts, Request& request);      // 17
Answer UpdateTopicList(Context& ctx, BrokerParts& parts, Request& request);  // 18
Answer DeleteTopic(Context& ctx, BrokerParts& parts, Request& request);      // 215
Answer ListTopicConfigs(BrokerParts& parts, Request& request);               // 21
Answer ReadTopicConfig(BrokerParts& parts, Request& request);                // 351
Answer CountTopic(Context& ctx, BrokerParts& parts, Request& request);       // 202, topicStatus
Answer ListSystemTopics(BrokerParts& parts, Request& request);               // 305

// When the message at `offset` of a queue was stored; 0 if there is none.
int64_t StoreTimeAt(Context& ctx, BrokerParts& parts, std::string_view topic, int32_t queue_id,
                    QueueOffset offset);

}  // namespace rmq::broker
