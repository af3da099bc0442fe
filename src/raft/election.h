// Election is a member's term, vote and leader in every mode, and Raft's leader election for
// DLedger. A step function: no clock, no I/O.
//
// The caller decides when to campaign and delivers the messages. It must make hard_state() durable
// before it sends a vote request or a response. A campaign begins with a pre-vote, which changes no
// term. The vote of a member whose log is suspect counts only if all members grant theirs.
// Rules: spec/ha/dledger.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "raft/configuration.h"
#include "raft/log_end.h"
#include "raft/log_integrity.h"

namespace rmq::raft {

// The state that must survive a power cut.
struct HardState {
  int64_t term = 0;
  std::string voted_for;  // in `term`; empty if the member has not voted
  LogIntegrity integrity = LogIntegrity::Suspected();  // A new disk may replace a lost one.
  // The voters of the leader that this member last copied from. Only set while it is suspect.
  Ids leader_voters;
  auto operator<=>(const HardState&) const = default;
};

struct VoteRequest {
  std::string candidate;
  int64_t term = 0;  // In a pre-vote, the term that the candidate would begin.
  LogEnd log;
  bool pre_vote = false;
  auto operator<=>(const VoteRequest&) const = default;
};

struct VoteResponse {
  int64_t term = 0;  // the voter's
  bool granted = false;
  bool log_intact = false;
  int64_t written_term = 0;  // The term of the voter's last record. Only WitnessCampaign reads it.
  auto operator<=>(const VoteResponse&) const = default;
};

// The lowest term that a new leader may take if `reported` is the highest that it was told.
constexpr int64_t TermAbove(int64_t reported) {
  return reported + 1;
}

class Election {
 public:
  Election(std::string self, HardState hard_state)
      : self_(std::move(self)), hard_state_(std::move(hard_state)) {}

  const HardState& hard_state() const { return hard_state_; }
  int64_t term() const { return hard_state_.term; }
  const LogIntegrity& integrity() const { return hard_state_.integrity; }
  LogIntegrity& integrity() { return hard_state_.integrity; }
  // The leader of the current term. Empty if it is unknown or has stepped down.
  const std::string& leader() const { return leader_; }
  bool leads() const { return leader_ == self_; }
  // The request to send to the other members, if a campaign is running. After a successful pre-vote
  // it is the request for the real vote.
  const std::optional<VoteRequest>& vote_request() const { return vote_request_; }

  // Starts a pre-vote. `configuration` is the last one in this member's log. No request results if
  // this member may not become the leader.
  void Campaign(LogEnd own, Configuration configuration);
  // SITE-12: starts the pre-vote for the first `term` of a new generation, which is to have
  // `configuration`. All voters of that must agree. REQUIRES: this member is one of them.
  void TakeOver(LogEnd own, Configuration configuration, int64_t term);
  // For terms that witnesses or an operator grant: begins `term`, and votes for this member.
  // REQUIRES: `term` is later than the member's.
  void StandFor(int64_t term);
  // This member leads its term. After a loss its log is suspect until it accepts that loss.
  // REQUIRES: it has voted for itself in that term, and the verdict lets it lead.
  void TakeOffice(Verdict verdict);
  // Master/slave has no votes to count. A member that has given its term to `other` needs a new
  // term to lead. Appoint lets this member lead. It REQUIRES that the term was given to no other.
  void GiveTermTo(std::string other) { hard_state_.voted_for = std::move(other); }
  void Appoint();
  // `hears_leader`: the leader was heard from recently. Pre-votes are then rejected.
  VoteResponse OnVoteRequest(const VoteRequest& vote_request, LogEnd own, bool hears_leader);
  void OnVoteResponse(const std::string& voter, const VoteRequest& vote_request,
                      const VoteResponse& vote);
  // Called with the term of another member. A later term is adopted.
  void OnTerm(int64_t term);
  // Called when `leader` announces that it leads `term`.
  void OnLeader(int64_t term, const std::string& leader);
  // Called when the leader is lost. On the leader itself, this steps down.
  void ForgetLeader() { leader_.clear(); }
  // Called before the log is copied from a leader whose last configuration is `configuration`.
  void OnCopyStarted(const Configuration& configuration);
  // Called before the whole log is dropped, to be copied anew from that leader.
  void OnLogDropped();
  // Called when the log has everything that the leader had when the copy started.
  void OnCaughtUp();
  // Called when others have seen a later state of this member's store. A running campaign ends,
  // because it has counted this log as intact.
  void OnWentBack();

  auto operator<=>(const Election&) const = default;

 private:
  void StartRound(VoteRequest vote_request);
  void CountVotes();

  std::string self_;
  HardState hard_state_;
  std::string leader_;
  std::optional<VoteRequest> vote_request_;
  Configuration configuration_;  // of the running campaign
  Supporters supporters_;
  Ids copied_voters_;  // of the last OnCopyStarted
};

}  // namespace rmq::raft
