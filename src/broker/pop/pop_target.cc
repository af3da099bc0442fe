#include "broker/pop/pop_target.h"

#include "broker/tables/retry_owner.h"
#include "wire/light_queues.h"
#include "wire/name_rules.h"

namespace rmq::broker {

bool PopTarget::is_light() const {
  return wire::IsLmq(topic);
}

int64_t PopTarget::OffsetOf(const wire::StoredMessage& message) const {
  if (is_light()) {
    for (const auto& [queue, offset] : wire::LightPlacesOf(message.topic, message.properties)) {
      if (queue == topic) return offset.value;
    }
  }
  return message.queue_offset.value;
}

PopTarget LiteTarget(std::string_view parent, std::string_view lite_topic, std::string_view group) {
  PopTarget target{.topic = wire::LiteQueueName(parent, lite_topic)};
  target.key = OffsetKey(target.topic, group);
  return target;
}

LeasedQueue QueueOfHandle(std::string_view topic, std::string_view group, int32_t queue_id,
                          std::string_view lite_topic) {
  if (!lite_topic.empty()) return {LiteTarget(topic, lite_topic, group).key, 0};
  if (queue_id < kFirstPullRetryQueueId) return {OffsetKey(topic, group), queue_id};
  return {OffsetKey(wire::RetryTopic(group), group), queue_id - kFirstPullRetryQueueId};
}

std::vector<PopTarget> PopRetryQueues(Metadata& metadata, std::string_view topic,
                                      std::string_view group) {
  std::vector<PopTarget> queues;
  for (const auto source : {wire::PopSource::kRetryV1, wire::PopSource::kRetryV2}) {
    const std::string name = wire::TopicOfSource(source, topic, group);
    const wire::TopicConfig* retries = metadata.topics().Find(name);
    // The first form may also be the retry topic of another group. Apache's broker commits an
    // offset when it makes one.
    if (retries == nullptr || metadata.cursors().Of(group, name) == nullptr) continue;
    if (IsOfAConsumingGroup(metadata, name)) continue;
    for (int32_t id = 0; id < metadata.topics().ReadableQueueCount(*retries); ++id) {
      queues.push_back({source, name, OffsetKey(name, group), id});
    }
  }
  return queues;
}

std::vector<PopTarget> PullRetryQueues(Metadata& metadata, const store::MessageStore& store,
                                       std::string_view group) {
  std::vector<PopTarget> queues;
  const std::string name = wire::RetryTopic(group);
  const wire::TopicConfig* retries = metadata.topics().Find(name);
  if (retries == nullptr || (retries->perm & wire::kPermRead) == 0) return queues;
  const ConsumerGroup* members = metadata.clients().FindSubscribers(group);
  if (members != nullptr && members->subscriptions.contains(name)) return queues;
  for (int32_t id = 0; id < metadata.topics().ReadableQueueCount(*retries); ++id) {
    if (store.MaxOffset(name, id).value_or(QueueOffset{}).value == 0) continue;
    queues.push_back(
        {.topic = name, .key = OffsetKey(name, group), .queue_id = id, .has_pull_retries = true});
  }
  return queues;
}

}  // namespace rmq::broker
