// What a seed draws for its servers and their machines. SWARM-2, SWARM-3, SWARM-34.
#pragma once

#include <vector>

#include "harness/cluster/cluster.h"

namespace rmq::simtest {

KeyValues DrawBrokerKeys(sim::Draws& draws);
// With those keys, and with two single brokers.
ClusterOptions DrawCluster(sim::Draws& draws);
// SWARM-86. Changes a setting of a running broker now and then, until `ctx` ends.
void ChangeSettings(Context& ctx, Cluster& cluster);
std::vector<GroupShape> DrawShapes(sim::Draws& draws);
// SWARM-97. It may give the replica groups with elections in `options` a second site.
void DrawSites(sim::Draws& draws, ClusterOptions& options);
// SWARM-46, SWARM-51.
void DrawAccess(sim::Draws& draws, ClusterOptions& options);
// SWARM-46, for a cluster with access control.
void DrawAccessKeys(sim::Draws& draws, ClusterOptions& options);

}  // namespace rmq::simtest
