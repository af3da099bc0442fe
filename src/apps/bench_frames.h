// mqbench's cheapest load: one send request is encoded once, and each copy gets its own opaque and
// message id, and its own signature if the client has a user. The broker gets what a producer
// sends, but the producer's work is left out.
#pragma once

#include "apps/bench.h"

namespace rmq::apps {

// Keeps `load.window` single sends in flight to one queue, over one connection. A first message
// goes through a producer, which finds the queue; it is not measured. Fails if the connection does.
Result<Measured> MeasureRawSends(Context& ctx, client::ClientInstance& client, const Load& load,
                                 const client::Message& message);

}  // namespace rmq::apps
