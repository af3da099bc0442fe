#include "raft/election.h"

#include <algorithm>
#include <limits>

#include "base/assert.h"

namespace rmq::raft {
namespace {

// Every change of the term goes through here.
void BeginTerm(HardState& hard_state, int64_t term) {
  RMQ_ASSERT(term > hard_state.term);  // A term only grows.
  hard_state.term = term;
  hard_state.voted_for.clear();
}

// Every vote goes through here. A member votes for one candidate in a term.
void VoteFor(HardState& hard_state, const std::string& candidate) {
  RMQ_ASSERT(hard_state.voted_for.empty() || hard_state.voted_for == candidate);
  hard_state.voted_for = candidate;
}

}  // namespace

// DLEDGER-12: a partly copied log may end with an outdated configuration.
void Election::Campaign(LogEnd own, Configuration configuration) {
  leader_.clear();
  vote_request_.reset();
  if (!configuration.IsVoter(self_)) return;
  if (!hard_state_.leader_voters.empty() && hard_state_.leader_voters != configuration.Voters()) {
    return;
  }
  // Terms come from the disk and from other members, so overflow is checked, not asserted.
  if (hard_state_.term == std::numeric_limits<int64_t>::max()) return;
  configuration_ = std::move(configuration);
  StartRound({.candidate = self_, .term = hard_state_.term + 1, .log = own, .pre_vote = true});
}

void Election::StartRound(VoteRequest vote_request) {
  RMQ_ASSERT(!vote_request_.has_value());
  RMQ_ASSERT(configuration_.IsVoter(self_));
  vote_request_ = std::move(vote_request);
  granted_ = {self_};
  granted_intact_ = hard_state_.log_intact ? granted_ : Ids();
  CountVotes();
}

// DLEDGER-2, DLEDGER-3.
void Election::CountVotes() {
  RMQ_ASSERT(vote_request_.has_value());
  // A known leader or a later term would have ended the campaign.
  RMQ_ASSERT(leader_.empty());
  RMQ_ASSERT(vote_request_->term == hard_state_.term + (vote_request_->pre_vote ? 1 : 0));
  RMQ_ASSERT(std::ranges::includes(granted_, granted_intact_));
  if (!configuration_.IsMajority(granted_intact_) &&
      !std::ranges::includes(granted_, configuration_.RequiredForUnanimity())) {
    return;
  }
  VoteRequest won = *std::move(vote_request_);
  vote_request_.reset();
  if (!won.pre_vote) {
    RMQ_ASSERT(hard_state_.voted_for == self_);  // Its own vote was counted.
    leader_ = self_;
    OnCaughtUp();
    return;
  }
  BeginTerm(hard_state_, won.term);
  VoteFor(hard_state_, self_);
  won.pre_vote = false;
  StartRound(std::move(won));
}

// DLEDGER-1.
VoteResponse Election::OnVoteRequest(const VoteRequest& vote_request, LogEnd own,
                                     bool hears_leader) {
  RMQ_ASSERT(vote_request.candidate != self_);
  bool granted = vote_request.log >= own;
  if (vote_request.pre_vote) {
    granted = granted && vote_request.term > hard_state_.term && !hears_leader;
  } else {
    OnTerm(vote_request.term);
    const bool may_vote =
        hard_state_.voted_for.empty() || hard_state_.voted_for == vote_request.candidate;
    granted = granted && vote_request.term == hard_state_.term && may_vote;
    if (granted) VoteFor(hard_state_, vote_request.candidate);
  }
  return {.term = hard_state_.term, .granted = granted, .log_intact = hard_state_.log_intact};
}

void Election::OnVoteResponse(const std::string& voter, const VoteRequest& vote_request,
                              const VoteResponse& vote) {
  RMQ_ASSERT(voter != self_);
  RMQ_ASSERT(vote_request.candidate == self_);
  OnTerm(vote.term);
  if (!vote.granted || vote_request_ != vote_request) return;
  granted_.insert(voter);
  if (vote.log_intact) granted_intact_.insert(voter);
  CountVotes();
}

void Election::OnTerm(int64_t term) {
  if (term <= hard_state_.term) return;
  BeginTerm(hard_state_, term);
  leader_.clear();
  vote_request_.reset();
}

void Election::OnLeader(int64_t term, const std::string& leader) {
  RMQ_ASSERT(leader != self_);  // Only a won election makes this member the leader.
  OnTerm(term);
  if (term < hard_state_.term) return;
  leader_ = leader;
  vote_request_.reset();
  // A member that lost its disk may have voted in this term already, so it must not vote again.
  if (hard_state_.voted_for.empty()) VoteFor(hard_state_, leader);
}

void Election::OnCopyStarted(const Configuration& configuration) {
  RMQ_ASSERT(!leads());  // A leader only appends to its log.
  if (!hard_state_.log_intact) hard_state_.leader_voters = configuration.Voters();
}

void Election::OnLogDropped(const Configuration& configuration) {
  hard_state_.log_intact = false;
  OnCopyStarted(configuration);
}

void Election::OnCaughtUp() {
  hard_state_.log_intact = true;
  hard_state_.leader_voters.clear();
}

}  // namespace rmq::raft
