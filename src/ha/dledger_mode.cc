#include "ha/dledger_mode.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "ha/log_server.h"
#include "ha/sites.h"
#include "runtime/gate.h"

namespace rmq::ha {
namespace {

// DLEDGER-7, DLEDGER-8.
constexpr seconds kQuorumTimeout{3};
constexpr seconds kMinTimeBeforeTransfer{10};
// Less than the 3 s that Apache's tools wait for an answer.
constexpr milliseconds kConfigurationChangeTimeout{2500};

bool HasTargetRole(const raft::Peer& peer) {
  return peer.is_voter == (peer.target_role == raft::TargetRole::kVoter);
}

raft::Ids MembersAt(const Node& node, const std::string& site) {
  raft::Ids ids;
  for (const RosterEntry& member : AllMembers(node)) {
    if (member.site == site) ids.insert(member.id);
  }
  return ids;
}

}  // namespace

DLedgerMode::DLedgerMode(Node& node, ElectionState& election, std::vector<raft::Peer> static_peers)
    : ElectedMode(node, election), membership_(node, std::move(static_peers)) {
  node.replicas.Use(commit_rule_);
  // DLEDGER-3, ROLE-11: the commits of another mode need not be at a majority.
  if (std::exchange(node.state.has_left_dledger, false) || !membership_.bootstrapped()) {
    election.ChangeIntegrity([](raft::LogIntegrity& integrity) { integrity.Suspect(); });
  }
}

Roster DLedgerMode::ExpectedReplicas() const {
  Roster expected;
  for (const raft::Peer& peer : membership_.configuration().peers) {
    if (peer.id == node().identity.member || peer.target_role == raft::TargetRole::kRemoved)
      continue;
    const auto known = std::ranges::find(node().state.roster, peer.id, &RosterEntry::id);
    expected.push_back(known != node().state.roster.end() ? *known : RosterEntry{.id = peer.id});
  }
  return expected;
}

// Only the data before the first epoch is compared, because that epoch may be uncommitted.
int64_t DLedgerMode::EndToCompare(const History& own) const {
  return own.epochs.empty() ? own.end : own.epochs[0].begin;
}

void DLedgerMode::AddFacts(Facts& facts) const {
  facts["dLegerLeaderId"] = election()->leader();
  facts["dLegerMembers"] = membership_.configuration().Describe();
  facts["dLegerSelfId"] = node().identity.member;
  facts["dLegerTerm"] = fmt::to_string(node().state.term);
}

void DLedgerMode::AddHistoryFacts(Facts& facts) const {
  facts["dLegerVotedFor"] = node().state.voted_for;
}

void DLedgerMode::AddToStatus(wire::HaRuntimeInfo& info) const {
  const raft::Configuration& configuration = membership_.configuration();
  if (!node().leads || std::ranges::all_of(configuration.peers, HasTargetRole)) return;
  info.pending_change = "the voters are changing: " + configuration.Describe();
}

Result<void> DLedgerMode::ChangeConfiguration(Context& ctx, const std::vector<raft::Peer>& target) {
  const raft::Configuration new_configuration = raft::Configuration::Initial(target);
  if (leadership() == nullptr) {
    if (HaveSameTarget(membership_.configuration(), new_configuration)) return {};
    const std::string& leader = election()->leader();
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("the members are changed at the leader, and {} leads",
                            leader.empty() || election()->leads() ? "none" : leader));
  }
  pending_target_ = target;
  const int64_t term = election()->term();
  Context timed = ctx.WithTimeout(kConfigurationChangeTimeout);
  while (timed.SleepFor(kPollInterval).has_value() && leadership() != nullptr &&
         election()->term() == term) {
    if (!pending_target_.has_value() &&
        HaveSameTarget(membership_.configuration(), new_configuration)) {
      return {};
    }
  }
  pending_target_.reset();
  return Fail(ErrorCode::kUnavailable,
              "no majority has committed the change yet; it may still take effect. Try again");
}

// --- sites ---

