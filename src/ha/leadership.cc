#include "ha/leadership.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "ha/log_server.h"

namespace rmq::ha {
namespace {

// DLEDGER-7, DLEDGER-8.
constexpr seconds kQuorumSilence{3};
constexpr seconds kLongestUnconfirmed{5};
constexpr seconds kHandOverAfter{10};
constexpr int64_t kNearTheEnd = 1 << 20;

}  // namespace

Result<void> Leadership::Run(Context& ctx, runtime::Cancellation& stop) {
  since_ = ctx.Now();
  node_.replicas.BeginEpoch(roster_.members().Voters());
  node_.leads = true;
  AnnounceToNewMembers(ctx);
  ctx.executor().Spawn(helpers_, "dledger govern", [this](Context& own) {
    governed_ = Govern(own);
    node_.Resign();
  });
  Context stoppable = ctx.WithCancellation(stop);
  const Result<void> ended = Reign(stoppable);
  node_.Resign();
  helpers_.Close(ctx);
  return ended;
}

// Ends with an error.
Result<void> Leadership::Reign(Context& ctx) {
  std::string reason;
  while (reason.empty()) {
    RMQ_TRY(ctx.SleepFor(kFetchHold));
    RMQ_TRY(governed_);
    RMQ_TRY(CheckQuorum(ctx.Now()));
    const nanoseconds changing = ctx.Now() - node_.changing_since.value_or(ctx.Now());
    if (std::max(node_.log.UnconfirmedFor(), changing) > kLongestUnconfirmed) {
      return Fail(ErrorCode::kUnavailable, "its disk or its followers' disks hang");
    }
    AnnounceToNewMembers(ctx);
    reason = ReasonToMakeWay(ctx.Now());
  }
  // Sends under way are finished, and the next leader has them.
  Context timed = ctx.WithTimeout(kLeaderLease);
  RMQ_TRY(node_.shifts.Withdraw(timed));
  RMQ_TRY(ctx.SleepFor(kLookInterval));
  return Fail(ErrorCode::kUnavailable, std::move(reason));
}

// Empty: there is none.
std::string Leadership::ReasonToMakeWay(Tick now) const {
  const raft::Members& members = roster_.members();
  const raft::Progress progress = Progress(now);
  if (established() && members.WaitsForNewLeader(progress)) {
    RMQ_REACHED("ha: a leader makes way in order to lose its vote");
    return "it is to lose its vote";
  }
  const raft::Seat* preferred = members.Find(node_.options.preferred_leader_id);
  const bool due = now - since_ >= kHandOverAfter && preferred != nullptr &&
                   preferred->id != progress.leader && preferred->votes &&
                   preferred->goal == raft::Goal::kVoter && progress.ready.contains(preferred->id);
  return due ? "it makes way for preferredLeaderId" : "";
}

void Leadership::AnnounceToNewMembers(Context& ctx) {
  for (const raft::Seat& seat : roster_.Others()) {
    if (!announced_.insert(seat.id).second) continue;
    heard_[seat.id] = ctx.Now();
    ctx.executor().Spawn(helpers_, "dledger announce",
                         [this, id = seat.id](Context& own) { Announce(own, id); });
  }
}

// Until `id` is no member.
void Leadership::Announce(Context& ctx, const std::string& id) {
  do {
    const std::string address = roster_.AddressOf(id);
    if (address.empty() || !node_.leads) break;
    const auto replica = node_.replicas.all().find(id);
    if (replica != node_.replicas.all().end() && ctx.Now() - replica->second.heard < kLeaderLease) {
      continue;
    }
    Question question = node_.Asking(Ask::kLead);
    question.asked = id;
    question.address = roster_.AddressOf(node_.identity.member);
    const Result<Reply> reply = node_.AskOnce(ctx, address, question, kLeaderLease);
    if (reply.has_value()) {
      on_term_(reply->term);
    } else if (reply.error().code() == ErrorCode::kRejected) {
      node_.Complain(fmt::format("{} at {}: {}", id, address, reply.error().message()));
    }
  } while (ctx.SleepFor(kFetchHold).has_value());
  announced_.erase(id);
}

// DLEDGER-5, DLEDGER-11. Ends with an error.
Result<void> Leadership::Govern(Context& ctx) {
  RMQ_TRY(AwaitMajority(ctx));
  if (!node_.leads) return Fail(ErrorCode::kUnavailable, "it has resigned");
  node_.replicas.Open();
  node_.shifts.Offer({.term = node_.note.term});
  for (;;) {
    RMQ_TRY(ctx.SleepFor(kFetchHold));
    if (!established()) continue;
    const raft::Members& members = roster_.members();
    std::optional<raft::Members> next =
        wish_.has_value() ? members.Wish(*wish_) : members.Step(Progress(ctx.Now()));
    if (next.has_value() && *next != members) {
      RMQ_TRY(Change(ctx, *std::move(next)));
    } else {
      wish_.reset();
    }
  }
}

Result<void> Leadership::AwaitMajority(Context& ctx) const {
  while (!established()) RMQ_TRY(ctx.SleepFor(kLookInterval));
  return {};
}

// DLEDGER-13. After a failure the node must resign before anything suspends.
Result<void> Leadership::Change(Context& ctx, raft::Members members) {
  RMQ_REACHED("ha: the members of a group change");
  // Replicas wait for the second sync, which this one makes short.
  RMQ_TRY(node_.store.Sync(ctx));
  if (!node_.leads) return Fail(ErrorCode::kUnavailable, "it has resigned");
  node_.changing_since = ctx.Now();
  const Result<void> begun = node_.BeginEpoch(ctx, std::move(members));
  node_.changing_since.reset();
  RMQ_TRY(begun);
  node_.replicas.BeginEpoch(roster_.members().Voters());
  node_.host.MembersChanged();
  return {};
}

Result<void> Leadership::CheckQuorum(Tick now) const {
  raft::Ids heard = {node_.identity.member};
  for (const auto& [id, at] : heard_) {
    if (now - at < kQuorumSilence) heard.insert(id);
  }
  if (roster_.members().IsMajority(heard)) return {};
  return Fail(ErrorCode::kUnavailable, "no majority follows it");
}

bool Leadership::established() const {
  raft::Ids in_epoch = {node_.identity.member};
  for (const auto& [id, replica] : node_.replicas.all()) {
    if (replica.in_epoch) in_epoch.insert(id);
  }
  return node_.leads && !node_.changing_since.has_value() && roster_.members().IsMajority(in_epoch);
}

raft::Progress Leadership::Progress(Tick now) const {
  raft::Progress progress{.leader = node_.identity.member, .ready = {node_.identity.member}};
  for (const auto& [id, replica] : node_.replicas.all()) {
    if (now - replica.heard >= kLeaderLease) continue;
    if (!replica.in_epoch) {
      progress.behind.insert(id);
    } else if (replica.whole && node_.log.held() - replica.end < kNearTheEnd) {
      progress.ready.insert(id);
    }
  }
  return progress;
}

}  // namespace rmq::ha
