// An operator makes mistakes while the clients of the workload go on, and then repairs them.
// SWARM-90 to SWARM-92, ORACLE-118 to ORACLE-120.
//
// Called on the main fiber of the test process.
#pragma once

#include "harness/checkers/log_auditor.h"
#include "harness/workloads/workload.h"

namespace rmq::simtest {

// Ends with all clients and servers stopped.
// REQUIRES: the cluster is healed, and Cluster::WatchGroups has ended.
void RunMistakes(Context& ctx, Workload& workload, const LogAuditor& auditor);

}  // namespace rmq::simtest