bool DLedgerMode::BelongsToHome(const RosterEntry& member) const {
  const raft::Peer* peer = membership_.configuration().Find(member.id);
  return peer != nullptr && peer->target_role == raft::TargetRole::kVoter;
}

// SITE-20.
void DLedgerMode::BeginSwitch(const std::string& site) {
  const raft::Ids voters = MembersAt(node(), site);
  std::vector<raft::Peer> target;
  for (raft::Peer peer : membership_.WithCallableAddresses(membership_.configuration()).peers) {
    if (peer.target_role == raft::TargetRole::kRemoved) continue;
    peer.target_role =
        voters.contains(peer.id) ? raft::TargetRole::kVoter : raft::TargetRole::kLearner;
    target.push_back(std::move(peer));
  }
  pending_target_ = std::move(target);
}

// A voter that is absent after a takeover joins later, and the switch does not wait for it.
bool DLedgerMode::IsSwitching() const {
  return pending_target_.has_value() ||
         std::ranges::any_of(membership_.configuration().peers, [](const raft::Peer& peer) {
           return peer.is_voter && !HasTargetRole(peer);
         });
}

Result<void> DLedgerMode::TakeOver(Context& ctx, int64_t term, const raft::Ids& members) {
  // A log that was still being copied may not list this member yet.
  const bool is_listed = membership_.configuration().Find(node().identity.member) != nullptr;
  founded_ = membership_
                 .WithCallableAddresses(is_listed ? membership_.configuration()
                                                  : membership_.static_configuration())
                 .AfterTakeover(MembersAt(node(), node().options.zone), members);
  election().Change(
      [&](raft::Election& own) { own.TakeOver(election().OwnLogEnd(), founded_, term); });
  RMQ_TRY(RunRounds(ctx, founded_, /*is_transfer=*/true));
  if (election()->leads()) return {};
  return Fail(ErrorCode::kUnavailable,
              fmt::format("the takeover needs the votes of {}, and has not got them all",
                          fmt::join(founded_.Voters(), ", ")));
}

// --- elections ---

ElectedMode::Eagerness DLedgerMode::eagerness() const {
  const std::string& self = node().identity.member;
  const raft::Peer* own = membership_.configuration().Find(self);
  if (own == nullptr || own->target_role != raft::TargetRole::kVoter) return Eagerness::kLast;
  return node().options.preferred_leader_id == self ? Eagerness::kFirst : Eagerness::kUsual;
}

Result<void> DLedgerMode::RunRounds(Context& ctx, const raft::Configuration& configuration,
                                    bool is_transfer) {
  votes_.clear();
  std::optional<raft::VoteRequest> sent;
  while (election()->vote_request().has_value() && election()->vote_request() != sent &&
         !election().stop().cancelled()) {
    sent = election()->vote_request();
    RMQ_SIM_ASSERT(sent->pre_vote ||
                   (node().state.term == sent->term && node().state.voted_for == sent->candidate));
    RMQ_TRY(node().Save(ctx));
    RMQ_BUGGIFY_PAUSE(ctx, "ha: a candidate asks for its votes late");
    RequestVotes(ctx, configuration, *sent, is_transfer);
  }
  return {};
}

Result<void> DLedgerMode::Campaign(Context& ctx, bool is_transfer) {
  RMQ_TRY(CheckGeneration());
  const raft::Configuration configuration =
      membership_.WithCallableAddresses(membership_.configuration());
  if (configuration.Voters() == raft::Ids{node().identity.member}) {
    RMQ_TRY(CheckIsStillOnlyVoter(ctx, configuration));
    if (election().role_scope().cancelled()) return {};
  }
  election().Change(
      [&](raft::Election& own) { own.Campaign(election().OwnLogEnd(), configuration); });
  RMQ_TRY(RunRounds(ctx, configuration, is_transfer));
  if (election()->leader().empty()) return Fail(ErrorCode::kUnavailable, WhyNoLeader());
  // All logs are suspect at a group's first election, and none has lost anything.
  if (election()->leads() && !membership_.bootstrapped()) {
    election().Change([](raft::Election& own) { own.OnCaughtUp(); });
  }
  return {};
}

