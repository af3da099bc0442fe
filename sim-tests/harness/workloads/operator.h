// Operator is a person with a terminal: on a machine of its own, it looks at committed offsets
// (I5), resets the workload's groups and lets messages expire, while everything else goes on.
// SWARM-5.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <string>
#include <vector>

#include "client/client_instance.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/cluster.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class Operator {
 public:
  // `groups` are those whose commits count.
  Operator(Cluster& cluster, Oracle& oracle, std::vector<std::string> groups);
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  void Start();
  void Kill() { person_.Kill(); }
  // Looks at the offsets of every broker once. I15 if one can't be asked.
  void CheckAll(Context& ctx);
  // Tells all brokers how long to keep messages. I15 if one can't be asked.
  void SetReservedHours(Context& ctx, int hours);

 private:
  void Work(Context& ctx, runtime::Runtime& runtime);
  Result<void> Look(Context& ctx, client::ClientInstance& client, int broker);
  // Makes one of the groups begin again with one of its topics.
  Result<void> ResetOne(Context& ctx, client::ClientInstance& client, int broker);
  bool IsWatched(const std::string& group) const;

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const std::vector<std::string> groups_;
  Bystander person_;
};

}  // namespace rmq::simtest
