// The entries of the catalog for what a broker's tables hold. Their stamps are left to the keeper.
// Pure.
#pragma once

#include <string>

#include "broker/tables/catalog_table.h"
#include "broker/tables/request_modes.h"
#include "broker/tables/users.h"
#include "wire/subscription_group_config.h"
#include "wire/topic_config.h"

namespace rmq::broker {

// CatalogEntry::purged_at of a deletion that has no stamp yet.
inline constexpr int64_t kPurges = -1;
// The stamp of what a group brings along when it joins. Each operator's change wins over it.
inline constexpr int64_t kAdoptedStamp = 1;

CatalogEntry EntryOf(const UserRecord& user);
CatalogEntry EntryOf(const wire::SubscriptionGroupConfig& group);
CatalogEntry EntryOf(const RequestMode& mode);
CatalogEntry EntryOf(const std::string& broker, const wire::TopicConfig& topic);
CatalogEntry DeletionOfGroup(const std::string& group, bool removes_offsets);
CatalogEntry DeletionOfTopic(const std::string& broker, const std::string& topic);
CatalogEntry MemberEntry(const std::string& broker, bool is_member);
CatalogEntry KeeperEntry(const std::string& broker);

// kInvalidArgument: another broker has sent an entry whose value does not fit its kind and name.
Result<void> CheckEntry(const CatalogEntry& entry);

// REQUIRES: CheckEntry has passed it, and it is no deletion.
template <typename Bean>
Bean ValueOf(const CatalogEntry& entry) {
  return wire::FromJson<Bean>(entry.value).value_or(Bean());
}

}  // namespace rmq::broker
