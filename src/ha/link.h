// Link is a connection between two of our brokers of one name, at the port for replication. One
// side asks and the other replies, in order (spec/ha/wire.md).
//
//   at the begin   8 bytes 0xff, where a Java slave says its offset; the other returns them
//   each frame     4 size of the header | 4 size of the body | header as JSON | body
//
// One fiber may read while another writes. After an error it is of no use.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "ha/epochs.h"
#include "runtime/runtime.h"
#include "wire/json_bean.h"

namespace rmq::ha {

inline constexpr int64_t kLinkGreeting = -1;
// HA-35. Version 1, of release 0.1, does not name itself.
inline constexpr int32_t kLinkVersion = 2;
// kRejected, with what an operator is to do, unless `theirs` is kLinkVersion.
Result<void> CheckLinkVersion(int32_t theirs);

enum class Ask : uint8_t {
  kDescribe,
  kChecksum,
  kFetch,
  kCheck,
  kSnapshot,
  kOffsets,
  kVote,
  kLead
};
constexpr auto JsonNames(Ask) {
  return std::to_array<std::string_view>(
      {"DESCRIBE", "CHECKSUM", "FETCH", "CHECK", "SNAPSHOT", "OFFSETS", "VOTE", "LEAD"});
}

struct Question {
  int32_t version = 1;
  Ask ask = Ask::kDescribe;
  std::string group;   // both sides must be of the same
  std::string member;  // who asks
  std::string asked;   // with DLedger: the member that the asker expects at this address
  int64_t term = 0;
  bool follows = false;  // it is a replica, and asks its master
  // kChecksum, kFetch
  int64_t epoch_id = 0;  // the last epoch that kDescribe has shown
  int64_t from = 0;
  int64_t until = 0;
  // kFetch, kCheck, kVote: the end of the own log, and the term and number of its last epoch
  int64_t end = 0;
  int64_t last_term = 0;
  int64_t last_number = 0;
  bool in_epoch = false;  // kFetch: the own log has the last epoch
  bool whole = false;     // kFetch
  bool ahead = false;     // kFetch: for the bytes behind those of the replies under way (HA-34)
  bool pre = false;       // kVote
  raft::Ids founders;     // kVote: the voters of a group that has had no leader
  std::string address;    // kLead: the leader's

  template <typename V>
  void Fields(V& v) {
    v.Field("address", address);
    v.Field("ahead", ahead);
    v.Field("ask", ask);
    v.Field("asked", asked);
    v.Field("end", end);
    v.Field("epochId", epoch_id);
    v.Field("follows", follows);
    v.Field("founders", founders);
    v.Field("from", from);
    v.Field("group", group);
    v.Field("inEpoch", in_epoch);
    v.Field("lastNumber", last_number);
    v.Field("lastTerm", last_term);
    v.Field("member", member);
    v.Field("pre", pre);
    v.Field("term", term);
    v.Field("until", until);
    v.Field("version", version);
    v.Field("whole", whole);
  }
};

struct Reply {
  int32_t version = 1;
  std::string refusal;  // empty: none
  int64_t term = 0;
  bool master = false;
  History log;                               // kFetch: without epochs
  int64_t file_size = 0;                     // kDescribe
  std::map<std::string, int64_t> deletions;  // kDescribe: ReplicatedLog::LastDeletions
  bool has_messages = false;                 // kDescribe: ReplicatedLog::has_messages
  int64_t committed = 0;                     // kFetch
  int64_t state_id = 0;                      // kFetch: Host::StateId
  int64_t checksum = 0;                      // kChecksum
  bool sync = false;                         // kFetch: the bytes are to be synced
  std::vector<std::string> deleted;          // kFetch: topics, in front of the bytes
  bool new_epoch = false;  // kFetch: nothing else; the leader has begun another epoch
  bool granted = false;    // kVote
  bool whole = false;      // kVote
  Bytes body;

  template <typename V>
  void Fields(V& v) {
    v.Field("checksum", checksum);
    v.Field("committed", committed);
    v.Field("deleted", deleted);
    v.Field("deletions", deletions);
    v.Field("fileSize", file_size);
    v.Field("granted", granted);
    v.Field("hasMessages", has_messages);
    v.Field("log", log);
    v.Field("master", master);
    v.Field("newEpoch", new_epoch);
    v.Field("refusal", refusal);
    v.Field("stateId", state_id);
    v.Field("sync", sync);
    v.Field("term", term);
    v.Field("version", version);
    v.Field("whole", whole);
  }
};

class Link {
 public:
  // Reads and writes fail once the peer has been silent for `silence`.
  Link(std::unique_ptr<runtime::Stream> stream, nanoseconds silence)
      : stream_(std::move(stream)), silence_(silence) {}
  // Connects to "host:port" and greets with `first`.
  static Result<Link> Connect(Context& ctx, runtime::Network& network, std::string_view address,
                              nanoseconds silence, int64_t first = kLinkGreeting);

  // kRejected: the peer has refused; its reason is the message.
  Result<Reply> Call(Context& ctx, const Question& question);
  // The two halves of Call.
  Result<void> Pose(Context& ctx, Question question);
  Result<Reply> Await(Context& ctx);
  Result<Question> Receive(Context& ctx);
  Result<void> Send(Context& ctx, Reply reply);

  // For Java's wire.
  Result<void> Read(Context& ctx, std::span<std::byte> into);
  Result<void> Write(Context& ctx, Slice head, Slice body = {});
  Result<int64_t> ReadOffset(Context& ctx);
  Result<void> WriteOffset(Context& ctx, int64_t offset);

  Endpoint peer() const { return stream_->peer(); }
  // Of the greeting, for the side that has connected.
  nanoseconds round_trip() const { return round_trip_; }

 private:
  Result<void> WriteFrame(Context& ctx, const std::string& header, Slice body);
  // Header and body.
  Result<std::pair<Bytes, Bytes>> ReadFrame(Context& ctx, uint32_t most);

  std::unique_ptr<runtime::Stream> stream_;
  nanoseconds silence_;
  nanoseconds round_trip_{};
};

}  // namespace rmq::ha
