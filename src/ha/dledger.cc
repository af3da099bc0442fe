#include "ha/dledger.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/assert.h"
#include "base/marks.h"
#include "ha/log_copier.h"
#include "runtime/gate.h"

namespace rmq::ha {
namespace {

// DLEDGER-4.
constexpr milliseconds kLeaderTimeout{1500};
constexpr milliseconds kElectionTimeout{150};  // plus a random part of up to twice this
constexpr seconds kBadDiskPause{4};
// Less than the 3 s that Apache's tools wait for an answer.
constexpr milliseconds kConfigurationChangeTimeout{2500};

}  // namespace

DLedger::DLedger(Node& node, std::vector<raft::Peer> static_peers, bool may_have_lost)
    : node_(node),
      membership_(node, std::move(static_peers)),
      election_(node.identity.member, {.term = node.state.term,
                                       .voted_for = node.state.voted_for,
                                       .log_intact = node.state.log_intact && !may_have_lost,
                                       .leader_voters = node.state.leader_voters}),
      role_scope_(std::in_place) {
  ApplyElectionState();
}

void DLedger::Stop() {
  stop_.Cancel();
  role_scope_->Cancel();
}

std::vector<std::string> DLedger::Others() const {
  std::vector<std::string> addresses;
  for (const raft::Peer& peer : membership_.Others()) {
    if (!peer.address.empty()) addresses.push_back(peer.address);
  }
  return addresses;
}

Roster DLedger::ExpectedReplicas() const {
  Roster expected;
  for (const raft::Peer& peer : membership_.configuration().peers) {
    if (peer.id == node_.identity.member || peer.target_role == raft::TargetRole::kRemoved)
      continue;
    const auto known = std::ranges::find(node_.state.roster, peer.id, &RosterEntry::id);
    expected.push_back(known != node_.state.roster.end() ? *known : RosterEntry{.id = peer.id});
  }
  return expected;
}

Role DLedger::FollowerRole() const {
  return {.broker_id = node_.identity.broker_id, .serves_consumers = false};
}

raft::LogEnd DLedger::OwnLogEnd() const {
  const int64_t offset = node_.log.written().value;
  if (node_.state.epochs.empty()) return {.offset = offset};
  const Epoch& last = node_.state.epochs.back();
  return {.term = last.term, .epoch = last.number, .offset = offset};
}

void DLedger::OnTerm(int64_t term) {
  election_.OnTerm(term);
  ApplyElectionState();
}

// Copies the election's state to the node, and ends the current role if it is outdated. Must be
// called after each step of the election, before anything suspends.
void DLedger::ApplyElectionState() {
  // DLEDGER-1: the term only grows, and a member votes once in a term.
  RMQ_ASSERT(election_.term() >= node_.state.term);
  RMQ_ASSERT(election_.term() > node_.state.term || node_.state.voted_for.empty() ||
             election_.hard_state().voted_for == node_.state.voted_for);
  node_.state.term = election_.term();
  node_.state.voted_for = election_.hard_state().voted_for;
  node_.state.log_intact = election_.hard_state().log_intact;
  node_.state.leader_voters = election_.hard_state().leader_voters;
  if (node_.leads && !election_.leads()) node_.StepDown();
  if (scope_term_and_leader_ != std::pair(election_.term(), election_.leader())) {
    role_scope_->Cancel();
  }
}

void DLedger::Run(Context& ctx) {
  bool led = false;
  while (!stop_.cancelled()) {
    role_scope_.emplace();
    scope_term_and_leader_ = {election_.term(), election_.leader()};
    if (!election_.leads()) node_.role_sessions.Assign(FollowerRole());
    const bool has_just_led = std::exchange(led, election_.leads());
    const bool is_transfer = std::exchange(transferred_term_, std::nullopt) == election_.term();
    Result<void> ended;
    if (election_.leads()) {
      ended = Lead(ctx);
    } else if (!election_.leader().empty()) {
      ended = Follow(ctx);
    } else if (is_transfer) {
      ended = Campaign(ctx, /*is_transfer=*/true);
    } else {
      AwaitLeader(ctx, has_just_led);
      if (!role_scope_->cancelled()) ended = Campaign(ctx, /*is_transfer=*/false);
    }
    if (ended.has_value() || role_scope_->cancelled()) continue;
    if (node_.log.disk().is_relieved()) {
      RestDisk(ctx);
      if (role_scope_->cancelled()) continue;
    } else {
      node_.WarnOnce(ended.error().message());
    }
    election_.ForgetLeader();
    ApplyElectionState();
  }
}

// DLEDGER-19. Without the pause, this member would fail to follow several times a second.
void DLedger::RestDisk(Context& ctx) {
  const store::DiskUse& disk = node_.log.disk();
  node_.WarnOfPeer("the group goes on without this member: " + disk.Trouble());
  if (election_.leads()) return;
  Context stoppable = ctx.WithCancellation(*role_scope_);
  Context timed = stoppable.WithTimeout(kBadDiskPause);
  while (disk.is_relieved() && ctx.Now() - leader_heard_ < kLeaderTimeout &&
         timed.SleepFor(kPollInterval).has_value()) {
  }
}

Result<void> DLedger::ChangeConfiguration(Context& ctx, const std::vector<raft::Peer>& target) {
  const raft::Configuration new_configuration = raft::Configuration::Initial(target);
  if (!leadership_.has_value()) {
    if (HaveSameTarget(membership_.configuration(), new_configuration)) return {};
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("the members are changed at the leader, and {} leads",
                            leader().empty() || election_.leads() ? "none" : leader()));
  }
  leadership_->SetTarget(target);
  const int64_t term = election_.term();
  Context timed = ctx.WithTimeout(kConfigurationChangeTimeout);
  while (timed.SleepFor(kPollInterval).has_value() && leadership_.has_value() &&
         election_.term() == term) {
    if (!leadership_->has_pending_target() &&
        HaveSameTarget(membership_.configuration(), new_configuration)) {
      return {};
    }
  }
  if (leadership_.has_value()) leadership_->SetTarget(std::nullopt);
  return Fail(ErrorCode::kUnavailable,
              "no majority has committed the change yet; it may still take effect. Try again");
}

