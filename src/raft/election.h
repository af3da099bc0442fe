// Election is Raft's choice of a leader, as a step function: no clock, no I/O.
//
// Its driver decides when to campaign, carries ballots and votes, and makes promises() durable
// before a ballot or a vote leaves the machine. A campaign begins with a pre-vote, which changes no
// term. A member that may have forgotten what it had acknowledged is not `whole`: its vote counts
// only if all members agree. Rules: spec/ha/dledger.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "raft/members.h"

namespace rmq::raft {

// Declared in the order of comparison (Raft 5.4.1).
struct LogEnd {
  int64_t term = 0;
  int64_t epoch = 0;  // its number: a change of members begins one, and takes no bytes
  int64_t offset = 0;
  auto operator<=>(const LogEnd&) const = default;
};

// What a member must still know after a power cut.
struct Promises {
  int64_t term = 0;
  std::string voted_for;  // in `term`; empty: it has not voted
  bool whole = false;
  Ids shown_voters;  // while it is not whole: those of the leader that it has copied from
  auto operator<=>(const Promises&) const = default;
};

struct Ballot {
  std::string candidate;
  int64_t term = 0;  // of a pre-vote: the one that the candidate would begin
  LogEnd log;
  bool pre = false;
  auto operator<=>(const Ballot&) const = default;
};

struct Vote {
  int64_t term = 0;  // the voter's
  bool granted = false;
  bool whole = false;
  auto operator<=>(const Vote&) const = default;
};

class Election {
 public:
  Election(std::string self, Promises promises)
      : self_(std::move(self)), promises_(std::move(promises)) {}

  const Promises& promises() const { return promises_; }
  int64_t term() const { return promises_.term; }
  // Of this term; empty: not known, or it has resigned.
  const std::string& leader() const { return leader_; }
  bool leads() const { return leader_ == self_; }
  // What the other members are to vote on. A pre-vote that is won is replaced by the vote.
  const std::optional<Ballot>& ballot() const { return ballot_; }

  // `members` are the last ones of the own log. There is no ballot if this member can't lead them.
  void Campaign(LogEnd own, Members members);
  // `hears_leader`: the leader was alive a moment ago; pre-votes are refused then.
  Vote OnBallot(const Ballot& ballot, LogEnd own, bool hears_leader);
  void OnVote(const std::string& voter, const Ballot& ballot, const Vote& vote);
  // Another member is in `term`.
  void OnTerm(int64_t term);
  // `leader` says that it leads `term`.
  void OnLeader(int64_t term, const std::string& leader);
  // The leader is gone; for the leader itself, it resigns.
  void ForgetLeader() { leader_.clear(); }
  // The log is about to be copied from a leader whose last members are these.
  void Copies(const Members& members);
  // The log has all that the leader had when it was first asked.
  void CaughtUp();

  auto operator<=>(const Election&) const = default;

 private:
  void Open(Ballot ballot);
  void Count();

  std::string self_;
  Promises promises_;
  std::string leader_;
  std::optional<Ballot> ballot_;
  Members members_;  // of `ballot_`
  Ids granted_;
  Ids granted_whole_;
};

}  // namespace rmq::raft
