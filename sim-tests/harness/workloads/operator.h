// The Operator works on the topics and consumer groups of the Workload while they are in use. It
// looks at committed offsets, resets groups, lets log files expire, purges and deletes topics,
// takes their permissions for a while, and limits their bytes. SWARM-5.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <functional>

#include "client/client_instance.h"
#include "harness/workloads/bystander.h"
#include "harness/workloads/scene.h"

namespace rmq::simtest {

class Operator {
 public:
  explicit Operator(Scene& scene);
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  // `is_present` says which brokers belong to the cluster. Empty: all do.
  void Start(std::function<bool(int broker)> is_present = {});
  void Kill() { person_.Kill(); }
  // Looks at the offsets of every broker once. I15 if one can't be asked.
  void CheckAll(Context& ctx);
  // Waits until the messages and lite topics that have a time to go are gone. ORACLE-97.
  // REQUIRES: a healed cluster, in which nothing is sent.
  void CheckExpiry(Context& ctx);
  // Tells all brokers how long to keep messages. I15 if one can't be asked.
  void SetReservedHours(Context& ctx, int hours);
  // Removes the limits in bytes at all brokers. I15 if one can't be asked.
  void LiftByteLimits(Context& ctx);

 private:
  void TakeStep(Context& ctx, client::ClientInstance& client, int broker);
  Result<void> Look(Context& ctx, client::ClientInstance& client, int broker);
  Result<void> CheckIsEmpty(Context& ctx, client::ClientInstance& client, int broker,
                            const TopicPlan& topic);

  Scene& scene_;
  Cluster& cluster_;
  Bystander person_;
};

}  // namespace rmq::simtest
