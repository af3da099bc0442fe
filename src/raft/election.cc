#include "raft/election.h"

#include <algorithm>
#include <limits>

#include "base/assert.h"

namespace rmq::raft {
namespace {

// The only change of the term.
void BeginTerm(Promises& promises, int64_t term) {
  RMQ_ASSERT(term > promises.term);  // A term only grows.
  promises.term = term;
  promises.voted_for.clear();
}

// The only way to vote.
void VoteFor(Promises& promises, const std::string& candidate) {
  RMQ_ASSERT(promises.voted_for.empty() || promises.voted_for == candidate);  // One vote a term.
  promises.voted_for = candidate;
}

}  // namespace

// DLEDGER-12: a log that is half copied may end with members of long ago.
void Election::Campaign(LogEnd own, Members members) {
  leader_.clear();
  ballot_.reset();
  if (!members.Votes(self_)) return;
  if (!promises_.shown_voters.empty() && promises_.shown_voters != members.Voters()) return;
  // Terms come from the disk and from other members, so the last one is checked, not asserted.
  if (promises_.term == std::numeric_limits<int64_t>::max()) return;
  members_ = std::move(members);
  Open({.candidate = self_, .term = promises_.term + 1, .log = own, .pre = true});
}

void Election::Open(Ballot ballot) {
  RMQ_ASSERT(!ballot_.has_value());
  RMQ_ASSERT(members_.Votes(self_));
  ballot_ = std::move(ballot);
  granted_ = {self_};
  granted_whole_ = promises_.whole ? granted_ : Ids();
  Count();
}

// DLEDGER-2, DLEDGER-3.
void Election::Count() {
  RMQ_ASSERT(ballot_.has_value());
  // A leader or a later term ends the campaign.
  RMQ_ASSERT(leader_.empty());
  RMQ_ASSERT(ballot_->term == promises_.term + (ballot_->pre ? 1 : 0));
  RMQ_ASSERT(std::ranges::includes(granted_, granted_whole_));
  if (!members_.IsMajority(granted_whole_) &&
      !std::ranges::includes(granted_, members_.Unanimous())) {
    return;
  }
  Ballot won = *std::move(ballot_);
  ballot_.reset();
  if (!won.pre) {
    RMQ_ASSERT(promises_.voted_for == self_);  // Its own vote was counted.
    leader_ = self_;
    CaughtUp();
    return;
  }
  BeginTerm(promises_, won.term);
  VoteFor(promises_, self_);
  won.pre = false;
  Open(std::move(won));
}

// DLEDGER-1.
Vote Election::OnBallot(const Ballot& ballot, LogEnd own, bool hears_leader) {
  RMQ_ASSERT(ballot.candidate != self_);
  bool granted = ballot.log >= own;
  if (ballot.pre) {
    granted = granted && ballot.term > promises_.term && !hears_leader;
  } else {
    OnTerm(ballot.term);
    const bool free = promises_.voted_for.empty() || promises_.voted_for == ballot.candidate;
    granted = granted && ballot.term == promises_.term && free;
    if (granted) VoteFor(promises_, ballot.candidate);
  }
  return {.term = promises_.term, .granted = granted, .whole = promises_.whole};
}

void Election::OnVote(const std::string& voter, const Ballot& ballot, const Vote& vote) {
  RMQ_ASSERT(voter != self_);
  RMQ_ASSERT(ballot.candidate == self_);
  OnTerm(vote.term);
  if (!vote.granted || ballot_ != ballot) return;
  granted_.insert(voter);
  if (vote.whole) granted_whole_.insert(voter);
  Count();
}

void Election::OnTerm(int64_t term) {
  if (term <= promises_.term) return;
  BeginTerm(promises_, term);
  leader_.clear();
  ballot_.reset();
}

void Election::OnLeader(int64_t term, const std::string& leader) {
  RMQ_ASSERT(leader != self_);  // Only a won election makes this member the leader.
  OnTerm(term);
  if (term < promises_.term) return;
  leader_ = leader;
  ballot_.reset();
  // A member that has lost its disk may have voted in this term.
  if (promises_.voted_for.empty()) VoteFor(promises_, leader);
}

void Election::Copies(const Members& members) {
  RMQ_ASSERT(!leads());  // A leader only appends to its log.
  if (!promises_.whole) promises_.shown_voters = members.Voters();
}

void Election::CaughtUp() {
  promises_.whole = true;
  promises_.shown_voters.clear();
}

}  // namespace rmq::raft
