#include "ha/role_loop.h"

#include <fmt/format.h>

#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "ha/java_wire.h"
#include "ha/leadership.h"
#include "ha/log_copier.h"
#include "runtime/gate.h"
#include "store/kept/extracts.h"

namespace rmq::ha {
namespace {

constexpr seconds kBadDiskPause{4};
// A leader steps down unless it hears from a majority.
constexpr milliseconds kPauseOfNeededMember{250};

class RoleLoop {
 public:
  RoleLoop(Node& node, ElectionState& election, Mode& mode)
      : node_(node), election_(election), mode_(mode) {}

  void Run(Context& ctx);

 private:
  bool is_outdated() { return election_.role_scope().cancelled(); }
  void ServeAsFollower();
  Result<void> Elect(Context& ctx, Occasion occasion);
  bool RestDisk(Context& ctx, const Error& error);
  Result<void> Follow(Context& ctx);
  Result<void> Copy(Context& ctx, const std::string& address);
  Result<void> Copy(Context& ctx, LogCopier& copier, const std::string& address);
  Result<void> Lead(Context& ctx);
  void AcceptLoss();

  Node& node_;
  ElectionState& election_;
  Mode& mode_;
};

void RoleLoop::Run(Context& ctx) {
  Occasion occasion = Occasion::kNewTerm;
  while (!election_.stop().cancelled()) {
    RMQ_ASSERT(!node_.leads);
    RMQ_ASSERT(!node_.source.has_value());
    RMQ_ASSERT(node_.truncation_count % 2 == 0);
    election_.BeginRole();
    if (election_->leads() || election_->leader().empty() || occasion != Occasion::kLeaderLeft) {
      node_.master_without_copying.clear();
    }
    Result<void> ended;
    if (election_->leads()) {
      ended = Lead(ctx);
      occasion = Occasion::kSteppedDown;
    } else if (!election_->leader().empty()) {
      ended = Follow(ctx);
      occasion = is_outdated() ? Occasion::kNewTerm : Occasion::kLeaderLeft;
    } else {
      ended = Elect(ctx, occasion);
      occasion = is_outdated() ? Occasion::kNewTerm : Occasion::kFailed;
    }
    if (ended.has_value() || is_outdated()) continue;
    if (!node_.master_without_copying.empty() || node_.log.disk().Plan().is_relieved) {
      const bool has_leader = RestDisk(ctx, ended.error());
      if (is_outdated()) occasion = Occasion::kNewTerm;
      if (has_leader || is_outdated()) continue;
    } else {
      node_.WarnOnce(ended.error().message());
    }
    election_.ForgetLeader();
  }
}

void RoleLoop::ServeAsFollower() {
  if (const std::optional<Role> role = mode_.FollowerRole()) node_.role_sessions.Assign(*role);
}

Result<void> RoleLoop::Elect(Context& ctx, Occasion occasion) {
  RMQ_ASSERT(node_.log.writing() == store::Writing::kRefused);
  ServeAsFollower();
  return mode_.Elect(ctx, occasion);
}

// DLEDGER-19. Without the pause, this member would fail to follow many times a second. Returns
// whether it still has a leader to follow: its own disk is no reason for an election.
bool RoleLoop::RestDisk(Context& ctx, const Error& error) {
  const store::DiskUse& disk = node_.log.disk();
  const auto is_spare = [&] {
    const store::SpacePlan plan = disk.Plan();
    return plan.is_relieved && (error.code() != ErrorCode::kNoSpace || plan.room_for_copies == 0);
  };
  const auto hears_leader = [&] { return ctx.Now() - election_.leader_heard < kLeaderTimeout; };
  if (disk.Plan().is_relieved) {
    node_.WarnOfPeer("the replica group goes on without this member: " + disk.Trouble());
  } else {
    node_.WarnOnce(error.message());
  }
  if (election_->leads()) return false;
  Context stoppable = ctx.WithCancellation(election_.role_scope());
  Context timed = stoppable.WithTimeout(kBadDiskPause);
  static_cast<void>(timed.SleepFor(node_.options.elects() ? kPauseOfNeededMember : seconds(1)));
  while (is_spare() && hears_leader() && timed.SleepFor(kPollInterval).has_value()) {
  }
  return !node_.master_without_copying.empty() && hears_leader();
}

// Always returns an error.
Result<void> RoleLoop::Follow(Context& ctx) {
  RMQ_ASSERT(node_.log.writing() == store::Writing::kRefused);
  ServeAsFollower();
  const Member leader = mode_.Leader();
  const std::string name = mode_.LeaderName();
  runtime::Gate beside;
  ctx.executor().Spawn(beside, "ha follower", [this](Context& own) { mode_.WhileFollowing(own); });
  const Result<void> copied = leader.java
                                  ? FollowJavaMaster(ctx, node_, election_.role_scope(), leader)
                                  : Copy(ctx, leader.ha_address);
  node_.source.reset();
  beside.Close(ctx);
  RMQ_ASSERT(!copied.has_value());
  return Fail(WithContext(copied.error(), fmt::format("can't follow {}: {}", name,
                                                      ErrorCodeName(copied.error().code()))));
}

// Always returns an error.
Result<void> RoleLoop::Copy(Context& ctx, const std::string& address) {
  LogCopier copier(node_, election_.role_scope(), LogCopier::Purpose::kFollow,
                   mode_.LeaderTimeout());
  const Result<void> copied = Copy(ctx, copier, address);
  const bool is_own_disk =
      copied.error().code() == ErrorCode::kNoSpace ||
      (copied.error().code() == ErrorCode::kIoError && node_.log.disk().Plan().is_relieved);
  node_.master_without_copying.clear();
  if (is_own_disk && node_.master.has_value() && !is_outdated()) {
    RMQ_REACHED("ha: a member that can't copy goes on forwarding");
    node_.master_without_copying = node_.master->address;
    election_.leader_heard = ctx.Now();
  }
  return copied;
}

Result<void> RoleLoop::Copy(Context& ctx, LogCopier& copier, const std::string& address) {
  RMQ_TRY(copier.Connect(ctx, address));
  RMQ_TRY(mode_.AcceptLeader(ctx, copier.described()));
  RMQ_TRY(copier.Match(ctx));
  // HA-63: a slave takes the term of a master whose log it shares.
  election_.FollowInTerm(copier.described().term);
  ServeAsFollower();
  for (int64_t reported_epoch = 0;;) {
    RMQ_TRY(copier.Step(ctx));
    election_.leader_heard = ctx.Now();
    if (!copier.caught_up()) continue;
    const int64_t epoch = copier.described().log.epochs.back().id;
    if (std::exchange(reported_epoch, epoch) != epoch) node_.host.MembersChanged();
    // KEPT-30: a member that has lost its disk is not intact before it has the extracts.
    if (!node_.integrity.is_suspect() || node_.store.extracts().awaits_copy()) continue;
    RMQ_TRY(node_.store.Sync(ctx));
    // DLEDGER-3: a member counts as intact only with all of the leader's log on its disk.
    RMQ_ASSERT(node_.store.Stats().flushed_offset.value >= copier.described().log.end);
    election_.Change([](raft::Election& election) { election.OnCaughtUp(); });
    RMQ_TRY(node_.Save(ctx));
  }
}

// HA-26. The first epoch makes this durable.
void RoleLoop::AcceptLoss() {
  // Replicas must not go back to an earlier loss, whose readers have long returned.
  if (!node_.host.LossIsRecent()) {
    for (Epoch& epoch : node_.state.epochs) epoch.after_loss = false;
  }
  node_.host.WatchLoss();
  election_.ChangeIntegrity(
      [&](raft::LogIntegrity& integrity) { integrity.AcceptLoss(node_.log.written().value); });
}

Result<void> RoleLoop::Lead(Context& ctx) {
  RMQ_TRY(node_.log.Settle(ctx));
  if (is_outdated()) return {};
  RMQ_ASSERT(node_.log.offered() == node_.log.written());
  RMQ_ASSERT(!node_.reconfiguring_since.has_value());
  if (node_.integrity.is_suspect()) AcceptLoss();
  RMQ_TRY(mode_.BeginFirstEpoch(ctx));
  if (is_outdated()) return {};
  RMQ_ASSERT(election_->leads());
  RMQ_ASSERT(election_->term() == node_.state.term);
  node_.WarnOnce({});
  node_.host.MembersChanged();
  const Result<void> ended = mode_.Lead(ctx);
  RMQ_ASSERT(!ended.has_value());
  if (election_.stop().cancelled()) return ended;
  RMQ_REACHED("ha: a leader steps down");
  RMQ_LOG(node_.runtime.log(), kWarn, "ha", "this member is no longer the leader: {}",
          ended.error().code() == ErrorCode::kCancelled
              ? "it lost its quorum, or there is a later term"
              : ended.error().message());
  if (election_->leads()) election_.ForgetLeader();
  RMQ_ASSERT(!node_.leads);
  // The master's role session must end before the next role may change the log.
  Context stoppable = ctx.WithCancellation(election_.stop());
  return node_.role_sessions.Revoke(stoppable);
}

}  // namespace

void RunRoles(Context& ctx, Node& node, ElectionState& election, Mode& mode) {
  runtime::Gate beside;
  ctx.executor().Spawn(beside, "ha mode", [&](Context& own) { mode.RunBeside(own); });
  RoleLoop(node, election, mode).Run(ctx);
  beside.Close(ctx);
}

}  // namespace rmq::ha
