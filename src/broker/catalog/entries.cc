#include "broker/catalog/entries.h"

#include <fmt/format.h>

#include "access/refusal_log.h"
#include "broker/tables/topics.h"

namespace rmq::broker {
namespace {

// Far beyond any clock, and far below an overflow.
constexpr int64_t kLatestStamp = int64_t{1} << 62;

template <typename Bean, typename... Place>
bool HoldsItsThing(const CatalogEntry& entry, const Place&... place) {
  const Result<Bean> value = wire::FromJson<Bean>(entry.value);
  return value.has_value() && EntryOf(place..., *value).name == entry.name;
}

bool IsPossibleCount(int32_t queues) {
  return queues >= 0 && queues <= kMaxQueuesOfTopic;
}

bool IsWellFormed(const CatalogEntry& entry) {
  if (entry.stamp < 0 || entry.stamp > kLatestStamp || entry.purged_at > entry.stamp) return false;
  if (entry.kind == wire::kKeeperEntry) return entry.broker.empty() && !entry.value.empty();
  if (entry.kind == wire::kTopicEntry) {
    if (entry.broker.empty() || entry.value.empty()) return !entry.broker.empty();
    const auto topic = ValueOf<wire::TopicConfig>(entry);
    return HoldsItsThing<wire::TopicConfig>(entry, entry.broker) &&
           IsPossibleCount(topic.read_queue_nums) && IsPossibleCount(topic.write_queue_nums);
  }
  if (entry.value.empty()) return true;
  if (entry.kind == wire::kUserEntry) return HoldsItsThing<UserRecord>(entry);
  if (entry.kind == wire::kRequestModeEntry) return HoldsItsThing<RequestMode>(entry);
  if (entry.kind != wire::kConsumerGroupEntry) return true;
  return HoldsItsThing<wire::SubscriptionGroupConfig>(entry) &&
         IsPossibleCount(ValueOf<wire::SubscriptionGroupConfig>(entry).retry_queue_nums);
}

}  // namespace

CatalogEntry EntryOf(const UserRecord& user) {
  return {.kind = std::string(wire::kUserEntry),
          .name = user.name,
          .value = user.deleted ? "" : wire::ToJson(user)};
}

CatalogEntry EntryOf(const wire::SubscriptionGroupConfig& group) {
  return {.kind = std::string(wire::kConsumerGroupEntry),
          .name = group.group_name,
          .value = wire::ToJson(group)};
}

CatalogEntry EntryOf(const RequestMode& mode) {
  return {.kind = std::string(wire::kRequestModeEntry),
          .name = fmt::format("{}@{}", mode.topic, mode.consumer_group),
          .value = wire::ToJson(mode)};
}

CatalogEntry EntryOf(const std::string& broker, const wire::TopicConfig& topic) {
  return {.broker = broker,
          .kind = std::string(wire::kTopicEntry),
          .name = topic.topic_name,
          .value = wire::ToJson(topic)};
}

CatalogEntry DeletionOfGroup(const std::string& group, bool removes_offsets) {
  return {.kind = std::string(wire::kConsumerGroupEntry),
          .name = group,
          .purged_at = removes_offsets ? kPurges : 0};
}

CatalogEntry DeletionOfTopic(const std::string& broker, const std::string& topic) {
  return {.broker = broker,
          .kind = std::string(wire::kTopicEntry),
          .name = topic,
          .purged_at = kPurges};
}

CatalogEntry MemberEntry(const std::string& broker, bool is_member) {
  return {.kind = std::string(wire::kMemberEntry), .name = broker, .value = is_member ? "{}" : ""};
}

CatalogEntry KeeperEntry(const std::string& broker) {
  return {.kind = std::string(wire::kKeeperEntry), .value = broker};
}

Result<void> CheckEntry(const CatalogEntry& entry) {
  if (IsWellFormed(entry)) return {};
  return Fail(ErrorCode::kInvalidArgument,
              access::Printable(fmt::format("the catalog's entry for {} {} is malformed",
                                            entry.kind, entry.name)));
}

}  // namespace rmq::broker
