// DLedger gives a node the role that Raft elects it to. Raft's log is the CommitLog itself: an
// epoch stands for the terms of its entries, and an empty one for the entry with which a leader
// begins, or changes the members. Followers fetch; a fetch is their acknowledgement and the
// leader's heartbeat.
//
//   wait for a leader ──► Follow ──► it is silent or gone ──► Campaign ──► Lead ──► no quorum
//
// One fiber plays one role at a time, so that the log does not change during a campaign. A role
// that fails is logged, and the next one begins. Rules: spec/ha/dledger.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ha/leadership.h"
#include "ha/node.h"
#include "ha/roster.h"
#include "raft/election.h"

namespace rmq::ha {

class DLedger final : public Protocol {
 public:
  // `listed`: dLegerPeers, which has this node. `may_have_lost`: the end of the log.
  DLedger(Node& node, std::vector<raft::Seat> listed, bool may_have_lost);

  void Run(Context& ctx) override;
  void Stop() override;
  Result<void> OnQuestion(Context& ctx, const Question& question, Reply& reply) override;
  std::vector<std::string> Others() const override;
  void RoleChanged() override {}

  // Returns when a majority knows `wanted` as the group's goal (DLEDGER-10). kInvalidArgument: this
  // member does not lead, and the goal is another. kUnavailable: it may or may not become the goal.
  Result<void> Want(Context& ctx, const std::vector<raft::Seat>& wanted);

  Roster& roster() { return roster_; }
  // Empty: none is known.
  const std::string& leader() const { return election_.leader(); }

 private:
  Role FollowerRole() const;
  raft::LogEnd OwnEnd() const;
  void OnTerm(int64_t term);
  void Stepped();

  void AwaitLeader(Context& ctx);
  Result<void> Campaign(Context& ctx);
  std::string WhyNoLeader() const;
  void Canvass(Context& ctx, const raft::Ballot& ballot);
  Result<void> OnBallot(Context& ctx, const Question& question, Reply& reply);
  Result<void> OnFollower(Context& ctx, const Question& question);
  Result<void> LearnTerm(Context& ctx, const raft::Members& members);
  Result<void> Follow(Context& ctx);
  Result<void> Copy(Context& ctx, const std::string& address);
  Result<void> Lead(Context& ctx);

  Node& node_;
  Roster roster_;
  raft::Election election_;
  std::optional<Leadership> leadership_;
  std::optional<runtime::Cancellation> episode_;  // ends with its term or its leader
  std::pair<int64_t, std::string> playing_;       // term and leader of the episode
  std::string leader_address_;                    // as the leader has told it
  Tick leader_heard_;
  bool leader_has_left_ = false;  // it has said so, or closed its connection
  runtime::Cancellation stop_;
};

}  // namespace rmq::ha
