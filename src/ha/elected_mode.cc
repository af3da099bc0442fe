#include "ha/elected_mode.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "ha/sites.h"
#include "raft/generation.h"
#include "runtime/log_event.h"

namespace rmq::ha {
namespace {

constexpr milliseconds kElectionTimeout{150};  // DLEDGER-4; plus a random part of up to twice this
// ROLE-5: a member with a better priority has won by then, if it can.
constexpr seconds kTimeForBetterPriority{2};
// The operator's tool orders again after an attempt, so an order that has waited is dropped.
constexpr seconds kTakeoverOrderLasts{3};

}  // namespace

Result<void> ElectedMode::Elect(Context& ctx, Occasion occasion) {
  RMQ_ASSERT(!election_->leads());
  if (const std::optional<Takeover> takeover = std::exchange(takeover_, std::nullopt)) {
    return RunTakeover(ctx, *takeover);
  }
  // SITE-11: a member that has heard of a takeover must still know of it after a restart.
  if (!CheckGeneration().has_value()) RMQ_TRY(node_.Save(ctx));
  const bool is_transfer = std::exchange(transferred_term_, std::nullopt) == election_->term();
  if (!is_transfer) AwaitLeader(ctx, occasion);
  if (election_.role_scope().cancelled()) return {};
  RMQ_TRY(node_.host.CheckTables());
  learner_recovery_.HearLearners(ctx, Followers());
  if (election_.role_scope().cancelled()) return {};
  if (learner_recovery_.must_copy()) return learner_recovery_.Copy(ctx);
  RMQ_TRY(Campaign(ctx, is_transfer));
  if (!election_->leads()) return {};
  if (!learner_recovery_.ConfirmVictory()) return node_.Save(ctx);
  RMQ_REACHED("ha: a leader is elected");
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "this member leads term {}", election_->term());
  if (!node_.integrity.is_suspect()) return {};
  RMQ_REACHED("ha: a leader is elected after a majority has lost data");
  RMQ_LOG_EVENT(node_.runtime.log(), kWarn, "ha", "ha.elected-after-loss",
                "{} may have lost the end of its log: consumers that have read further go back",
                WhoHasLost());
  return {};
}

void ElectedMode::BeginTakeover(const raft::Ids& members) {
  takeover_ = {.members = members,
               .generation = raft::GenerationOf(election_->term()),
               .lapses_at = node_.runtime.clock().Now() + kTakeoverOrderLasts};
  election_.ForgetLeader();
  election_.role_scope().Cancel();
}

Result<void> ElectedMode::RunTakeover(Context& ctx, const Takeover& takeover) {
  if (ctx.Now() >= takeover.lapses_at) return {};
  if (takeover.generation != raft::GenerationOf(election_->term())) return {};  // SITE-13
  RMQ_TRY(node_.host.CheckTables());
  raft::Ids all = takeover.members;
  bool is_site_complete = true;
  for (const RosterEntry& member : AllMembers(node_)) {
    if (all.insert(member.name()).second && member.site == node_.options.zone)
      is_site_complete = false;
  }
  int64_t known = std::max(election_->term(), election_.OwnLogEnd().term);
  // SITE-10: an absent member may have begun a takeover that nobody else has heard of.
  if (!is_site_complete) known += std::ssize(all) * raft::kTermsPerGeneration;
  const int64_t term = raft::TermOfTakeover(known, node_.identity.member, all);
  if (term > kMaxTerm) return Fail(ErrorCode::kUnavailable, "no later generation is left");
  RMQ_TRY(TakeOver(ctx, term, takeover.members));
  if (!election_->leads()) return {};
  RMQ_REACHED("ha: a site takes over");
  RMQ_LOG_EVENT(node_.runtime.log(), kWarn, "ha", "ha.site-takes-over",
                "the site {} takes over: this member begins generation {} at offset {}. Members "
                "that have more save the rest when they return, and consumers that have read "
                "further go back",
                node_.options.zone, raft::GenerationOf(term), node_.log.written().value);
  return {};
}

Result<void> ElectedMode::CheckGeneration() const {
  if (raft::MayCampaign(election_->term(), election_.OwnLogEnd())) return {};
  RMQ_REACHED("ha: a member of an earlier generation does not campaign");
  return Fail(ErrorCode::kUnavailable,
              fmt::format("a takeover has begun generation {}, and this member waits for its "
                          "master. If no site has one, {}run mqadmin takeOverSite",
                          raft::GenerationOf(election_->term() + 1),
                          node_.options.zone.empty() ? "give the members a zone and " : ""));
}

std::string ElectedMode::AdviceForLostHome() const {
  const std::string home = HomeOf(node_);
  if (home.empty() || node_.options.zone.empty() || home == node_.options.zone) return {};
  return fmt::format(". If the site {} is lost, run mqadmin takeOverSite -z {}", home,
                     node_.options.zone);
}

