// DLedger runs a node in the role that Raft elects it to. The Raft log is the CommitLog itself.
// Epochs record the terms of its entries. An empty epoch takes the place of a new leader's no-op
// entry or of a configuration entry. Followers pull the log: a fetch is both the follower's
// acknowledgement and the leader's heartbeat.
//
//   wait for a leader ──► Follow ──► timeout or disconnect ──► Campaign ──► Lead ──► no quorum
//
// One fiber runs one role at a time, so the log does not change during a campaign. When a role
// fails, the error is logged and the next role begins. Rules: spec/ha/dledger.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ha/leadership.h"
#include "ha/membership.h"
#include "ha/node.h"
#include "raft/election.h"

namespace rmq::ha {

class DLedger final : public Protocol {
 public:
  // `static_peers` is the parsed dLegerPeers, which includes this node. `may_have_lost`: the end of
  // the log may have been lost since the last run.
  DLedger(Node& node, std::vector<raft::Peer> static_peers, bool may_have_lost);

  void Run(Context& ctx) override;
  void Stop() override;
  Result<void> OnRequest(Context& ctx, const Request& request, Reply& reply) override;
  std::vector<std::string> Others() const override;
  Roster ExpectedReplicas() const override;
  void RoleChanged() override {}

  // Sets the target configuration, and returns when a majority has it (DLEDGER-10).
  // kInvalidArgument: this member is not the leader, and `target` differs from the current target.
  // kUnavailable: the outcome is unknown; the change may still take effect.
  Result<void> ChangeConfiguration(Context& ctx, const std::vector<raft::Peer>& target);

  Membership& membership() { return membership_; }
  // Empty if no leader is known.
  const std::string& leader() const { return election_.leader(); }

 private:
  struct VoterReply {
    bool granted = false;
    bool log_intact = false;
  };

  Role FollowerRole() const;
  raft::LogEnd OwnLogEnd() const;
  void OnTerm(int64_t term);
  void ApplyElectionState();

  void RestDisk(Context& ctx);
  void AwaitLeader(Context& ctx, bool has_just_led);
  Result<void> Campaign(Context& ctx, bool is_transfer);
  bool VotersHaveAllCommitted(bool own_log_intact) const;
  std::string WhyNoLeader() const;
  void RequestVotes(Context& ctx, const raft::VoteRequest& vote_request, bool is_transfer);
  Result<void> OnVoteRequest(Context& ctx, const Request& request, Reply& reply);
  Result<void> OnFollowerRequest(Context& ctx, const Request& request);
  Result<void> LearnTerm(Context& ctx, const raft::Configuration& configuration);
  Result<void> Follow(Context& ctx);
  Result<void> Copy(Context& ctx, const std::string& address);
  Result<void> Lead(Context& ctx);

  Node& node_;
  Membership membership_;
  raft::Election election_;
  std::optional<Leadership> leadership_;
  // Cancelled when the term or the leader changes.
  std::optional<runtime::Cancellation> role_scope_;
  std::pair<int64_t, std::string> scope_term_and_leader_;  // when `role_scope_` began
  std::string leader_address_;                             // as announced by the leader
  Tick leader_heard_;
  // Following the leader has just failed: the next campaign starts sooner.
  bool leader_has_left_ = false;
  // The term whose leader has told this member to campaign at once (DLEDGER-17).
  std::optional<int64_t> transferred_term_;
  // Of the last round of votes, by member.
  std::map<std::string, VoterReply> voter_replies_;
  std::map<std::string, std::string> refusals_;  // of the last round, by voter
  // It has won an election without enough intact logs, and has not begun an epoch since.
  bool won_after_loss_ = false;
  runtime::Cancellation stop_;
};

}  // namespace rmq::ha
