// Link is a connection between two of our brokers with the same broker name, on the HA port. One
// side sends requests and the other replies in order (spec/ha/wire.md).
//
//   greeting       8 bytes 0xff, in place of a Java slave's offset; the server echoes them
//   each frame     4 size of the header | 4 size of the body | header as JSON | body
//
// One fiber may read while another writes. A Link can't be used after an error.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "ha/epochs.h"
#include "ha/roster.h"
#include "runtime/runtime.h"
#include "wire/json_bean.h"

namespace rmq::ha {

inline constexpr int64_t kLinkGreeting = -1;
// Far below overflow, however many terms follow.
inline constexpr int64_t kMaxTerm = int64_t{1} << 53;
// HA-35: the versions of this protocol that a member speaks. A peer that names none speaks 1.
inline constexpr int32_t kOldestLinkVersion = 3;
inline constexpr int32_t kNewestLinkVersion = 3;
// Returns the newest version that both sides speak. `newest` is 0 for a peer that speaks one.
// Without a common version it fails with kRejected and advice for the operator.
Result<int32_t> AgreeOnLinkVersion(int32_t oldest, int32_t newest);

enum class RequestType : uint8_t {
  kDescribe,
  kChecksum,
  kFetch,
  kCheck,
  kSnapshot,
  kOffsets,
  kQueueEnds,
  kVote,
  kLead,
  kChallenge,
  kProof,
  kSaved,
  kExtract
};
constexpr auto JsonNames(RequestType) {
  return std::to_array<std::string_view>({"DESCRIBE", "CHECKSUM", "FETCH", "CHECK", "SNAPSHOT",
                                          "OFFSETS", "QUEUE_ENDS", "VOTE", "LEAD", "CHALLENGE",
                                          "PROOF", "SAVED", "EXTRACT"});
}

// Who sends a request or a reply.
struct Sender {
  std::string cluster;   // brokerClusterName; must be the same on both sides
  int64_t group_id = 0;  // GroupIdOf its log
  RosterEntry member;
  Roster roster;  // What it has seen of the members, the recipient included (ROLE-10).

  template <typename V>
  void Fields(V& v) {
    v.Field("cluster", cluster);
    v.Field("groupId", group_id);
    v.Field("member", member);
    v.Field("roster", roster);
  }
};

// What a replica tells its master for the operator. No rule relies on it.
struct MemberNotes {
  std::map<std::string, std::string> settings;  // Host::SharedSettings
  int64_t unrecovered_count = 0;                // CountUnrecovered

  bool operator==(const MemberNotes&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("settings", settings);
    v.Field("unrecovered", unrecovered_count);
  }
};

struct Request {
  int32_t version = 1;  // the oldest that the sender speaks
  int32_t newest_version = 0;
  RequestType type = RequestType::kDescribe;
  std::string group;             // must be the same on both sides
  std::string member;            // the sender
  std::string recipient;         // the member that the sender expects at this address
  std::optional<Sender> sender;  // in all requests but kFetch, which follows a kDescribe
  int64_t term = 0;
  bool from_replica = false;  // The sender is a replica, and the recipient is its master.
  // kChecksum, kFetch. kExtract asks for the extract of the log file at `until`, from `from` on.
  int64_t epoch_id = 0;  // the last epoch in the reply to kDescribe
  int64_t from = 0;
  int64_t until = 0;  // also kSnapshot: the sender knows that its log is committed up to here
  // kFetch, kCheck, kVote: the end of the sender's log, and the term and number of its last epoch
  int64_t end = 0;
  int64_t last_term = 0;
  int64_t last_number = 0;
  bool in_epoch = false;    // kFetch: the sender's log has the last epoch.
  bool log_intact = false;  // kFetch: the sender has lost nothing that it once acknowledged.
  bool pipelined = false;   // kFetch: continue after the bytes of the replies in flight (HA-34).
  bool pre_vote = false;    // kVote
  // DLEDGER-17. kLead: the recipient is to campaign at once. kVote: the sender was told so.
  bool transfer = false;
  raft::Ids initial_voters;                 // kVote: set if the group has never had a leader
  std::string address;                      // kLead: the leader's
  std::optional<std::string> nonce;         // kChallenge
  std::optional<std::string> proof;         // kProof
  std::optional<std::string> former_proof;  // kProof: made with Options::former_secret
  // DLEDGER-18. kFetch: that of the sender's disk. kLead: that of a majority.
  std::optional<int32_t> headroom;
  std::optional<bool>
      disk_full;                 // kFetch: the sender refuses sends, and can't make room (SPACE-8).
  std::optional<bool> stopping;  // kFetch: the sender will stop soon, and should not lead (HA-111).
  std::optional<bool> registered;    // kFetch: a NameServer lists the sender (DLEDGER-20).
  std::optional<MemberNotes> notes;  // kFetch: in the first one, and whenever they have changed
  // kSaved: the range of which the page at `from` is wanted. Empty: all ranges are to be listed.
  std::string saved_id;

