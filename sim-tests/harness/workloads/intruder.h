// Intruder tries the requests of closed brokers without the right to them, while their users come
// and go (I19, ORACLE-67). It also names other users' messages, as a user with a topic and a group
// of its own (ORACLE-71). It leaves the messages of a broker without access control alone.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/cluster/broker_view.h"
#include "harness/cluster/fleet.h"
#include "harness/workloads/bystander.h"
#include "harness/workloads/theft.h"

namespace rmq::simtest {

class Intruder {
 public:
  // `proxies` may be null.
  Intruder(Cluster& cluster, Oracle& oracle, const Fleet* proxies);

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
  int DrawClosedNode(runtime::Site site);
  void Intrude(Context& ctx, client::ClientInstance& admin, remoting::Client& client);
  void ChangeUsers(Context& ctx, client::ClientInstance& admin, int broker);
  void TryAnyRequest(Context& ctx, remoting::Client& client, int node);
  void TryToLock(Context& ctx, remoting::Client& client, int node, bool as_former);
  void Steal(Context& ctx, client::ClientInstance& admin, remoting::Client& client);
  void MakeOwnUserAndTopic(Context& ctx, client::ClientInstance& admin);
  Theft DrawTheft(int broker);
  void TryTheft(Context& ctx, runtime::Runtime& runtime, remoting::Client& client, int node,
                uint64_t way, const Theft& theft);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const Fleet* const proxies_;
  Bystander person_;
  std::vector<int> closed_nodes_;
  std::set<int> prepared_brokers_;  // They have its topic, and its user if they are closed.
  std::vector<Guests> guests_;      // by broker
  int guest_count_ = 0;
};

}  // namespace rmq::simtest
