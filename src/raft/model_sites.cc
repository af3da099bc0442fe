// The two sites of a ModelCluster: takeovers, and the planned switch of controller mode.
#include <algorithm>
#include <ranges>

#include "raft/generation.h"
#include "raft/model_cluster.h"

namespace rmq::raft {

ModelHome ModelCluster::HomeOf(const Member& member) const {
  return member.log.empty() ? first_home_ : member.log.back().home;
}

Ids ModelCluster::WitnessesOf(const Member& member) const {
  Ids ids;
  for (const auto& [name, witness] : witnesses_) {
    if (witness.site == member.site) ids.insert(name);
  }
  return ids;
}

Ids ModelCluster::IdsOf(uint8_t member_bits) const {
  Ids ids;
  for (size_t i = 0; i < members_.size(); ++i) {
    if ((member_bits & (1U << i)) != 0) ids.insert(members_[i].id);
  }
  return ids;
}

bool ModelCluster::Reaches(const Member& from, const Member& to) const {
  return !from.is_cut_off && !to.is_cut_off && (from.site == to.site || !are_sites_apart_);
}

// The operator of the model is careless. Takeovers come at any time, at either site, at any member,
// and with any of the site's members.
void ModelCluster::OperateSites(Member& member) {
  const size_t kind = Draw(8);
  if (kind < 2) {
    are_sites_apart_ = Draw(4) == 0;
  } else if (kind < 4 && shape_.takes_over) {
    TakeOver(member);
  } else {
    for (Member& leader : members_) {
      if (leader.election.leads()) BeginSwitch(leader);
    }
  }
}

// SITE-12.
void ModelCluster::TakeOver(Member& founder) {
  founder.founded = {.site = founder.site};
  for (size_t i = 0; i < members_.size(); ++i) {
    if (&members_[i] == &founder || (members_[i].site == founder.site && Draw(3) != 0)) {
      founder.founded.voter_bits |= static_cast<uint8_t>(1U << i);
    }
  }
  const Ids voters = IdsOf(founder.founded.voter_bits);
  const int64_t term = TermOfTakeover(founder.election.term(), founder.id, first_ids_);
  ++founder.process;
  founder.tracker.reset();
  founder.election.ForgetLeader();
  if (shape_.mode == Mode::kDLedger) {
    founder.election.TakeOver(founder.end(), VotersOf(voters), term);
    if (const auto& request = founder.election.vote_request()) RequestVotes(founder, *request);
    if (founder.election.leads()) TakeOffice(founder);
    return;
  }
  WitnessCampaign::Candidate candidate = CandidateOf(founder);
  candidate.term = term;
  candidate.known_copies = voters;
  candidate.is_takeover = true;
  founder.campaign.emplace(std::move(candidate));
  BeginRound(founder);
}

// SITE-21: from this epoch on, the in-sync sets of this term count no more.
void ModelCluster::BeginSwitch(Member& leader) {
  if (!leader.tracker.has_value() || leader.tracker->is_changing()) return;
  if (HomeOf(leader).first_term > leader.election.term()) return;
  leader.tracker->Propose(leader.tracker->newest());
  BeginEpoch(leader, ModelEntry::Kind::kEpoch);
  leader.log.back().home.first_term = leader.election.term() + 1;
}

// SITE-22. The order to campaign is a message, so it may come late, twice or never.
void ModelCluster::HandOverToOtherSite(Member& leader, Member& successor) {
  const int64_t term = leader.election.term();
  if (!leader.tracker.has_value() || leader.tracker->is_changing()) return;
  if (HomeOf(leader).first_term <= term || successor.site == leader.site) return;
  const bool all_know = std::ranges::all_of(leader.tracker->Required(), [&](const std::string& id) {
    return id == leader.id || leader.acknowledged[id] == leader.log.size();
  });
  if (!all_know) return;
  leader.election.ForgetLeader();
  SendTo(successor, [this, &successor, term] {
    if (successor.election.term() != term || HomeOf(successor).first_term <= term) return;
    CampaignAtWitnesses(successor);
  });
}

// The home in the first epoch of a leader.
ModelHome ModelCluster::HomeOfTerm(const Member& leader) const {
  const int64_t term = leader.election.term();
  const bool is_founder = GenerationOf(term) > GenerationOf(leader.end().term);
  ModelHome home = is_founder ? leader.founded : HomeOf(leader);
  if (is_founder || home.site != leader.site) home.first_term = term;
  home.site = leader.site;
  return home;
}

}  // namespace rmq::raft
