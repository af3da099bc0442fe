// mqbench's load at a fixed rate, which measures the time from a send to its consumer.
#pragma once

#include "apps/bench.h"

namespace rmq::apps {

// Sends `rate` messages a second for `load.at_most` to a topic that exists, whatever the answers
// take, while a new group consumes them. The latencies end in the group's listener.
// Cancelling `ctx` ends the sends early, and those so far are the result.
// kDeadlineExceeded: the group did not begin, or did not get all that was acknowledged.
Result<Measured> MeasureDelivery(Context& ctx, client::ClientInstance& client, const Load& load,
                                 int64_t rate);

}  // namespace rmq::apps
