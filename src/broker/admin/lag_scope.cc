#include "broker/admin/lag_scope.h"

#include <algorithm>

#include "wire/name_rules.h"

namespace rmq::broker {

bool IsStillConsumed(const ClientTable& clients, std::string_view group, std::string_view topic) {
  const ConsumerGroup* online = clients.FindConsumers(group);
  return online == nullptr || online->subscriptions.empty() ||
         online->subscriptions.contains(topic) || topic == wire::RetryTopic(group) ||
         online->subscriptions.contains(wire::NormalTopic(topic, group));
}

std::map<int32_t, int64_t> UnreadBeyondReadQueues(const store::MessageStore& store,
                                                  Metadata& metadata, std::string_view group,
                                                  const wire::TopicConfig& topic) {
  const std::string_view name = topic.topic_name;
  std::map<int32_t, int64_t> unread;
  const auto count = [&](int32_t queue_id) {
    auto consumed = metadata.offsets().Find(group, name, queue_id).value_or(QueueOffset{});
    if (const PopQueue* popped = metadata.leases().InUse(group, name, queue_id)) {  // POP-14
      consumed.value = popped->next() - popped->pending_count();
    }
    const QueueOffset min = store.MinOffset(name, queue_id).value_or(QueueOffset{});
    const QueueOffset max = store.MaxOffset(name, queue_id).value_or(QueueOffset{});
    if (const int64_t left = max - std::max(min, consumed); left > 0) unread[queue_id] = left;
  };
  for (int32_t id = topic.read_queue_nums; id < topic.write_queue_nums; ++id) count(id);
  // A group without an offset in a removed queue has begun after the removal.
  if (const QueueOffsets* offsets = metadata.offsets().FindAll(group, name)) {
    const int32_t removed = std::max(topic.read_queue_nums, topic.write_queue_nums);
    for (auto at = offsets->lower_bound(removed); at != offsets->end(); ++at) count(at->first);
  }
  return unread;
}

}  // namespace rmq::broker
