#include "ha/dledger.h"

#include <fmt/format.h>

#include "base/assert.h"
#include "base/marks.h"
#include "ha/log_copier.h"
#include "runtime/gate.h"

namespace rmq::ha {
namespace {

// DLEDGER-4.
constexpr milliseconds kLeaderSilence{1500};
constexpr milliseconds kElectionPause{150};  // and up to twice as much, by chance
// Less than the 3 s that Apache's tools wait for an answer.
constexpr milliseconds kWishPatience{2500};

}  // namespace

DLedger::DLedger(Node& node, std::vector<raft::Seat> listed, bool may_have_lost)
    : node_(node),
      roster_(node, std::move(listed)),
      election_(node.identity.member, {.term = node.note.term,
                                       .voted_for = node.note.voted_for,
                                       .whole = node.note.whole && !may_have_lost,
                                       .shown_voters = node.note.shown_voters}),
      episode_(std::in_place) {
  Stepped();
}

void DLedger::Stop() {
  stop_.Cancel();
  episode_->Cancel();
}

std::vector<std::string> DLedger::Others() const {
  std::vector<std::string> addresses;
  for (const raft::Seat& seat : roster_.Others()) addresses.push_back(seat.address);
  return addresses;
}

Role DLedger::FollowerRole() const {
  return {.broker_id = node_.identity.broker_id, .serves_consumers = false};
}

raft::LogEnd DLedger::OwnEnd() const {
  const int64_t offset = node_.log.written().value;
  if (node_.note.epochs.empty()) return {.offset = offset};
  const Epoch& last = node_.note.epochs.back();
  return {.term = last.term, .epoch = last.number, .offset = offset};
}

void DLedger::OnTerm(int64_t term) {
  election_.OnTerm(term);
  Stepped();
}

// To be called after each step of the election, before anything suspends.
void DLedger::Stepped() {
  // DLEDGER-1: a term only grows, and has one vote.
  RMQ_ASSERT(election_.term() >= node_.note.term);
  RMQ_ASSERT(election_.term() > node_.note.term || node_.note.voted_for.empty() ||
             election_.promises().voted_for == node_.note.voted_for);
  node_.note.term = election_.term();
  node_.note.voted_for = election_.promises().voted_for;
  node_.note.whole = election_.promises().whole;
  node_.note.shown_voters = election_.promises().shown_voters;
  if (node_.leads && !election_.leads()) node_.Resign();
  if (playing_ != std::pair(election_.term(), election_.leader())) episode_->Cancel();
}

void DLedger::Run(Context& ctx) {
  while (!stop_.cancelled()) {
    episode_.emplace();
    playing_ = {election_.term(), election_.leader()};
    if (!election_.leads()) node_.shifts.Offer(FollowerRole());
    Result<void> ended;
    if (election_.leads()) {
      ended = Lead(ctx);
    } else if (!election_.leader().empty()) {
      ended = Follow(ctx);
    } else {
      AwaitLeader(ctx);
      if (!episode_->cancelled()) ended = Campaign(ctx);
    }
    if (ended.has_value() || episode_->cancelled()) continue;
    node_.Complain(ended.error().message());
    election_.ForgetLeader();
    Stepped();
  }
}

Result<void> DLedger::Want(Context& ctx, const std::vector<raft::Seat>& wanted) {
  const raft::Members goal = raft::Members::Found(wanted);
  if (!leadership_.has_value()) {
    if (HaveSameGoals(roster_.members(), goal)) return {};
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("the members are changed at the leader, and {} leads",
                            leader().empty() || election_.leads() ? "none" : leader()));
  }
  leadership_->Wish(wanted);
  const int64_t term = election_.term();
  Context timed = ctx.WithTimeout(kWishPatience);
  while (timed.SleepFor(kLookInterval).has_value() && leadership_.has_value() &&
         election_.term() == term) {
    if (!leadership_->has_wish() && HaveSameGoals(roster_.members(), goal)) return {};
  }
  if (leadership_.has_value()) leadership_->Wish(std::nullopt);
  return Fail(ErrorCode::kUnavailable,
              "no majority has confirmed the members yet; they may change all the same. Try again");
}

// --- elections ---

void DLedger::AwaitLeader(Context& ctx) {
  const auto drawn = node_.runtime.random().Draw(
      "dledger: pause", StableHash(node_.identity.member), 2 * kElectionPause.count());
  // Members whose chance is alike still differ.
  const auto turn = static_cast<uint64_t>(node_.identity.broker_id * kLookInterval.count());
  milliseconds pause = kElectionPause + milliseconds(drawn + turn) % (2 * kElectionPause);
  const raft::Seat* own = roster_.members().Find(node_.identity.member);
  if (own == nullptr || own->goal != raft::Goal::kVoter) {
    pause *= 3;  // It leads only if no other member can.
  } else if (node_.options.preferred_leader_id == node_.identity.member) {
    pause /= 5;
  }
  // A vote was given a moment ago, or the last campaign was in vain.
  if (!std::exchange(leader_has_left_, false)) pause *= 2;
  Context stoppable = ctx.WithCancellation(*episode_);
  static_cast<void>(stoppable.SleepFor(pause));
}

