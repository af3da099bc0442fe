// The part of a broker's plan that concerns users and their policies (CLUSTER-FILE-7 to
// CLUSTER-FILE-9). Pure.
#pragma once

#include "apps/mqadmin/cluster_file/change.h"
#include "apps/mqadmin/cluster_file/model.h"

namespace rmq::mqadmin::cluster_file {

// Appends to `plan`. Fails as Planner::ForBroker does. REQUIRES: the file has the section.
Result<void> PlanUsers(const ClusterFile& file, const ClusterState& cluster, const Kinds& prune,
                       const BrokerState& broker, Changes& plan);

}  // namespace rmq::mqadmin::cluster_file