  template <typename V>
  void Fields(V& v) {
    v.Field("address", address);
    v.Field("ahead", pipelined);
    v.Field("ask", type);
    v.Field("asked", recipient);
    v.Field("diskFull", disk_full);
    v.Field("end", end);
    v.Field("epochId", epoch_id);
    v.Field("follows", from_replica);
    v.Field("formerProof", former_proof);
    v.Field("founders", initial_voters);
    v.Field("from", from);
    v.Field("group", group);
    v.Field("headroom", headroom);
    v.Field("inEpoch", in_epoch);
    v.Field("lastNumber", last_number);
    v.Field("lastTerm", last_term);
    v.Field("member", member);
    v.Field("newestVersion", newest_version);
    v.Field("nonce", nonce);
    v.Field("notes", notes);
    v.Field("pre", pre_vote);
    v.Field("proof", proof);
    v.Field("registered", registered);
    v.Field("savedId", saved_id);
    v.Field("sender", sender);
    v.Field("stopping", stopping);
    v.Field("term", term);
    v.Field("transfer", transfer);
    v.Field("until", until);
    v.Field("version", version);
    v.Field("whole", log_intact);
  }
};

// The body of the reply to kQueueEnds: ReplicatedLog::ExpiredQueues.
struct ExpiredQueues {
  std::map<std::string, std::map<int32_t, int64_t>> ends;

  template <typename V>
  void Fields(V& v) {
    v.Field("ends", ends);
  }
};

struct Reply {
  int32_t version = 1;  // the oldest that the sender speaks
  int32_t newest_version = 0;
  std::string refusal;  // why the request was rejected; empty on success
  int64_t term = 0;
  bool master = false;    // also a promoted one that does not serve yet
  History log;            // kFetch: without epochs. kSaved: `end` is the next page.
  int64_t file_size = 0;  // kDescribe
  std::map<std::string, int64_t> deletions;  // kDescribe: ReplicatedLog::LastDeletions
  bool has_messages = false;                 // kDescribe: ReplicatedLog::has_messages
  std::optional<Sender> sender;              // kDescribe, kVote, kSaved, kExtract
  bool loss_is_recent = false;               // kDescribe: Host::LossIsRecent
  std::optional<Roster> roster;              // kFetch: the first one, and whenever it has changed
  int64_t committed = 0;                     // kFetch, kDescribe
  int64_t state_id = 0;                      // kFetch: Host::StateId
  int64_t checksum = 0;                      // kChecksum
  bool sync = false;                         // kFetch: the replica must sync the bytes.
  std::vector<std::string> deleted;          // kFetch: topics to delete before appending
  bool new_epoch = false;    // kFetch: the leader has begun a new epoch; no data is sent.
  bool granted = false;      // kVote
  bool log_intact = false;   // kVote, kDescribe
  int64_t written_term = 0;  // kVote
  int64_t broker_id = 0;     // kDescribe in controller mode: the id that the follower is to have
  std::optional<std::string> nonce;  // kChallenge
  std::optional<std::string> proof;  // kProof: only if the client's proof was right
  std::optional<int32_t> headroom;   // kFetch: that of a majority (DLEDGER-18)
  std::optional<bool> disk_full;  // kFetch: the sender refuses sends for lack of space (SPACE-5).
  // kExtract: `body` is a part of that version, whose size is log.end. Empty: there is no good
  // copy.
  std::optional<int64_t> extract_version;
  Bytes body;

