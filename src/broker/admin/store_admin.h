// What operators do to the store: have it cleaned, look into it. Rules: spec/wire/broker-admin.md.
#pragma once

#include "broker/broker_parts.h"

namespace rmq::broker {

Answer CleanExpiredQueues(Context& ctx, BrokerParts& parts,
                          Request& request);  // 306, cleanExpiredCQ
Answer CleanUnusedTopics(Context& ctx, BrokerParts& parts,
                         Request& request);                           // 316, cleanUnusedTopic
Answer DeleteExpiredCommitLog(BrokerParts& parts, Request& request);  // 329
Answer ReadConsumeQueue(Context& ctx, BrokerParts& parts, Request& request);  // 321, queryCq
Answer InspectStore(Context& ctx, BrokerParts& parts, Request& request);      // 28, CONSOLE-31
Answer ReplicationAddress(BrokerParts& parts, Request& request);              // 906
Answer ColdReaders(BrokerParts& parts, Request& request);  // 2003, getColdDataFlowCtrInfo

}  // namespace rmq::broker
