// ElectedMode is what DLedger and controller mode share: election timeouts, votes between members,
// the leader's announcements, and a Leadership for each term that this member wins. Followers pull
// the log: a fetch is both the follower's acknowledgement and the leader's heartbeat.
//
// Rules: spec/ha/dledger.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "ha/election_state.h"
#include "ha/leadership.h"
#include "ha/learner_recovery.h"
#include "ha/mode.h"

namespace rmq::ha {

class ElectedMode : public Mode, protected LeaderRules {
 public:
  Result<void> Elect(Context& ctx, Occasion occasion) final;
  [[nodiscard]] std::optional<Role> FollowerRole() const final;
  [[nodiscard]] Member Leader() const final;
  [[nodiscard]] milliseconds LeaderTimeout() const final { return kLeaderTimeout; }
  Result<void> Lead(Context& ctx) final;
  [[nodiscard]] bool HasNewEpoch(const Request& request) const final;
  std::optional<int32_t> MajorityHeadroom(Tick now) final;
  void AssertAdmitted(const Request& request) const final;
  Result<void> AdmitJavaSlave() const final;
  Result<void> CheckRoleMayChange() const final;
  Result<void> OnRequest(Context& ctx, const Request& request, Reply& reply) final;
  [[nodiscard]] std::vector<std::string> Others() const final;
  void BeginTakeover(const raft::Ids& members) final;

 protected:
  ElectedMode(Node& node, ElectionState& election)
      : node_(node), election_(election), learner_recovery_(node, election) {
    node.mode = this;
  }

  // Parts of messages: which members have lost data if the leader has, and how to move the leader.
  [[nodiscard]] virtual std::string_view WhoHasLost() const = 0;
  [[nodiscard]] virtual std::string_view HowToMoveLeader() const = 0;
  // Whether `member` runs in this mode, as far as its entry shows.
  [[nodiscard]] virtual bool HasSameMode(const RosterEntry& member) const = 0;

  enum class Eagerness : uint8_t { kFirst, kUsual, kLast };
  [[nodiscard]] virtual Eagerness eagerness() const = 0;
  // As Elect, after the election timeout.
  virtual Result<void> Campaign(Context& ctx, bool is_transfer) = 0;
  // SITE-12: the campaign for the first `term` of a generation, in which all `members` must vote.
  virtual Result<void> TakeOver(Context& ctx, int64_t term, const raft::Ids& members) = 0;
  // Fails if the request must be refused. Otherwise returns the log to compare the candidate's
  // with.
  [[nodiscard]] virtual Result<raft::LogEnd> LogForVote(const Request& request) const = 0;
  // The address at which to follow `leader`. Empty: the one that it has announced.
  [[nodiscard]] virtual std::string ConfiguredAddressOf(const std::string& leader) const = 0;
  // At the leader: whether `member` may copy the last epoch now.
  [[nodiscard]] virtual bool MaySeeEpochs(const std::string& member) const = 0;
  // At the leader: fails if the sender may not follow.
  virtual Result<void> AdmitFollower(const Request& request, Reply& reply) = 0;

  // Sends `vote_request` to `voter`, which has a second to reply.
  Result<raft::VoteResponse> RequestVote(Context& ctx, const raft::Peer& voter,
                                         const raft::VoteRequest& vote_request, Request request);

  // This member has heard that `leader`, at the HA address `address`, leads `term`.
  void HearLeader(int64_t term, const std::string& leader, const std::string& address);
  // SITE-11. Fails if a generation has begun of which this log has no epoch.
  Result<void> CheckGeneration() const;
  // The end of a learner's message that it has no leader. It is empty without sites.
  [[nodiscard]] std::string AdviceForLostHome() const;
  // Whether this member has won the first term of a generation, and has not begun its epoch yet.
  [[nodiscard]] bool IsFounder() const;

  Node& node() { return node_; }
  [[nodiscard]] const Node& node() const { return node_; }
  ElectionState& election() { return election_; }
  [[nodiscard]] const ElectionState& election() const { return election_; }
  // Null unless this member leads.
  Leadership* leadership() { return leadership_.has_value() ? &*leadership_ : nullptr; }
  [[nodiscard]] const Leadership* leadership() const {
    return leadership_.has_value() ? &*leadership_ : nullptr;
  }

 private:
  struct Takeover {
    raft::Ids members;
    int64_t generation = 0;  // when it was ordered
    Tick lapses_at;
  };

  Result<void> RunTakeover(Context& ctx, const Takeover& takeover);
  void AwaitLeader(Context& ctx, Occasion occasion);
  [[nodiscard]] bool KnowsBetterPriority() const;
  bool InsistsOnPriority(const Request& request, Tick now);
  void OnAnnouncement(const Request& request);
  Result<void> OnVoteRequest(Context& ctx, const Request& request, Reply& reply);
  Result<void> OnFollowerRequest(Context& ctx, const Request& request, Reply& reply);

  Node& node_;
  ElectionState& election_;
  LearnerRecovery learner_recovery_;
  std::optional<Leadership> leadership_;
  std::string leader_address_;  // as announced by the leader
  // The term whose leader has told this member to campaign at once (DLEDGER-17).
  std::optional<int64_t> transferred_term_;
  std::optional<Takeover> takeover_;  // It waits for the role loop.
  std::string last_leader_;           // of those that this member has followed
  // ROLE-5: the term in which this member has first refused a pre-vote for its priority, and when.
  std::optional<std::pair<int64_t, Tick>> insists_since_;
};

}  // namespace rmq::ha
