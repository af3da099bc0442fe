#include "ha/leadership.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/marks.h"
#include "ha/log_server.h"

namespace rmq::ha {
namespace {

// DLEDGER-7, DLEDGER-8, DLEDGER-17.
constexpr seconds kQuorumTimeout{3};
constexpr seconds kCommitTimeout{5};
constexpr seconds kMinTimeBeforeTransfer{10};
constexpr seconds kTransferTimeout{1};
constexpr seconds kStalledWrite{2};  // DLEDGER-18
constexpr int64_t kMaxReadyLagBytes = 1 << 20;

}  // namespace

Result<void> Leadership::Run(Context& ctx, runtime::Cancellation& stop) {
  RMQ_ASSERT(!node_.leads);
  RMQ_ASSERT(node_.history().last().term == node_.state.term);
  RMQ_ASSERT(node_.state.voted_for == node_.identity.member);
  RMQ_ASSERT(membership_.configuration().IsVoter(node_.identity.member));
  since_ = ctx.Now();
  node_.leads = true;
  node_.replicas.BeginEpoch(membership_.configuration().Voters());
  AnnounceToNewMembers(ctx);
  ctx.executor().Spawn(helpers_, "dledger govern",
                       [this](Context& own) { StepDownFor(ConfigurationLoop(own).error()); });
  node_.log.OfferUnwritten([this](const Error& error) {
    StepDownFor(WithContext(error, "it can't write what it has sent to its followers"));
  });
  Context stoppable = ctx.WithCancellation(stop);
  const Result<void> ended = LeaderLoop(stoppable);
  if (stop.cancelled() && TransfersAtStop(ctx.Now())) static_cast<void>(TransferLeadership(ctx));
  node_.StepDown();
  node_.log.OfferUnwritten(nullptr);
  helpers_.Close(ctx);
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
  while (reason.empty()) {
    const CommitLogOffset committed = node_.log.committed();
    RMQ_TRY(ctx.SleepFor(kMaxFetchWait));
    RMQ_ASSERT(!node_.leads || node_.state.term == term);  // A later term ends the leadership.
    RMQ_ASSERT(node_.log.committed() >= committed);
    RMQ_TRY(failure_);
    RMQ_TRY(CheckQuorum(ctx.Now()));
    const nanoseconds reconfiguring = ctx.Now() - node_.reconfiguring_since.value_or(ctx.Now());
    if (std::max(node_.log.UnconfirmedFor(), reconfiguring) > kCommitTimeout) {
      return Fail(ErrorCode::kUnavailable,
                  "commits have stalled: its disk or its followers' disks hang");
    }
    AnnounceToNewMembers(ctx);
    ReviewDisks(ctx.Now());
    reason = ReasonToTransferLeadership(ctx.Now());
  }
  // Lets the sends in flight finish.
  Context timed = ctx.WithTimeout(kLeaderLease);
  const bool has_finished = node_.role_sessions.Revoke(timed).has_value();
  RMQ_TRY(ctx.Check());
  if (has_finished) static_cast<void>(TransferLeadership(ctx));
  return Fail(ErrorCode::kUnavailable, std::move(reason));
}

// DLEDGER-18.
void Leadership::ReviewDisks(Tick now) {
  std::multimap<int32_t, std::string, std::greater<>> by_headroom;
  for (const std::string& id : Progress(now).ready) {
    if (id != node_.identity.member) {
      by_headroom.emplace(node_.replicas.all().at(id).headroom.value_or(store::kLeastHeadroom), id);
    } else if (node_.store.BusyFor() < kStalledWrite) {
      by_headroom.emplace(node_.log.disk().headroom(), id);
    }
  }
  majority_headroom_ = store::kLeastHeadroom;
  raft::Ids best;
  for (const auto& [headroom, id] : by_headroom) {
    best.insert(id);
    if (!membership_.configuration().IsMajority(best)) continue;
    majority_headroom_ = std::clamp(headroom, store::kLeastHeadroom, store::kMostHeadroom);
    break;
  }
  node_.log.disk().NoteHeadroomOfMajority(majority_headroom_);
}

// Whether this ready follower would soon hand the leadership on.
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
  return membership_.configuration().IsMajority(others);
}

