// Poppers are a sender and two groups that pop one topic of one broker, one of them in order. They
// use remoting, and gRPC if there are proxies. Members acknowledge at once, late, twice or never,
// change the invisible time, and renew holders. An operator may reset a group. SWARM-44, SWARM-45.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/checkers/lease_ledger.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/fleet.h"
#include "harness/workloads/bystander.h"
#include "harness/workloads/pop_channel.h"

namespace rmq::simtest {

class Poppers {
 public:
  Poppers(Cluster& cluster, Oracle& oracle, int broker, bool with_proxies);

  void Start();
  // Disturbs the proxies until `ctx` ends.
  void Disturb(Context& ctx);
  // From now on nothing is sent, and each message is acknowledged at once.
  void Finish();
  // Waits until the groups are done, and ends them. REQUIRES: Finish, a healed cluster.
  void CheckAll(Context& ctx);
  // Stops the proxies, and checks that they end in time.
  void EndProxies(Context& ctx);
  // After a start of all brokers: no message comes again.
  void CheckStaysDone(Context& ctx);

  [[nodiscard]] int broker() const { return broker_; }
  [[nodiscard]] const Fleet* proxies() const { return proxies_ ? &*proxies_ : nullptr; }

 private:
  using Group = LeaseLedger::Group;
  using Channels = std::vector<std::unique_ptr<PopChannel>>;  // The first is remoting.
  struct Member {
    const Group& group;
    uint64_t number = 0;  // of its draws
    Channels channels;
    size_t channel = 0;  // of its pops
    int pop_count = 0;
    std::string attempt_id;  // of a pop that got no answer
  };
  struct Popped {
    LeaseLedger::Delivery delivery;
    wire::ReceiptHandle handle;
  };

  // What a member has done with a message.
  enum class Outcome : uint8_t { kAcked, kChanged, kOpen };

  Channels MakeChannels(runtime::Runtime& runtime, const GroupClient& client,
                        const std::string& group, uint64_t number);
  BrokerAt AnyNode(uint64_t number);
  Result<void> SetUp(Context& ctx, client::ClientInstance& client);
  void Send(Context& ctx, client::ClientInstance& client, Channels channels);
  void Reset(Context& ctx, client::ClientInstance& client);
  void Consume(Context& ctx, Member member);
  Result<std::vector<Popped>> Pop(Context& ctx, Member& member,
                                  wire::PopMessageRequestHeader header);
  void HandleConcurrently(Context& ctx, Member& member, const wire::PopMessageRequestHeader& header,
                          std::vector<Popped> batch);
  void HandleBatch(Context& ctx, Member& member, const wire::PopMessageRequestHeader& header,
                   const std::vector<Popped>& batch);
  Outcome Handle(Context& ctx, Member& member, const Popped& popped, nanoseconds invisible);
  PopChannel& AnyChannel(Member& member);
  Outcome Ack(Context& ctx, Member& member, const Popped& popped);
  Outcome Change(Context& ctx, Member& member, const Popped& popped, milliseconds to, bool suspend);
  void Renew(Context& ctx, Member& member, const std::string& holder,
             const std::vector<Popped>& batch);
  void CheckGrpcMembersLeave(Context& ctx, client::ClientInstance& client);
  std::string PendingFault(Context& ctx, client::ClientInstance& client);
  Result<void> ProbePromptness(Context& ctx, client::ClientInstance& client, int round);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const int broker_;
  LeaseLedger ledger_;
  Bystander person_;
  std::optional<Fleet> proxies_;
  std::set<std::string> popped_groups_;
  bool is_set_up_ = false;
  bool finishing_ = false;
};

}  // namespace rmq::simtest
