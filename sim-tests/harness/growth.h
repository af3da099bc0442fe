// Growth is the life of a cluster with a catalog: under load and faults it goes from one group of
// brokers to three, and loses one or two of them again, by the calls of mqadmin. SWARM-80.
//
// Called from fibers of the test process.
#pragma once

#include <functional>
#include <memory>

#include "harness/faults/growth_faults.h"
#include "harness/workloads/administration.h"
#include "harness/workloads/operator.h"
#include "harness/workloads/workload.h"

namespace rmq::simtest {

// `options` with three groups, access control and a catalog.
ClusterOptions DrawGrowingCluster(sim::Draws& draws, ClusterOptions options);

class Growth {
 public:
  // Both outlive it.
  Growth(Cluster& cluster, Workload& workload);

  void Run(Context& ctx);

 private:
  bool Grow(Context& ctx);
  bool JoinWithOwnTables(Context& ctx, int broker);
  bool Shrink(Context& ctx);
  Result<void> TakeCatalogOver(Context& ctx);
  Result<void> ReadTopicsAtLeader(Context& ctx);
  Result<void> MoveCatalogAwayFrom(Context& ctx, int broker);
  Result<void> CheckAllFollow(Context& ctx);
  // Repeats `step`, as an operator would. False, and I15: it does not succeed.
  bool Insist(Context& ctx, const std::string& what, const std::function<Result<void>()>& step);

  Cluster& cluster_;
  Workload& workload_;
  std::unique_ptr<client::ClientInstance> client_;
  GrowthFaults faults_;
  Administration administration_;
  Operator operator_;
};

}  // namespace rmq::simtest
