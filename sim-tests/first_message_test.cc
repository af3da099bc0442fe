// The thinnest path: two daemons and our own client in one simulated world.
#include <gtest/gtest.h>

#include "base/sweep_for_test.h"
#include "harness/checkers/inspector.h"
#include "harness/checkers/invariants.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/cluster.h"
#include "harness/workloads/workload.h"
#include "sim/sim_test.h"

namespace rmq::simtest {
namespace {

SIM_TEST_SEEDS(Cluster, DeliversEverythingWhenNothingFails, WholeOrPart(5, 1)) {
  Oracle oracle;
  Cluster cluster(sim, oracle, {});
  Model model(cluster);
  Workload workload(cluster, model, SimplestPlan());
  Inspector inspector(cluster, workload.plan());
  cluster.StartAll();
  cluster.HealAndWait(ctx, seconds(30));
  workload.StartConsumers();
  workload.StartProducers();
  EXPECT_TRUE(ctx.SleepFor(seconds(20)).has_value());
  workload.StopProducers(ctx, seconds(10));
  workload.DrainAndCheck(ctx, seconds(120));
  inspector.CheckContents(ctx);
  workload.StopConsumers(ctx, seconds(20));
  cluster.StopAll(ctx, seconds(30));
  EXPECT_GT(oracle.acked(), 100U);
  EXPECT_EQ(oracle.lost_within_promise(), 0U);
  for (const Violation& violation : oracle.violations()) {
    ADD_FAILURE() << CheckerInWords(violation.checker) << ": " << violation.text;
  }
  workload.KillClients();
}

// SWARM-4, seed 3598920000889.
SIM_TEST(Cluster, AGrpcConsumerGroupKeepsItsFirstOffsetIfTheBrokerIsKilledRightAfterTheSetUp) {
  Oracle oracle;
  Cluster cluster(sim, oracle, {.brokers = 1});
  Model model(cluster);
  Plan plan = SimplestPlan();
  plan.groups.front().kind = GroupKind::kPop;
  plan.groups.front().uses_grpc = true;
  Workload workload(cluster, model, std::move(plan));
  cluster.StartAll();
  cluster.HealAndWait(ctx, seconds(30));
  WithClient(ctx, sim, cluster.name_server_list(), "admin", [&](client::ClientInstance& admin) {
    EXPECT_TRUE(workload.SetUp(ctx, admin, 0).has_value());
    cluster.KillBroker(0);
  });
  cluster.HealAndWait(ctx, seconds(30));
  WithClient(ctx, sim, cluster.name_server_list(), "admin", [&](client::ClientInstance& admin) {
    const Oracle::CommittedOffsets first = {{{"g0", {"orders", "broker-a", 0}}, 0}};
    EXPECT_EQ(FetchCommitted(ctx, admin, cluster.broker_at(0)).value(), first);
  });
  cluster.StopAll(ctx, seconds(30));
}

}  // namespace
}  // namespace rmq::simtest
