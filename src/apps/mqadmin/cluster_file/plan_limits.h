// The part of a broker's plan that concerns limits (CLUSTER-FILE-17). Pure.
#pragma once

#include "apps/mqadmin/cluster_file/change.h"
#include "apps/mqadmin/cluster_file/model.h"

namespace rmq::mqadmin::cluster_file {

// Appends to `plan`. REQUIRES: the file has the section.
void PlanLimits(const ClusterFile& file, const Kinds& prune, const BrokerState& broker,
                Changes& plan);

}  // namespace rmq::mqadmin::cluster_file
