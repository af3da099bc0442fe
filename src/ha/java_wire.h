// Replication with Apache's Java brokers, in their protocol (HA-30, HA-31):
//
//   slave to master   8 the end of its log; first, and after each frame
//   master to slave   8 offset | 4 size | so many bytes of the log; none: a heartbeat
#pragma once

#include "ha/node.h"

namespace rmq::ha {

// Sends the log to a slave whose first report was `first`. `number` identifies the connection.
// Always returns an error.
Result<void> ServeJavaSlave(Context& ctx, Node& node, Link& link, uint64_t number, int64_t first);

// Copies the log of `master`. Always returns an error. `stop` cancels only network waits.
Result<void> FollowJavaMaster(Context& ctx, Node& node, runtime::Cancellation& stop,
                              const Member& master);

}  // namespace rmq::ha
