// Node is one broker as a member of its group. It holds the state that all parts of replication
// share.
//
//   RunRoles, with a Mode ── decides the role ──► RoleSessions ──► the broker serves
//        │ as a replica                 │ as the master
//   LogCopier ──── Link ────► another node's LogServer ──► Replicas ──► commits the log
//
// The broker owns the Node and is its Host. It is used on the store's executor. A function with a
// Context fails when the Context ends, or with an error of the disk or the Link. Rules: spec/ha/.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ha/catch_up_clock.h"
#include "ha/commit_mark.h"
#include "ha/epochs.h"
#include "ha/link.h"
#include "ha/link_authenticator.h"
#include "ha/options.h"
#include "ha/replica_state.h"
#include "ha/replicas.h"
#include "ha/role_sessions.h"
#include "ha/roster.h"
#include "ha/saved_records.h"
#include "ha/twins.h"
#include "raft/heartbeat.h"
#include "runtime/runtime.h"
#include "store/files/primary_file.h"
#include "store/message_store.h"

namespace rmq::ha {

// Another broker with the same broker name.
struct Member {
  int64_t broker_id = 0;
  std::string address;     // for clients; empty: not known
  std::string ha_address;  // for replication
  bool java = false;       // Apache's Java broker, which speaks only its own protocol
  History java_log;        // the log range of a Java master; no epochs
};

class ElectionState;
class Mode;

// What an operator has done about a SavedRange.
enum class SavedState : uint8_t { kOpen, kRecovered, kDiscarded };

// What replication needs from its broker.
class Host {
 public:
  virtual ~Host() = default;
  // The other members that are registered at a NameServer and respond.
  virtual std::vector<Member> FindMembers(Context& ctx) = 0;
  // Whether at least one NameServer has taken this broker's last registration.
  virtual bool IsRegistered() const { return true; }
  // The highest term under which a NameServer lists a member. 0: none.
  virtual int64_t RegisteredTerm(Context& /*ctx*/) { return 0; }
  // Controller mode: one call to the controller at `address`. kRejected has its reason.
  virtual Result<raft::HeartbeatReply> CallController(Context& /*ctx*/,
                                                      const std::string& /*address*/,
                                                      const raft::Heartbeat& /*heartbeat*/) {
    return Fail(ErrorCode::kUnavailable, "this broker calls no controller");
  }
  // Two members with the same state id derive the same tables from the same log (META-8).
  virtual int64_t StateId() const = 0;
  // Serializes the tables and their state id, for InstallSnapshot on another member. The snapshot
  // is durable when InstallSnapshot returns.
  virtual Result<Bytes> TakeSnapshot(Context& ctx) = 0;
  virtual Result<void> InstallSnapshot(Context& ctx, std::string_view snapshot) = 0;
  // Fails while the broker lacks a table that only a snapshot can replace. It must not lead then.
  virtual Result<void> CheckTables() const { return {}; }
  // Called when the commit position may have advanced.
  virtual void Committed() = 0;
  // Returns when the tables have all committed records. Fails if the log can't be read.
  virtual Result<void> ApplyCommitted(Context& ctx) = 0;
  // The offsets that consumers committed on a slave, for its master's TakeUnloggedOffsets (HA-43).
  virtual Bytes UnloggedOffsets() const = 0;
  virtual Result<void> TakeUnloggedOffsets(std::string_view offsets) = 0;
  // Keeps copying the tables of a Java master until `ctx` ends.
  virtual void FollowJavaTables(Context& ctx, const Member& master) = 0;
  // Called between role sessions, before the log is truncated. Durably discards the state that
  // depends on the end of the log.
  virtual Result<void> LogWillBeCut(Context& ctx) = 0;
  // From its present end on, the log may get other messages than consumers have read. Takes the
  // ends of the queues, and keeps them until a record of the master has them (HA-26).
  virtual void WatchLoss() = 0;
  // Whether the tables have had such a record, for a loss at `offset` or behind it.
  virtual bool HasRecordOfLossAt(CommitLogOffset /*offset*/) const { return false; }
  // Whether readers are still taken back to those ends.
  virtual bool LossIsRecent() const = 0;
  // Called at a replica when it has removed the queues of a deleted topic (HA-6).
  virtual void TopicDeleted(const std::string& /*topic*/) {}
  // acceptDataLoss.
  [[nodiscard]] virtual bool AcceptsLoss() const = 0;
  // For so long the log keeps its files, and a member keeps what it has saved.
  [[nodiscard]] virtual nanoseconds ReservedTime() const = 0;
  [[nodiscard]] virtual SavedState StateOfSaved(const std::string& id) const = 0;
  // Sentences for the changes of users, topics and consumer groups in one metadata record.
  [[nodiscard]] virtual std::vector<std::string> DescribeChanges(
      std::string_view record_body) const = 0;
  // The settings that all members should have alike, by key.
  [[nodiscard]] virtual std::map<std::string, std::string> SharedSettings() const = 0;