// DLEDGER-17: returns when a later term has ended this leadership. Until then the other followers
// still fetch, so none of them campaigns. After an error there is an ordinary election.
Result<void> Leadership::TransferLeadership(Context& ctx) {
  successor_ = ChooseSuccessor(ctx.Now());
  if (successor_.empty()) return Fail(ErrorCode::kUnavailable, "no member is ready");
  node_.replicas.Close();
  Context timed = ctx.WithTimeout(kTransferTimeout);
  for (;;) {
    const auto replica = node_.replicas.all().find(successor_);
    if (replica == node_.replicas.all().end()) return Fail(ErrorCode::kUnavailable, "it has left");
    if (replica->second.end >= node_.log.offered()) break;
    RMQ_TRY(timed.SleepFor(kPollInterval));
  }
  RMQ_REACHED("ha: a leader tells its successor to campaign");
  Request request = MakeAnnouncement(successor_);
  request.transfer = true;
  RMQ_TRY(const Reply reply,
          node_.CallOnce(timed, membership_.AddressOf(successor_), request, kLeaderLease));
  on_term_(reply.term);
  while (node_.leads) RMQ_TRY(timed.SleepFor(kPollInterval));
  return {};
}

// The preferred leader if it is ready, or else the ready voter with the longest log. Empty: none.
std::string Leadership::ChooseSuccessor(Tick now) const {
  const raft::Ids ready = Progress(now).ready;
  std::string successor;
  CommitLogOffset longest;
  for (const raft::Peer& peer : membership_.Others()) {
    if (!peer.is_voter || peer.target_role != raft::TargetRole::kVoter ||
        !ready.contains(peer.id) || peer.address.empty() || HasPoorDisk(peer.id)) {
      continue;
    }
    if (peer.id == node_.options.preferred_leader_id) return peer.id;
    const CommitLogOffset end = node_.replicas.all().at(peer.id).end;
    if (!successor.empty() && end <= longest) continue;
    successor = peer.id;
    longest = end;
  }
  return successor;
}

// Empty if this member should stay the leader.
std::string Leadership::ReasonToTransferLeadership(Tick now) const {
  const raft::Configuration& configuration = membership_.configuration();
  const raft::Progress progress = Progress(now);
  if (established() && configuration.NeedsLeadershipTransfer(progress)) {
    RMQ_REACHED("ha: a leader transfers leadership in order to lose its vote");
    return "it is being removed from the voters";
  }
  if (majority_headroom_ >= 0 && node_.log.disk().is_relieved()) {
    RMQ_REACHED("ha: a leader with a bad disk transfers leadership");
    return node_.log.disk().Trouble();
  }
  if (majority_headroom_ >= 0 && node_.store.BusyFor() >= kStalledWrite)
    return "a write to its disk hangs";
  const raft::Peer* preferred = configuration.Find(node_.options.preferred_leader_id);
  const bool due = now - since_ >= kMinTimeBeforeTransfer && preferred != nullptr &&
                   preferred->id != progress.leader && preferred->is_voter &&
                   preferred->target_role == raft::TargetRole::kVoter &&
                   progress.ready.contains(preferred->id) && !HasPoorDisk(preferred->id);
  return due ? "it transfers leadership to preferredLeaderId" : "";
}

Request Leadership::MakeAnnouncement(const std::string& id) const {
  Request request = node_.MakeRequest(RequestType::kLead);
  request.recipient = id;
  request.headroom = majority_headroom_;
  request.address = membership_.AddressOf(node_.identity.member);
  return request;
}

void Leadership::AnnounceToNewMembers(Context& ctx) {
  for (const raft::Peer& peer : membership_.Others()) {
    if (!announced_.insert(peer.id).second) continue;
    last_heard_[peer.id] = ctx.Now();
    ctx.executor().Spawn(helpers_, "dledger announce",
                         [this, id = peer.id](Context& own) { Announce(own, id); });
  }
}

