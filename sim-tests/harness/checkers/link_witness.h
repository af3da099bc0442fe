// LinkWitness reads what the members of a group say to each other (spec/ha/wire.md). It checks each
// vote, each claim to lead, each report of a log's end and each commit position against the disks,
// at the moment when its last byte is sent: ORACLE-54 and ORACLE-55.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "ha/link.h"
#include "harness/cluster/cluster.h"
#include "harness/trace_relay.h"

namespace rmq::simtest {

class LinkWitness final : public TraceRelay {
 public:
  LinkWitness(Cluster& cluster, Oracle& oracle)
      : TraceRelay(cluster.sim().scheduler()), cluster_(cluster), oracle_(oracle) {}

  void BytesWritten(Tick at, std::string_view process, std::string_view to_machine, uint64_t pipe,
                    Slice bytes) override;

 private:
  struct OpenRequest {
    std::optional<int64_t> fetch_from;
    bool pipelined = false;
  };
  struct LogBytes {
    int64_t begin = 0;
    std::string bytes;
    int64_t end() const { return begin + std::ssize(bytes); }
  };
  // One direction of a connection between two brokers.
  struct Pipe {
    int from = -1;  // -1: it is no Link
    int to = -1;
    Tick opened;
    bool greeted = false;
    std::string unread;
    size_t body_left = 0;
    std::optional<int64_t> body_offset;  // in the log, of the next byte of a reply to a fetch
    // Of the side that asks.
    std::deque<OpenRequest> open_requests;
    int64_t pipelined_until = 0;
    std::optional<ha::Request> vote;
    int64_t checked_end = -1;
    std::optional<ha::Epoch> checked_epoch;
  };
  // The term and the number of a log's last epoch, and its end.
  using LogEnd = std::tuple<int64_t, int64_t, int64_t>;
  struct Prefix {
    int64_t end = 0;
    std::string last_bytes;
    Tick at;  // when a leader has shown it
  };
  struct Campaign {
    Prefix committed;  // when it asked for votes
    raft::Ids voters;  // that have granted theirs
    bool announced = false;
  };
  struct Member {
    std::optional<LogEnd> acknowledged;
    Tick acknowledged_at;
    std::map<int, std::vector<LogBytes>> received;          // by leader, until acknowledged
    std::map<int64_t, std::pair<std::string, Tick>> votes;  // by term
    std::map<int64_t, Campaign> campaigns;                  // by term
  };

  void ReadFrames(uint64_t number, Pipe& pipe);
  static std::optional<int64_t> OffsetOfReply(Pipe& asking, size_t body_size);
  void OnBody(Pipe& pipe, std::string_view bytes);
  bool LeaderHasSent(const Pipe& asking, const LogBytes& held);
  void OnRequest(Pipe& pipe, std::string_view header);
  void OnFetch(Pipe& pipe, std::string_view header);
  void OnCommitPosition(int leader, int64_t end);
  void OnVoteRequest(int candidate, const ha::Request& request);
  void OnVote(const Pipe& asking, const ha::Reply& reply);
  void OnLead(int leader, int64_t term);
  void CheckVoteIsDurable(int voter, const ha::Request& request);
  void Report(int node, const std::string& what);

  Cluster& cluster_;
  Oracle& oracle_;
  std::unordered_map<uint64_t, Pipe> pipes_;
  std::map<int, Member> members_;    // by node
  std::map<int, Prefix> committed_;  // by broker
};

}  // namespace rmq::simtest
