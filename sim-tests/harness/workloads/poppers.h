// Poppers are a sender and two groups that pop one topic of one broker over remoting, one of them
// in order. Members acknowledge at once, late, twice or never, change the invisible time, and renew
// holders. An operator may reset a group. SWARM-44.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <string>
#include <vector>

#include "client/pop_call.h"
#include "harness/checkers/lease_ledger.h"
#include "harness/cluster/broker_view.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class Poppers {
 public:
  Poppers(Cluster& cluster, Oracle& oracle, int broker);

  void Start();
  // From now on nothing is sent, and each message is acknowledged at once.
  void Finish() { finishing_ = true; }
  // Waits until the groups are done, and ends them. REQUIRES: Finish, a healed cluster.
  void CheckAll(Context& ctx);
  // After a start of all brokers: no message comes again.
  void CheckStaysDone(Context& ctx);

 private:
  using Group = LeaseLedger::Group;
  struct Member {
    client::ClientInstance& client;
    const Group& group;
    uint64_t number = 0;  // of its draws
    int pop_count = 0;
    std::string attempt_id;  // of a pop that got no answer
  };
  struct Popped {
    LeaseLedger::Delivery delivery;
    wire::ReceiptHandle handle;
  };

  Result<void> SetUp(Context& ctx, client::ClientInstance& client);
  void Send(Context& ctx, client::ClientInstance& client);
  void Reset(Context& ctx, client::ClientInstance& client);
  void Consume(Context& ctx, Member member);
  Result<std::vector<Popped>> Pop(Context& ctx, Member& member, const BrokerAt& at,
                                  wire::PopMessageRequestHeader header);
  bool Handle(Context& ctx, Member& member, const Popped& popped, nanoseconds invisible);
  bool Ack(Context& ctx, Member& member, const Popped& popped);
  void Change(Context& ctx, Member& member, const Popped& popped, milliseconds to, bool suspend);
  void Renew(Context& ctx, Member& member, const std::string& holder,
             const std::vector<Popped>& batch);
  BrokerAt AnyNode(const Member& member);
  std::string PendingFault(Context& ctx, client::ClientInstance& client);
  Result<void> ProbePromptness(Context& ctx, client::ClientInstance& client, int round);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const int broker_;
  LeaseLedger ledger_;
  Bystander person_;
  bool is_set_up_ = false;
  bool finishing_ = false;
};

}  // namespace rmq::simtest
