// Operator is a person with a terminal: on a machine of its own, it makes and changes topics and
// groups of single brokers while everything else goes on, and looks at what brokers say of
// themselves. What it learns goes to ConfigLedger (I14) and to the Oracle (I5) at once.
// SWARM-5.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <string>
#include <vector>

#include "client/client_instance.h"
#include "harness/checkers/config_ledger.h"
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
  // It leaves topics and groups to the Administrator.
  void ChangeNothing() { changes_ = false; }
  void Kill() { person_.Kill(); }
  // Looks at every broker once: nothing may be missing. I15 if one can't be asked.
  void CheckAll(Context& ctx);
  // Tells all brokers how long to keep messages. I15 if one can't be asked.
  void SetReservedHours(Context& ctx, int hours);

 private:
  // The topics, or the groups, that it has made on one broker. The last one is being changed. One
  // whose change had an unknown outcome is left alone, since that change may still come.
  struct Series {
    int broker = 0;
    bool topics = false;
    int count = 1;
  };
  void Work(Context& ctx, runtime::Runtime& runtime);
  void Change(Context& ctx, client::ClientInstance& client, Series& series);
  Result<void> Look(Context& ctx, client::ClientInstance& client, int broker);
  // Makes one of the groups begin again with one of its topics.
  Result<void> ResetOne(Context& ctx, client::ClientInstance& client, int broker);
  bool IsWatched(const std::string& group) const;

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  ConfigLedger ledger_;
  const std::vector<std::string> groups_;
  Bystander person_;
  std::vector<Series> series_;
  bool changes_ = true;
};

}  // namespace rmq::simtest
