// What happens to a cluster with two sites in the fault phase, beside all other faults: the link
// between the sites is cut or slow, and the operator switches sites. SWARM-98, SWARM-99.
#pragma once

#include "harness/faults/group_faults.h"

namespace rmq::simtest {

// Returns when `ctx` ends. The link may still be cut or slow then. Called on a fiber of the test
// process. REQUIRES: the cluster has sites.
void DisturbSites(Context& ctx, Cluster& cluster, const CountFault& count);

}  // namespace rmq::simtest
