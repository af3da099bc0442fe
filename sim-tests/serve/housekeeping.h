// What the test process does at the brokers as an operator would: it declares topics and consumer
// groups, clears up after faults, and empties the cluster between two tests.
// SERVE-24 to SERVE-27.
//
// Called from fibers of the test process. Errors are those of client/admin/admin.h.
#pragma once

#include "client/client_instance.h"
#include "serve/traffic.h"

namespace rmq::simtest {

// Returns when the NameServer has the routes. REQUIRES: the cluster has settled.
Result<void> DeclareTopicsAndGroups(Context& ctx, Cluster& cluster, client::ClientInstance& admin,
                                    const ServedSetup& setup);

// Ends the leases and the queue locks that would keep the restarted application waiting. Where a
// call fails, they end in their own time. REQUIRES: the application was killed a moment ago.
void ReleaseWhatApplicationHeld(Context& ctx, Traffic& traffic, client::ClientInstance& admin);

// Ends the leases of the pops whose responses a fault between the two times may have taken.
// REQUIRES: the consumers have had the time to acknowledge what they got.
void ReleaseLostPops(Context& ctx, Traffic& traffic, client::ClientInstance& admin, Tick from,
                     Tick until);

// Rolls back the open transactions, purges the topics, and makes the ledger forget their messages.
Result<void> EmptyCluster(Context& ctx, Traffic& traffic, client::ClientInstance& admin);

}  // namespace rmq::simtest
