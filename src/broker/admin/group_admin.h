// What operators do to consumer groups and ask of clients. Rules: spec/wire/broker-admin.md.
#pragma once

#include "broker/broker_parts.h"

namespace rmq::broker {

Answer UpdateGroup(Context& ctx, BrokerParts& parts, Request& request);       // 200
Answer UpdateGroupList(Context& ctx, BrokerParts& parts, Request& request);   // 225
Answer DeleteGroup(Context& ctx, BrokerParts& parts, Request& request);       // 207
Answer ListGroups(BrokerParts& parts, Request& request);                      // 201
Answer ReadGroup(BrokerParts& parts, Request& request);                       // 352
Answer ListConsumerConnections(BrokerParts& parts, Request& request);         // 203
Answer ListProducerConnections(BrokerParts& parts, Request& request);         // 204
Answer ListAllProducers(Context& ctx, BrokerParts& parts, Request& request);  // 328
Answer CountConsumption(Context& ctx, BrokerParts& parts,
                        Request& request);  // 208, consumerProgress
Answer CountAllConsumption(Context& ctx, BrokerParts& parts,
                           Request& request);              // 317, brokerConsumeStats
Answer ViewTraffic(BrokerParts& parts, Request& request);  // 315, statsAll
Answer ConsumeTimeSpan(Context& ctx, BrokerParts& parts, Request& request);     // 303
Answer GroupsOfTopic(BrokerParts& parts, Request& request);                     // 300
Answer TopicsOfGroup(BrokerParts& parts, Request& request);                     // 343
Answer SubscriptionOfGroup(BrokerParts& parts, Request& request);               // 345
Answer AllConsumerOffsets(Context& ctx, BrokerParts& parts, Request& request);  // 43
Answer CloneOffsets(Context& ctx, BrokerParts& parts, Request& request);        // 314
Answer ResetOffsets(Context& ctx, BrokerParts& parts, Request& request);        // 222
// Passes the request on to one client of the group and its answer back.
Answer AskClient(Context& ctx, BrokerParts& parts, Request& request);  // 307
// The same, with the message that it names: the client consumes it at once.
Answer HandMessageToClient(Context& ctx, BrokerParts& parts, Request& request);  // 309

}  // namespace rmq::broker
