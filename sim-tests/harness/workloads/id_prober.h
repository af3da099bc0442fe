// IdProber sends a message while it changes a group, and asks for the message by its offset id as
// soon as the send is answered. SWARM-48, ORACLE-68.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include "harness/cluster/broker_view.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class IdProber {
 public:
  IdProber(Cluster& cluster, Oracle& oracle)
      : cluster_(cluster), oracle_(oracle), person_(cluster.sim(), "id-prober") {}

  void Start();
  void Kill() { person_.Kill(); }

 private:
  Result<void> RunRound(Context& ctx, client::ClientInstance& client, int broker);
  Result<void> SendAndView(Context& ctx, client::ClientInstance& client, const Tenure& tenure);

  Cluster& cluster_;
  Oracle& oracle_;
  Bystander person_;
  int round_count_ = 0;
};

}  // namespace rmq::simtest
