#include "broker/expiry/topic_readers.h"

#include <algorithm>
#include <ranges>

#include "base/name_pattern.h"
#include "base/text.h"
#include "wire/light_queues.h"
#include "wire/name_rules.h"
#include "wire/table_rules.h"

namespace rmq::broker {
namespace {

bool IsConsumedByBroker(const BrokerConfig& config, std::string_view topic) {
  if (topic == wire::kTransCheckMaxTimeTopic) return config.transaction_check_max < 0;
  return topic == wire::kScheduleTopic || topic == wire::kTransHalfTopic ||
         topic == wire::kTransOpHalfTopic || topic.starts_with(wire::kSystemTopicPrefix);
}

}  // namespace

// Retries and lite topics begin at their first message, so they are owed before any commit.
bool TopicReaders::HasCommitted(const std::string& group, const std::string& topic) const {
  const ConsumerGroup* online = metadata_.clients().FindConsumers(group);
  if (online != nullptr && online->message_model == wire::MessageModel::kBroadcasting) return false;
  if (topic == wire::RetryTopic(group) || wire::IsLiteQueue(topic)) return true;
  const Cursors::Queues* queues = metadata_.cursors().Of(group, topic);
  return queues != nullptr &&
         std::ranges::any_of(queues->by_id | std::views::values, &Cursor::has_consumed);
}

bool TopicReaders::OptsOut(const std::string& group) const {
  const BrokerConfig& config = metadata_.config();
  if (!config.keep_unread_messages) return true;
  for (std::string_view patterns = config.keep_unread_except_groups; !patterns.empty();) {
    if (FitsPattern(group, TakePart(patterns, ", "))) return true;
  }
  const wire::SubscriptionGroupConfig* settings = metadata_.groups().FindAdmitted(group);
  return settings != nullptr && wire::OptsOutOfKeeping(settings->attributes);
}

std::optional<TopicReaders::Readers> TopicReaders::Of(const std::string& topic) const {
  const BrokerConfig& config = metadata_.config();
  if (IsConsumedByBroker(config, topic)) return std::nullopt;
  const milliseconds reserved = hours(config.file_reserved_time_hours);
  Readers readers{.age = reserved};
  const bool is_set_aside = topic == wire::kTransCheckMaxTimeTopic;
  if (config.keep_unread_messages && (wire::IsDlqTopic(topic) || is_set_aside)) {
    readers.kind = KeepKind::kDeadLetters;
  }
  const std::string_view owner = wire::IsLiteQueue(topic) ? wire::ParentOfLiteQueue(topic) : topic;
  if (const wire::TopicConfig* settings = metadata_.topics().Find(owner)) {
    const bool has_time = wire::ReserveTimeOf(settings->attributes).count() > 0;
    if (has_time && !metadata_.topics().IsSystem(owner)) readers.kind = KeepKind::kReserved;
    readers.age = std::max<milliseconds>(reserved, wire::LiteExpirationOf(settings->attributes));
  }

  std::set<std::string> groups = consumers_.Of(topic);
  groups.merge(metadata_.cursors().GroupsOf(topic));
  if (wire::IsRetryTopic(topic)) groups.insert(topic.substr(wire::kRetryTopicPrefix.size()));
  for (const std::string& group : groups) {
    // BROKER-88: the offset of kTransGroup dismisses the transactions that were set aside.
    const bool dismisses = is_set_aside && group == wire::kTransGroup;
    const bool is_users =
        !SubscriptionGroups::IsSystem(group) && metadata_.groups().FindAdmitted(group) != nullptr;
    if ((!is_users && !dismisses) || consumers_.IsBound(group, topic)) continue;
    // A member that is starting may not have named all its topics yet.
    const milliseconds timeout =
        std::max(reserved, milliseconds(config.channel_expired_timeout_ms));
    if (!IsStillConsumed(metadata_, group, topic) &&
        metadata_.clients().HasKeptItsTopics(group, timeout)) {
      readers.departed.push_back(group);
      continue;
    }
    readers.groups.push_back(
        {.group = group, .has_committed = HasCommitted(group, topic), .opts_out = OptsOut(group)});
  }
  return readers;
}

// The minimum offset is left out, because this member's may be greater than another one's.
KeepDemand TopicReaders::DemandIn(const store::QueueInfo& queue, Readers& readers) const {
  const store::QueueInfo whole{.topic = queue.topic, .queue_id = queue.queue_id, .max = queue.max};
  for (KeepReader& reader : readers.groups) {
    reader.first_unread = BacklogIn(metadata_, reader.group, whole).first.value;
  }
  return DemandOf(readers.kind, readers.groups);
}

}  // namespace rmq::broker
