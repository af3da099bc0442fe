// A master that stops in order leaves its groups' subscriptions in config/subscriptions.json, and
// the next start serves pulls by them. Else a consumer before 5.0 would be refused until its next
// heartbeat, for up to 30 s. The file is not needed: errors are logged. Rule: BROKER-109.
#pragma once

#include "broker/broker_parts.h"
#include "broker/consumer_copy.h"

namespace rmq::broker {

// Locks are left out.
void SaveSubscriptions(Context& ctx, BrokerParts& parts, ConsumerCopy consumers);

// Before the first request. Does nothing if the file is older than channelExpiredTimeout.
void RestoreSubscriptions(Context& ctx, BrokerParts& parts);

}  // namespace rmq::broker
