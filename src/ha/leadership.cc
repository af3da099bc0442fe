#include "ha/leadership.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "ha/log_server.h"

namespace rmq::ha {
namespace {

// DLEDGER-7, DLEDGER-8, DLEDGER-17.
constexpr seconds kCommitTimeout{5};
constexpr seconds kTransferTimeout{1};
// SITE-22. The order to campaign and both rounds of votes each need a connection between the sites.
constexpr seconds kTransferTimeoutBetweenSites{8};
constexpr seconds kStalledWrite{2};  // DLEDGER-18
// SPACE-7. By then each follower has measured its disk again, and has reported that.
constexpr seconds kTimeToCompareDisks{2};
// DLEDGER-20. Members notice the loss or the return of a NameServer several seconds apart.
constexpr seconds kTimeToRegister{10};
constexpr int64_t kMaxReadyLagBytes = 1 << 20;
// SITE-20. Under load, the bytes on their way to another site may always be more than that.
constexpr milliseconds kMaxReadyLagOfOtherSite{500};

}  // namespace

Result<void> Leadership::Run(Context& ctx) {
  RMQ_ASSERT(!node_.leads);
  RMQ_ASSERT(node_.history().last().term == node_.state.term);
  RMQ_ASSERT(node_.state.voted_for == node_.identity.member);
  RMQ_ASSERT(election_->leads());
  RMQ_ASSERT(node_.log.writing() == store::Writing::kRefused);  // Until a quorum has the epoch.
  runtime::Cancellation& stop = election_.role_scope();
  since_ = ctx.Now();
  node_.leads = true;
  node_.replicas.BeginEpoch(rules_.Quorum());
  AnnounceToNewMembers(ctx);
  ctx.executor().Spawn(helpers_, "leader govern",
                       [this](Context& own) { StepDownFor(rules_.Govern(own).error()); });
  node_.log.OfferUnwritten([this](const Error& error) {
    StepDownFor(WithContext(error, "it can't write what it has sent to its followers"));
  });
  Context stoppable = ctx.WithCancellation(stop);
  const Result<void> ended = LeaderLoop(stoppable);
  if (stop.cancelled() && TransfersAtStop(ctx.Now())) static_cast<void>(TransferLeadership(ctx));
  node_.StepDown();
  node_.log.OfferUnwritten(nullptr);
  node_.log.disk().NoteFollowersAreFull(false);
  helpers_.Close(ctx);
  RMQ_ASSERT(!node_.leads);
  RMQ_ASSERT(node_.log.writing() == store::Writing::kRefused);
  return ended;
}

void Leadership::StepDownFor(Error error) {
  if (failure_.has_value()) failure_ = Fail(std::move(error));
  node_.StepDown();
}

// Always returns an error.
Result<void> Leadership::LeaderLoop(Context& ctx) {
  const int64_t term = node_.state.term;
  std::string reason;
  Tick waited_for_member = since_;
  while (reason.empty()) {
    const CommitLogOffset committed = node_.log.committed();
    RMQ_TRY(ctx.SleepFor(kMaxFetchWait));
    RMQ_ASSERT(!node_.leads || node_.state.term == term);  // A later term ends the leadership.
    RMQ_ASSERT(node_.log.committed() >= committed);
    RMQ_TRY(failure_);
    RMQ_TRY(rules_.CheckQuorum(ctx.Now()));
    if (rules_.WaitsForMember() || node_.log.disk().followers_are_full()) {
      waited_for_member = ctx.Now();
    }
    const nanoseconds stalled = std::min(node_.log.UnconfirmedFor(), ctx.Now() - waited_for_member);
    const nanoseconds reconfiguring = ctx.Now() - node_.reconfiguring_since.value_or(ctx.Now());
    if (std::max(stalled, reconfiguring) > kCommitTimeout) {
      return Fail(ErrorCode::kUnavailable,
                  "commits have stalled: its disk or its followers' disks hang");
    }
    AnnounceToNewMembers(ctx);
    ReviewDisks(ctx.Now());
    ReviewRegistrations(ctx.Now());
    reason = ReasonToTransferLeadership(ctx.Now());
  }
  RMQ_REACHED("ha: a leader begins a handover");
  // Lets the sends in flight finish.
  Context timed = ctx.WithTimeout(kLeaderLease);
  const bool has_finished = node_.role_sessions.Revoke(timed).has_value();
  RMQ_TRY(ctx.Check());
  if (has_finished) static_cast<void>(TransferLeadership(ctx));
  return Fail(ErrorCode::kUnavailable, std::move(reason));
}

int32_t Leadership::HeadroomOfMajority(const raft::Ids& members) const {
  std::multimap<int32_t, std::string, std::greater<>> by_headroom;
  for (const std::string& id : members) {
    by_headroom.emplace(id == node_.identity.member
                            ? node_.log.disk().Plan().headroom
                            : node_.replicas.all().at(id).headroom.value_or(store::kLeastHeadroom),
                        id);
  }
  raft::Ids best;
  for (const auto& [headroom, id] : by_headroom) {
    best.insert(id);
    if (rules_.CanCommitWith(best)) {
      return std::clamp(headroom, store::kLeastHeadroom, store::kMostHeadroom);
    }
  }
  return store::kLeastHeadroom;
}

int64_t Leadership::SumOfHeadrooms() const {
  int64_t sum = node_.log.disk().Plan().headroom;
  for (const auto& [id, replica] : node_.replicas.all()) sum += replica.headroom.value_or(0);
  return sum;
}

int32_t Leadership::MajorityHeadroom(Tick now) {
  if (SumOfHeadrooms() != reviewed_sum_) ReviewDisks(now);
  return majority_headroom_;
}

// DLEDGER-18. Only the other members can relieve the leader.
void Leadership::ReviewDisks(Tick now) {
  reviewed_sum_ = SumOfHeadrooms();
  const raft::Ids ready = Progress(now).ready;
  raft::Ids others = ready;
  others.erase(node_.identity.member);
  majority_headroom_ = HeadroomOfMajority(node_.store.BusyFor() < kStalledWrite ? ready : others);
  node_.log.disk().NoteHeadroomOfMajority(HeadroomOfMajority(others));

  // SPACE-8.
  const raft::Ids heard = HeardWithin(kCommitTimeout, now);
  raft::Ids with_room = heard;
  std::erase_if(with_room, [&](const std::string& id) { return node_.HasFullDisk(id, now); });
  node_.log.disk().NoteFollowersAreFull(rules_.CanCommitWith(heard) &&
                                        !rules_.CanCommitWith(with_room));

  const store::SpacePlan plan = node_.log.disk().Plan();
  if (!plan.hands_over) {
    hands_over_at_ = kNever;
  } else if (hands_over_at_ == kNever) {
    hands_over_at_ = plan.is_short ? now + kTimeToCompareDisks : now;
  }
}

// DLEDGER-20.
void Leadership::ReviewRegistrations(Tick now) {
  const bool has_registered_follower = std::ranges::any_of(
      node_.replicas.all(), [](const auto& named) { return named.second.is_registered == true; });
  if (node_.host.IsRegistered() || !has_registered_follower) {
    unregistered_since_.reset();
  } else if (!unregistered_since_.has_value()) {
    unregistered_since_ = now;
  }
}

bool Leadership::HasPoorDisk(const std::string& id) const {
  const std::optional<int32_t> headroom = node_.replicas.all().at(id).headroom;
  return headroom.has_value() && *headroom < store::kHeadroomMargin &&
         *headroom <= majority_headroom_ - store::kHeadroomMargin;
}

// DLEDGER-8. A later term ends `leads` before it cancels the leadership.
bool Leadership::TransfersAtStop(Tick now) const {
  if (!node_.leads || !successor_.empty() || node_.store.failure().has_value()) return false;
  raft::Ids others = Progress(now).ready;
  others.erase(node_.identity.member);
  return rules_.CanCommitWith(others);
}

// DLEDGER-17: returns when a later term has ended this leadership. Until then the other followers
// still fetch, so none of them campaigns. After an error there is an ordinary election.
Result<void> Leadership::TransferLeadership(Context& ctx) {
  RMQ_ASSERT(successor_.empty());
  const std::optional<raft::Peer> successor = ChooseSuccessor(ctx.Now());
  if (!successor.has_value()) return Fail(ErrorCode::kUnavailable, "no member is ready");
  RMQ_ASSERT(successor->id != node_.identity.member);
  successor_ = successor->id;
  node_.replicas.Close();
  Context timed =
      ctx.WithTimeout(rules_.IsLeavingSite() ? kTransferTimeoutBetweenSites : kTransferTimeout);
  // An announcement that was under way ends the successor's campaign. It then follows on a new
  // connection, and is told again.
  std::optional<uint64_t> told_on_link;
  while (node_.leads) {
    const auto replica = node_.replicas.all().find(successor_);
    const bool follows = replica != node_.replicas.all().end();
    if (!follows && !told_on_link.has_value()) return Fail(ErrorCode::kUnavailable, "it has left");
    if (!follows || replica->second.link == told_on_link ||
        replica->second.end < node_.log.offered()) {
      RMQ_TRY(timed.SleepFor(kPollInterval));
      continue;
    }
    told_on_link = replica->second.link;
    RMQ_REACHED("ha: a leader tells its successor to campaign");
    Request request = MakeAnnouncement(successor_);
    request.transfer = true;
    RMQ_TRY(const Reply reply, node_.CallOnce(timed, successor->address, request, kLeaderLease));
    election_.OnTerm(reply.term);
  }
  return {};
}

bool Leadership::IsFitToSucceed(const std::string& id, const raft::Ids& ready) const {
  return id != node_.identity.member && rules_.MaySucceed(id) && ready.contains(id) &&
         !HasPoorDisk(id) && !node_.replicas.all().at(id).is_stopping;
}

// DLEDGER-17. Of the ready members, those that clients can find come first. Among them it is the
// preferred leader, or else the one with the best priority, and then with the longest log.
std::optional<raft::Peer> Leadership::ChooseSuccessor(Tick now) const {
  const raft::Ids ready = Progress(now).ready;
  const std::string preferred = rules_.PreferredLeader(nanoseconds::max());
  const auto merit = [&](const raft::Peer& candidate) {
    const Replicas::Replica& replica = node_.replicas.all().at(candidate.id);
    return std::tuple(replica.is_registered.value_or(true), candidate.id == preferred,
                      -int64_t{replica.member.priority}, replica.end.value);
  };
  std::optional<raft::Peer> successor;
  for (const raft::Peer& peer : rules_.Followers()) {
    if (!IsFitToSucceed(peer.id, ready) || peer.address.empty()) continue;
    if (!successor.has_value() || merit(peer) > merit(*successor)) successor = peer;
  }
  return successor;
}

// Empty if this member should stay the leader.
std::string Leadership::ReasonToTransferLeadership(Tick now) const {
  const raft::Progress progress = Progress(now);
  if (std::string reason = rules_.ReasonToTransfer(progress); !reason.empty()) return reason;
  if (now >= hands_over_at_) {
    RMQ_REACHED("ha: a leader with a bad disk transfers leadership");
    return node_.log.disk().Trouble();
  }
  if (majority_headroom_ >= 0 && node_.store.BusyFor() >= kStalledWrite)
    return "a write to its disk hangs";
  const std::optional<raft::Peer> successor = ChooseSuccessor(now);
  if (!successor.has_value()) return {};
  if (rules_.IsLeavingSite()) return "it transfers leadership to another site for switchSite";
  if (node_.is_stopping) return "it was told to stop";
  const std::optional<bool> is_registered = node_.replicas.all().at(successor->id).is_registered;
  if (is_registered == true && now - unregistered_since_.value_or(now) >= kTimeToRegister) {
    return "it reaches no NameServer, so clients do not find it";
  }
  if (successor->id != rules_.PreferredLeader(now - since_)) return {};
  if (is_registered == false && node_.host.IsRegistered()) return {};
  return rules_.ReasonToPrefer();
}

Request Leadership::MakeAnnouncement(const std::string& id) const {
  Request request = node_.MakeRequest(RequestType::kLead);
  request.recipient = id;
  request.headroom = majority_headroom_;
  request.address = rules_.OwnAddress();
  return request;
}

void Leadership::AnnounceToNewMembers(Context& ctx) {
  for (const raft::Peer& peer : rules_.Followers()) {
    if (!announced_.insert(peer.id).second) continue;
    last_heard_[peer.id] = ctx.Now();
    ctx.executor().Spawn(helpers_, "leader announce",
                         [this, id = peer.id](Context& own) { Announce(own, id); });
  }
}

// Announces this leader to `id` whenever `id` is not fetching. Ends when `id` leaves the group.
void Leadership::Announce(Context& ctx, const std::string& id) {
  do {
    const std::vector<raft::Peer> followers = rules_.Followers();
    const auto follower = std::ranges::find(followers, id, &raft::Peer::id);
    if (follower == followers.end() || !node_.leads) break;
    if (id == successor_) continue;  // An announcement would end its campaign.
    const auto replica = node_.replicas.all().find(id);
    if (replica != node_.replicas.all().end() && ctx.Now() - replica->second.heard < kLeaderLease) {
      continue;
    }
    const std::string& address = follower->address;
    if (address.empty()) {
      node_.WarnOfPeer(
          fmt::format("{} is not contacted: dLegerPeers does not list it, and this store may be a "
                      "copy. Set dLegerPeers to the members that the replica group should have",
                      id));
      continue;
    }
    const Result<Reply> reply = node_.CallOnce(ctx, address, MakeAnnouncement(id), kLeaderLease);
    if (reply.has_value()) {
      unreachable_.erase(id);
      election_.OnTerm(reply->term);
      continue;
    }
    unreachable_.insert(id);
    if (reply.error().code() == ErrorCode::kRejected) {
      node_.WarnOfPeer(fmt::format("{} at {}: {}", id, address, reply.error().message()));
    }
  } while (ctx.SleepFor(kMaxFetchWait).has_value());
  announced_.erase(id);
  unreachable_.erase(id);
}

void Leadership::Serve() {
  RMQ_ASSERT(node_.leads);
  RMQ_ASSERT(election_->leads());
  RMQ_ASSERT(node_.history().last().term == node_.state.term);
  // DLEDGER-5: the members that a commit needs have this leader's epoch.
  RMQ_SIM_ASSERT(std::cmp_greater_equal(
      std::ranges::count_if(
          InLastEpoch(),
          [&](const std::string& id) { return node_.replicas.quorum().members.contains(id); }),
      node_.replicas.quorum().count));
  node_.replicas.Open();
  node_.role_sessions.Assign({.term = node_.state.term});
}

Result<void> Leadership::BeginEpoch(Context& ctx, EpochChange change) {
  RMQ_BUGGIFY_PAUSE(ctx, "ha: an epoch begins late");
  // Replication pauses during the sync in Node::BeginEpoch. Syncing first keeps that pause short.
  RMQ_TRY(node_.store.Sync(ctx));
  if (!node_.leads) return Fail(ErrorCode::kUnavailable, "it has stepped down");
  RMQ_ASSERT(!node_.reconfiguring_since.has_value());  // One change at a time.
  node_.reconfiguring_since = ctx.Now();
  const Result<void> begun = node_.BeginEpoch(ctx, std::move(change));
  node_.reconfiguring_since.reset();
  RMQ_TRY(begun);
  node_.replicas.BeginEpoch(rules_.Quorum());
  node_.host.MembersChanged();
  return {};
}

raft::Ids Leadership::HeardWithin(nanoseconds time, Tick now) const {
  raft::Ids heard = {node_.identity.member};
  for (const auto& [id, at] : last_heard_) {
    if (now - at < time) heard.insert(id);
  }
  return heard;
}

raft::Ids Leadership::InLastEpoch() const {
  if (node_.reconfiguring_since.has_value()) return {};
  raft::Ids in_epoch = {node_.identity.member};
  for (const auto& [id, replica] : node_.replicas.all()) {
    if (replica.in_epoch) in_epoch.insert(id);
  }
  return in_epoch;
}

raft::Progress Leadership::Progress(Tick now) const {
  raft::Progress progress{.leader = node_.identity.member, .ready = {node_.identity.member}};
  for (const auto& [id, replica] : node_.replicas.all()) {
    if (now - replica.heard >= kLeaderLease) continue;
    const bool keeps_up =
        node_.log.held() - replica.end < kMaxReadyLagBytes ||
        (replica.member.site != node_.options.zone &&
         now - replica.clock.complete_at().value_or(Tick{}) < kMaxReadyLagOfOtherSite);
    if (!replica.in_epoch) {
      progress.behind.insert(id);
    } else if (replica.log_intact && keeps_up) {
      progress.ready.insert(id);
    }
  }
  return progress;
}

}  // namespace rmq::ha