// --- elections ---

void DLedger::AwaitLeader(Context& ctx, bool has_just_led) {
  const auto drawn = node_.runtime.random().Draw(
      "dledger: pause", StableHash(node_.identity.member), 2 * kElectionTimeout.count());
  // Members that draw the same random number still get different timeouts.
  const auto stagger = static_cast<uint64_t>(node_.identity.broker_id * kPollInterval.count());
  milliseconds timeout = kElectionTimeout + milliseconds(drawn + stagger) % (2 * kElectionTimeout);
  const raft::Peer* own = membership_.configuration().Find(node_.identity.member);
  if (has_just_led || node_.log.disk().is_relieved() || own == nullptr ||
      own->target_role != raft::TargetRole::kVoter) {
    timeout *= 3;  // It should lead only if no other member can.
  } else if (node_.options.preferred_leader_id == node_.identity.member) {
    timeout /= 5;
  }
  // Waits longer after granting a vote, or after a failed campaign.
  if (!std::exchange(leader_has_left_, false)) timeout *= 2;
  Context stoppable = ctx.WithCancellation(*role_scope_);
  static_cast<void>(stoppable.SleepFor(timeout));
}

Result<void> DLedger::Campaign(Context& ctx, bool is_transfer) {
  RMQ_TRY(node_.host.CheckTables());
  const bool was_intact = election_.hard_state().log_intact;
  voter_replies_.clear();
  election_.Campaign(OwnLogEnd(), membership_.configuration());
  std::optional<raft::VoteRequest> sent;
  while (election_.vote_request().has_value() && election_.vote_request() != sent &&
         !stop_.cancelled()) {
    sent = election_.vote_request();
    ApplyElectionState();
    RMQ_TRY(node_.Save(ctx));
    RequestVotes(ctx, *sent, is_transfer);
  }
  ApplyElectionState();
  if (election_.leads() && membership_.bootstrapped() && !VotersHaveAllCommitted(was_intact)) {
    won_after_loss_ = true;
  }
  if (!election_.leader().empty()) return {};
  return Fail(ErrorCode::kUnavailable, WhyNoLeader());
}

