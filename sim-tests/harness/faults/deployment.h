// What happens to a cluster on an ordinary day, one step after the other while its clients work:
// SWARM-21. The workload's Promptness is told what each step excuses.
#pragma once

#include "harness/cluster/cluster.h"
#include "harness/workloads/workload.h"

namespace rmq::simtest {

// Draws the steps and carries them out. On a fiber of the test process, in a calm world.
void Deploy(Context& ctx, Cluster& cluster, Workload& workload, Oracle& oracle);

}  // namespace rmq::simtest
