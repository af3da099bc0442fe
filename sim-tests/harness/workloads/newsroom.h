// Newsroom is a program that sends to a topic of all brokers, and reads it with each kind of
// consumer, also through proxies. It is killed every few seconds, and its connections are reset
// between the steps of its calls. SWARM-61, SWARM-62, ORACLE-83.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/producer/producer.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/fleet.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class Newsroom {
 public:
  // `proxies` may be null.
  Newsroom(Cluster& cluster, Oracle& oracle, const Fleet* proxies);
  Newsroom(const Newsroom&) = delete;
  Newsroom& operator=(const Newsroom&) = delete;

  // Starts the program, and kills and starts it again until `ctx` ends. Then it only reads.
  void Run(Context& ctx);
  // Waits until each group has handled and committed all that it is owed, and ends the program.
  // REQUIRES: a healed cluster whose proxies run.
  void CheckAndKill(Context& ctx, nanoseconds at_most);

 private:
  struct Article {
    std::optional<int> broker;  // none: a proxy has chosen it
    int cuts_before = 0;
  };

  void Start();
  void Work(Context& ctx, runtime::Runtime& runtime);
  Result<void> SetUp(Context& ctx, client::ClientInstance& client, int broker);
  Result<void> MakeTopicAndGroups(Context& ctx, client::ClientInstance& client, int broker);
  void Publish(Context& ctx, client::ClientInstance& client);
  void SendOne(Context& ctx, client::ClientInstance& client, client::Producer& producer);
  Result<void> SendThroughProxy(Context& ctx, runtime::Runtime& runtime, size_t proxy,
                                const std::string& key);
  void PerhapsResetConnections();
  bool IsOwed(const std::string& group, const MessageId& id, const Article& article) const;
  std::string DeliveryFault() const;
  void CheckProxiesTakeNews(Context& ctx, nanoseconds at_most);
  Result<void> CheckCommits(Context& ctx, client::ClientInstance& client, int broker);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const Fleet* const proxies_;
  Bystander program_;
  std::map<std::string, std::set<MessageId>> handled_;  // by group; it has all groups
  std::map<MessageId, Article> acked_;
  std::map<int, Interval> set_up_;  // by broker
  int sends_ = 0;
  bool is_storm_ = true;
};

}  // namespace rmq::simtest