// DLEDGER-21. The only voter needs no vote, so no election shows that its store has gone back.
Result<void> DLedgerMode::CheckIsStillOnlyVoter(Context& ctx,
                                                const raft::Configuration& configuration) {
  const std::string& self = node().identity.member;
  const raft::LogEnd own = election().OwnLogEnd();
  std::string witness;
  Context stoppable = ctx.WithCancellation(election().role_scope());
  runtime::TaskGroup group(stoppable);
  for (const raft::Peer& peer : configuration.peers) {
    if (peer.id == self || peer.address.empty()) continue;
    group.Spawn("dledger voters", [&, peer](Context& asking) {
      Request request = node().MakeRequest(RequestType::kDescribe);
      request.recipient = peer.id;
      const Result<Reply> reply = node().CallOnce(asking, peer.address, request, kLeaderLease);
      if (!reply.has_value() || reply->log.epochs.empty()) return;
      const Epoch& last = reply->log.epochs.back();
      const raft::Configuration* later = LastConfiguration(reply->log.epochs);
      if (later != nullptr && later->Voters() != raft::Ids{self} &&
          !node().IsForeign(GroupIdOf(reply->log.epochs)) &&
          std::pair(last.term, last.number) > std::pair(own.term, own.epoch)) {
        witness = peer.id;
      }
    });
  }
  group.Wait();
  if (witness.empty()) return {};
  RMQ_REACHED("ha: a restored member learns that it is no longer the only voter");
  return Fail(
      ErrorCode::kUnavailable,
      fmt::format("{} knows of other voters than this member's log does; waiting for a leader",
                  witness));
}

std::string DLedgerMode::WhyNoLeader() const {
  const raft::Peer* own = membership_.configuration().Find(node().identity.member);
  if (own != nullptr && own->target_role == raft::TargetRole::kRemoved && !own->is_voter) {
    return "this broker was removed from dLegerPeers: stop it, and delete its store";
  }
  if (own == nullptr || !own->is_voter) {
    return fmt::format("this member is not a voter; waiting for a leader{}", AdviceForLostHome());
  }
  if (!refusals_.empty()) {
    const auto& [id, why] = *refusals_.begin();
    return fmt::format("there is no leader, and {} refuses this member: {}", id, why);
  }
  std::vector<std::string> silent;
  std::vector<std::string> not_intact;
  if (node().integrity.is_suspect()) not_intact.push_back(node().identity.member);
  for (const raft::Peer& peer : membership_.Others()) {
    if (!peer.is_voter) continue;
    const auto reply = votes_.find(peer.id);
    if (reply == votes_.end()) {
      silent.push_back(peer.address.empty()
                           ? fmt::format("{} (add it to this member's dLegerPeers)", peer.id)
                           : fmt::format("{} at {}", peer.id, peer.address));
    } else if (!reply->second.log_intact) {
      not_intact.push_back(peer.id);
    }
  }
  if (silent.empty()) {
    return membership_.bootstrapped()
               ? "there is no leader, and no majority voted for this member"
               : "no leader is known. A new member waits until the leader's dLegerPeers lists it";
  }
  std::string why = "a majority must be up";
  if (!membership_.bootstrapped()) {
    why = "at the first start, or with a new disk, all members must be up";
  } else if (!not_intact.empty()) {
    why = fmt::format("{} may have lost data, and its vote is valid only if all members are up",
                      fmt::join(not_intact, ", "));
  }
  return fmt::format(
      "there is no leader: {}. Start {}. For a member that is lost for good, see \"A majority is "
      "lost for good\" in docs/replication.md",
      why, fmt::join(silent, " and "));
}

