// How a member of a ModelCluster becomes the leader.
#include <algorithm>
#include <ranges>

#include "raft/generation.h"
#include "raft/model_cluster.h"

namespace rmq::raft {
namespace {

constexpr int64_t kMostLostEpochs = 1000;

}  // namespace

Configuration ModelCluster::VotersOf(const Ids& ids) {
  std::vector<Peer> peers;
  for (const std::string& id : ids) peers.push_back({.id = id});
  return Configuration::Initial(peers);
}

void ModelCluster::Campaign(Member& member) {
  if (shape_.mode == Mode::kMasterSlave) {
    if (!member.is_master) GiveTermAway(member.election);
    if (!member.is_master && Draw(8) != 0) return;
    const std::vector<Member*> met = MeetSome(member);
    if (OwnsTerm(member.election.hard_state()) || PromoteIfSafe(member, met))
      StartAsMaster(member, met);
    return;
  }
  if (shape_.mode == Mode::kController) {
    if (HomeOf(member).site != member.site) return;
    if (MayCampaign(member.election.term(), member.end())) CampaignAtWitnesses(member);
    return;
  }
  ++member.process;
  member.election.Campaign(member.end(), VotersOf(IdsOf(HomeOf(member).voter_bits)));
  if (const auto& request = member.election.vote_request()) RequestVotes(member, *request);
  if (member.election.leads()) TakeOffice(member);
}

WitnessCampaign::Candidate ModelCluster::CandidateOf(const Member& member) const {
  WitnessCampaign::Candidate candidate{.id = member.id,
                                       .term = TermAbove(member.election.term()),
                                       .log_intact = member.log_intact(),
                                       .log = member.end(),
                                       .written_term = member.EndOfRecords().term,
                                       .first_term = HomeOf(member).first_term};
  for (const std::string& id : member.roster | std::views::keys) candidate.known_copies.insert(id);
  return candidate;
}

void ModelCluster::CampaignAtWitnesses(Member& member) {
  ++member.process;
  member.tracker.reset();
  member.election.ForgetLeader();
  WitnessCampaign::Candidate candidate = CandidateOf(member);
  candidate.is_forced = shape_.forces && Draw(4) == 0;
  candidate.is_unclean = shape_.forces && Draw(2) == 0;
  member.campaign.emplace(std::move(candidate));
  BeginRound(member);
}

// --- votes of members ---

void ModelCluster::RequestVotes(Member& candidate, const VoteRequest& request) {
  for (Member& voter : members_) {
    if (&voter == &candidate || !Reaches(candidate, voter)) continue;
    Send([this, &candidate, &voter, request, process = candidate.process,
          seen = candidate.SightingOf(voter), id = voter.id] {
      if (voter.id == id) Hear(voter, seen);
      VoteResponse vote = voter.election.OnVoteRequest(request, voter.end(), false);
      vote.written_term = voter.EndOfRecords().term;
      if (candidate.process != process) return;
      SendTo(candidate,
             [this, &candidate, from = voter.id, request, vote, own = voter.SightingOf(candidate)] {
               Hear(candidate, own);
               OnVote(candidate, from, request, vote);
             });
    });
  }
}

void ModelCluster::OnVote(Member& candidate, const std::string& voter, const VoteRequest& request,
                          const VoteResponse& vote) {
  if (candidate.campaign.has_value()) {
    candidate.election.OnTerm(vote.term);
    candidate.campaign->OnMemberReply(voter, vote);
    JudgeRound(candidate);
    return;
  }
  if (candidate.election.vote_request() != request) return;
  candidate.election.OnVoteResponse(voter, request, vote);
  const std::optional<VoteRequest>& next = candidate.election.vote_request();
  if (next.has_value() && next != request) RequestVotes(candidate, *next);
  if (candidate.election.leads()) TakeOffice(candidate);
}

// --- witnesses ---

void ModelCluster::BeginRound(Member& candidate) {
  if (!candidate.campaign.has_value()) return;
  const WitnessCampaign::Round round = candidate.campaign->round();
  const bool is_survey = round == WitnessCampaign::Round::kSurvey;
  for (const std::string& witness : WitnessesOf(candidate)) {
    CallWitness(candidate, witness, candidate.campaign->witness_request(),
                [this, &candidate, witness](const WitnessReply& reply) {
                  if (!candidate.campaign.has_value()) return;
                  candidate.campaign->OnWitnessReply(witness, reply);
                  JudgeRound(candidate);
                });
  }
  if (round == WitnessCampaign::Round::kRecheck) return;
  RequestVotes(candidate, {.candidate = candidate.id,
                           .term = candidate.campaign->candidate().term,
                           .log = candidate.end(),
                           .pre_vote = is_survey});
}

void ModelCluster::JudgeRound(Member& candidate) {
  if (!candidate.campaign.has_value()) return;
  WitnessCampaign& campaign = *candidate.campaign;
  const auto [obstacle, mandate, is_below_floor, is_set_outdated] =
      campaign.Judge(WitnessesOf(candidate));
  if (is_below_floor && candidate.log_intact()) {
    WentBack(candidate);
    return;
  }
  const bool is_survey = campaign.round() == WitnessCampaign::Round::kSurvey;
  // In a survey, a new leader may write between the reply of a witness and that of a member.
  if (is_set_outdated && !is_survey) RaiseAlarm();
  if (obstacle != WitnessCampaign::Obstacle::kNone || !candidate.election.leader().empty() ||
      !campaign.IsCurrentIn(candidate.election.term())) {
    return;
  }
  ++candidate.process;
  if (is_survey) candidate.election.StandFor(mandate.term);
  if (campaign.round() != WitnessCampaign::Round::kRecheck) {
    campaign.NextRound();
    BeginRound(candidate);
    return;
  }
  candidate.campaign.reset();
  candidate.election.TakeOffice(mandate.verdict);
  candidate.tracker.emplace(candidate.id, mandate);
  const bool stays_alone = shape_.min_in_sync == 1 && Draw(2) == 0;
  candidate.tracker->Propose(stays_alone ? Ids{candidate.id} : mandate.in_sync);
  TakeOffice(candidate);
}

// --- master/slave ---

// Returns the members that answer. They and `member` compare their sightings.
std::vector<ModelCluster::Member*> ModelCluster::MeetSome(Member& member) {
  std::vector<Member*> met;
  for (Member& other : members_) {
    if (&other != &member && Draw(2) == 0) met.push_back(&other);
  }
  // A restore is visible only to a master that reaches another member.
  if (met.empty() && member.is_restored && shape_.restores != Restores::kAny) {
    met.push_back(&members_[&member == members_.data() ? 1 : 0]);
  }
  for (Member* other : met) {
    Hear(*other, member.SightingOf(*other));
    Hear(member, other->SightingOf(member));
  }
  return met;
}

// HA-23. The model's operator promotes only where ROLE-2 says that no better log is out of reach.
bool ModelCluster::PromoteIfSafe(Member& slave, const std::vector<Member*>& met) {
  Supporters supporters;
  supporters.Add(slave.id, slave.log_intact());
  std::vector<MemberReport> reports;
  for (const Member* other : met) {
    supporters.Add(other->id, other->log_intact());
    reports.push_back(other->Report());
  }
  const WriteQuorum any{.members = first_ids_, .count = shape_.copies};
  if (JudgeCandidate(any, supporters) == Verdict::kWait) return false;
  Promote(slave.election, registered_term_, reports);
  slave.election.integrity().ForgetEnd();
  // A master with a new disk could not tell this term from its own, so the operator demotes it.
  for (Member& other : members_) other.is_master = other.is_master && other.election.term() > 0;
  slave.is_master = true;
  designated_ = &slave;
  registered_term_ = slave.election.term();
  return true;
}

// HA-20, HA-24.
void ModelCluster::StartAsMaster(Member& master, const std::vector<Member*>& met) {
  Election& election = master.election;
  const bool has_new_disk = election.term() == 0;
  int64_t latest_term = 0;
  for (Member* other : met) {
    if (Fence(other->election, election.term())) other->is_master = false;
    const MemberReport report = other->Report();
    if (MustObey(report, has_new_disk) && Fence(election, report.term)) master.is_master = false;
    latest_term = std::max(latest_term, report.term);
  }
  if (!master.is_master) return;
  if (has_new_disk) {
    election.OnTerm(latest_term);
    master.adopted_term = latest_term;
  }
  if (!Recover(master, met)) return;
  const bool has_lost_epochs = election.integrity().suspect_until() > 0;
  election.Appoint();
  if (election.term() > master.end().term) election.integrity().Suspect();
  ++master.process;
  TakeOffice(master, has_lost_epochs ? kMostLostEpochs : 0);
}

// HA-21: copies the best log of a slave. Returns whether `master` may serve.
bool ModelCluster::Recover(Member& master, const std::vector<Member*>& met) {
  LogIntegrity& integrity = master.election.integrity();
  std::vector<MemberReport> reports;
  for (const Member* other : met) {
    reports.push_back(other->Report());
    if (reports.back().is_master || other->end() <= master.end()) continue;
    integrity.SuspectUntil(std::ssize(other->log));
    CopyEntries(*other, master, SIZE_MAX);
  }
  if (!integrity.suspect_until().has_value()) return true;
  if (met.empty()) return false;
  if (IsNewlyPromoted(master.election.term(), master.end().term, master.adopted_term)) return true;
  Ids slaves = first_ids_;
  slaves.erase(master.id);
  return JudgeSuspectMaster(slaves, shape_.copies, reports) != Verdict::kWait;
}

// --- every mode ---

// HA-26.
void ModelCluster::TakeOffice(Member& leader, int64_t skipped_numbers) {
  if (!leader.log_intact()) leader.election.integrity().AcceptLoss(std::ssize(leader.log));
  const bool is_after_loss = leader.has_unrecorded_loss();
  judge_.OnLeader(leader.election.term(), leader.id, is_after_loss);
  leader.knows_term = true;
  leader.has_written_loss = false;
  leader.committed = 0;
  leader.acknowledged.clear();
  BeginEpoch(leader, is_after_loss ? ModelEntry::Kind::kEpochAfterLoss : ModelEntry::Kind::kEpoch,
             skipped_numbers);
  judge_.OnFirstEpoch(leader.log);
}

}  // namespace rmq::raft
