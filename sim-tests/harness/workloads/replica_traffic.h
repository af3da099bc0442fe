// ReplicaTraffic is the clients of a ReplicaGroup in the swarm, and the book of what they were
// told: plain, delayed and timed messages, transactions, and one consumer group. Each message is
// sent once, to one queue. SWARM-31, SWARM-32.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/transaction_producer.h"
#include "harness/cluster/replica_group.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class ReplicaTraffic {
 public:
  static constexpr const char* kTopic = "orders";
  // It is deleted now and then, and nothing is promised of it.
  static constexpr const char* kScratchTopic = "scratch";
  static constexpr int kQueues = 2;

  struct Promises {
    bool keeps_acked = true;
    bool shows_only_confirmed = true;
  };
  ReplicaTraffic(Cluster& name_servers, Oracle& oracle, Promises promises);

  void Start();
  void StopSending() { sends_ = false; }
  void Kill();
  // Waits for what is owed, then compares what the master holds with the book.
  void Check(Context& ctx, nanoseconds at_most);

  Tick last_ack() const { return last_ack_; }
  size_t sent() const { return book_.size(); }
  size_t acked() const { return acked_; }
  size_t delivered() const { return delivered_.size(); }

 private:
  using Place = std::pair<int32_t, int64_t>;  // queue id and offset
  using Contents = std::map<Place, MessageId>;
  enum class Kind : uint8_t { kPlain, kDelayed, kTimed, kCommitted, kRolledBack, kScratch };
  struct Entry {
    Kind kind = Kind::kPlain;
    bool owed = false;
    bool forbidden = false;
    std::optional<Place> place;
  };

  void Produce(Context& ctx, runtime::Runtime& runtime);
  void SendOne(Context& ctx, client::Producer& producer, client::TransactionProducer& transactions,
               uint64_t sender);
  client::TransactionState StateOf(const MessageId& id) const;
  void Consume(Context& ctx, runtime::Runtime& runtime);
  Result<Contents> Read(Context& ctx);
  std::string Missing(const Contents& contents) const;
  void CheckPlaces(const Contents& contents);

  Cluster& name_servers_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const Promises promises_;
  Bystander producer_;
  Bystander consumer_;
  std::map<MessageId, Entry> book_;
  std::set<MessageId> undecided_;  // transactions under way
  std::set<std::pair<Place, MessageId>> seen_;
  std::set<MessageId> delivered_;
  size_t acked_ = 0;
  Tick last_ack_;
  bool sends_ = true;
};

}  // namespace rmq::simtest
