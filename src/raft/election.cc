#include "raft/election.h"

#include <algorithm>

namespace rmq::raft {

// DLEDGER-12: a log that is half copied may end with members of long ago.
void Election::Campaign(LogEnd own, Members members) {
  leader_.clear();
  ballot_.reset();
  if (!members.Votes(self_)) return;
  if (!promises_.shown_voters.empty() && promises_.shown_voters != members.Voters()) return;
  members_ = std::move(members);
  Open({.candidate = self_, .term = promises_.term + 1, .log = own, .pre = true});
}

void Election::Open(Ballot ballot) {
  ballot_ = std::move(ballot);
  granted_ = {self_};
  granted_whole_ = promises_.whole ? granted_ : Ids();
  Count();
}

// DLEDGER-2, DLEDGER-3.
void Election::Count() {
  if (!members_.IsMajority(granted_whole_) &&
      !std::ranges::includes(granted_, members_.Unanimous())) {
    return;
  }
  Ballot won = *std::move(ballot_);
  ballot_.reset();
  if (!won.pre) {
    leader_ = self_;
    CaughtUp();
    return;
  }
  promises_.term = won.term;
  promises_.voted_for = self_;
  won.pre = false;
  Open(std::move(won));
}

// DLEDGER-1.
Vote Election::OnBallot(const Ballot& ballot, LogEnd own, bool hears_leader) {
  bool granted = ballot.log >= own;
  if (ballot.pre) {
    granted = granted && ballot.term > promises_.term && !hears_leader;
  } else {
    OnTerm(ballot.term);
    const bool free = promises_.voted_for.empty() || promises_.voted_for == ballot.candidate;
    granted = granted && ballot.term == promises_.term && free;
    if (granted) promises_.voted_for = ballot.candidate;
  }
  return {.term = promises_.term, .granted = granted, .whole = promises_.whole};
}

void Election::OnVote(const std::string& voter, const Ballot& ballot, const Vote& vote) {
  OnTerm(vote.term);
  if (!vote.granted || ballot_ != ballot) return;
  granted_.insert(voter);
  if (vote.whole) granted_whole_.insert(voter);
  Count();
}

void Election::OnTerm(int64_t term) {
  if (term <= promises_.term) return;
  promises_.term = term;
  promises_.voted_for.clear();
  leader_.clear();
  ballot_.reset();
}

void Election::OnLeader(int64_t term, const std::string& leader) {
  OnTerm(term);
  if (term < promises_.term) return;
  leader_ = leader;
  ballot_.reset();
  // A member that has lost its disk may have voted in this term.
  if (promises_.voted_for.empty()) promises_.voted_for = leader;
}

void Election::Copies(const Members& members) {
  if (!promises_.whole) promises_.shown_voters = members.Voters();
}

void Election::CaughtUp() {
  promises_.whole = true;
  promises_.shown_voters.clear();
}

}  // namespace rmq::raft
