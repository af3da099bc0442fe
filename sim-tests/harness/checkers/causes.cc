#include "harness/checkers/causes.h"

#include <algorithm>
#include <limits>

#include "ha/replica_state.h"
#include "harness/cluster/broker_group.h"
#include "sim/machine.h"
#include "store/files/checkpoint.h"

namespace rmq::simtest {
namespace {

// The copy of a store has the traces of the failures of the disk that it was made from.
bool DiskHasLeftTraces(const Cluster& cluster, int node) {
  if (cluster.DiskHasFailed(node) || cluster.SinceCleanStop(node).disk_failure) return true;
  return cluster.StoreReplacedSince(node, Tick{}) &&
         std::ranges::any_of(cluster.NodesOf(cluster.BrokerOf(node)),
                             [&](int member) { return cluster.DiskHasEverFailed(member); });
}

bool IsInLaterTermThanItsLog(Cluster& cluster, int node) {
  if (!cluster.shape(cluster.BrokerOf(node)).elects()) return false;
  const ha::ReplicaState state = ReadReplicaFile(cluster.broker_machine(node));
  return state.epochs.empty() ||
         std::ranges::any_of(cluster.NodesOf(cluster.BrokerOf(node)), [&](int member) {
           return state.epochs.back().term < ReadReplicaFile(cluster.broker_machine(member)).term;
         });
}

// A start, retention and a truncation after a failover remove index files before the checkpoint
// says so.
bool MayHaveInterruptedIndexCut(Cluster& cluster, int node) {
  if (!cluster.SinceCleanStop(node).crash) return false;
  return cluster.SinceCleanStop(node).during_start ||
         WasGiven(Cause::kRetention | Cause::kFailover, cluster, node);
}

// STORE-65. While a store derives queues from its log again, its checkpoint has a sum that no
// queues can have.
bool HasUnfinishedRebuild(Cluster& cluster, int node) {
  if (!cluster.SinceCleanStop(node).crash) return false;
  const sim::Disk& disk = cluster.broker_machine(node).disk();
  const std::string page = disk.ReadFile("store/checkpoint").value_or("");
  const std::optional<store::Checkpoint> checkpoint = store::DecodeCheckpoint(AsBytes(page));
  return checkpoint.has_value() && checkpoint->positions.has_value() &&
         checkpoint->positions->queue_offset_sum == std::numeric_limits<uint64_t>::max();
}

bool HasLostData(const Cluster& cluster, int node) {
  return cluster.LostDataSince(node, Tick{}) || cluster.DiskHasEverFailed(node);
}

// ORACLE-117. A master with slaves leads without an election, whatever it has lost.
bool MayHaveHadShorterLeader(Cluster& cluster, int node) {
  const int broker = cluster.BrokerOf(node);
  if (cluster.oracle().WasCutSince(Cluster::BrokerName(broker), 0)) return true;
  if (cluster.shape(broker).elects()) return cluster.HadElectionAfterLoss(broker);
  const int master = cluster.MasterOf(broker);
  return master != node && HasLostData(cluster, master);
}

bool WasGivenOne(Cause cause, Cluster& cluster, int node) {
  const Oracle& oracle = cluster.oracle();
  const int broker = cluster.BrokerOf(node);
  switch (cause) {
    case Cause::kNone:
      return false;
    case Cause::kFailingDisk:
      return cluster.DiskHasFailed(node) || cluster.DiskIsDamaged(node);
    case Cause::kDamage:
      return cluster.DiskIsDamaged(node);
    case Cause::kDamagedStateFile:
      return cluster.HadRot(node, /*in_derived_file=*/false) || cluster.ReadHasFailed(node) ||
             cluster.DiskIsDamaged(node) || cluster.MayHaveLost(broker);
    case Cause::kDiskFaultInGroup:
      return cluster.MayHaveLost(broker);
    case Cause::kLossAtAMember:
      return cluster.MayHaveLost(broker) || cluster.has_corrupt_byte() ||
             oracle.messages_have_expired() ||
             (cluster.group(broker) != nullptr && !cluster.group(broker)->was_ever_intact());
    case Cause::kLostMessages:
      return oracle.WasCutSince(Cluster::BrokerName(broker), 0) || cluster.DiskIsDamaged(node) ||
             oracle.messages_have_expired();
    case Cause::kFailover:
      return oracle.MayBeUndone(Cluster::BrokerName(broker), {Tick{}, kNever});
    case Cause::kRetention:
      return oracle.messages_have_expired();
    case Cause::kCrash:
      return cluster.SinceCleanStop(node).crash;
    case Cause::kPowerCut:
      return cluster.SinceCleanStop(node).power_cut;
    case Cause::kFailedDisk:
      return DiskHasLeftTraces(cluster, node);
    case Cause::kReplacedStore:
      return cluster.StoreReplacedSince(node, Tick{});
    case Cause::kInterruptedIndexCut:
      return MayHaveInterruptedIndexCut(cluster, node);
    case Cause::kUnfinishedRebuild:
      return HasUnfinishedRebuild(cluster, node);
    case Cause::kReplicas:
      return cluster.group(broker) != nullptr;
    case Cause::kHolesInOldStore:
      return cluster.options().large_files && node == 0;
    case Cause::kRot:
      return cluster.HadRot(node, /*in_derived_file=*/true);
    case Cause::kFailedRead:
      return cluster.ReadHasFailed(node);
    case Cause::kFirstStart:
      return cluster.LifeOf(node) == 1;
    case Cause::kLaterTerm:
      return IsInLaterTermThanItsLog(cluster, node);
    case Cause::kShorterLeader:
      return MayHaveHadShorterLeader(cluster, node);
    case Cause::kLostData:
      return HasLostData(cluster, node);
    case Cause::kReplacedController:
      return cluster.ControllersAt(cluster.SiteOf(node)).had_disk_replaced();
    case Cause::kPromotion:
      return !cluster.shape(broker).elects() && WasGivenOne(Cause::kFailover, cluster, node);
    case Cause::kMistake:
      return cluster.HadMistake(broker);
    case Cause::kTakeover:
      return cluster.group(broker) != nullptr && cluster.group(broker)->had_takeover();
  }
  return false;
}

}  // namespace

bool WasGiven(Cause causes, Cluster& cluster, int node) {
  // A mistake may do to a store what a crash or a failover does, but it damages no disk.
  using enum Cause;
  constexpr Cause kOfMistakes = kCrash | kPowerCut | kFailover | kLostMessages | kLossAtAMember |
                                kInterruptedIndexCut | kUnfinishedRebuild | kDiskFaultInGroup;
  if ((std::to_underlying(causes) & std::to_underlying(kOfMistakes)) != 0) {
    causes = causes | kMistake;
  }
  // A takeover is a failover that may lose messages.
  if ((std::to_underlying(causes) & std::to_underlying(kFailover | kLostMessages)) != 0) {
    causes = causes | kTakeover;
  }
  for (uint32_t bit = 1; bit != 0; bit <<= 1U) {
    if (WasGivenOne(Cause{std::to_underlying(causes) & bit}, cluster, node)) return true;
  }
  return false;
}

int RunningNode(Cluster& cluster) {
  sim::SimExecutor* const executor = cluster.sim().scheduler().current();
  RMQ_ASSERT(executor != nullptr);
  return cluster.NodeOn(executor->process().machine().name());
}

}  // namespace rmq::simtest
