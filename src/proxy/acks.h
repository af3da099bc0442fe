// The calls with which a consumer ends or changes a lease (PROXY-16, PROXY-17). The receipt handle
// says all that they need, so any proxy takes them. Each is held through a change of its broker's
// master, until its deadline.
#pragma once

#include "proxy/parts.h"

namespace rmq::proxy {

// All in ms. The refusal has Apache's words (PROXY-28).
Outcome<void> CheckInvisibleTime(int64_t asked, int64_t shortest, int64_t longest);

// Serves AckMessage, with a fiber only to look up an unknown topic. It answers the call now or
// later, and then ends it among the calls under way. It takes the strings of the request's entries.
// REQUIRES: CallsUnderWay::Begin has just returned `deadline`.
void BeginAck(const Parts& parts, const Caller& caller, Tick deadline,
              v2::AckMessageRequest& request);

Outcome<void> ChangeInvisibleDuration(Context& ctx, const Parts& parts, const Caller& caller,
                                      v2::ChangeInvisibleDurationRequest& request,
                                      v2::ChangeInvisibleDurationResponse& response);

Outcome<void> ForwardToDeadLetters(Context& ctx, const Parts& parts, const Caller& caller,
                                   v2::ForwardMessageToDeadLetterQueueRequest& request,
                                   v2::StatusResponse& response);

}  // namespace rmq::proxy