  template <typename V>
  void Fields(V& v) {
    v.Field("brokerId", broker_id);
    v.Field("checksum", checksum);
    v.Field("committed", committed);
    v.Field("deleted", deleted);
    v.Field("deletions", deletions);
    v.Field("diskFull", disk_full);
    v.Field("extractVersion", extract_version);
    v.Field("fileSize", file_size);
    v.Field("granted", granted);
    v.Field("hasMessages", has_messages);
    v.Field("headroom", headroom);
    v.Field("log", log);
    v.Field("lossIsRecent", loss_is_recent);
    v.Field("master", master);
    v.Field("newEpoch", new_epoch);
    v.Field("newestVersion", newest_version);
    v.Field("nonce", nonce);
    v.Field("proof", proof);
    v.Field("refusal", refusal);
    v.Field("roster", roster);
    v.Field("sender", sender);
    v.Field("stateId", state_id);
    v.Field("sync", sync);
    v.Field("term", term);
    v.Field("version", version);
    v.Field("whole", log_intact);
    v.Field("writtenTerm", written_term);
  }
};

class Link {
 public:
  // A read or write fails if it makes no progress for `idle_timeout`.
  Link(std::unique_ptr<runtime::Stream> stream, nanoseconds idle_timeout)
      : stream_(std::move(stream)), idle_timeout_(idle_timeout) {}
  // Connects to "host:port" and sends `first` as the greeting. Members call each other through
  // LinkAuthenticator::Connect.
  static Result<Link> Connect(Context& ctx, runtime::Network& network, std::string_view address,
                              nanoseconds idle_timeout, int64_t first = kLinkGreeting);

  // kRejected: the peer rejected the request; the message is its reason.
  Result<Reply> Call(Context& ctx, const Request& request);
  // The two halves of Call.
  Result<void> SendRequest(Context& ctx, Request request);
  Result<Reply> ReceiveReply(Context& ctx);
  Result<Request> ReceiveRequest(Context& ctx);
  Result<void> SendReply(Context& ctx, Reply reply);

  // Sets a lower limit for the size of received frames, or removes it.
  void LimitFrames(std::optional<uint32_t> max_bytes) { max_frame_bytes_ = max_bytes; }

  // For the protocol of Apache's Java brokers.
  Result<void> Read(Context& ctx, std::span<std::byte> into);
  Result<void> Write(Context& ctx, Slice head, Slice body = {});
  Result<int64_t> ReadOffset(Context& ctx);
  Result<void> WriteOffset(Context& ctx, int64_t offset);

  Endpoint peer() const { return stream_->peer(); }
  [[nodiscard]] Endpoint local() const { return stream_->local(); }
  // The round-trip time of the greeting. Only set on the side that connected.
  nanoseconds round_trip() const { return round_trip_; }

 private:
  Result<void> WriteFrame(Context& ctx, const std::string& header, Slice body);
  // Returns header and body.
  Result<std::pair<Bytes, Bytes>> ReadFrame(Context& ctx, uint32_t max_bytes);

  std::unique_ptr<runtime::Stream> stream_;
  nanoseconds idle_timeout_;
  nanoseconds round_trip_{};
  std::optional<uint32_t> max_frame_bytes_;
  std::string read_ahead_;  // received, and not asked for yet
};

}  // namespace rmq::ha