// DLEDGER-15: whether every committed message is in the intact log of a member that voted for this
// one.
bool DLedger::VotersHaveAllCommitted(bool own_log_intact) const {
  raft::Ids intact;
  if (own_log_intact) intact.insert(node_.identity.member);
  for (const auto& [id, reply] : voter_replies_) {
    if (reply.granted && reply.log_intact) intact.insert(id);
  }
  const raft::Configuration& configuration = membership_.configuration();
  return configuration.IsMajority(intact) || configuration.IntersectsEveryMajority(intact);
}

std::string DLedger::WhyNoLeader() const {
  const raft::Peer* own = membership_.configuration().Find(node_.identity.member);
  if (own != nullptr && own->target_role == raft::TargetRole::kRemoved && !own->is_voter) {
    return "this broker was removed from dLegerPeers: stop it, and delete its store";
  }
  if (own == nullptr || !own->is_voter) return "this member is not a voter; waiting for a leader";
  if (!refusals_.empty()) {
    const auto& [id, why] = *refusals_.begin();
    return fmt::format("there is no leader, and {} refuses this member: {}", id, why);
  }
  std::vector<std::string> silent;
  std::vector<std::string> not_intact;
  if (!election_.hard_state().log_intact) not_intact.push_back(node_.identity.member);
  for (const raft::Peer& peer : membership_.Others()) {
    if (!peer.is_voter) continue;
    const auto reply = voter_replies_.find(peer.id);
    if (reply == voter_replies_.end()) {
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
    why = fmt::format("{} may have lost data, and counts only if all members are up",
                      fmt::join(not_intact, ", "));
  }
  return fmt::format(
      "there is no leader: {}. Start {}. For a member that is lost for good, see \"A majority is "
      "lost for good\" in docs/replication.md",
      why, fmt::join(silent, " and "));
}

// Returns when the round is decided, or when every peer has replied or timed out.
void DLedger::RequestVotes(Context& ctx, const raft::VoteRequest& vote_request, bool is_transfer) {
  Request request = node_.MakeRequest(RequestType::kVote);
  request.term = vote_request.term;
  request.last_term = vote_request.log.term;
  request.last_number = vote_request.log.epoch;
  request.end = vote_request.log.offset;
  request.pre_vote = vote_request.pre_vote;
  request.transfer = is_transfer;
  if (!membership_.bootstrapped()) request.initial_voters = membership_.configuration().Voters();
  const raft::Ids voters = membership_.configuration().RequiredForUnanimity();
  voter_replies_.clear();
  refusals_.clear();
  runtime::Cancellation decided;
  Context open = ctx.WithCancellation(decided);
  runtime::TaskGroup group(open);
  for (const raft::Peer& peer : membership_.Others()) {
    if (!voters.contains(peer.id) || peer.address.empty()) continue;
    request.recipient = peer.id;
    group.Spawn("dledger canvass", [&, peer, request](Context& own) {
      const Result<Reply> reply = node_.CallOnce(own, peer.address, request, kLeaderLease);
      if (!reply.has_value()) {
        if (reply.error().code() == ErrorCode::kRejected)
          refusals_[peer.id] = reply.error().message();
        return;
      }
      voter_replies_[peer.id] = {.granted = reply->granted, .log_intact = reply->log_intact};
      election_.OnVoteResponse(
          peer.id, vote_request,
          {.term = reply->term, .granted = reply->granted, .log_intact = reply->log_intact});
      ApplyElectionState();
      if (election_.vote_request() != vote_request) decided.Cancel();
    });
  }
  group.Wait();
}

// Vote requests and leader announcements are accepted from unknown members too: this log may lack
// the epoch that added them.
Result<void> DLedger::OnRequest(Context& ctx, const Request& request, Reply& reply) {
  const std::string& self = node_.identity.member;
  if (request.member == self || (!request.recipient.empty() && request.recipient != self)) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("the member at this address is {}", self));
  }
  // After a process pause, a request may arrive before LeaderLoop notices the lost quorum.
  if (node_.leads && !leadership_->CheckQuorum(ctx.Now()).has_value()) election_.ForgetLeader();
  if (request.type == RequestType::kVote) return OnVoteRequest(ctx, request, reply);
  if (request.type == RequestType::kLead) {
    if (request.transfer && stop_.cancelled()) return Fail(ErrorCode::kUnavailable, "it stops");
    election_.OnLeader(request.term, request.member);
    if (request.term == election_.term()) {
      leader_heard_ = ctx.Now();
      leader_address_ = request.address;
      if (request.headroom.has_value()) node_.log.disk().NoteHeadroomOfMajority(*request.headroom);
      if (request.transfer) {
        transferred_term_ = request.term;
        election_.ForgetLeader();
        role_scope_->Cancel();
      }
    }
  }
  OnTerm(request.term);
  if (node_.leads && request.headroom.has_value())
    reply.headroom = leadership_->majority_headroom();
  return request.from_replica ? OnFollowerRequest(ctx, request) : Result<void>();
}

