// The calls by which mqadmin and the Console look at a cluster, made while faults come. SWARM-63,
// ORACLE-84.
#pragma once

#include <string>

#include "client/client_instance.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {

// Makes one drawn call after another, at any node, until `ctx` ends. They ask about `topic` and
// its reader `group`. Reports I20 for an answer that the client can't read.
void MakeAdminReads(Context& ctx, Cluster& cluster, client::ClientInstance& client,
                    const std::string& topic, const std::string& group);

}  // namespace rmq::simtest
