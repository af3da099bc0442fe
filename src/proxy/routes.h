// The calls that tell a client where its queues are: always at the proxy (PROXY-4).
#pragma once

#include "proxy/parts.h"

namespace rmq::proxy {

Outcome<void> QueryRoute(Context& ctx, const Parts& parts, const Caller& caller,
                         v2::QueryRouteRequest& request, v2::QueryRouteResponse& response);

Outcome<void> QueryAssignment(Context& ctx, const Parts& parts, const Caller& caller,
                              v2::QueryAssignmentRequest& request,
                              v2::QueryAssignmentResponse& response);

}  // namespace rmq::proxy
