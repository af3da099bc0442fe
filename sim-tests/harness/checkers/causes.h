// What a run has done to a node, and so what may explain an error, a drop or a repair there:
// ORACLE-57, ORACLE-80.
#pragma once

#include <cstdint>
#include <utility>

#include "harness/cluster/cluster.h"

namespace rmq::simtest {

// Causes are joined by `|`: one of them is enough.
enum class Cause : uint32_t {
  kNone = 0,
  kFailingDisk = 1 << 0,  // in this life of the broker
  kDamage = 1 << 1,
  kDamagedStateFile = 1 << 2,
  kDiskFaultInGroup = 1 << 3,  // A member of its broker has lost power, or its disk has failed.
  kLossAtAMember = 1 << 4,
  kLostMessages = 1 << 5,
  kFailover = 1 << 6,
  kRetention = 1 << 7,
  // These three end with the node's next clean stop. A power cut is a crash, too.
  kCrash = 1 << 8,
  kPowerCut = 1 << 9,
  kFailedDisk = 1 << 10,
  kReplacedStore = 1 << 11,  // by an empty disk, a backup or another member's store
  kLaterTerm = 1 << 12,      // at a DLedger member, than that of the last epoch of this node's log
  kFirstStart = 1 << 13,
  kInterruptedIndexCut = 1 << 14,  // a crash between the removal of index files and a checkpoint
  kReplicas = 1 << 15,             // The node may have been a replica, which runs no timers.
  kHolesInOldStore = 1 << 16,      // SWARM-20: its log begins at 0, and its queues do not.
  kRot = 1 << 17,                  // SWARM-52, SWARM-53: in a file that is made from the log
  kFailedRead = 1 << 18,           // SWARM-54
  kShorterLeader = 1 << 19,  // A leader of its replica group may have lacked acknowledged data.
  kLostData = 1 << 20,       // Its own store has lost something that it had reported.
  kReplacedController = 1 << 21,  // The disk of a controller was emptied or restored.
  kMistake = 1 << 22,             // An operator has made a mistake with its broker.
  kPromotion = 1 << 23,           // of a slave by the operator
  kUnfinishedRebuild = 1 << 24,   // a crash while the checkpoint covered no queues
  kTakeover = 1 << 25,  // An operator has let the other site of its replica group take over.
};

constexpr Cause operator|(Cause one, Cause other) {
  return Cause{std::to_underlying(one) | std::to_underlying(other)};
}

// Whether the run has given `node` one of `causes` until now.
bool WasGiven(Cause causes, Cluster& cluster, int node);

// The node whose process is taking a step. -1: another process is.
int RunningNode(Cluster& cluster);

}  // namespace rmq::simtest
