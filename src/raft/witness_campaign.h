// WitnessCampaign is one attempt of a member to become the leader in controller mode.
//
//   round      the witnesses are asked       the members are asked
//   kSurvey    for their records             for a pre-vote
//   kVote      for the term                  for their vote
//   kRecheck   for their records again       nothing
//
// The caller sends each round's requests, passes the replies in, and calls NextRound as soon as
// Judge gives a mandate. It makes its own term and vote durable before the round kVote. The mandate
// of the last round is the election. No clock, no I/O. Rules: spec/ha/controller.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "raft/election.h"
#include "raft/witness.h"

namespace rmq::raft {

// By witness.
using Incarnations = std::map<std::string, int64_t>;

// What a won campaign gives its leader.
struct Mandate {
  int64_t term = 0;
  Ids in_sync;   // The inherited set. Each intact member of it has every commit.
  LogEnd floor;  // of that set
  Verdict verdict = Verdict::kLead;
  Incarnations admitted;  // the empty witnesses that may store this leader's sets
};

class WitnessCampaign {
 public:
  enum class Round : uint8_t { kSurvey, kVote, kRecheck };
  enum class Obstacle : uint8_t {
    kNone,
    kWitnesses,      // No majority of witnesses that know the group has agreed, nor have all.
    kKnownCopies,    // The witnesses have lost or never had the set, and a copy has not agreed.
    kNotInSync,      // The candidate is not in the set.
    kIntactMembers,  // The candidate's log is not intact, and the set has not made up for that.
  };
  struct Candidate {
    std::string id;
    int64_t term = 0;  // the term that it wants
    bool log_intact = false;
    LogEnd log;
    int64_t written_term = 0;  // The term of its last record.
    Ids known_copies;          // all members that it knows of
    // So many members, itself included, have a log. It need not know their ids.
    size_t least_copies = 0;
    bool is_forced = false;   // An operator accepts a loss.
    bool is_unclean = false;  // A forced candidate need not be in the set.
    // SITE-21: the sets of earlier terms do not count, because the group's home has moved since.
    int64_t first_term = 0;
    // SITE-12: it begins a generation. It needs a majority of the witnesses and `known_copies`.
    bool is_takeover = false;
  };

  explicit WitnessCampaign(Candidate candidate);

  [[nodiscard]] Round round() const { return round_; }
  [[nodiscard]] const Candidate& candidate() const { return candidate_; }
  // False if the candidate, which is in `term` now, has heard of a term that ends this campaign.
  [[nodiscard]] bool IsCurrentIn(int64_t term) const {
    return round_ == Round::kSurvey ? term < candidate_.term : term == candidate_.term;
  }
  [[nodiscard]] WitnessRequest witness_request() const;
  // Replies to the requests of earlier rounds must not be passed in.
  void OnWitnessReply(const std::string& witness, const WitnessReply& reply);
  void OnMemberReply(const std::string& member, const VoteResponse& vote);

  struct Judgement {
    Obstacle obstacle = Obstacle::kNone;
    Mandate mandate;  // With an obstacle it has only the set, if that is known.
    // The candidate's log is shorter than the witnesses know it to have been (CONTROLLER-16).
    bool is_below_floor = false;
    // A log has records of a later term than the witnesses' set, which is then ignored
    // (CONTROLLER-17).
    bool is_set_outdated = false;
  };
  // What the replies of this round allow. `witnesses` are all that the group has.
  [[nodiscard]] Judgement Judge(const Ids& witnesses) const;
  // REQUIRES: the round is not the last one.
  void NextRound();

  [[nodiscard]] const Supporters& supporters() const { return supporters_; }

 private:
  [[nodiscard]] InSyncSet LastSet() const;
  [[nodiscard]] Judgement JudgeByLastSet(const InSyncSet& last) const;
  [[nodiscard]] Judgement JudgeByAllCopies() const;

  Candidate candidate_;
  Round round_ = Round::kSurvey;
  std::map<std::string, WitnessReply> agreed_;  // in this round
  Incarnations surveyed_;
  Incarnations voted_;
  Supporters supporters_;
  int64_t written_term_;  // The latest of the candidate and of all members that have replied.
};

}  // namespace rmq::raft
