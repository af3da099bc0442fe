// Administrator makes, grows, shrinks and deletes topics of its own, also while delayed and timed
// messages for them wait. It makes, changes and deletes groups. A ChangeLedger judges what the
// masters show afterwards. SWARM-22, ORACLE-16, ORACLE-48.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "harness/checkers/change_ledger.h"
#include "harness/cluster/broker_view.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class Administrator {
 public:
  Administrator(Cluster& cluster, Oracle& oracle);

  void Start();
  void Kill();
  // Looks at every master, and at the routes of deleted topics. REQUIRES: a healed cluster.
  void CheckAll(Context& ctx);

  // Both act on the newest topic of `broker`. It is deleted at the NameServers too.
  void SetTopic(Context& ctx, client::ClientInstance& client, int broker, int queues);
  void DeleteTopic(Context& ctx, client::ClientInstance& client, int broker);

 private:
  struct Topic {
    int queues = 0;                   // 0: it does not exist
    std::optional<Interval> deleted;  // at the broker and at all NameServers
  };
  // Only the newest topic and the newest group of a broker are changed.
  struct Owned {
    std::vector<Topic> topics{1};
    int group_count = 1;
  };

  void Work(Context& ctx, runtime::Runtime& runtime);
  void Send(Context& ctx, client::ClientInstance& client, int broker, uint64_t way);
  void SetGroup(Context& ctx, client::ClientInstance& client, int broker,
                ChangeLedger::Value value);
  Result<void> Look(Context& ctx, client::ClientInstance& client, int broker);
  Result<void> CheckRoutes(Context& ctx, client::ClientInstance& client, int broker);
  std::string NewestTopic(int broker) const;

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  ChangeLedger ledger_;
  Bystander person_;
  std::vector<Owned> owned_;  // by broker
  int sent_ = 0;
};

}  // namespace rmq::simtest
