// A Mode says where a group's terms come from and what a commit needs. RoleLoop does the rest.
//
//   ElectedMode ─┬─ DLedgerMode      a majority of the members elects; a majority commits
//                └─ ControllerMode   a majority of witnesses elects; the in-sync set commits
//   OperatorMode                     brokerRole appoints; inSyncReplicas copies commit
//
// A mode's constructor sets Node::mode, and gives its CommitRule to the node's Replicas.
//
// Used on one executor. The functions of a role are called by RoleLoop's fiber, one at a time.
// Rules: spec/ha/roles.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ha/node.h"
#include "wire/stats_bodies.h"

namespace rmq::ha {

// What came before an election.
enum class Occasion : uint8_t {
  kNewTerm,      // the start, or a change of the term or of brokerRole
  kLeaderLeft,   // Following the leader has failed.
  kSteppedDown,  // This member has led.
  kFailed,       // The last election has failed.
};

// What a broker reports of itself in GET_BROKER_RUNTIME_INFO and similar requests, by key.
using Facts = std::map<std::string, std::string>;

class Mode {
 public:
  virtual ~Mode() = default;
  // Runs beside the roles until `ctx` ends.
  virtual void RunBeside(Context& /*ctx*/) {}

  // --- without a leader ---
  // Returns when the election has a leader, or the role's scope is cancelled. The error says what
  // the member waits for. A leader whose log is then suspect accepts the loss.
  virtual Result<void> Elect(Context& ctx, Occasion occasion) = 0;

  // --- a follower ---
  // The role in which the broker serves while it does not lead. Empty: none.
  [[nodiscard]] virtual std::optional<Role> FollowerRole() const = 0;
  // Where the leader of the election is.
  [[nodiscard]] virtual Member Leader() const = 0;
  // The leader in messages, such as "the master at 10.0.0.1:10912".
  [[nodiscard]] virtual std::string LeaderName() const {
    return "the master at " + Leader().ha_address;
  }
  // A follower gives up on a leader that has been silent for this long.
  [[nodiscard]] virtual milliseconds LeaderTimeout() const = 0;
  // HA-13: without a common epoch, the `own` log is compared with the leader's up to here.
  [[nodiscard]] virtual int64_t EndToCompare(const History& own) const { return own.end; }
  // Whether this member has no leader, and the next one may truncate what its consumers can read.
  [[nodiscard]] virtual bool LogMayDiverge() const { return false; }
  // Called with the leader's reply to kDescribe, before the log is changed. Fails if this member
  // must not follow it.
  virtual Result<void> AcceptLeader(Context& ctx, const Reply& described) = 0;
  // Runs while this member follows, until `ctx` ends.
  virtual void WhileFollowing(Context& /*ctx*/) {}

  // --- a leader ---
  virtual Result<void> BeginFirstEpoch(Context& ctx) = 0;
  // Serves and keeps the write quorum. Always returns an error, which says why it has ended.
  virtual Result<void> Lead(Context& ctx) = 0;
  // Whether the sender of the fetch `request` may adopt a new epoch without comparing the logs.
  [[nodiscard]] virtual bool HasNewEpoch(const Request& /*request*/) const { return false; }
  // DLEDGER-18: what a leader tells its followers of the disks. Empty: the mode does not compare
  // them.
  virtual std::optional<int32_t> MajorityHeadroom(Tick /*now*/) { return std::nullopt; }
  // Called before the acknowledgement in `request` counts. Asserts that the mode has admitted it.
  virtual void AssertAdmitted(const Request& /*request*/) const {}
  // Fails if the mode has no place for Apache's Java broker as a slave.
  virtual Result<void> AdmitJavaSlave() const { return {}; }

  // --- in every role ---
  // Adjusts the entry with which this node introduces itself. Its id is its broker id so far.
  virtual void Introduce(RosterEntry& /*own*/) const {}
  // Called for each request before the LogServer replies. Fills in the mode's part of `reply`.
  virtual Result<void> OnRequest(Context& ctx, const Request& request, Reply& reply) = 0;
  // The known HA addresses of the other members.
  [[nodiscard]] virtual std::vector<std::string> Others() const = 0;
  // The replicas that this node should have as the master.
  [[nodiscard]] virtual Roster ExpectedReplicas() const = 0;
  // How many replicas that should be, including those that it has never seen.
  [[nodiscard]] virtual int64_t ExpectedReplicaCount() const {
    return std::ssize(ExpectedReplicas());
  }
  // Fails if brokerRole does not decide who leads. The error says what does.
  virtual Result<void> CheckRoleMayChange() const { return {}; }
  // Called when brokerRole has changed.
  virtual void RoleChanged() {}

  // --- sites, in the modes that elect (spec/ha/sites.md) ---
  // Whether `member` may lead, or is about to become one that may.
  [[nodiscard]] virtual bool BelongsToHome(const RosterEntry& member) const {
    return !IsLearner(member);
  }
  // What keeps this member from its part in a switch to `site`. Empty: nothing of this mode.
  [[nodiscard]] virtual std::string ObstacleToSwitch(const std::string& /*site*/) const {
    return {};
  }
  // These two REQUIRE that this member leads.
  virtual void BeginSwitch(const std::string& /*site*/) {}
  [[nodiscard]] virtual bool IsSwitching() const { return false; }
  // Makes one attempt to begin a generation at this member's site, with these `members` of it.
  virtual void BeginTakeover(const raft::Ids& /*members*/) {}

  // --- for haStatus (HA-73) ---
  // Whether no commit and no election needs this member.
  [[nodiscard]] virtual bool IsLearner(const RosterEntry& member) const {
    return member.is_learner;
  }
  // What keeps this follower from being elected. Empty: nothing that the mode knows of.
  [[nodiscard]] virtual std::optional<std::string> HandicapOf(const RosterEntry& /*member*/) const {
    return std::nullopt;
  }
  // What an operator can do about a replica that is missing, as a sentence.
  [[nodiscard]] virtual std::string_view AdviceForMissingReplica() const = 0;
  // These add the mode's present state, and what only an investigation needs.
  virtual void AddFacts(Facts& /*facts*/) const {}
  virtual void AddHistoryFacts(Facts& /*facts*/) const {}
  // Fills in the controllers and the pending change.
  virtual void AddToStatus(wire::HaRuntimeInfo& /*info*/) const {}
};

}  // namespace rmq::ha
