// The subscriptions of gRPC clients to lite topics (PROXY-35). The brokers of the parent topic keep
// them, so any proxy takes any call of such a client.
#pragma once

#include "proxy/parts.h"

namespace rmq::proxy {

Outcome<void> CheckLiteTopic(const ProxyConfig& config, const std::string& parent,
                             const std::string& lite_topic);

Outcome<void> SyncLiteSubscription(Context& ctx, const Parts& parts, const Caller& caller,
                                   v2::SyncLiteSubscriptionRequest& request,
                                   v2::StatusResponse& response);

// For a client that leaves. A broker that does not hear of it waits until the client is silent.
void EndLiteSubscriptions(const Parts& parts, const Caller& caller);

}  // namespace rmq::proxy