// Returns when the round is decided, or when every peer has replied or timed out.
void DLedgerMode::RequestVotes(Context& ctx, const raft::Configuration& configuration,
                               const raft::VoteRequest& vote_request, bool is_transfer) {
  Request request = node().MakeRequest(RequestType::kVote);
  request.transfer = is_transfer;
  if (!membership_.bootstrapped()) request.initial_voters = membership_.configuration().Voters();
  const raft::Ids voters = configuration.RequiredForUnanimity();
  votes_.clear();
  refusals_.clear();
  runtime::Cancellation decided;
  Context open = ctx.WithCancellation(decided);
  runtime::TaskGroup group(open);
  for (const raft::Peer& peer : configuration.peers) {
    if (peer.id == node().identity.member) continue;
    if (!voters.contains(peer.id) || peer.address.empty()) continue;
    group.Spawn("dledger vote", [&, peer](Context& own) {
      const Result<raft::VoteResponse> vote = RequestVote(own, peer, vote_request, request);
      if (!vote.has_value()) {
        if (vote.error().code() == ErrorCode::kRejected)
          refusals_[peer.id] = vote.error().message();
        return;
      }
      votes_[peer.id] = *vote;
      election().Change(
          [&](raft::Election& ours) { ours.OnVoteResponse(peer.id, vote_request, *vote); });
      if (election()->vote_request() != vote_request) decided.Cancel();
    });
  }
  group.Wait();
}

Result<raft::LogEnd> DLedgerMode::LogForVote(const Request& request) const {
  // DLEDGER-9: initial voters with different dLegerPeers would count different majorities.
  if (!request.initial_voters.empty() && !membership_.bootstrapped() &&
      request.initial_voters != membership_.configuration().Voters()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("its dLegerPeers has other voters: {}",
                            fmt::join(membership_.configuration().Voters(), ", ")));
  }
  raft::LogEnd own = election().OwnLogEnd();
  // A non-voter compares epochs only: its acknowledgements within its last epoch committed nothing.
  if (!membership_.configuration().IsVoter(node().identity.member)) own.offset = 0;
  return own;
}

// --- a follower ---

std::string DLedgerMode::ConfiguredAddressOf(const std::string& leader) const {
  const raft::Peer* peer = membership_.static_configuration().Find(leader);
  return peer != nullptr ? peer->address : std::string();
}

Result<void> DLedgerMode::AcceptLeader(Context& ctx, const Reply& described) {
  const raft::Configuration* configuration = LastConfiguration(described.log.epochs);
  if (configuration == nullptr) return Fail(ErrorCode::kCorruption, "its log has no configuration");
  if (!node().state.knows_term) RMQ_TRY(LearnTerm(ctx, *configuration));
  election().Change([&](raft::Election& own) { own.OnCopyStarted(*configuration); });
  return {};
}

// DLEDGER-6: learns the terms of enough members to intersect every majority that this member may
// have voted in before it lost its disk.
Result<void> DLedgerMode::LearnTerm(Context& ctx, const raft::Configuration& configuration) {
  Context stoppable = ctx.WithCancellation(election().role_scope());
  raft::Ids answered;
  {
    runtime::Cancellation enough;
    Context open = stoppable.WithCancellation(enough);
    runtime::TaskGroup group(open);
    for (const raft::Peer& peer : membership_.WithCallableAddresses(configuration).peers) {
      if (peer.id == node().identity.member || (!peer.is_voter && !peer.was_voter)) continue;
      if (peer.address.empty()) continue;
      group.Spawn("dledger term", [&, peer](Context& own) {
        Request request = node().MakeRequest(RequestType::kDescribe);
        request.recipient = peer.id;
        const Result<Reply> reply = node().CallOnce(own, peer.address, request, kLeaderLease);
        if (!reply.has_value()) return;
        answered.insert(peer.id);
        election().OnTerm(reply->term);
        if (configuration.IntersectsEveryMajority(answered)) enough.Cancel();
      });
    }
    group.Wait();
  }
  RMQ_TRY(stoppable.Check());
  if (!configuration.IntersectsEveryMajority(answered)) {
    return Fail(ErrorCode::kUnavailable,
                "this member has a new or restored disk and must reach more members first");
  }
  node().state.knows_term = true;
  return {};
}

// --- the leader ---