Result<void> DLedger::Campaign(Context& ctx) {
  election_.Campaign(OwnEnd(), roster_.members());
  std::optional<raft::Ballot> asked;
  while (election_.ballot().has_value() && election_.ballot() != asked && !stop_.cancelled()) {
    asked = election_.ballot();
    Stepped();
    RMQ_TRY(node_.Save(ctx));
    Canvass(ctx, *asked);
  }
  Stepped();
  if (!election_.leader().empty()) return {};
  return Fail(ErrorCode::kUnavailable, WhyNoLeader());
}

std::string DLedger::WhyNoLeader() const {
  const raft::Seat* own = roster_.members().Find(node_.identity.member);
  if (own != nullptr && own->goal == raft::Goal::kGone && !own->votes) {
    return "this broker was removed from dLegerPeers: stop it, and delete its store";
  }
  if (own == nullptr || !own->votes) return "this member has no vote, and waits for a leader";
  if (election_.promises().whole) return "there is no leader, and no majority for this member";
  return "no leader is heard. At a first start, or after data was lost, all members have to run; a "
         "new member waits until the leader's dLegerPeers has it";
}

// Returns when the ballot is decided, or all have answered or are silent.
void DLedger::Canvass(Context& ctx, const raft::Ballot& ballot) {
  Question question = node_.Asking(Ask::kVote);
  question.term = ballot.term;
  question.last_term = ballot.log.term;
  question.last_number = ballot.log.epoch;
  question.end = ballot.log.offset;
  question.pre = ballot.pre;
  if (!roster_.founded()) question.founders = roster_.members().Voters();
  const raft::Ids voters = roster_.members().Unanimous();
  runtime::Cancellation decided;
  Context open = ctx.WithCancellation(decided);
  runtime::TaskGroup group(open);
  for (const raft::Seat& peer : roster_.Others()) {
    if (!voters.contains(peer.id)) continue;
    question.asked = peer.id;
    group.Spawn("dledger canvass", [&, peer, question](Context& own) {
      const Result<Reply> reply = node_.AskOnce(own, peer.address, question, kLeaderLease);
      if (!reply.has_value()) {
        if (reply.error().code() != ErrorCode::kRejected) return;
        RMQ_LOG(node_.runtime.log(), kWarn, "ha", "{}: {}", peer.id, reply.error().message());
        return;
      }
      election_.OnVote(peer.id, ballot,
                       {.term = reply->term, .granted = reply->granted, .whole = reply->whole});
      Stepped();
      if (election_.ballot() != ballot) decided.Cancel();
    });
  }
  group.Wait();
}

// Votes and leaders come from strangers, too: this log may lack the epoch that made them members.
Result<void> DLedger::OnQuestion(Context& ctx, const Question& question, Reply& reply) {
  const std::string& self = node_.identity.member;
  if (question.member == self || (!question.asked.empty() && question.asked != self)) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("the member at this address is {}", self));
  }
  // A leader that was paused must not go on with what comes first.
  if (node_.leads && !leadership_->CheckQuorum(ctx.Now()).has_value()) election_.ForgetLeader();
  if (question.ask == Ask::kVote) return OnBallot(ctx, question, reply);
  if (question.ask == Ask::kLead) {
    election_.OnLeader(question.term, question.member);
    if (question.term == election_.term()) {
      leader_heard_ = ctx.Now();
      leader_address_ = question.address;
    }
  }
  OnTerm(question.term);
  return question.follows ? OnFollower(ctx, question) : Result<void>();
}

Result<void> DLedger::OnBallot(Context& ctx, const Question& question, Reply& reply) {
  // DLEDGER-9: founders with different lists would count different majorities.
  if (!question.founders.empty() && !roster_.founded() &&
      question.founders != roster_.members().Voters()) {
    Stepped();
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("its dLegerPeers has other voters: {}",
                            fmt::join(roster_.members().Voters(), ", ")));
  }
  const bool has_resigned = leadership_.has_value() && !node_.leads;
  const bool hears_leader =
      election_.leads() ? !has_resigned
                        : !election_.leader().empty() && ctx.Now() - leader_heard_ < kLeaderLease;
  const raft::LogEnd theirs{
      .term = question.last_term, .epoch = question.last_number, .offset = question.end};
  raft::LogEnd own = OwnEnd();
  // What a member without a vote has beyond a voter's log was never confirmed by it.
  if (!roster_.members().Votes(node_.identity.member)) own.offset = 0;
  const raft::Vote vote = election_.OnBallot(
      {.candidate = question.member, .term = question.term, .log = theirs, .pre = question.pre},
      own, hears_leader);
  reply.term = vote.term;
  reply.granted = vote.granted;
  reply.whole = vote.whole;
  Stepped();
  return node_.Save(ctx);
}

