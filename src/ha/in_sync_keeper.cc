#include "ha/in_sync_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "ha/mode.h"

namespace rmq::ha {
namespace {

constexpr milliseconds kSetReviewInterval{100};
// The least time between a change of the set and the next addition.
constexpr milliseconds kPauseBeforeAddition{500};
// Messages wait for so long for a removal to be confirmed. Then they are refused.
constexpr seconds kRemovalTimeout{2};

}  // namespace

std::string DescribeMembers(const Roster& roster, const raft::Ids& store_ids) {
  std::set<std::string> names;
  for (const std::string& id : store_ids) {
    const auto entry = std::ranges::find(roster, id, &RosterEntry::store_id);
    names.insert(entry != roster.end() ? entry->Describe() : "the lost store " + id);
  }
  return fmt::to_string(fmt::join(names, ", "));
}

InSyncKeeper::InSyncKeeper(Node& node, Controllers& controllers, const raft::Mandate& mandate)
    : node_(node), controllers_(controllers), tracker_(node.identity.member, mandate) {
  tracker_.Propose(mandate.in_sync);
  tracker_.OnEpochBegun(node.history().last().number);
}

// CONTROLLER-10. A set of one goes on while a third member is added, which may copy for hours.
size_t InSyncKeeper::least_members() const {
  const int32_t configured = node_.options.min_in_sync_replicas;
  if (configured > 0) return static_cast<size_t>(configured);
  const auto may_join = [&](const RosterEntry& member) { return !node_.mode->IsLearner(member); };
  const bool has_three = std::ranges::count_if(node_.mode->ExpectedReplicas(), may_join) >= 2;
  return has_three && tracker_.confirmed().size() >= 2 ? 2 : 1;
}

Result<void> InSyncKeeper::Run(Context& ctx, Leadership& leadership) {
  changed_at_ = ctx.Now();
  ApplyTracker();
  controllers_.SetLeader(this);
  Result<void> ended = Keep(ctx, leadership);
  controllers_.SetLeader(nullptr);
  node_.log.RefuseMessages({});
  // The log may still hold puts. They are answered only while the node leads.
  node_.StepDown();
  node_.log.RequireSync(false);
  return ended;
}

// Always returns an error.
Result<void> InSyncKeeper::Keep(Context& ctx, Leadership& leadership) {
  while (node_.leads) {
    const Tick now = ctx.Now();
    RMQ_SIM_ASSERT(node_.replicas.quorum().members == tracker_.Required());
    RMQ_SIM_ASSERT(node_.replicas.quorum().count == tracker_.Required().size());
    ReviewFollowers(now);
    ForgetRetired(now);
    const raft::Ids laggards = FindLaggards(leadership, now);
    waits_for_member_ = !laggards.empty();
    const std::string refusal = WhyMessagesAreRefused(laggards, now);
    node_.WarnOnce(refusal);
    node_.log.RefuseMessages(refusal);
    if (!serves_ && tracker_.has_confirmed_term() &&
        std::ranges::includes(leadership.InLastEpoch(), tracker_.Required())) {
      serves_ = true;
      leadership.Serve();
      controllers_.Hurry();
    }
    raft::Ids members = ChooseMembers(leadership, laggards, now);
    std::optional<Home> home = serves_ ? home_.NextHome(leadership) : std::nullopt;
    const bool is_due =
        members != tracker_.newest() || tracker_.NeedsEpoch(controllers_.ids()) || home.has_value();
    // CONTROLLER-10: a change that can't be confirmed would only add to what commits need.
    if (is_due && !leadership.is_transferring() && controllers_.MajorityAnswers(now)) {
      RMQ_SOMETIMES("ha: a set changes again before it is confirmed", tracker_.is_changing());
      changed_at_ = now;
      tracker_.Propose(std::move(members));
      ApplyTracker();
      RMQ_ASSERT(std::ranges::includes(tracker_.Required(), tracker_.confirmed()));  // CONTROLLER-5
      if (home.has_value()) home_.OnChange();
      RMQ_TRY(leadership.BeginEpoch(ctx, {.home = std::move(home)}));
      tracker_.OnEpochBegun(node_.history().last().number);
      controllers_.Hurry();
    }
    Context pause =
        ctx.WithTimeout(tracker_.is_changing() || !serves_ ? kPollInterval : kSetReviewInterval);
    static_cast<void>(confirmed_.Wait(pause));
    RMQ_TRY(ctx.Check());
  }
  return Fail(ErrorCode::kUnavailable, "it has stepped down");
}

void InSyncKeeper::ReviewFollowers(Tick now) {
  const raft::Ids required = tracker_.Required();
  const auto& replicas = node_.replicas.all();
  std::erase_if(followers_, [&](const auto& named) {
    return !required.contains(named.first) && !replicas.contains(named.first);
  });
  const Follower unknown{.mark = node_.log.offered(), .marked_at = now, .caught_up_at = {}};
  for (const std::string& id : required) {
    const auto [follower, is_new] = followers_.try_emplace(id, unknown);
    if (is_new) follower->second.caught_up_at = now;
  }
  for (const auto& [id, replica] : replicas) {
    Follower& follower = followers_.try_emplace(id, unknown).first->second;
    follower.has_connected = true;
    if (!replica.in_epoch) continue;
    if (replica.end >= follower.mark) {
      follower.caught_up_at =
          std::max(follower.caught_up_at, std::min(follower.marked_at, replica.heard));
      follower.mark = node_.log.offered();
      follower.marked_at = now;
    }
    // Before the leader serves, all of its log is about to count as committed.
    if (replica.end < (serves_ ? node_.log.committed() : node_.log.offered())) continue;
    const bool was_offered = tracker_.has_offered_newest();
    tracker_.OnEpochAcknowledged(id, node_.history().last().number);
    if (!was_offered && tracker_.has_offered_newest()) controllers_.Hurry();
  }
}

// CONTROLLER-7: the members that commits need, and should no longer need.
raft::Ids InSyncKeeper::FindLaggards(const Leadership& leadership, Tick now) const {
  raft::Ids laggards;
  for (const std::string& id : tracker_.Required()) {
    if (id == node_.identity.member) continue;
    const Follower& follower = followers_.at(id);
    const bool is_gone = !node_.replicas.all().contains(id) &&
                         (follower.has_connected || leadership.IsUnreachable(id) ||
                          !controllers_.members().contains(id));
    if (is_gone || now - follower.caught_up_at > MaxLag(node_.options)) {
      laggards.insert(id);
    }
  }
  return laggards;
}

raft::Ids InSyncKeeper::ChooseMembers(const Leadership& leadership, const raft::Ids& laggards,
                                      Tick now) const {
  raft::Ids members = tracker_.newest();
  if (tracker_.has_confirmed_term() && now - changed_at_ >= kPauseBeforeAddition) {
    for (const std::string& id : leadership.Progress(now).ready) {
      if (id == node_.identity.member) continue;
      const RosterEntry& member = node_.replicas.all().at(id).member;
      if (node_.mode->IsLearner(member)) continue;
      // SITE-23: a member with other controllers could be elected without regard to this set.
      if (member.site != node_.options.zone && !controllers_.MajorityHears(id, now)) continue;
      const nanoseconds lag = now - followers_.at(id).caught_up_at;
      const bool is_needed = members.size() < least_members();
      if (lag < MaxLag(node_.options) / 2 && (is_needed || !leadership.HasPoorDisk(id))) {
        members.insert(id);
      }
    }
  }
  for (const std::string& id : laggards) {
    if (members.size() > least_members()) members.erase(id);
  }
  RMQ_SIM_ASSERT(members.size() >= std::min(tracker_.newest().size(), least_members()));
  return members;
}

// CONTROLLER-10. Empty: they are taken.
std::string InSyncKeeper::WhyMessagesAreRefused(const raft::Ids& laggards, Tick now) const {
  const raft::Ids& members = tracker_.newest();
  const auto healthy =
      std::ranges::count_if(members, [&](const std::string& id) { return !laggards.contains(id); });
  if (std::cmp_less(healthy, least_members())) {
    return fmt::format(
        "messages are refused while fewer than minInSyncReplicas={} brokers are in sync. Start "
        "another member, or lower minInSyncReplicas",
        least_members());
  }
  const bool is_late = tracker_.is_changing() && now - changed_at_ > kRemovalTimeout;
  if (laggards.empty() || (controllers_.MajorityAnswers(now) && !is_late)) return {};
  return fmt::format(
      "messages are refused: the member {} does not follow, and no majority of the controllers "
      "takes it out of the in-sync set. Start that member, or the controllers",
      DescribeMembers(node_.state.roster, laggards));
}

void InSyncKeeper::ApplyTracker() {
  RMQ_ASSERT(tracker_.Required().contains(node_.identity.member));
  node_.log.RequireSync(tracker_.MustSync());
  node_.replicas.Require(raft::WriteQuorum::AllOf(tracker_.Required()));
}

// CONTROLLER-23. ReplicaWatch saves the roster.
void InSyncKeeper::ForgetRetired(Tick now) {
  const std::set<int64_t> retired = controllers_.Retired(now);
  const raft::Ids required = tracker_.Required();
  std::erase_if(node_.state.roster, [&](const RosterEntry& entry) {
    return retired.contains(entry.broker_id) && !required.contains(entry.store_id) &&
           !node_.replicas.all().contains(entry.store_id);
  });
  controllers_.ForgetFormerMembers(now);
}

uint64_t InSyncKeeper::Prepare(const std::string& id, raft::Heartbeat& heartbeat) {
  if (!node_.leads) return 0;
  const int64_t committed = serves_ ? node_.log.committed().value : 0;
  const raft::InSyncTracker::Call call =
      tracker_.NextCall(id, EndOfRecords(node_.state.epochs, committed));
  heartbeat.request = call.request;
  heartbeat.led_term = node_.state.term;
  heartbeat.serves = serves_;
  for (const RosterEntry& entry : node_.state.roster) {
    if (entry.store_id.empty()) continue;
    heartbeat.roster.push_back(
        {.id = entry.store_id, .broker_id = entry.broker_id, .address = entry.address});
  }
  return call.number;
}

void InSyncKeeper::OnReply(uint64_t number, const raft::HeartbeatReply& reply) {
  if (!node_.leads) return;
  const raft::Ids before = tracker_.confirmed();
  const bool was_changing = tracker_.is_changing();
  const bool had_term = tracker_.has_confirmed_term();
  tracker_.OnReply(reply.controller, number, reply.witness, controllers_.ids());
  if (!was_changing) return;
  ApplyTracker();
  if (tracker_.confirmed() == before && had_term == tracker_.has_confirmed_term()) return;
  RMQ_SOMETIMES("ha: a leader is alone in its in-sync set", tracker_.confirmed().size() == 1);
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "in sync: {}",
          DescribeMembers(node_.state.roster, tracker_.confirmed()));
  confirmed_.NotifyAll();
}

}  // namespace rmq::ha