bool ElectedMode::IsFounder() const {
  return raft::GenerationOf(election_->term()) > raft::GenerationOf(election_.OwnLogEnd().term);
}

// ROLE-5. The last leader is left out, because it is probably the one that has failed.
bool ElectedMode::KnowsBetterPriority() const {
  return std::ranges::any_of(ExpectedReplicas(), [&](const RosterEntry& member) {
    return member.priority < node_.options.election_priority && member.name() != last_leader_ &&
           !IsLearner(member);
  });
}

// ROLE-5. REQUIRES: `request` is a pre-vote that this member would grant, for an equal log.
bool ElectedMode::InsistsOnPriority(const Request& request, Tick now) {
  const int32_t other =
      request.sender.has_value() ? request.sender->member.priority : kLowestPriority;
  if (other <= node_.options.election_priority || request.transfer ||
      request.member == node_.options.preferred_leader_id || node_.is_stopping ||
      IsLearner(node_.OwnEntry())) {
    return false;
  }
  if (!insists_since_.has_value() || insists_since_->first != election_->term()) {
    insists_since_ = {election_->term(), now};
  }
  return now - insists_since_->second < kTimeForBetterPriority;
}

void ElectedMode::AwaitLeader(Context& ctx, Occasion occasion) {
  const auto drawn = node_.runtime.random().Draw(
      "dledger: pause", StableHash(node_.identity.member), 2 * kElectionTimeout.count());
  // Members that draw the same random number still get different timeouts.
  const auto stagger = static_cast<uint64_t>(node_.identity.broker_id * kPollInterval.count());
  milliseconds timeout = kElectionTimeout + milliseconds(drawn + stagger) % (2 * kElectionTimeout);
  if (occasion == Occasion::kSteppedDown || node_.is_stopping ||
      node_.log.disk().Plan().is_relieved || eagerness() == Eagerness::kLast ||
      (eagerness() == Eagerness::kUsual && KnowsBetterPriority())) {
    timeout *= 3;  // It should lead only if no other member can.
  } else if (eagerness() == Eagerness::kFirst) {
    timeout /= 5;
  }
  // Waits longer after granting a vote, or after a failed campaign.
  if (occasion != Occasion::kLeaderLeft) timeout *= 2;
  Context stoppable = ctx.WithCancellation(election_.role_scope());
  static_cast<void>(stoppable.SleepFor(timeout));
}

Result<raft::VoteResponse> ElectedMode::RequestVote(Context& ctx, const raft::Peer& voter,
                                                    const raft::VoteRequest& vote_request,
                                                    Request request) {
  request.recipient = voter.id;
  request.term = vote_request.term;
  request.last_term = vote_request.log.term;
  request.last_number = vote_request.log.epoch;
  request.end = vote_request.log.offset;
  request.pre_vote = vote_request.pre_vote;
  RMQ_TRY(const Reply reply, node_.CallOnce(ctx, voter.address, request, kLeaderLease));
  return raft::VoteResponse{.term = reply.term,
                            .granted = reply.granted,
                            .log_intact = reply.log_intact,
                            .written_term = reply.written_term};
}

std::optional<Role> ElectedMode::FollowerRole() const {
  if (node_.identity.broker_id == 0) return std::nullopt;
  return Role{.broker_id = node_.identity.broker_id, .serves_consumers = false};
}

Member ElectedMode::Leader() const {
  const std::string configured = ConfiguredAddressOf(election_->leader());
  return {.ha_address = configured.empty() ? leader_address_ : configured};
}

Result<void> ElectedMode::Lead(Context& ctx) {
  RMQ_ASSERT(!leadership_.has_value());
  learner_recovery_.End();
  LeaderRules& rules = *this;
  const Result<void> ended = leadership_.emplace(node_, election_, rules).Run(ctx);
  leadership_.reset();
  return ended;
}

// DLEDGER-13: a leader's log is not truncated within its term.
bool ElectedMode::HasNewEpoch(const Request& request) const {
  return request.from_replica && node_.leads && request.term == node_.state.term &&
         (node_.reconfiguring_since.has_value() ||
          node_.state.epochs.back().id != request.epoch_id);
}

// DLEDGER-13: only an acknowledgement of another member in this term counts.
void ElectedMode::AssertAdmitted(const Request& request) const {
  RMQ_ASSERT(request.member != node_.identity.member);
  RMQ_ASSERT(request.term == node_.state.term);
}

Result<void> ElectedMode::AdmitJavaSlave() const {
  return Fail(ErrorCode::kInvalidArgument,
              "a Java slave can't join a replica group that elects its master");
}

Result<void> ElectedMode::CheckRoleMayChange() const {
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("this broker's replica group elects its master. To move the master, {}",
                          HowToMoveLeader()));
}

