// Carries the timers, delays and dead letters of a drained broker group to the other groups.
// Errors: admin.h. Rules: SCALE-20 to SCALE-24.
#pragma once

#include "client/admin/drain.h"

namespace rmq::client {

// Ends when none is left, about `count` are moved, or `until` has come. Adds to `moved` what it has
// finished, also when it fails. kRejected: no other group has the topic of a message.
Result<void> MoveMessages(Context& ctx, ClientInstance& client, const ClusterTables& tables,
                          int64_t count, Tick until, MoveCounts& moved);

}  // namespace rmq::client
