// Requests that are well-formed and wrong, as programs with a mistake send them. SWARM-42.
#pragma once

#include "harness/cluster/cluster.h"

namespace rmq::simtest {

// Sends each of them to the master of the last broker, or to a NameServer. Reports I20 for one that
// is answered with success, or not at all. Called on a fiber of the test process, in a calm world.
void CheckWrongRequestsAreRefused(Context& ctx, Cluster& cluster, Oracle& oracle);

}  // namespace rmq::simtest
