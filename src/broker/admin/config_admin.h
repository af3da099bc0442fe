// What operators ask of the broker itself: configuration and state. Rules:
// spec/wire/broker-admin.md.
#pragma once

#include "broker/broker_parts.h"
#include "wire/route_data.h"

namespace rmq::broker {

Answer ReadConfigText(BrokerParts& parts, Request& request);              // 26
Answer UpdateConfig(Context& ctx, BrokerParts& parts, Request& request);  // 25
// What GET_BROKER_RUNTIME_INFO (28) tells: brokerStatus and clusterList show it.
Result<wire::KVTable> RuntimeInfo(Context& ctx, BrokerParts& parts);
// The part of it that tells of the log and its traffic, without asking the disk.
std::map<std::string, std::string> StoreStatus(BrokerParts& parts);

}  // namespace rmq::broker
