#include "raft/witness_campaign.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace rmq::raft {
namespace {

bool Lists(const Incarnations& incarnations, const std::string& witness, int64_t incarnation) {
  const auto listed = incarnations.find(witness);
  return listed != incarnations.end() && listed->second == incarnation;
}

}  // namespace

WitnessCampaign::WitnessCampaign(Candidate candidate) : candidate_(std::move(candidate)) {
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
    if (reply.record.in_sync.has_value()) ++knowing;
    if (Lists(surveyed_, witness, reply.incarnation)) ++surveyed;
  }
  Judgement judgement{.obstacle = Obstacle::kWitnesses};
  if (knowing > witnesses.size() / 2) {
    judgement = JudgeByLastSet();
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
    judgement.mandate.after_loss = true;
  }
  judgement.mandate.term = candidate_.term;
  return judgement;
}

// CONTROLLER-8.
WitnessCampaign::Judgement WitnessCampaign::JudgeByLastSet() const {
  InSyncSet last;
  for (const auto& [witness, reply] : agreed_) {
    const std::optional<InSyncSet>& stored = reply.record.in_sync;
    if (stored.has_value() && stored->IsLaterThan(last)) last = *stored;
  }
  Judgement judgement{.mandate = {.in_sync = last.members}};
  if (!last.members.contains(candidate_.id)) {
    judgement.obstacle = Obstacle::kNotInSync;
    return judgement;
  }
  const Verdict verdict = JudgeCandidate(WriteQuorum::AllOf(last.members), supporters_);
  if (verdict == Verdict::kWait) judgement.obstacle = Obstacle::kIntactMembers;
  judgement.mandate.after_loss = verdict == Verdict::kLeadAfterLoss;
  return judgement;
}

// Any one copy may have been the whole set.
WitnessCampaign::Judgement WitnessCampaign::JudgeByAllCopies() const {
  WriteQuorum any{.members = candidate_.known_copies, .count = 1};
  any.members.insert(candidate_.id);
  const Verdict verdict = JudgeCandidate(any, supporters_);
  const bool waits = verdict == Verdict::kWait || supporters_.all.size() < candidate_.least_copies;
  return {.obstacle = waits ? Obstacle::kKnownCopies : Obstacle::kNone,
          .mandate = {.in_sync = {candidate_.id},
                      .after_loss = verdict != Verdict::kLead,
                      .admitted = surveyed_}};
}

}  // namespace rmq::raft