  // Called if brokerRole says master but another broker has been promoted.
  virtual void Fenced() = 0;
  // Called when the last epoch, and so a DLedger group's configuration, may have changed.
  virtual void MembersChanged() = 0;
};

// HA-18. Call it before Node::Load. False: the store has never had a replica, and nothing is noted.
Result<bool> NoteThatLogIsSuspect(Context& ctx, store::PrimaryFile& primary);

struct Identity {
  Place place;
  std::string group;  // the same for all members
  std::string
      member;  // dLegerSelfId, the store id in controller mode, or else address and brokerId
  int64_t broker_id = 0;   // used as a replica; 0: it has none yet
  std::string ha_address;  // empty until the broker listens
};

class Node {
 public:
  // All arguments except `own_identity` must outlive the Node.
  Node(runtime::Runtime& own_runtime, store::MessageStore& own_store, const Options& own_options,
       Host& broker, Identity own_identity)
      : runtime(own_runtime),
        store(own_store),
        log(own_store.log()),
        options(own_options),
        host(broker),
        identity(std::move(own_identity)),
        replicas(log, own_options),
        saved(own_runtime, log),
        authenticator(own_runtime, own_options, identity.group,
                      [this](const std::string& text) { WarnOfPeer(text); }) {}

  // Loads `state`. `primary` outlives the Node. If all copies are corrupt, a node that
  // `starts_as_replica` begins with a blank state, and any other fails (HA-19).
  Result<void> Load(Context& ctx, store::PrimaryFile& primary, bool starts_as_replica = false);
  // Makes the current `state` and `integrity` durable.
  Result<void> Save(Context& ctx);
  // Waits for the next Save that writes. Fails when `ctx` ends.
  Result<void> AwaitSave(Context& ctx) { return written_.Wait(ctx); }
  // The same, but only if the roster has changed.
  Result<void> SaveRoster(Context& ctx);

  History history() const;
  // Durably begins an epoch in state.term at the end of the log. The first epoch of a leader is
  // marked if its log has an unrecorded loss. After a failure the epoch may be in `state` but not
  // on disk.
  Result<void> BeginEpoch(Context& ctx, EpochChange change = {});

  // A leader raises `commit_mark` to the end of its commits.
  void NoteCommits();
  // ROLE-10. Hear compares this store with what `sender` has seen of it. NoteSeen remembers that
  // the member `id` has had the log up to `end`, as far as that is committed.
  void Hear(const Sender& sender);
  void NoteSeen(const std::string& id, int64_t end);
  // Makes the log suspect, because of the `evidence` that it has gone back in time.
  void WentBack(std::string_view evidence);

