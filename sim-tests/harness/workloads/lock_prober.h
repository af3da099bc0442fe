// LockProber asks the members of each broker for the lock of one queue, each time as another
// client. While one client holds the lock, no member may grant it to another (I8, ORACLE-51).
// SWARM-24.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "harness/cluster/broker_view.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class LockProber {
 public:
  LockProber(Cluster& cluster, Oracle& oracle);

  void Start();
  void Kill() { person_.Kill(); }

 private:
  struct Grant {
    std::string client_id;
    int node = 0;
    Interval request;
    int stops_alone = 0;  // of the node, before the request
  };
  struct Lock {
    int group_number = 0;  // Raised when an unknown client may hold the lock.
    std::optional<Grant> grant;
  };

  void Work(Context& ctx, runtime::Runtime& runtime);
  void Acquire(Context& ctx, client::ClientInstance& client, int node);
  void Release(Context& ctx, client::ClientInstance& client, int broker);
  wire::RemotingCommand MakeLockRequest(wire::RequestCode code, int broker,
                                        const std::string& client_id) const;

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  Bystander person_;
  std::vector<Lock> locks_;  // by broker
  int client_count_ = 0;
};

}  // namespace rmq::simtest
