#include "console/setting_rules.h"

#include "base/parse_integer.h"
#include "base/text.h"
#include "console/input.h"
#include "wire/topic_config.h"

namespace rmq::console {
namespace {

using ChangeTest = bool (*)(const SettingChange&);

struct DangerousChange {
  std::string_view keys;  // separated by commas
  ChangeTest applies;
  std::string_view warning;
};

bool IsListed(std::string_view key, std::string_view keys) {
  while (!keys.empty()) {
    if (TakePart(keys, ',') == key) return true;
  }
  return false;
}

bool Differs(const SettingChange& change) {
  return change.after != change.before;
}

bool Falls(const SettingChange& change) {
  const auto after = ParseInteger(change.after);
  return after.has_value() && after < ParseInteger(change.before);
}

bool Rises(const SettingChange& change) {
  return Falls({.before = change.after, .after = change.before});
}

bool TurnsOn(const SettingChange& change) {
  return !IsTrue(change.before) && IsTrue(change.after);
}

bool TurnsOff(const SettingChange& change) {
  return IsTrue(change.before) && SameIgnoringCase(change.after, "false");
}

bool Toggles(const SettingChange& change) {
  return TurnsOn(change) || TurnsOff(change);
}

bool StopsSyncing(const SettingChange& change) {
  return SameIgnoringCase(change.before, "SYNC_FLUSH") &&
         SameIgnoringCase(change.after, "ASYNC_FLUSH");
}

// A minInSyncReplicas of 0 may stand for 2.
bool LowersDefaultCopies(const SettingChange& change) {
  return change.before == "0" && change.after == "1";
}

template <int64_t kPermissions>
bool Revokes(const SettingChange& change) {
  const int64_t before = ParseInteger(change.before).value_or(0);
  return (before & ~ParseInteger(change.after).value_or(before) & kPermissions) == kPermissions;
}

// The first that applies counts.
// clang-format off
constexpr DangerousChange kDangerousChanges[] = {
    {"brokerName", Differs,
     "From its next start its queues have another name. Ordered keys move to other queues, and it leaves its replicas."},
    {"brokerClusterName", Differs,
     "From its next start it belongs to another cluster. Commands for this cluster no longer reach it."},
    {"brokerId", Differs,
     "From its next start it registers with this id. Two brokers with one name and one id displace each other."},
    {"listenPort,bindAddress,brokerIP1", Differs,
     "From its next start it has another address. Clients that can't reach that address lose this server."},
    {"haListenPort,brokerIP2,haMasterAddress", Differs,
     "From its next start replication uses another address. It stops if that address is wrong."},
    {"namesrvAddr", Differs,
     "It registers with these NameServers only. Clients of the others no longer find it."},
    {"storePathRootDir,storePathCommitLog,kvConfigPath", Differs,
     "From its next start it looks for its data there. The present data is not moved."},
    {"mappedFileSizeCommitLog,mappedFileSizeConsumeQueue,mapedFileSizeCommitLog,mapedFileSizeConsumeQueue", Differs,
     "The files of its store have the present size. With another size the next start may refuse the store."},
    {"enableDLegerCommitLog,enableControllerMode", Toggles,
     "From its next start it replicates in another mode, and no longer works with its present replicas."},
    {"dLegerGroup,dLegerSelfId", Differs,
     "From its next start, the other DLedger members no longer recognize it."},
    {"dLegerPeers", Differs,
     "The members of the replica group change. A member that is left out is removed."},
    {"acceptDataLoss", TurnsOn,
     "Its next start opens a damaged store without the acknowledged messages that are missing."},
    {"fileReservedTime", Falls,
     "Messages older than this many hours will be deleted, unless they are kept as unread."},
    {"keepUnreadMessages", TurnsOff, "Unread messages and dead letters will be deleted when they expire."},
    {"diskSpaceCleanForciblyRatio", Falls,
     "Once the disk is this full, consumed messages are deleted before their time."},
    {"cleanFileForciblyEnable", TurnsOn, "A nearly full disk will lose unread messages."},
    {"diskSpaceWarningLevelRatio", Falls, "Once the disk is this full, all sends are refused."},
    {"brokerPermission", Revokes<wire::kPermRead | wire::kPermWrite>,
     "Producers can no longer send to it, and consumers can no longer read from it."},
    {"brokerPermission", Revokes<wire::kPermWrite>, "Producers can no longer send to it."},
    {"brokerPermission", Revokes<wire::kPermRead>, "Consumers can no longer read from it."},
    {"flushDiskType", StopsSyncing,
     "Sends are acknowledged before they are on disk. A power cut can lose them."},
    {"inSyncReplicas,minInSyncReplicas", Falls,
     "Sends are acknowledged with fewer copies. A lost disk can lose them."},
    {"minInSyncReplicas", LowersDefaultCopies,
     "Sends are acknowledged with fewer copies. A lost disk can lose them."},
    {"inSyncReplicas,minInSyncReplicas", Rises,
     "Sends to a SYNC_MASTER fail while fewer replicas than this are in sync."},
    {"maxMessageSize", Falls, "Larger messages are refused."},
    {"rejectTransactionMessage", TurnsOn, "Transactional messages are refused."},
    {"timerWheelEnable", TurnsOff,
     "From its next start timed messages are refused, and those that wait are not delivered."},
};
// clang-format on

// A deposed master still has a master's brokerRole, so the role that it reports decides.
std::string_view WarningForRole(const SettingChange& change, const BrokerState& broker) {
  if (broker.elects()) return {};
  const bool to_sync = SameIgnoringCase(change.after, "SYNC_MASTER");
  const bool to_default = SameIgnoringCase(change.after, "MASTER");
  const bool to_async = SameIgnoringCase(change.after, "ASYNC_MASTER");
  if (!broker.master()) {
    if (!to_sync && !to_default && !to_async) return {};
    return "It becomes the master and deposes the current one. Messages that only the current "
           "master has are lost.";
  }
  if (SameIgnoringCase(change.after, change.before)) return {};
  if (to_sync) return "Sends fail while too few slaves are in sync.";
  if (to_async || (to_default && SameIgnoringCase(change.before, "SYNC_MASTER"))) {
    return "Sends are acknowledged with fewer copies. A lost disk can lose them.";
  }
  if (!SameIgnoringCase(change.after, "SLAVE")) return {};
  return "It stops being the master. Nothing can be sent to its queues until a slave is promoted.";
}

}  // namespace

bool IsPerServerKey(std::string_view key) {
  constexpr std::string_view kKeys =
      "brokerName,brokerId,brokerRole,brokerIP1,brokerIP2,bindAddress,haMasterAddress,"
      "asyncLearner,brokerElectionPriority,retiredReplicaIds,recoverFromSlave,acceptDataLoss,"
      "metricsPromExporterHost,rocketmqHome";
  return IsListed(key, kKeys) || key.starts_with("dLeger") || key.starts_with("controllerDLeger") ||
         key.starts_with("jRaft") || key.starts_with("storePath") || key.ends_with("Port") ||
         key.ends_with("Path") || key.ends_with("Paths");
}

std::string_view ScopeOfKey(std::string_view key) {
  if (IsListed(key, "zone,controllerAddr")) return "zone";
  return key == "preferredLeaderId" ? "brokerName" : "";
}

std::string_view WarningFor(const SettingChange& change, const BrokerState* broker) {
  if (change.key == "brokerRole" && broker != nullptr) return WarningForRole(change, *broker);
  for (const DangerousChange& danger : kDangerousChanges) {
    if (IsListed(change.key, danger.keys) && danger.applies(change)) return danger.warning;
  }
  return {};
}

}  // namespace rmq::console