std::vector<std::string> ElectedMode::Others() const {
  std::vector<std::string> addresses;
  for (const raft::Peer& peer : Followers()) {
    if (!peer.address.empty()) addresses.push_back(peer.address);
  }
  return addresses;
}

// Vote requests and leader announcements are accepted from unknown members too: this log may lack
// the epoch that added them.
Result<void> ElectedMode::OnRequest(Context& ctx, const Request& request, Reply& reply) {
  const std::string& self = node_.identity.member;
  if (request.member == self || (!request.recipient.empty() && request.recipient != self)) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("the member at this address is {}", self));
  }
  if (request.sender.has_value() && !HasSameMode(request.sender->member)) {
    return Fail(ErrorCode::kInvalidArgument, "only one of the two has enableControllerMode=true");
  }
  // After a process pause, a request may arrive before the leader notices the lost quorum.
  RMQ_ASSERT(!node_.leads || leadership_.has_value());
  if (node_.leads && !CheckQuorum(ctx.Now()).has_value()) election_.ForgetLeader();
  if (request.type == RequestType::kVote) return OnVoteRequest(ctx, request, reply);
  if (request.type == RequestType::kDescribe) learner_recovery_.DescribeCommits(reply);
  if (request.type == RequestType::kLead) {
    if (request.transfer && election_.stop().cancelled()) {
      return Fail(ErrorCode::kUnavailable, "it stops");
    }
    OnAnnouncement(request);
  }
  election_.OnTerm(request.term);
  return request.from_replica ? OnFollowerRequest(ctx, request, reply) : Result<void>();
}

std::optional<int32_t> ElectedMode::MajorityHeadroom(Tick now) {
  return node_.leads ? std::optional(leadership_->MajorityHeadroom(now)) : std::nullopt;
}

void ElectedMode::HearLeader(int64_t term, const std::string& leader, const std::string& address) {
  election_.Change([&](raft::Election& election) { election.OnLeader(term, leader); });
  if (term != election_->term()) return;
  election_.leader_heard = node_.runtime.clock().Now();
  leader_address_ = address;
  last_leader_ = leader;
  learner_recovery_.End();
}

void ElectedMode::OnAnnouncement(const Request& request) {
  HearLeader(request.term, request.member, request.address);
  if (request.term != election_->term()) return;
  if (request.headroom.has_value()) node_.log.disk().NoteHeadroomOfMajority(*request.headroom);
  if (!request.transfer) return;
  transferred_term_ = request.term;
  election_.ForgetLeader();
  election_.role_scope().Cancel();
}

Result<void> ElectedMode::OnVoteRequest(Context& ctx, const Request& request, Reply& reply) {
  RMQ_TRY(const raft::LogEnd own, LogForVote(request));
  const bool has_stepped_down = leadership_.has_value() && !node_.leads;
  const bool hears_leader =
      election_->leads()
          ? !has_stepped_down
          : !election_->leader().empty() && ctx.Now() - election_.leader_heard < kLeaderLease;
  const raft::VoteRequest vote_request{
      .candidate = request.member,
      .term = request.term,
      .log = {.term = request.last_term, .epoch = request.last_number, .offset = request.end},
      .pre_vote = request.pre_vote};
  election_.Change([&](raft::Election& election) {
    const raft::VoteResponse vote =
        election.OnVoteRequest(vote_request, own, hears_leader && !request.transfer);
    reply.term = vote.term;
    reply.granted = vote.granted;
    reply.log_intact = vote.log_intact;
  });
  if (reply.granted && request.pre_vote && vote_request.log == own &&
      InsistsOnPriority(request, ctx.Now())) {
    RMQ_REACHED("ha: a member insists on its priority");
    reply.granted = false;
  }
  reply.written_term = EndOfRecords(node_.state.epochs, node_.log.written().value).term;
  // DLEDGER-1: a vote is in the state that is saved before the reply.
  RMQ_ASSERT(!reply.granted || request.pre_vote || node_.state.voted_for == request.member);
  RMQ_ASSERT(!reply.granted || request.pre_vote || node_.state.term == request.term);
  return node_.Save(ctx);
}

Result<void> ElectedMode::OnFollowerRequest(Context& ctx, const Request& request, Reply& reply) {
  if (request.type == RequestType::kDescribe) {
    Context timed = ctx.WithTimeout(kLeaderLease);
    while (node_.leads && !MaySeeEpochs(request.member)) RMQ_TRY(timed.SleepFor(kPollInterval));
  }
  if (request.term != election_->term()) return Fail(ErrorCode::kUnavailable, "its term is later");
  if (!node_.leads) return {};
  RMQ_TRY(AdmitFollower(request, reply));
  if (request.type == RequestType::kFetch) leadership()->OnFetch(request.member, ctx.Now());
  return {};
}

}  // namespace rmq::ha