Result<void> DLedger::OnVoteRequest(Context& ctx, const Request& request, Reply& reply) {
  // DLEDGER-9: initial voters with different dLegerPeers would count different majorities.
  if (!request.initial_voters.empty() && !membership_.bootstrapped() &&
      request.initial_voters != membership_.configuration().Voters()) {
    ApplyElectionState();
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("its dLegerPeers has other voters: {}",
                            fmt::join(membership_.configuration().Voters(), ", ")));
  }
  const bool has_stepped_down = leadership_.has_value() && !node_.leads;
  const bool hears_leader =
      election_.leads() ? !has_stepped_down
                        : !election_.leader().empty() && ctx.Now() - leader_heard_ < kLeaderLease;
  const raft::LogEnd theirs{
      .term = request.last_term, .epoch = request.last_number, .offset = request.end};
  raft::LogEnd own = OwnLogEnd();
  // A non-voter compares epochs only: its acknowledgements within its last epoch committed nothing.
  if (!membership_.configuration().IsVoter(node_.identity.member)) own.offset = 0;
  const raft::VoteResponse vote = election_.OnVoteRequest({.candidate = request.member,
                                                           .term = request.term,
                                                           .log = theirs,
                                                           .pre_vote = request.pre_vote},
                                                          own, hears_leader && !request.transfer);
  reply.term = vote.term;
  reply.granted = vote.granted;
  reply.log_intact = vote.log_intact;
  ApplyElectionState();
  return node_.Save(ctx);
}

// DLEDGER-13: a voter sees a new epoch once it is durable on the leader. A non-voter sees it once a
// majority has it: a non-voter never campaigns, so it must not be the only member that could win.
Result<void> DLedger::OnFollowerRequest(Context& ctx, const Request& request) {
  const auto may_see_epochs = [&] {
    if (membership_.configuration().IsVoter(request.member)) {
      return !node_.reconfiguring_since.has_value();
    }
    return leadership_->established();
  };
  if (request.type == RequestType::kDescribe) {
    Context timed = ctx.WithTimeout(kLeaderLease);
    while (node_.leads && !may_see_epochs()) RMQ_TRY(timed.SleepFor(kPollInterval));
  }
  if (request.term != election_.term()) return Fail(ErrorCode::kUnavailable, "its term is later");
  if (!node_.leads) return {};
  if (membership_.configuration().Find(request.member) == nullptr) {
    return Fail(ErrorCode::kNotFound, fmt::format("{} is no member", request.member));
  }
  if (request.type == RequestType::kFetch) leadership_->OnFetch(request.member, ctx.Now());
  return {};
}

// --- a follower ---

// DLEDGER-6: learns the terms of enough members to intersect every majority that this member may
// have voted in before it lost its disk.
Result<void> DLedger::LearnTerm(Context& ctx, const raft::Configuration& configuration) {
  Context stoppable = ctx.WithCancellation(*role_scope_);
  raft::Ids answered;
  {
    runtime::Cancellation enough;
    Context open = stoppable.WithCancellation(enough);
    runtime::TaskGroup group(open);
    for (const raft::Peer& peer : membership_.WithCallableAddresses(configuration).peers) {
      if (peer.id == node_.identity.member || (!peer.is_voter && !peer.was_voter)) continue;
      if (peer.address.empty()) continue;
      group.Spawn("dledger term", [&, peer](Context& own) {
        Request request = node_.MakeRequest(RequestType::kDescribe);
        request.recipient = peer.id;
        const Result<Reply> reply = node_.CallOnce(own, peer.address, request, kLeaderLease);
        if (!reply.has_value()) return;
        answered.insert(peer.id);
        OnTerm(reply->term);
        if (configuration.IntersectsEveryMajority(answered)) enough.Cancel();
      });
    }
    group.Wait();
  }
  RMQ_TRY(stoppable.Check());
  if (!configuration.IntersectsEveryMajority(answered)) {
    return Fail(ErrorCode::kUnavailable,
                "this member has a new disk and must reach more members first");
  }
  node_.state.knows_term = true;
  return {};
}

