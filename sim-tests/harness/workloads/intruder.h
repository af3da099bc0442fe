// Intruder tries the requests of a closed cluster without the right to them, while its users come
// and go (I19, ORACLE-67).
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "harness/cluster/broker_view.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class Intruder {
 public:
  Intruder(Cluster& cluster, Oracle& oracle);

  void Start();
  void Kill() { person_.Kill(); }

 private:
  // The users of one broker. Each may use the topic t0 and a group of its own name.
  struct Guests {
    std::optional<access::Credentials> present;
    std::optional<access::Credentials> former;
    Interval revocation;
  };

  void Work(Context& ctx, runtime::Runtime& runtime);
  void ChangeUsers(Context& ctx, client::ClientInstance& admin, int broker);
  void TryAnyRequest(Context& ctx, remoting::Client& client, int node);
  void TryToLock(Context& ctx, remoting::Client& client, int node, bool as_former);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  Bystander person_;
  std::vector<Guests> guests_;  // by broker
  int guest_count_ = 0;
};

}  // namespace rmq::simtest
