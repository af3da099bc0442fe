#include "raft/witness_campaign.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/sim_assert.h"

namespace rmq::raft {
namespace {

bool Lists(const Incarnations& incarnations, const std::string& witness, int64_t incarnation) {
  const auto listed = incarnations.find(witness);
  return listed != incarnations.end() && listed->second == incarnation;
}

}  // namespace

WitnessCampaign::WitnessCampaign(Candidate candidate)
    : candidate_(std::move(candidate)), written_term_(candidate_.written_term) {
  supporters_.Add(candidate_.id, candidate_.log_intact);
}

WitnessRequest WitnessCampaign::witness_request() const {
  if (round_ != Round::kVote) return {};
  return {.type = WitnessRequest::Type::kVote, .candidate = candidate_.id, .term = candidate_.term};
}

// CONTROLLER-4: a vote counts only if its witness still has it after a majority has voted. A
// witness that has lost its disk in between may grant the term again.
void WitnessCampaign::OnWitnessReply(const std::string& witness, const WitnessReply& reply) {
  const WitnessRecord& record = reply.record;
  if (round_ == Round::kSurvey) {
    if (record.term >= candidate_.term) return;
    surveyed_[witness] = reply.incarnation;
  } else if (record.term != candidate_.term || record.voted_for != candidate_.id) {
    return;
  }
  if (round_ == Round::kVote) voted_[witness] = reply.incarnation;
  if (round_ == Round::kRecheck && !Lists(voted_, witness, reply.incarnation)) return;
  agreed_[witness] = reply;
}

void WitnessCampaign::OnMemberReply(const std::string& member, const VoteResponse& vote) {
  RMQ_ASSERT(member != candidate_.id);
  RMQ_ASSERT(round_ != Round::kRecheck);
  written_term_ = std::max(written_term_, vote.written_term);
  if (vote.granted) supporters_.Add(member, vote.log_intact);
}

void WitnessCampaign::NextRound() {
  RMQ_ASSERT(round_ != Round::kRecheck);
  agreed_.clear();
  round_ = round_ == Round::kSurvey ? Round::kVote : Round::kRecheck;
  if (round_ == Round::kRecheck) return;
  supporters_ = {};
  supporters_.Add(candidate_.id, candidate_.log_intact);
}

// CONTROLLER-3, CONTROLLER-11.
WitnessCampaign::Judgement WitnessCampaign::Judge(const Ids& witnesses) const {
  size_t knowing = 0;
  size_t surveyed = 0;
  for (const auto& [witness, reply] : agreed_) {
    RMQ_ASSERT(witnesses.contains(witness));
    const std::optional<InSyncSet>& stored = reply.record.in_sync;
    if (stored.has_value() && stored->term >= candidate_.first_term) ++knowing;
    if (Lists(surveyed_, witness, reply.incarnation)) ++surveyed;
  }
  Judgement judgement{.obstacle = Obstacle::kWitnesses};
  const InSyncSet last = LastSet();
  const bool majority_knows = knowing > witnesses.size() / 2 && !candidate_.is_takeover;
  // A leader writes no record before a majority has stored a set of its term.
  const bool is_set_outdated = majority_knows && written_term_ > last.term;
  if (majority_knows && !is_set_outdated) {
    judgement = JudgeByLastSet(last);
  } else if (candidate_.is_takeover && surveyed > witnesses.size() / 2) {
    judgement = JudgeByAllCopies();
    judgement.mandate.verdict = Verdict::kLeadAfterLoss;
  } else if (surveyed > 0 && surveyed == witnesses.size()) {
    judgement = JudgeByAllCopies();
  }
  const bool may_be_overruled =
      judgement.obstacle == Obstacle::kKnownCopies ||
      judgement.obstacle == Obstacle::kIntactMembers ||
      (judgement.obstacle == Obstacle::kNotInSync && candidate_.is_unclean);
  if (candidate_.is_forced && may_be_overruled) {
    judgement.obstacle = Obstacle::kNone;
    judgement.mandate.in_sync = {candidate_.id};
    judgement.mandate.verdict = Verdict::kLeadAfterLoss;
  }
  judgement.is_set_outdated = is_set_outdated;
  judgement.mandate.term = candidate_.term;
  // CONTROLLER-8: a leader is in its own set.
  RMQ_SIM_ASSERT(judgement.obstacle != Obstacle::kNone ||
                 judgement.mandate.in_sync.contains(candidate_.id));
  RMQ_SIM_ASSERT(judgement.obstacle != Obstacle::kNone ||
                 judgement.mandate.verdict != Verdict::kWait);
  return judgement;
}

InSyncSet WitnessCampaign::LastSet() const {
  InSyncSet last;
  for (const auto& [witness, reply] : agreed_) {
    const std::optional<InSyncSet>& stored = reply.record.in_sync;
    if (!stored.has_value() || last.IsLaterThan(*stored)) continue;
    if (stored->IsLaterThan(last) || stored->floor > last.floor) last = *stored;
  }
  return last;
}

// CONTROLLER-8.
WitnessCampaign::Judgement WitnessCampaign::JudgeByLastSet(const InSyncSet& last) const {
  Judgement judgement{.mandate = {.in_sync = last.members, .floor = last.floor}};
  if (!last.members.contains(candidate_.id)) {
    judgement.obstacle = Obstacle::kNotInSync;
    return judgement;
  }
  // No supporter has a better log than the candidate, so all of them are below the floor then.
  judgement.is_below_floor = candidate_.log < last.floor;
  Supporters supporters = supporters_;
  if (judgement.is_below_floor) supporters.intact.clear();
  const Verdict verdict = JudgeCandidate(WriteQuorum::AllOf(last.members), supporters);
  if (verdict == Verdict::kWait) judgement.obstacle = Obstacle::kIntactMembers;
  judgement.mandate.verdict = verdict;
  return judgement;
}

// Any one copy may have been the whole set.
WitnessCampaign::Judgement WitnessCampaign::JudgeByAllCopies() const {
  WriteQuorum any{.members = candidate_.known_copies, .count = 1};
  any.members.insert(candidate_.id);
  const Verdict verdict = JudgeCandidate(any, supporters_);
  const bool waits = verdict == Verdict::kWait || supporters_.all.size() < candidate_.least_copies;
  return {.obstacle = waits ? Obstacle::kKnownCopies : Obstacle::kNone,
          .mandate = {.in_sync = {candidate_.id}, .verdict = verdict, .admitted = surveyed_}};
}

}  // namespace rmq::raft
