#include "ha/elected_mode.h"

#include <fmt/format.h>

#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "runtime/log_event.h"

namespace rmq::ha {
namespace {

constexpr milliseconds kElectionTimeout{150};  // DLEDGER-4; plus a random part of up to twice this

}  // namespace

Result<void> ElectedMode::Elect(Context& ctx, Occasion occasion) {
  RMQ_ASSERT(!election_->leads());
  const bool is_transfer = std::exchange(transferred_term_, std::nullopt) == election_->term();
  if (!is_transfer) AwaitLeader(ctx, occasion);
  if (election_.role_scope().cancelled()) return {};
  RMQ_TRY(node_.host.CheckTables());
  RMQ_TRY(Campaign(ctx, is_transfer));
  if (!election_->leads()) return {};
  RMQ_REACHED("ha: a leader is elected");
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "this member leads term {}", election_->term());
  if (!node_.integrity.is_suspect()) return {};
  RMQ_REACHED("ha: a leader is elected after a majority has lost data");
  RMQ_LOG_EVENT(node_.runtime.log(), kWarn, "ha", "ha.elected-after-loss",
                "{} may have lost the end of its log: consumers that have read further go back",
                WhoHasLost());
  return {};
}

void ElectedMode::AwaitLeader(Context& ctx, Occasion occasion) {
  const auto drawn = node_.runtime.random().Draw(
      "dledger: pause", StableHash(node_.identity.member), 2 * kElectionTimeout.count());
  // Members that draw the same random number still get different timeouts.
  const auto stagger = static_cast<uint64_t>(node_.identity.broker_id * kPollInterval.count());
  milliseconds timeout = kElectionTimeout + milliseconds(drawn + stagger) % (2 * kElectionTimeout);
  if (occasion == Occasion::kSteppedDown || node_.is_stopping ||
      node_.log.disk().Plan().is_relieved || eagerness() == Eagerness::kLast) {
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
  if (request.type == RequestType::kLead) {
    if (request.transfer && election_.stop().cancelled()) {
      return Fail(ErrorCode::kUnavailable, "it stops");
    }
    OnAnnouncement(request, ctx.Now());
  }
  election_.OnTerm(request.term);
  return request.from_replica ? OnFollowerRequest(ctx, request, reply) : Result<void>();
}

std::optional<int32_t> ElectedMode::MajorityHeadroom(Tick now) {
  return node_.leads ? std::optional(leadership_->MajorityHeadroom(now)) : std::nullopt;
}

void ElectedMode::OnAnnouncement(const Request& request, Tick now) {
  election_.Change(
      [&](raft::Election& election) { election.OnLeader(request.term, request.member); });
  if (request.term != election_->term()) return;
  election_.leader_heard = now;
  leader_address_ = request.address;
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
