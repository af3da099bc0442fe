// The CommitLogs of the members of a group, as they are on their disks. ORACLE-47.
#pragma once

#include "harness/cluster/cluster.h"

namespace rmq::simtest {

// Reports I11 unless the members of each group come to have equal logs within `at_most`. A file
// that has expired at one member is not compared. REQUIRES: the cluster is healed, and idle.
void CheckLogsAreEqual(Context& ctx, Cluster& cluster, Oracle& oracle, nanoseconds at_most);

}  // namespace rmq::simtest