Result<void> DLedgerMode::BeginFirstEpoch(Context& ctx) {
  node().state.knows_term = true;
  pending_target_.reset();
  std::optional<raft::Configuration> initial;
  if (!membership_.bootstrapped()) initial = membership_.configuration();
  if (IsFounder()) initial = founded_;
  RMQ_ASSERT(initial.value_or(membership_.configuration()).IsVoter(node().identity.member));
  return node().BeginEpoch(ctx, {.configuration = std::move(initial)});
}

// DLEDGER-13: a voter sees a new epoch once it is durable on the leader. A non-voter sees it once a
// majority has it: a non-voter never campaigns, so it must not be the only member that could win.
bool DLedgerMode::MaySeeEpochs(const std::string& member) const {
  if (membership_.configuration().IsVoter(member)) return !node().reconfiguring_since.has_value();
  return IsEstablished();
}

Result<void> DLedgerMode::AdmitFollower(const Request& request, Reply& /*reply*/) {
  if (membership_.configuration().Find(request.member) != nullptr) return {};
  return Fail(ErrorCode::kNotFound, fmt::format("{} is no member", request.member));
}

std::string DLedgerMode::OwnAddress() const {
  return membership_.AddressOf(node().identity.member);
}

raft::WriteQuorum DLedgerMode::Quorum() const {
  return raft::WriteQuorum::MajorityOf(membership_.configuration().Voters());
}

bool DLedgerMode::CanCommitWith(const raft::Ids& members) const {
  return membership_.configuration().IsMajority(members);
}

// DLEDGER-7.
Result<void> DLedgerMode::CheckQuorum(Tick now) const {
  if (CanCommitWith(leadership()->HeardWithin(kQuorumTimeout, now))) return {};
  return Fail(ErrorCode::kUnavailable, "no majority has fetched from it recently");
}

bool DLedgerMode::MaySucceed(const std::string& member) const {
  const raft::Peer* peer = membership_.configuration().Find(member);
  return peer != nullptr && peer->is_voter && peer->target_role == raft::TargetRole::kVoter;
}

std::string DLedgerMode::PreferredLeader(nanoseconds led_for) const {
  return led_for >= kMinTimeBeforeTransfer ? node().options.preferred_leader_id : std::string();
}

std::string DLedgerMode::ReasonToTransfer(const raft::Progress& progress) const {
  if (!IsEstablished() || !membership_.configuration().NeedsLeadershipTransfer(progress)) return {};
  RMQ_REACHED("ha: a leader transfers leadership in order to lose its vote");
  return "it is being removed from the voters";
}

// Whether a majority has the last epoch, and so the last configuration.
bool DLedgerMode::IsEstablished() const {
  return node().leads && CanCommitWith(leadership()->InLastEpoch());
}

// Starts serving once a majority has the leader's epoch (DLEDGER-5). Then moves the configuration
// towards its target (DLEDGER-11).
Result<void> DLedgerMode::Govern(Context& ctx) {
  while (!IsEstablished()) RMQ_TRY(ctx.SleepFor(kPollInterval));
  leadership()->Serve();
  for (;;) {
    RMQ_TRY(ctx.SleepFor(kMaxFetchWait));
    if (!IsEstablished() || leadership()->is_transferring()) continue;
    const raft::Configuration& configuration = membership_.configuration();
    // HA-61: a target makes the log's addresses count again, so those of another group must go.
    std::optional<raft::Configuration> next =
        pending_target_.has_value()
            ? membership_.WithCallableAddresses(configuration).WithTarget(*pending_target_)
            : configuration.NextStep(leadership()->Progress(ctx.Now()));
    if (!next.has_value() || *next == configuration) {
      pending_target_.reset();
      continue;
    }
    RMQ_REACHED("ha: the members of a group change");
    RMQ_ASSERT(next->IsVoter(node().identity.member));  // A leader keeps its own vote.
    RMQ_TRY(leadership()->BeginEpoch(ctx, {.configuration = std::move(next)}));
  }
}

}  // namespace rmq::ha
