#include "raft/election.h"

#include <algorithm>
#include <limits>

#include "base/assert.h"
#include "base/sim_assert.h"
#include "raft/generation.h"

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
  if (!MayCampaign(hard_state_.term, own)) return;
  configuration_ = std::move(configuration);
  StartRound({.candidate = self_, .term = hard_state_.term + 1, .log = own, .pre_vote = true});
}

void Election::TakeOver(LogEnd own, Configuration configuration, int64_t term) {
  RMQ_ASSERT(GenerationOf(term) > GenerationOf(std::max(hard_state_.term, own.term)));
  leader_.clear();
  vote_request_.reset();
  configuration_ = std::move(configuration);
  StartRound({.candidate = self_, .term = term, .log = own, .pre_vote = true});
}

void Election::StartRound(VoteRequest vote_request) {
  RMQ_ASSERT(!vote_request_.has_value());
  RMQ_ASSERT(configuration_.IsVoter(self_));
  vote_request_ = std::move(vote_request);
  supporters_ = {};
  supporters_.Add(self_, !integrity().is_suspect());
  CountVotes();
}

// DLEDGER-2, DLEDGER-3.
void Election::CountVotes() {
  RMQ_ASSERT(vote_request_.has_value());
  // A known leader or a later term would have ended the campaign.
  RMQ_ASSERT(leader_.empty());
  RMQ_ASSERT(vote_request_->pre_vote == (vote_request_->term > hard_state_.term));
  const bool is_takeover =
      GenerationOf(vote_request_->term) > GenerationOf(vote_request_->log.term);
  // A member that has lost its disk has forgotten its votes.
  const bool has_majority = !is_takeover && configuration_.IsMajority(supporters_.intact);
  RMQ_SIM_ASSERT(!has_majority ||
                 WriteQuorum::MajorityOf(configuration_.Voters()).IsMetBy(supporters_.intact));
  const Ids all = is_takeover ? configuration_.Voters() : configuration_.RequiredForUnanimity();
  if (!has_majority && !std::ranges::includes(supporters_.all, all)) return;
  const Verdict verdict =
      is_takeover ? Verdict::kLeadAfterLoss
                  : JudgeCandidate(WriteQuorum::MajorityOf(configuration_.Voters()), supporters_);
  RMQ_ASSERT(verdict != Verdict::kWait);
  VoteRequest won = *std::move(vote_request_);
  vote_request_.reset();
  if (!won.pre_vote) {
    RMQ_ASSERT(won.term == hard_state_.term);
    // DLEDGER-15: without a majority, the last change of voters may not be committed.
    const bool may_lack_change =
        !has_majority && !configuration_.IntersectsEveryMajority(supporters_.intact);
    TakeOffice(may_lack_change ? Verdict::kLeadAfterLoss : verdict);
    return;
  }
  StandFor(won.term);
  won.pre_vote = false;
  StartRound(std::move(won));
}

void Election::StandFor(int64_t term) {
  BeginTerm(hard_state_, term);
  VoteFor(hard_state_, self_);
  leader_.clear();
}

void Election::TakeOffice(Verdict verdict) {
  RMQ_ASSERT(verdict != Verdict::kWait);
  RMQ_ASSERT(hard_state_.voted_for == self_);
  leader_ = self_;
  OnCaughtUp();
  if (verdict == Verdict::kLeadAfterLoss) integrity().Suspect();
}

void Election::Appoint() {
  RMQ_ASSERT(hard_state_.voted_for.empty());
  leader_ = self_;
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
    // A candidate has given its vote in this term to itself.
    RMQ_SIM_ASSERT(!granted || !vote_request_.has_value() || vote_request_->pre_vote);
  }
  return {.term = hard_state_.term, .granted = granted, .log_intact = !integrity().is_suspect()};
}

void Election::OnVoteResponse(const std::string& voter, const VoteRequest& vote_request,
                              const VoteResponse& vote) {
  RMQ_ASSERT(voter != self_);
  RMQ_ASSERT(vote_request.candidate == self_);
  OnTerm(vote.term);
  if (!vote.granted || vote_request_ != vote_request) return;
  supporters_.Add(voter, vote.log_intact);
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
  copied_voters_ = configuration.Voters();
  if (integrity().is_suspect()) hard_state_.leader_voters = copied_voters_;
}

void Election::OnLogDropped() {
  RMQ_ASSERT(!leads());
  integrity().Suspect();
  hard_state_.leader_voters = copied_voters_;
}

void Election::OnCaughtUp() {
  integrity().CaughtUp();
  hard_state_.leader_voters.clear();
}

// ROLE-10.
void Election::OnWentBack() {
  RMQ_ASSERT(!leads());
  integrity().SuspectUntil(0);
  vote_request_.reset();
}

}  // namespace rmq::raft