// Always returns an error.
Result<void> DLedger::Follow(Context& ctx) {
  const std::string leader = election_.leader();
  const raft::Peer* peer = membership_.static_configuration().Find(leader);
  const std::string address = peer != nullptr ? peer->address : leader_address_;
  const Error error = Copy(ctx, address).error();
  leader_has_left_ = !role_scope_->cancelled();  // Otherwise an election has begun already.
  return Fail(WithContext(
      error, fmt::format("can't follow the leader {}: {}", leader, ErrorCodeName(error.code()))));
}

// Always returns an error.
Result<void> DLedger::Copy(Context& ctx, const std::string& address) {
  LogCopier copier(node_, *role_scope_, LogCopier::Purpose::kFollow, kLeaderTimeout);
  RMQ_TRY(copier.Connect(ctx, address));
  const raft::Configuration* leader_configuration =
      LastConfiguration(copier.described().log.epochs);
  if (leader_configuration == nullptr) {
    return Fail(ErrorCode::kCorruption, "its log has no configuration");
  }
  if (!node_.state.knows_term) RMQ_TRY(LearnTerm(ctx, *leader_configuration));
  election_.OnCopyStarted(*leader_configuration);
  ApplyElectionState();
  RMQ_TRY(copier.Match(ctx, [&] {
    election_.OnLogDropped(*leader_configuration);
    ApplyElectionState();
  }));
  won_after_loss_ = false;
  node_.role_sessions.Assign(FollowerRole());
  for (int64_t reported_epoch = 0;;) {
    RMQ_TRY(copier.Step(ctx));
    leader_heard_ = ctx.Now();
    if (!copier.caught_up()) continue;
    const int64_t epoch = node_.state.epochs.back().id;
    if (std::exchange(reported_epoch, epoch) != epoch) node_.host.MembersChanged();
    if (election_.hard_state().log_intact) continue;
    RMQ_TRY(node_.store.Sync(ctx));
    election_.OnCaughtUp();
    ApplyElectionState();
    RMQ_TRY(node_.Save(ctx));
  }
}

// --- the leader ---

Result<void> DLedger::Lead(Context& ctx) {
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "this member leads term {}", election_.term());
  RMQ_TRY(node_.log.Settle(ctx));
  if (role_scope_->cancelled()) return {};
  node_.state.knows_term = true;
  std::optional<raft::Configuration> initial;
  if (!membership_.bootstrapped()) initial = membership_.configuration();
  if (won_after_loss_) {
    RMQ_REACHED("ha: a leader is elected after a majority has lost data");
    RMQ_LOG(
        node_.runtime.log(), kWarn, "ha",
        "a majority may have lost the end of its log: consumers that have read further go back");
    RMQ_TRY(node_.NoteLoss(ctx));
    if (role_scope_->cancelled()) return {};
  }
  RMQ_TRY(node_.BeginEpoch(ctx, std::move(initial), won_after_loss_));
  won_after_loss_ = false;
  if (role_scope_->cancelled()) return {};
  node_.WarnOnce({});
  node_.host.MembersChanged();
  leadership_.emplace(node_, membership_, [this](int64_t term) { OnTerm(term); });
  const Result<void> ended = leadership_->Run(ctx, *role_scope_);
  leadership_.reset();
  if (stop_.cancelled()) return ended;
  RMQ_REACHED("ha: a leader steps down");
  RMQ_LOG(node_.runtime.log(), kWarn, "ha", "this member is no longer the leader: {}",
          ended.error().code() == ErrorCode::kCancelled
              ? "it lost its quorum, or there is a later term"
              : ended.error().message());
  if (election_.leads()) election_.ForgetLeader();
  // The master's role session must end before the next role may change the log.
  Context stoppable = ctx.WithCancellation(stop_);
  return node_.role_sessions.Revoke(stoppable);
}

}  // namespace rmq::ha
