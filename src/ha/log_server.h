// LogServer listens on a node's HA port. It serves the log and snapshots to our brokers over a
// Link, and the log to Java slaves in their protocol. It passes election requests to the Mode.
// It runs in all roles and between role sessions, with one fiber for each connection. Each
// connection passes the node's LinkAuthenticator first.
#pragma once

#include <deque>
#include <memory>

#include "ha/mode.h"
#include "runtime/gate.h"

namespace rmq::ha {

// How long a fetch waits for new bytes. This is also the heartbeat interval of a master and its
// replicas.
inline constexpr milliseconds kMaxFetchWait{250};
// The most bytes of one reply. They also lie in one file of the log.
inline constexpr int64_t kMaxFetchBytes = 1 << 20;
// How many fetches of one connection may wait for their replies.
inline constexpr size_t kMaxPipelinedFetches = 8;

// Limits one connection to maxHaTransferByteInSecond.
class Throttle {
 public:
  explicit Throttle(const Options& options) : options_(options) {}
  // Waits until more may be sent, and returns the maximum number of bytes.
  Result<int64_t> Admit(Context& ctx, int64_t wanted);
  void Sent(Tick now, size_t size);

 private:
  const Options& options_;
  Tick next_;
};

class LogServer {
 public:
  LogServer(Node& node, Mode& mode) : node_(node), mode_(mode) {}

  // kAlreadyExists: the port is taken.
  Result<Endpoint> Listen(Context& ctx, Endpoint at);
  void Close(Context& ctx);

 private:
  // A received request with its partly filled reply.
  struct PendingRequest {
    Request request;
    Result<void> admitted;
    Reply reply;
  };
  struct Connection {
    Link link;
    uint64_t number = 0;
    Throttle throttle;
    std::deque<PendingRequest> pipelined;  // A second fiber replies to these.
    int64_t sent_until = 0;                // the end of the bytes sent for pipelined fetches
    std::optional<RosterEntry> member;     // as it has introduced itself
    std::shared_ptr<const MemberNotes> notes;
    bool in_roster = false;
    bool is_spare = false;  // at its last acknowledgement (HA-39)
    Tick last_bytes_sent;
    Roster roster_sent;
  };

  bool TakeConnection(std::unique_ptr<runtime::Stream> stream);
  Result<void> Serve(Context& ctx, Connection& connection);
  Result<void> ReceiveRequests(Context& ctx, Connection& connection,
                               std::optional<Request> received, runtime::Gate& replier);
  Result<void> Admit(Context& ctx, Connection& connection, const Request& request, Reply& reply);
  Result<void> CheckSameGroup(const Request& request);
  void LookForTwin(const RosterEntry& member, const Request& request, Tick now);
  void EndConnection(const Connection& connection);
  void ReportReplica(Connection& connection, const Request& request, Tick now);
  Result<void> Describe(Reply& reply) const;
  Result<void> ReplyTo(Context& ctx, Connection& connection, PendingRequest& pending);
  Result<void> Answer(Context& ctx, Connection& connection, const Request& request, Reply& reply);
  Result<void> CheckSameLog(const Request& request) const;
  Result<Bytes> TakeSnapshot(Context& ctx, const Request& request);
  void AwaitBytes(Context& ctx, const Connection& connection, CommitLogOffset from);
  Result<void> Fetch(Context& ctx, Connection& connection, const Request& request, Reply& reply);

  Node& node_;
  Mode& mode_;
  std::unique_ptr<runtime::Listener> listener_;
  uint64_t last_number_ = 0;
  runtime::Gate gate_;
};

// CRC-32 of [from, until) of a log.
Result<uint32_t> ChecksumOf(Context& ctx, store::ReplicatedLog& log, int64_t from, int64_t until);

}  // namespace rmq::ha