  // This node, in its present role.
  RosterEntry OwnEntry() const;
  Sender Introduce() const;
  // Whether this node is the master, and `member` is connected to it and not silent.
  [[nodiscard]] bool Follows(const RosterEntry& member) const;
  // Whether both logs have epochs, and are of different groups (HA-60).
  bool IsForeign(int64_t group_id) const;
  // Returns a request with this node's group, name and term.
  Request MakeRequest(RequestType type) const;
  // Sends one request over a new connection, and returns the reply.
  Result<Reply> CallOnce(Context& ctx, std::string_view address, const Request& request,
                         nanoseconds idle_timeout);
  // Stops being the master immediately: puts fail and replicas are rejected.
  void StepDown();
  // Logs `text` as a warning unless it repeats the previous one. An empty text only resets that.
  void WarnOnce(std::string text);
  // For what is wrong with another broker. Logs each text once a minute at most.
  void WarnOfPeer(const std::string& text);
  // Whether such a text is due.
  bool IsNewWarning(const std::string& text);
  const std::string& last_warning() const { return last_warning_; }

  // No replica needs the log before this offset.
  store::Pin OldestNeeded() const;

  // SPACE-8. A replica that can't copy asks again every few seconds, and is missing in between.
  void NoteDiskOf(const std::string& member, bool is_full, Tick now);
  [[nodiscard]] bool HasFullDisk(const std::string& member, Tick now) const;

  runtime::Runtime& runtime;
  store::MessageStore& store;
  store::ReplicatedLog& log;
  const Options& options;
  Host& host;
  Identity identity;
  ReplicaState state;
  raft::LogIntegrity integrity;       // A copy of that in `election`, once there is one.
  ElectionState* election = nullptr;  // It sets this itself.
  const Mode* mode = nullptr;         // Likewise. There is one before the node calls or is called.
  RoleSessions role_sessions;
  Replicas replicas;
  SavedRecords saved;
  CommitMark commit_mark;
  Twins twins;
  LinkAuthenticator authenticator;
  bool leads = false;  // This node is the master or leader: replicas may follow it.
  // The broker was told to stop, and still forwards. It leads only if no other member can (HA-110).
  bool is_stopping = false;
  // Set while a leader begins an epoch within its term. No data is sent to replicas meanwhile
  // (DLEDGER-13).
  std::optional<Tick> reconfiguring_since;
  // It has stepped down. The next master may have taken over its state id (META-8).
  bool needs_snapshot = false;
  // A log without epochs counts as one of this term. A store that an operator has reset can then
  // lead in the generation of its tables (SITE-11).
  int64_t term_without_epochs = 0;
  bool is_matching = false;  // The log may have been cut, and lacks the source's epochs so far.
  uint64_t truncation_count = 0;  // odd while the log is being truncated

  // The master that this replica is connected to, if that is one of our brokers.
  std::optional<RosterEntry> master;
  // The address of the master that this replica can't copy from because of its own disk. Forwarding
  // needs no disk, so it goes on. Empty: there is none.
  std::string master_without_copying;
  // When this node last lost its master, or stepped down. Empty: neither has happened yet.
  std::optional<Tick> master_lost_at;

  // The master that is being copied.
  struct Source {
    std::string address;
    CommitLogOffset end;
    Tick heard;
  };
  std::optional<Source> source;
  TransferRate copy_rate;
  CatchUpClock copy_clock;
  CommitLogOffset source_begin;  // where the log of the last source begins

 private:
  [[nodiscard]] bool IsOwnEntry(const RosterEntry& entry) const;
  Result<void> SaveIntegrityAlone(Context& ctx);

  store::PrimaryFile* primary_ = nullptr;
  ReplicaState saved_;
  std::optional<raft::LogIntegrity> saved_integrity_;
  bool is_state_stored_ = false;
  runtime::Condition written_;
  bool must_write_ = false;  // The disk may lack a part of `saved_`.
  runtime::Mutex saving_;
  std::string last_warning_;
  std::map<std::string, Tick> full_disks_;     // by member: when it last said so
  std::map<std::string, Tick> peer_warnings_;  // when each was logged
};

}  // namespace rmq::ha