// Announces this leader to `id` whenever `id` is not fetching. Ends when `id` leaves the group.
void Leadership::Announce(Context& ctx, const std::string& id) {
  do {
    if (membership_.configuration().Find(id) == nullptr || !node_.leads) break;
    if (id == successor_) continue;  // An announcement would end its campaign.
    const auto replica = node_.replicas.all().find(id);
    if (replica != node_.replicas.all().end() && ctx.Now() - replica->second.heard < kLeaderLease) {
      continue;
    }
    const std::string address = membership_.AddressOf(id);
    if (address.empty()) {
      node_.WarnOfPeer(fmt::format(
          "{} is not called: dLegerPeers does not list it, and this store may be a copy. Set "
          "dLegerPeers to the members that the group should have",
          id));
      continue;
    }
    const Result<Reply> reply = node_.CallOnce(ctx, address, MakeAnnouncement(id), kLeaderLease);
    if (reply.has_value()) {
      on_term_(reply->term);
    } else if (reply.error().code() == ErrorCode::kRejected) {
      node_.WarnOfPeer(fmt::format("{} at {}: {}", id, address, reply.error().message()));
    }
  } while (ctx.SleepFor(kMaxFetchWait).has_value());
  announced_.erase(id);
}

// Starts serving once a majority has the leader's epoch (DLEDGER-5). Then moves the configuration
// towards its target (DLEDGER-11). Always returns an error.
Result<void> Leadership::ConfigurationLoop(Context& ctx) {
  RMQ_TRY(AwaitMajority(ctx));
  if (!node_.leads) return Fail(ErrorCode::kUnavailable, "it has stepped down");
  node_.replicas.Open();
  node_.role_sessions.Assign({.term = node_.state.term});
  for (;;) {
    RMQ_TRY(ctx.SleepFor(kMaxFetchWait));
    if (!established() || !successor_.empty()) continue;
    const raft::Configuration& configuration = membership_.configuration();
    // HA-61: a target makes the log's addresses count again, so those of another group must go.
    std::optional<raft::Configuration> next =
        pending_target_.has_value()
            ? membership_.WithCallableAddresses(configuration).WithTarget(*pending_target_)
            : configuration.NextStep(Progress(ctx.Now()));
    if (next.has_value() && *next != configuration) {
      RMQ_TRY(AppendConfiguration(ctx, *std::move(next)));
    } else {
      pending_target_.reset();
    }
  }
}

Result<void> Leadership::AwaitMajority(Context& ctx) const {
  while (!established()) RMQ_TRY(ctx.SleepFor(kPollInterval));
  return {};
}

// DLEDGER-13. After a failure the node must step down before anything suspends.
Result<void> Leadership::AppendConfiguration(Context& ctx, raft::Configuration configuration) {
  RMQ_REACHED("ha: the members of a group change");
  // Replication pauses during the sync in BeginEpoch. Syncing first keeps that pause short.
  RMQ_TRY(node_.store.Sync(ctx));
  if (!node_.leads) return Fail(ErrorCode::kUnavailable, "it has stepped down");
  RMQ_ASSERT(!node_.reconfiguring_since.has_value());        // One change at a time.
  RMQ_ASSERT(configuration.IsVoter(node_.identity.member));  // A leader keeps its own vote.
  node_.reconfiguring_since = ctx.Now();
  const Result<void> begun = node_.BeginEpoch(ctx, std::move(configuration));
  node_.reconfiguring_since.reset();
  RMQ_TRY(begun);
  node_.replicas.BeginEpoch(membership_.configuration().Voters());
  node_.host.MembersChanged();
  return {};
}

Result<void> Leadership::CheckQuorum(Tick now) const {
  raft::Ids heard = {node_.identity.member};
  for (const auto& [id, at] : last_heard_) {
    if (now - at < kQuorumTimeout) heard.insert(id);
  }
  if (membership_.configuration().IsMajority(heard)) return {};
  return Fail(ErrorCode::kUnavailable, "no majority has fetched from it recently");
}

bool Leadership::established() const {
  raft::Ids in_epoch = {node_.identity.member};
  for (const auto& [id, replica] : node_.replicas.all()) {
    if (replica.in_epoch) in_epoch.insert(id);
  }
  return node_.leads && !node_.reconfiguring_since.has_value() &&
         membership_.configuration().IsMajority(in_epoch);
}

raft::Progress Leadership::Progress(Tick now) const {
  raft::Progress progress{.leader = node_.identity.member, .ready = {node_.identity.member}};
  for (const auto& [id, replica] : node_.replicas.all()) {
    if (now - replica.heard >= kLeaderLease) continue;
    if (!replica.in_epoch) {
      progress.behind.insert(id);
    } else if (replica.log_intact && node_.log.held() - replica.end < kMaxReadyLagBytes) {
      progress.ready.insert(id);
    }
  }
  return progress;
}

}  // namespace rmq::ha
