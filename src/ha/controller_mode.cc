#include "ha/controller_mode.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "ha/sites.h"
#include "runtime/gate.h"
#include "runtime/log_event.h"

namespace rmq::ha {
namespace {

using Obstacle = raft::WitnessCampaign::Obstacle;
using Round = raft::WitnessCampaign::Round;

// CONTROLLER-11: by then the controllers have heard each member that runs.
constexpr seconds kTimeToBeHeard{1};
// SITE-22. With the last wait and the campaign, it is less than the 8 s of a transfer.
constexpr seconds kSuccessorWaits{5};
// CONTROLLER-13: a member that can lead without a loss has done so by then.
constexpr seconds kTimeBeforeUncleanElection{5};
// CONTROLLER-14: a member with a better log has won by then, if it can.
constexpr seconds kTimeForBetterLog{4};
constexpr size_t kMostAssignedIds = 256;

bool HasStoreId(const RosterEntry& entry) {
  return !entry.store_id.empty();
}

}  // namespace

void JoinControllerMode(Node& node) {
  ReplicaState& state = node.state;
  if (state.store_id.empty()) {
    const uint64_t drawn = node.runtime.random().Draw(
        "ha: store id", StableHash(node.identity.place.address), 1ULL << 60);
    state.store_id = fmt::format("{:015x}", drawn);
    // No set has the new id yet, so this only says whether its first election records a loss.
    if (!node.log.has_messages()) node.integrity.Suspect();
  }
  node.integrity.ForgetEnd();
  state.has_left_dledger = LastConfiguration(state.epochs) != nullptr;
  node.identity.member = state.store_id;
  node.identity.broker_id = state.broker_id;
}

ControllerMode::ControllerMode(Node& node, ElectionState& election)
    : ElectedMode(node, election),
      commit_rule_([this] { return keeper().least_members(); }),
      controllers_(node, election) {
  node.replicas.Use(commit_rule_);
}

void ControllerMode::Introduce(RosterEntry& own) const {
  own.store_id = node().identity.member;
  own.is_learner = node().options.async_learner;
  if (!own.site.empty()) own.ha_address = node().identity.ha_address;
}

bool ControllerMode::IsLearner(const RosterEntry& member) const {
  const std::string home = LastHome(node()).site;
  return home.empty() ? member.is_learner : member.site != home;
}

Roster ControllerMode::ExpectedReplicas() const {
  Roster expected = node().state.roster;
  std::erase_if(expected, [&](const RosterEntry& entry) {
    return entry.store_id == node().identity.member ||
           entry.address == node().identity.place.address;
  });
  return expected;
}

std::optional<std::string> ControllerMode::HandicapOf(const RosterEntry& member) const {
  if (IsFar(node(), member)) return std::nullopt;  // It has the controllers of its own site.
  const Tick now = node().runtime.clock().Now();
  if (!controllers_.MajorityAnswers(now) || controllers_.MajorityHears(member.store_id, now)) {
    return std::nullopt;
  }
  return "no majority of the controllers hears it";
}

void ControllerMode::AddToStatus(wire::HaRuntimeInfo& info) const {
  info.controllers = controllers_.Status(node().runtime.clock().Now());
  if (!node().leads) return;
  if (keeper().tracker().is_changing()) {
    info.pending_change = "the controllers have not stored the new in-sync set yet";
  }
  if (IsSwitching()) info.pending_change = "the replica group is being switched to another site";
}

void ControllerMode::AddFacts(Facts& facts) const {
  facts["brokerControllerId"] = fmt::to_string(node().identity.broker_id);
  facts["masterEpoch"] = fmt::to_string(node().state.term);
  if (!node().leads) return;
  std::set<int64_t> ids;
  for (const RosterEntry& entry : node().state.roster) {
    if (keeper().tracker().confirmed().contains(entry.store_id)) ids.insert(entry.broker_id);
  }
  facts["syncStateSet"] = fmt::to_string(fmt::join(ids, ","));
}

// --- sites ---

// SITE-21: the election at the other site needs all members, and all controllers of its candidate.
std::string ControllerMode::ObstacleToSwitch(const std::string& /*site*/) const {
  if (const std::string failures = controllers_.DescribeFailures(); !failures.empty()) {
    return "a switch needs all controllers. Start " + failures;
  }
  if (!node().leads) return {};
  if (HomeOf(node()).empty()) {
    return "members of several sites may lead. Move the master with mqadmin electMaster";
  }
  for (const RosterEntry& member : ExpectedReplicas()) {
    if (node().Follows(member)) continue;
    return fmt::format("a switch needs all members, and {} does not follow the master. {}",
                       member.Describe(), AdviceForMissingReplica());
  }
  return {};
}

void ControllerMode::BeginSwitch(const std::string& site) {
  RMQ_ASSERT(keeper_.has_value());
  keeper_->home().Order(site);
}

Result<void> ControllerMode::TakeOver(Context& ctx, int64_t term, const raft::Ids& members) {
  raft::WitnessCampaign::Candidate candidate = MakeCandidate(ctx.Now());
  candidate.term = term;
  candidate.known_copies = members;
  candidate.least_copies = 0;
  candidate.is_forced = false;
  candidate.is_takeover = true;
  return RunCampaign(ctx, candidate, /*is_transfer=*/true);
}

// SITE-5: the controllers of this site do not hear a master at another one, but the NameServers do.
bool ControllerMode::FindLeaderAtOtherSite(Context& ctx) {
  if (node().options.zone.empty()) return false;
  Context stoppable = ctx.WithCancellation(election().role_scope());
  for (const Member& member : node().host.FindMembers(stoppable)) {
    if (member.broker_id != 0 || member.java) continue;
    const Result<Reply> reply = node().CallOnce(
        stoppable, member.ha_address, node().MakeRequest(RequestType::kDescribe), kLeaderTimeout);
    if (!reply.has_value() || !reply->master || reply->term > kMaxTerm) continue;
    const std::string leader = reply->sender.value_or(Sender()).member.store_id;
    if (leader.empty() || leader == node().identity.member) continue;
    RMQ_REACHED("ha: a member finds its leader through the NameServers");
    HearLeader(reply->term, leader, member.ha_address);
  }
  return election().role_scope().cancelled();
}

// --- elections ---

ElectedMode::Eagerness ControllerMode::eagerness() const {
  const std::string designated = controllers_.Designated(node().runtime.clock().Now());
  if (designated.empty()) return Eagerness::kUsual;
  return designated == node().identity.member ? Eagerness::kFirst : Eagerness::kLast;
}

raft::WitnessCampaign::Candidate ControllerMode::MakeCandidate(Tick now) const {
  const ReplicaState& state = node().state;
  raft::WitnessCampaign::Candidate candidate{
      .id = node().identity.member,
      .term = raft::TermAbove(election()->term()),
      .log_intact = !node().integrity.is_suspect(),
      .log = election().OwnLogEnd(),
      .written_term = EndOfRecords(state.epochs, node().log.written().value).term,
      .known_copies = controllers_.AliveMembers(now),
      .first_term = LastHome(node()).first_term};
  for (const RosterEntry& entry : state.roster) {
    if (HasStoreId(entry)) candidate.known_copies.insert(entry.store_id);
  }
  // CONTROLLER-24: the members of another mode are known by their number alone.
  if (!state.epochs.empty() && std::ranges::none_of(state.roster, HasStoreId)) {
    candidate.least_copies = std::max<size_t>(state.roster.size(), 2);
  }
  candidate.is_unclean = controllers_.MajorityAllowsUnclean(now);
  const bool has_waited = now - best_unclean_since_.value_or(now) >= kTimeBeforeUncleanElection;
  candidate.is_forced =
      (candidate.is_unclean && has_waited) || controllers_.Designated(now) == candidate.id;
  return candidate;
}

Result<void> ControllerMode::Campaign(Context& ctx, bool is_transfer) {
  // SITE-22: a leader that has given up its sets hands over to a learner.
  const auto moves_home = [&] {
    return is_transfer && LastHome(node()).first_term > election()->term();
  };
  // The learner gets only this campaign, which it would give up if its controllers had not yet
  // responded for long enough.
  for (const Tick end = ctx.Now() + kSuccessorWaits; moves_home() && ctx.Now() < end;) {
    const nanoseconds wait = kTimeToBeHeard - controllers_.AllHaveAnsweredFor(ctx.Now());
    if (wait <= nanoseconds(0)) break;
    Context stoppable = ctx.WithCancellation(election().role_scope());
    if (!stoppable.SleepFor(wait).has_value()) return {};
  }
  Result<void> may_lead = CheckGeneration();
  if (IsLearner(node().OwnEntry()) && !moves_home() && may_lead.has_value()) {
    may_lead =
        Fail(ErrorCode::kUnavailable,
             fmt::format("this member is {}; waiting for a leader{}",
                         LastHome(node()).site.empty() ? "an asyncLearner" : "not at the home",
                         AdviceForLostHome()));
  }
  if ((!may_lead.has_value() || node().state.epochs.empty()) && FindLeaderAtOtherSite(ctx)) {
    return {};
  }
  RMQ_TRY(may_lead);
  return RunCampaign(ctx, MakeCandidate(ctx.Now()), is_transfer);
}

Result<void> ControllerMode::RunCampaign(Context& ctx,
                                         const raft::WitnessCampaign::Candidate& candidate,
                                         bool is_transfer) {
  const std::optional<Tick> unclean_since = std::exchange(best_unclean_since_, std::nullopt);
  const std::optional<Tick> refused_since = std::exchange(refused_since_, std::nullopt);
  raft::WitnessCampaign campaign(candidate);
  for (;; campaign.NextRound()) {
    Judgement judgement = RunRound(ctx, campaign, is_transfer);
    needs_all_copies_ = judgement.obstacle == Obstacle::kKnownCopies ||
                        (needs_all_copies_ && campaign.round() != Round::kRecheck);
    const bool is_survey = campaign.round() == Round::kSurvey;
    if (election().stop().cancelled() || !election()->leader().empty() ||
        !campaign.IsCurrentIn(election()->term())) {
      return {};
    }
    ReportWhatWentBack(judgement);
    // The campaign has counted this log as intact.
    if (candidate.log_intact && node().integrity.is_suspect()) return node().Save(ctx);
    if (judgement.obstacle == Obstacle::kNone && !judgement.mandate.admitted.empty() &&
        !candidate.is_takeover && controllers_.AllHaveAnsweredFor(ctx.Now()) < kTimeToBeHeard) {
      return {};
    }
    if (judgement.obstacle != Obstacle::kNone) {
      if (judgement.obstacle != Obstacle::kWitnesses && !is_refused_by_member_) {
        best_unclean_since_ = unclean_since.value_or(ctx.Now());
      }
      return Fail(ErrorCode::kUnavailable, WhyNoLeader(judgement, campaign.supporters()));
    }
    if (campaign.round() == Round::kRecheck) {
      RMQ_SOMETIMES("ha: all witnesses and copies elect a leader",
                    !judgement.mandate.admitted.empty());
      mandate_ = std::move(judgement.mandate);
      // All logs are suspect at a group's first election, and none has lost anything.
      const raft::Verdict verdict =
          node().state.epochs.empty() ? raft::Verdict::kLead : mandate_.verdict;
      election().Change([&](raft::Election& own) { own.TakeOffice(verdict); });
      return {};
    }
    if (!is_survey) continue;
    // CONTROLLER-14.
    if (is_refused_by_member_ && !candidate.is_forced && !candidate.is_takeover &&
        ctx.Now() - refused_since.value_or(ctx.Now()) < kTimeForBetterLog) {
      refused_since_ = refused_since.value_or(ctx.Now());
      return Fail(ErrorCode::kUnavailable, WhyNoLeader(judgement, campaign.supporters()));
    }
    election().Change([&](raft::Election& own) { own.StandFor(candidate.term); });
    RMQ_TRY(node().Save(ctx));
  }
}

// CONTROLLER-16, CONTROLLER-17.
void ControllerMode::ReportWhatWentBack(const Judgement& judgement) {
  if (judgement.is_below_floor && !node().integrity.is_suspect()) {
    node().WentBack("the controllers know that its log has been longer");
  }
  const std::string text =
      "the controllers' record of this replica group is older than the logs of its members, as "
      "after a restore or a time in another mode. It is ignored, so the next election needs all "
      "controllers and all members";
  if (!judgement.is_set_outdated || !node().IsNewWarning(text)) return;
  RMQ_REACHED("ha: the controllers have gone back in time");
  RMQ_LOG_EVENT(node().runtime.log(), kWarn, "ha", "ha.controllers-went-back", "{}", text);
}

// A member at another site is asked only if its vote is needed, because a round waits for each
// reply. So a site that is away does not delay an ordinary failover.
bool ControllerMode::IsAskedForVote(const std::string& member,
                                    const raft::WitnessCampaign::Candidate& candidate) const {
  if (candidate.is_takeover) return candidate.known_copies.contains(member);
  if (controllers_.AliveMembers(node().runtime.clock().Now()).contains(member)) return true;
  return !controllers_.members().contains(member) &&
         (needs_all_copies_ || candidate.first_term > candidate.log.term);
}

// Returns when the round gives a mandate, or when all have replied or timed out.
ControllerMode::Judgement ControllerMode::RunRound(Context& ctx, raft::WitnessCampaign& campaign,
                                                   bool is_transfer) {
  const bool is_survey = campaign.round() == Round::kSurvey;
  leader_is_heard_ = is_refused_by_member_ = false;
  runtime::Cancellation decided;
  Context stoppable = ctx.WithCancellation(election().stop());
  Context open = stoppable.WithCancellation(decided);
  int open_votes = 0;
  const auto judge = [&] {
    // A survey hears each member: it may have a better log. Any member may spare a loss.
    if (is_survey && open_votes > 0) return;
    const Judgement now = campaign.Judge(controllers_.ids());
    if (now.obstacle == Obstacle::kNone &&
        (now.mandate.verdict == raft::Verdict::kLead || campaign.candidate().is_takeover)) {
      decided.Cancel();
    }
  };
  runtime::TaskGroup group(open);
  for (const std::string& address : controllers_.addresses()) {
    group.Spawn("controller vote", [&, address](Context& own) {
      const auto reply = controllers_.Call(own, address, campaign.witness_request());
      if (!reply.has_value()) return;
      const bool hears_leader = !reply->leader.empty() && reply->leader != node().identity.member;
      if (is_survey && hears_leader && !is_transfer) {
        leader_is_heard_ = true;
        return;
      }
      campaign.OnWitnessReply(reply->controller, reply->witness);
      judge();
    });
  }
  const raft::VoteRequest vote_request{.candidate = node().identity.member,
                                       .term = campaign.candidate().term,
                                       .log = election().OwnLogEnd(),
                                       .pre_vote = is_survey};
  Request request = node().MakeRequest(RequestType::kVote);
  request.transfer = is_transfer;
  for (const raft::Peer& peer : Followers()) {
    if (campaign.round() == Round::kRecheck || !IsAskedForVote(peer.id, campaign.candidate())) {
      continue;
    }
    ++open_votes;
    group.Spawn("member vote", [&, peer](Context& own) {
      const Result<raft::VoteResponse> vote = RequestVote(own, peer, vote_request, request);
      --open_votes;
      if (vote.has_value()) {
        is_refused_by_member_ = is_refused_by_member_ || !vote->granted;
        election().OnTerm(vote->term);
        campaign.OnMemberReply(peer.id, *vote);
      }
      judge();
    });
  }
  group.Wait();
  return campaign.Judge(controllers_.ids());
}

std::string ControllerMode::WhyNoLeader(const Judgement& judgement,
                                        const raft::Supporters& supporters) const {
  if (leader_is_heard_)
    return "the controllers are in contact with a master, but it has not contacted this member yet";
  if (judgement.obstacle == Obstacle::kWitnesses) {
    const std::string failures = controllers_.DescribeFailures();
    if (failures.empty()) return "there is no master, and no majority of the controllers agrees";
    return fmt::format(
        "there is no master: a majority of the controllers must be up, and all of them for a "
        "replica group's first election and after a restore. Start {}",
        failures);
  }
  if (is_refused_by_member_) return "there is no master, and another member has a better log";
  if (judgement.obstacle == Obstacle::kKnownCopies && LastHome(node()).first_term > 0) {
    return "there is no master: a move between sites was interrupted, so all members must be up. "
           "If a site is lost, run mqadmin takeOverSite for the other one";
  }
  if (judgement.obstacle == Obstacle::kKnownCopies) {
    return "there is no master: the controllers do not know this replica group, so all of its "
           "members must be up. If one is lost for good, run mqadmin electMaster for the one with "
           "the best log";
  }
  raft::Ids absent = judgement.mandate.in_sync;
  std::erase_if(absent, [&](const std::string& id) { return supporters.all.contains(id); });
  const bool is_in_set = judgement.obstacle == Obstacle::kIntactMembers;
  return fmt::format(
      "there is no master: this member {}, and waits for {}. If that one is lost for good, {} "
      "accepts the loss of messages{}",
      is_in_set ? "may have lost data" : "is not in sync",
      DescribeMembers(node().state.roster, absent.empty() ? judgement.mandate.in_sync : absent),
      is_in_set ? "mqadmin electMaster" : "enableElectUncleanMaster=true at the controllers",
      node().state.epochs.empty() ? ". If this broker name is used again with new stores, run "
                                    "mqadmin cleanBrokerMetadata with -l and without -b"
                                  : "");
}

// --- broker ids ---

// CONTROLLER-21.
int64_t ControllerMode::ChooseBrokerId(const RosterEntry& member) {
  std::set<int64_t> taken;
  int64_t wanted = member.broker_id;
  for (const RosterEntry& entry : node().state.roster) {
    if (!HasStoreId(entry) || entry.store_id == member.store_id) continue;
    const auto assigned = assigned_ids_.find(entry.store_id);
    if (assigned != assigned_ids_.end() && assigned->second == entry.broker_id) {
      assigned_ids_.erase(assigned);  // The roster has it.
    }
    if (entry.address != member.address) {
      taken.insert(entry.broker_id);
    } else if (wanted <= 0) {
      wanted = entry.broker_id;
    }
  }
  if (assigned_ids_.size() >= kMostAssignedIds) assigned_ids_.clear();
  for (const auto& [store_id, broker_id] : assigned_ids_) {
    if (store_id != member.store_id) taken.insert(broker_id);
  }
  for (int64_t id = 1; wanted <= 0 || taken.contains(wanted); ++id) wanted = id;
  // Also an id that the member has brought: a crash may have kept it out of the roster.
  assigned_ids_[member.store_id] = wanted;
  return wanted;
}

void ControllerMode::TakeBrokerId(int64_t broker_id) {
  if (std::exchange(node().state.broker_id, broker_id) != broker_id) {
    RMQ_LOG(node().runtime.log(), kInfo, "ha", "this member has the id {}", broker_id);
  }
  node().identity.broker_id = broker_id;
}

Result<void> ControllerMode::AcceptLeader(Context& ctx, const Reply& described) {
  if (described.broker_id <= 0) return Fail(ErrorCode::kCorruption, "it has assigned no id");
  TakeBrokerId(described.broker_id);
  best_unclean_since_.reset();
  refused_since_.reset();
  return node().Save(ctx);
}

// --- the leader ---

Result<void> ControllerMode::BeginFirstEpoch(Context& ctx) {
  RMQ_ASSERT(mandate_.term == election()->term());
  keeper_.reset();
  assigned_ids_.clear();
  TakeBrokerId(ChooseBrokerId(node().OwnEntry()));
  assigned_ids_.clear();
  AddToRoster(node().state.roster, node().OwnEntry());
  EpochChange change;
  if (IsFounder() || IsLearner(node().OwnEntry())) {
    change.home = {.site = node().options.zone, .first_term = election()->term()};
  }
  RMQ_TRY(node().BeginEpoch(ctx, std::move(change)));
  keeper_.emplace(node(), controllers_, mandate_);
  return {};
}

const InSyncKeeper& ControllerMode::keeper() const {
  RMQ_ASSERT(keeper_.has_value());
  return *keeper_;
}

Result<void> ControllerMode::Govern(Context& ctx) {
  RMQ_ASSERT(keeper_.has_value());
  return keeper_->Run(ctx, *leadership());
}

// A follower must not truncate its log for a term that the witnesses may forget.
bool ControllerMode::MaySeeEpochs(const std::string& /*member*/) const {
  return keeper().tracker().has_confirmed_term() && !node().reconfiguring_since.has_value();
}

Result<void> ControllerMode::AdmitFollower(const Request& request, Reply& reply) {
  if (request.type != RequestType::kDescribe || !request.sender.has_value()) return {};
  reply.broker_id = ChooseBrokerId(request.sender->member);
  return {};
}

std::vector<raft::Peer> ControllerMode::Followers() const {
  std::vector<raft::Peer> followers;
  for (const auto& [id, member] : controllers_.members()) {
    followers.push_back({.id = id, .address = member.ha_address});
  }
  for (const RosterEntry& member : ExpectedReplicas()) {
    if (member.ha_address.empty() || member.site == node().options.zone ||
        controllers_.members().contains(member.store_id)) {
      continue;
    }
    followers.push_back({.id = member.store_id, .address = member.ha_address});
  }
  return followers;
}

raft::WriteQuorum ControllerMode::Quorum() const {
  return raft::WriteQuorum::AllOf(keeper().tracker().Required());
}

bool ControllerMode::CanCommitWith(const raft::Ids& members) const {
  const auto in_sync = std::ranges::count_if(
      members, [&](const std::string& id) { return keeper().tracker().confirmed().contains(id); });
  return std::cmp_greater_equal(in_sync, keeper().least_members());
}

bool ControllerMode::MaySucceed(const std::string& member) const {
  if (IsLeavingSite()) return keeper().home().MaySucceed(*leadership(), member);
  const raft::InSyncTracker& tracker = keeper().tracker();
  return !tracker.is_changing() && tracker.confirmed().contains(member) &&
         controllers_.MajorityAnswers(node().runtime.clock().Now());
}

std::string ControllerMode::PreferredLeader(nanoseconds /*led_for*/) const {
  return controllers_.Designated(node().runtime.clock().Now());
}

}  // namespace rmq::ha
