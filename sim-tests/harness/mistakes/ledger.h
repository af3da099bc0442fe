// The Ledger sends messages while an operator makes mistakes, and remembers which of them were
// acknowledged. It takes the place of the Oracle, whose rules about offsets and order do not hold
// after a restore. SWARM-91.
//
// Called from fibers of the test process.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "client/client_instance.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {

// The name of the Ledger's topic, its producer group and its consumer group.
inline constexpr const char* kLedgerName = "ledger";

class Ledger {
 public:
  using Ids = std::set<MessageId>;
  struct Entry {
    int broker = 0;
    Tick acknowledged_at;
    bool waits = false;  // It is delayed, timed or in a transaction.
    // A member was interrupted so soon after it that no disk may know of the acknowledgement.
    bool may_be_unmarked = false;
  };

  Ledger(Cluster& cluster, client::ClientInstance& client) : cluster_(cluster), client_(client) {}

  // Makes the topic at the broker of `node`, which forwards to its master.
  Result<void> CreateTopic(Context& ctx, int node);
  // Sends to any member of `broker` that takes messages, until `ctx` ends. It begins with `member`.
  void Send(Context& ctx, int broker, size_t member = 0);
  // Commits each transaction that a broker asks about, until `ctx` ends.
  void AnswerChecks(Context& ctx);
  // Consumes the topic until `ctx` ends. Its routes are as old as an application's.
  void Consume(Context& ctx);
  // The owed messages that Consume has not got, apart from those that a mistake or a clock
  // explains.
  [[nodiscard]] Ids FindUnconsumed() const;
  // The messages in the queues of the master on `node`. Empty if it has no such topic.
  Result<Ids> Read(Context& ctx, int node);

  // The messages that `machine` has in its log or among its saved records.
  [[nodiscard]] Ids IdsOn(sim::Machine& machine) const;
  // Those of them that no other broker's machine has.
  [[nodiscard]] Ids IdsOnlyOn(sim::Machine& machine) const;
  // The operator has destroyed their last copies. That also covers a send that is still open.
  void WriteOff(const Ids& ids);
  void NoteInterruption(int broker);

  // The messages that wait in the log of the master on `node`, and that a step of its clock may
  // keep there for longer than the run.
  [[nodiscard]] Ids HeldByClock(int node) const;
  // How many messages were sent with a delay, a timer or a transaction, acknowledged or not.
  [[nodiscard]] int64_t waiting_count() const { return waiting_count_; }
  // The acknowledged messages that are not written off.
  [[nodiscard]] const std::map<MessageId, Entry>& owed() const { return owed_; }

 private:
  enum class Kind : uint8_t { kPlain, kDelayed, kTimed, kCommitted, kLeftOpen };
  Kind DrawKind(int broker);
  Result<void> SendOne(Context& ctx, int node, const MessageId& id, Kind kind);
  Result<void> SendHalf(Context& ctx, int node, const client::Message& message, bool commits);

  Cluster& cluster_;
  client::ClientInstance& client_;
  std::map<MessageId, Entry> owed_;
  Ids written_off_;
  Ids consumed_;
  std::map<int, Tick> interrupted_at_;  // by broker, the last time
  int64_t sent_count_ = 0;
  int64_t waiting_count_ = 0;
};

}  // namespace rmq::simtest
