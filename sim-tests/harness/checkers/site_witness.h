// Checks of a replica group with two sites. Both run until `ctx` ends, on a fiber of the test
// process.
#pragma once

#include "client/client_instance.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {

// ORACLE-126, ORACLE-127: what the master says of the other site.
// REQUIRES: the link between the sites is cut from now until `ctx` ends.
void WatchHomeOfCutSite(Context& ctx, Cluster& cluster, client::ClientInstance& client, int broker);

// ORACLE-128: who leads in which generation. REQUIRES: no member gets another store meanwhile.
void WatchGenerations(Context& ctx, Cluster& cluster, int broker);

}  // namespace rmq::simtest
