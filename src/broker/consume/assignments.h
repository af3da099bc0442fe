// The requests of consumers that leave it to a broker which queues they have, as Java's do with
// setClientRebalance(false). BROKER-98.
#pragma once

#include "broker/broker_parts.h"

namespace rmq::broker {

Answer QueryAssignment(Context& ctx, BrokerParts& parts, Request& request);  // 400
Answer SetRequestMode(BrokerParts& parts, Request& request);                 // 401
Answer ListRequestModes(BrokerParts& parts, Request& request);               // 402

}  // namespace rmq::broker
