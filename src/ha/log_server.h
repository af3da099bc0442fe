// LogServer listens at a node's port for replication. It gives the log and snapshots to other
// members, ours over a Link and Java's slaves on their own wire, and passes elections on to the
// Protocol. It runs in all roles and between shifts. A fiber for each connection.
#pragma once

#include <deque>
#include <memory>

#include "ha/node.h"
#include "runtime/gate.h"

namespace rmq::ha {

// The longest that a fetch waits for new bytes: the heartbeat of a master and its replicas.
inline constexpr milliseconds kFetchHold{250};
// How many fetches of one connection may wait for their replies.
inline constexpr size_t kMostFetchesAhead = 8;

// Keeps the bytes of one connection within maxHaTransferByteInSecond.
class Throttle {
 public:
  explicit Throttle(const Options& options) : options_(options) {}
  // Waits until more may be sent, and returns how much at most.
  Result<int64_t> Admit(Context& ctx, int64_t wanted);
  void Sent(Tick now, size_t size);

 private:
  const Options& options_;
  Tick next_;
};

class LogServer {
 public:
  LogServer(Node& node, Protocol& protocol) : node_(node), protocol_(protocol) {}

  // kAlreadyExists: the port is taken.
  Result<Endpoint> Listen(Context& ctx, Endpoint at);
  void Close(Context& ctx);

 private:
  // A question that has come, and what there is of its reply.
  struct Heard {
    Question question;
    Result<void> admitted;
    Reply reply;
  };
  struct Connection {
    Link link;
    uint64_t number = 0;
    Throttle throttle;
    std::deque<Heard> ahead;  // a second fiber replies to them
    int64_t sent_until = 0;   // by fetches ahead
  };

  void AcceptAll(Context& ctx);
  Result<void> Converse(Context& ctx, Connection& connection);
  Result<void> HearAll(Context& ctx, Connection& connection, runtime::Gate& replier);
  Result<void> Hear(Context& ctx, Connection& connection, const Question& question, Reply& reply);
  Result<void> Describe(Reply& reply) const;
  Result<void> ReplyTo(Context& ctx, Connection& connection, Heard& heard);
  Result<void> Answer(Context& ctx, Connection& connection, const Question& question, Reply& reply);
  Result<void> CheckSameLog(const Question& question) const;
  bool HasNewEpoch(const Question& question) const;
  Result<void> Fetch(Context& ctx, Connection& connection, const Question& question, Reply& reply);

  Node& node_;
  Protocol& protocol_;
  std::unique_ptr<runtime::Listener> listener_;
  uint64_t last_number_ = 0;
  runtime::Gate gate_;
};

// CRC-32 of [from, until) of a log.
Result<uint32_t> ChecksumOf(Context& ctx, store::ReplicatedLog& log, int64_t from, int64_t until);

}  // namespace rmq::ha
