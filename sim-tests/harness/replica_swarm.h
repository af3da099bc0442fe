// A seed of the swarm whose world is one group of replicas: it forms, meets a storm, heals, and is
// checked (spec/sim/swarm.md, "Replicas").
#pragma once

#include "harness/cluster/cluster.h"
#include "harness/swarm.h"

namespace rmq::simtest {

// Whether RunReplicaPhases would draw a DLedger group, and not a master with a slave.
bool DrawsDLedger(sim::Draws& draws);

// `servers` has the drawn keys, disks and flush mode; the group is drawn here. On the main fiber.
void RunReplicaPhases(Context& ctx, sim::Simulation& sim, Oracle& oracle, ClusterOptions servers,
                      SwarmReport& report);

}  // namespace rmq::simtest
