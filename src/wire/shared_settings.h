// The keys of a broker that decide about durability, deletion, permission and limits. A slave that
// becomes the master acts on its own values, so the members of a replica group share them. Tools
// know the keys from here, because Apache's brokers can't tell them. Rules:
// spec/ha/shared-settings.md.
#pragma once

#include <array>
#include <string_view>

namespace rmq::wire {

inline constexpr auto kSharedBrokerKeys = std::to_array<std::string_view>(
    {"brokerPermission", "cleanFileForciblyEnable", "deleteWhen", "diskMaxUsedSpaceRatio",
     "diskSpaceCleanForciblyRatio", "enableAutoInSyncReplicas", "fileReservedTime", "flushDiskType",
     "inSyncReplicas", "keepUnreadExceptGroups", "keepUnreadMessages", "minInSyncReplicas",
     "minLiteTTl", "pullRateLimits", "sendByteRateLimits", "sendRateLimits", "storedByteLimits"});

// The start of the last remark with which a replica responds to an update of such keys.
inline constexpr std::string_view kOnlyThisMemberRemark =
    "changed only at this member, since it is not the master";

}  // namespace rmq::wire
