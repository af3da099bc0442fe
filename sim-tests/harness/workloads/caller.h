// Caller is a program that sends requests, several at a time, and another one that replies to them.
// SWARM-19, ORACLE-38.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include "client/producer/producer.h"
#include "harness/cluster/cluster.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class Caller {
 public:
  Caller(Cluster& cluster, Oracle& oracle);
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;

  void Start();
  // Waits for some replies in a row, in a healed world, and kills both programs.
  void CheckAndKill(Context& ctx, nanoseconds at_most);

 private:
  void Ask(Context& ctx, runtime::Runtime& runtime);
  void AskOnce(Context& ctx, client::Producer& producer);
  void Reply(Context& ctx, runtime::Runtime& runtime);

  Cluster& cluster_;
  Oracle& oracle_;
  Bystander requester_;
  Bystander service_;
  int requests_ = 0;
  int replies_in_a_row_ = 0;
};

}  // namespace rmq::simtest
