// mqbench's load of many application processes: producers that each have their own connection and
// wait for each send, and a consumer group that reads what they send.
#pragma once

#include "apps/bench.h"

namespace rmq::apps {

// Makes `load.window` clients with the options of `client`, which is the consumer's. Each producer
// first sends unmeasured messages, about `warmup` in all. The clock runs until the consumer has
// every acknowledged message, so a consumer that falls behind lowers the rate.
// Errors as MeasureSending; kDeadlineExceeded: the consumer did not get all messages.
Result<Measured> MeasureProducers(Context& ctx, client::ClientInstance& client, const Load& load,
                                  int64_t warmup);

}  // namespace rmq::apps
