// Tenant makes topics of its own on single brokers, sends to them, and deletes them again, while
// everything else goes on. What was deleted must never be there again, not after any crash
// (ORACLE-24), and what was acked since is there. SWARM-13.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/consumer/pull_consumer.h"
#include "client/producer/producer.h"
#include "harness/checkers/oracle.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/cluster.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class Tenant {
 public:
  Tenant(Cluster& cluster, Oracle& oracle);
  Tenant(const Tenant&) = delete;
  Tenant& operator=(const Tenant&) = delete;

  void Start();
  void Kill() { person_.Kill(); }
  // Deletes the topics that it has.
  void MoveOut(Context& ctx);
  // Reads all its topics, those that it has deleted too: they are made again for that. In a healed
  // world; I15 if one can't be read.
  void CheckAll(Context& ctx);

 private:
  struct Acked {
    Interval send;
    int cuts = 0;  // before the send
  };
  // One topic at a time on each broker. When nobody can tell whether it is deleted, it is left
  // alone and another one follows.
  struct Room {
    int broker = 0;
    int topics = 0;  // so far
    bool exists = false;
    int sent = 0;
    std::map<MessageId, Acked> acked;       // since it was made
    std::map<MessageId, Interval> deleted;  // each with its deletion

    // Others' topics begin with this name: what is deleted must not be theirs.
    std::string topic() const;
    MessageQueue queue() const;
  };
  std::unique_ptr<client::ClientInstance> MakeClient();
  void Work(Context& ctx, runtime::Runtime& runtime);
  void Send(Context& ctx, client::Producer& producer, Room& room);
  void Delete(Context& ctx, client::ClientInstance& client, Room& room);
  Result<void> Make(Context& ctx, client::ClientInstance& client, Room& room);
  void Check(const Room& room, const std::set<MessageId>& found);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  Bystander person_;
  std::vector<Room> rooms_;
};

}  // namespace rmq::simtest
