// The Sweeper sends to the lite topics of a parent with a short reserve.time at one broker, purges
// it now and then, and reads what is left. SWARM-84.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/cluster/broker_view.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class Sweeper {
 public:
  Sweeper(Cluster& cluster, Oracle& oracle, int broker);

  void Start();
  void Kill() { person_.Kill(); }
  // In a healed cluster: waits until all messages and lite topics are gone.
  void CheckAllGo(Context& ctx);
  // After CheckAllGo and a start of all brokers.
  void CheckAllStayGone(Context& ctx);

 private:
  struct Sent {
    MessageId id;
    Interval request;
    int cuts = 0;  // of the oracle, at its begin
    bool was_read = false;
  };

  Result<void> SetUp(Context& ctx, client::ClientInstance& client);
  Result<void> Send(Context& ctx, client::ClientInstance& client);
  Result<void> Purge(Context& ctx, client::ClientInstance& client);
  Result<void> Look(Context& ctx, client::ClientInstance& client);
  void Judge(const std::string& queue, const std::set<MessageId>& found, const Sent& sent);
  std::string WhatIsLeft(Context& ctx, client::ClientInstance& client);

  Cluster& cluster_;
  Oracle& oracle_;
  const int broker_;
  const std::string broker_name_;
  Bystander person_;
  int send_count_ = 0;
  std::vector<std::pair<std::string, Sent>> acked_;  // with their lite topics
  std::vector<Interval> purges_;                     // One without an answer ends with kNever.
  std::optional<int> gone_at_cuts_;
};

}  // namespace rmq::simtest