// DLEDGER-13: an epoch is shown when it is durable, and to a member without a vote when a majority
// has it. Such a member never campaigns, and must not be the only one that could win.
Result<void> DLedger::OnFollower(Context& ctx, const Question& question) {
  const auto may_see_epochs = [&] {
    if (roster_.members().Votes(question.member)) return !node_.changing_since.has_value();
    return leadership_->established();
  };
  if (question.ask == Ask::kDescribe) {
    Context timed = ctx.WithTimeout(kLeaderLease);
    while (node_.leads && !may_see_epochs()) RMQ_TRY(timed.SleepFor(kLookInterval));
  }
  if (question.term != election_.term()) return Fail(ErrorCode::kUnavailable, "its term is later");
  if (!node_.leads) return {};
  if (roster_.members().Find(question.member) == nullptr) {
    return Fail(ErrorCode::kNotFound, fmt::format("{} is no member", question.member));
  }
  if (question.ask == Ask::kFetch) leadership_->Heard(question.member, ctx.Now());
  return {};
}

// --- a follower ---

// DLEDGER-6: one member of each majority that this one may have voted with is asked for its term.
Result<void> DLedger::LearnTerm(Context& ctx, const raft::Members& members) {
  Context stoppable = ctx.WithCancellation(*episode_);
  raft::Ids answered;
  {
    runtime::Cancellation enough;
    Context open = stoppable.WithCancellation(enough);
    runtime::TaskGroup group(open);
    for (const raft::Seat& peer : roster_.Addressed(members).seats) {
      if (peer.id == node_.identity.member || (!peer.votes && !peer.voted)) continue;
      group.Spawn("dledger term", [&, peer](Context& own) {
        Question question = node_.Asking(Ask::kDescribe);
        question.asked = peer.id;
        const Result<Reply> reply = node_.AskOnce(own, peer.address, question, kLeaderLease);
        if (!reply.has_value()) return;
        answered.insert(peer.id);
        OnTerm(reply->term);
        if (members.MeetsEachMajority(answered)) enough.Cancel();
      });
    }
    group.Wait();
  }
  RMQ_TRY(stoppable.Check());
  if (!members.MeetsEachMajority(answered)) {
    return Fail(ErrorCode::kUnavailable, "a member with a new disk waits for more of the others");
  }
  node_.note.knows_term = true;
  return {};
}

// Ends with an error.
Result<void> DLedger::Follow(Context& ctx) {
  const std::string leader = election_.leader();
  const raft::Seat* listed = roster_.listed().Find(leader);
  const std::string address = listed != nullptr ? listed->address : leader_address_;
  const Error error = Copy(ctx, address).error();
  leader_has_left_ = true;
  return Fail(WithContext(error, fmt::format("the leader {} is not followed: {}", leader,
                                             ErrorCodeName(error.code()))));
}

// Ends with an error.
Result<void> DLedger::Copy(Context& ctx, const std::string& address) {
  LogCopier copier(node_, *episode_, LogCopier::Purpose::kFollow, kLeaderSilence);
  RMQ_TRY(copier.Connect(ctx, address));
  const raft::Members* shown = LastMembers(copier.described().log.epochs);
  if (shown == nullptr) return Fail(ErrorCode::kCorruption, "its log has no members");
  if (!node_.note.knows_term) RMQ_TRY(LearnTerm(ctx, *shown));
  election_.Copies(*shown);
  Stepped();
  RMQ_TRY(copier.Match(ctx));
  node_.shifts.Offer(FollowerRole());
  for (int64_t told = 0;;) {
    RMQ_TRY(copier.Step(ctx));
    leader_heard_ = ctx.Now();
    if (!copier.caught_up()) continue;
    const int64_t epoch = node_.note.epochs.back().id;
    if (std::exchange(told, epoch) != epoch) node_.host.MembersChanged();
    if (election_.promises().whole) continue;
    RMQ_TRY(node_.store.Sync(ctx));
    election_.CaughtUp();
    Stepped();
    RMQ_TRY(node_.Save(ctx));
  }
}

// --- the leader ---

Result<void> DLedger::Lead(Context& ctx) {
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "this member leads term {}", election_.term());
  RMQ_TRY(node_.log.Settle(ctx));
  if (episode_->cancelled()) return {};
  node_.note.knows_term = true;
  std::optional<raft::Members> founders;
  if (!roster_.founded()) founders = roster_.members();
  RMQ_TRY(node_.BeginEpoch(ctx, std::move(founders)));
  if (episode_->cancelled()) return {};
  node_.Complain({});
  node_.host.MembersChanged();
  leadership_.emplace(node_, roster_, [this](int64_t term) { OnTerm(term); });
  const Result<void> ended = leadership_->Run(ctx, *episode_);
  leadership_.reset();
  if (stop_.cancelled()) return ended;
  RMQ_REACHED("ha: a leader resigns");
  RMQ_LOG(node_.runtime.log(), kWarn, "ha", "this member leads no more: {}",
          episode_->cancelled() ? "it is out of touch, or there is a later term"
                                : ended.error().message());
  if (election_.leads()) election_.ForgetLeader();
  // Nothing of the log changes while the shift of a master lasts.
  Context stoppable = ctx.WithCancellation(stop_);
  return node_.shifts.Withdraw(stoppable);
}

}  // namespace rmq::ha
