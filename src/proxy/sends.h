// The calls of producers (PROXY-8 to PROXY-12). Each is held through a change of its broker's
// master, until the deadline of its Context.
#pragma once

#include "proxy/parts.h"

namespace rmq::proxy {

Outcome<void> SendMessage(Context& ctx, const Parts& parts, const Caller& caller,
                          v2::SendMessageRequest& request, v2::SendMessageResponse& response);

Outcome<void> EndTransaction(Context& ctx, const Parts& parts, const Caller& caller,
                             v2::EndTransactionRequest& request, v2::StatusResponse& response);

Outcome<void> RecallMessage(Context& ctx, const Parts& parts, const Caller& caller,
                            v2::RecallMessageRequest& request, v2::RecallMessageResponse& response);

}  // namespace rmq::proxy
