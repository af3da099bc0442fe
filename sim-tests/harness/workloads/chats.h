// Chats are a sender and a group of two members that use the lite topics of one parent at one
// broker. The parent has a dedup.window, and the sender repeats sends, answered or not. SWARM-83.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "harness/checkers/lease_ledger.h"
#include "harness/cluster/broker_view.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

// The properties of a message with this UNIQ_KEY in this lite topic.
std::string LiteProperties(const std::string& id, const std::string& lite_topic);

class Chats {
 public:
  Chats(Cluster& cluster, Oracle& oracle, int broker);

  void Start();
  // From now on nothing is sent, and each message is acknowledged at once.
  void Finish() { finishing_ = true; }
  // Waits until the group is done, and ends it. REQUIRES: Finish, a healed cluster.
  void CheckAll(Context& ctx);
  // After a start of all brokers: no message comes again, and no repeat is stored.
  void CheckStaysDone(Context& ctx);

 private:
  struct Line {
    MessageId id;
    std::string lite_topic;
    std::optional<LeaseLedger::Moment> acked;  // when the first answered attempt began
    std::string place;                         // as its answer has it
  };

  Result<void> SetUp(Context& ctx, client::ClientInstance& client);
  void Send(Context& ctx, client::ClientInstance& client);
  Result<void> SendLine(Context& ctx, client::ClientInstance& client, Line& line);
  [[nodiscard]] bool MayBeStoredTwice(const MessageId& id) const;
  void Consume(Context& ctx, client::ClientInstance& client, uint64_t member);
  Result<void> Subscribe(Context& ctx, client::ClientInstance& client, uint64_t member);
  Result<void> PopAndAck(Context& ctx, client::ClientInstance& client, uint64_t member);
  Result<void> CheckStoredOnce(Context& ctx, client::ClientInstance& client);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const int broker_;
  const std::string broker_name_;
  LeaseLedger ledger_;
  Bystander person_;
  std::vector<Line> lines_;
  bool finishing_ = false;
};

}  // namespace rmq::simtest
