// AdminChanges is a program that makes the admin calls that change something, while faults come.
// Its client writes traces. SWARM-64.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <string>
#include <vector>

#include "harness/workloads/bystander.h"
#include "harness/workloads/name_server_changes.h"
#include "harness/workloads/topic_changes.h"

namespace rmq::simtest {

class AdminChanges {
 public:
  explicit AdminChanges(Cluster& cluster);
  AdminChanges(const AdminChanges&) = delete;
  AdminChanges& operator=(const AdminChanges&) = delete;

  // Starts the program. After the end of `ctx` the program only gives write permissions back.
  void Run(Context& ctx);
  // Waits until each call has had its full effect once, and ends the program.
  // REQUIRES: a healed cluster.
  void CheckAndKill(Context& ctx, nanoseconds at_most);
  // No answered change is undone. REQUIRES: a healed cluster, after CheckAndKill.
  void CheckAll(Context& ctx);

 private:
  enum class Phase : uint8_t { kStorm, kHealing, kChecking };

  void WorkAtNameServer(Context& ctx, runtime::Runtime& runtime, size_t server);
  void WorkAtBrokers(Context& ctx, runtime::Runtime& runtime);
  Result<void> CheckTopicIsMadeEverywhere(Context& ctx, client::ClientInstance& client);
  Result<void> CheckTracesArrive(Context& ctx, client::ClientInstance& client,
                                 client::Producer& producer, int broker);
  // Sleeps until the next occasion. False: the checks begin.
  bool AwaitOccasion(Context& ctx, uint64_t worker);
  void PerhapsResetConnections(uint64_t worker);
  template <typename Check>
  void Demand(Context& ctx, const char* invariant, Check check);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Bystander program_;
  std::vector<NameServerChanges> name_servers_;
  TopicChanges topics_;
  Phase phase_ = Phase::kStorm;
  bool has_checked_ = false;
};

}  // namespace rmq::simtest
