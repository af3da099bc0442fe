// The queues and tables of the running members of a group, as each shows them to an operator.
// ORACLE-81.
#pragma once

#include "harness/cluster/cluster.h"

namespace rmq::simtest {

// Reports I11 unless each replica comes to show the queues and tables of its master within
// `at_most`. REQUIRES: the cluster is healed, and no client works.
void CheckReplicasMatchMasters(Context& ctx, Cluster& cluster, Oracle& oracle, nanoseconds at_most);

}  // namespace rmq::simtest
