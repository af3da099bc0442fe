// LearnerRecovery keeps voters that have lost commits from cutting them off a learner's log, too.
//
// No election asks a learner, so voters that were all reverted to snapshots would agree on an old
// log. A member therefore asks the learners before it campaigns, until it has had a leader. Having
// less than a learner is normal, but winning an election with less proves a loss. The winner then
// gives up its term, copies the learner's log, and campaigns again.
//
// It belongs to an ElectedMode, and the role loop calls it. Rule: ROLE-13 in spec/ha/roles.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ha/election_state.h"
#include "ha/node.h"

namespace rmq::ha {

class LearnerRecovery {
 public:
  // Both outlive it.
  LearnerRecovery(Node& node, ElectionState& election) : node_(node), election_(election) {}

  // Adds to the reply to a kDescribe what HearLearners needs at the sender.
  void DescribeCommits(Reply& reply) const;

  // Asks the learners among `others` for their logs. Returns when each has replied or timed out.
  void HearLearners(Context& ctx, const std::vector<raft::Peer>& others);
  // Call it when the member has won an election. False: it has given up the term, and must copy.
  bool ConfirmVictory();
  [[nodiscard]] bool must_copy() const { return has_lost_commits_ && is_behind_source(); }
  // Copies until the role ends or the log is complete. The error says what an operator can do.
  // REQUIRES: must_copy().
  Result<void> Copy(Context& ctx);
  // The member has a leader, or is one. It asks no learner from now on.
  void End();

 private:
  // A learner with commits that this log lacks.
  struct Source {
    raft::Peer peer;
    std::string description;
    raft::LogEnd committed;
  };

  [[nodiscard]] bool is_behind_source() const {
    return source_.has_value() && source_->committed > election_.OwnLogEnd();
  }
  [[nodiscard]] std::optional<raft::LogEnd> CommitsToRecover(const Reply& described) const;
  Result<void> CopyFrom(Context& ctx, const std::string& address);

  Node& node_;
  ElectionState& election_;
  std::optional<Source> source_;
  bool has_lost_commits_ = false;
  bool has_ended_ = false;
};

}  // namespace rmq::ha
