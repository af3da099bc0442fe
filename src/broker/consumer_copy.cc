#include "broker/consumer_copy.h"

#include <map>

namespace rmq::broker {

ConsumerCopy ConsumerCopy::Of(const ClientTable& clients, const QueueLocks& queue_locks, Tick now) {
  ConsumerCopy copy;
  const auto add = [&](const std::string& name, const ConsumerGroup& group) {
    wire::ConsumerData& data = copy.groups.emplace_back();
    data.group_name = name;
    data.message_model = group.message_model;
    for (const auto& [topic, subscription] : group.subscriptions) {
      data.subscription_data_set.push_back(subscription);
    }
  };
  for (const auto& [name, group] : clients.consumers()) add(name, group);
  for (const auto& [name, group] : clients.inherited()) add(name, group);
  std::map<std::pair<std::string, std::string>, std::set<MessageQueue>> held;
  queue_locks.ForEach(
      now, [&](const std::string& group, const std::string& client_id, const MessageQueue& queue) {
        held[{group, client_id}].insert(queue);
      });
  for (auto& [holder, queues] : held) {
    copy.locks.push_back(
        {.group = holder.first, .client_id = holder.second, .queues = std::move(queues)});
  }
  return copy;
}

void ConsumerCopy::GiveTo(ClientTable& clients, QueueLocks& queue_locks, Tick now) const {
  ClientTable::ConsumerGroups inherited;
  for (const wire::ConsumerData& data : groups) {
    ConsumerGroup& group = inherited[data.group_name];
    group.message_model = data.message_model;
    for (const wire::SubscriptionData& subscription : data.subscription_data_set) {
      group.subscriptions[subscription.topic] = subscription;
    }
  }
  clients.Inherit(std::move(inherited), now);
  for (const Locks& held : locks) queue_locks.Lock(held.group, held.client_id, held.queues, now);
}

}  // namespace rmq::broker
