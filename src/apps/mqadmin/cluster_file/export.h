// From the state of a cluster to the text of its file (CLUSTER-FILE-12). Pure.
#pragma once

#include <string>

#include "apps/mqadmin/cluster_file/model.h"

namespace rmq::mqadmin::cluster_file {

// With the sections of `kinds`. It has no password. Of a group or a user in which the brokers
// differ it has one version.
std::string ExportText(const ClusterState& cluster, const Kinds& kinds);

}  // namespace rmq::mqadmin::cluster_file
