#include "broker/tables/backlog.h"

#include <algorithm>
#include <utility>

#include "wire/light_queues.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

// Members that broadcast commit nothing, so the last pull speaks for all of them.
std::optional<QueueOffset> PullPositionIn(Metadata& metadata, std::string_view group,
                                          const store::QueueInfo& queue, const Cursor* cursor) {
  const ConsumerGroup* online = metadata.clients().FindConsumers(group);
  if (online == nullptr || online->message_model != wire::MessageModel::kBroadcasting) {
    if (cursor == nullptr) return std::nullopt;
    const QueueOffset offset{cursor->offset()};
    if (cursor->state() != Cursor::State::kProvisional) return offset;
    const bool wants_first =
        online != nullptr && online->consume_from_where == wire::ConsumeFromWhere::kFirstOffset;
    const QueueOffset start = StartAtLast(metadata.config(), queue.min, offset);
    return wants_first || start == queue.min ? std::nullopt : std::optional(start);
  }
  const auto pulls = online->pulls.find(queue.topic);
  if (pulls == online->pulls.end() || !pulls->second.contains(queue.queue_id)) return std::nullopt;
  return pulls->second.at(queue.queue_id).from;
}

// Leases outlast their messages until the group's next pop.
void CountPending(const PopQueue& popped, const store::QueueInfo& queue, Backlog& backlog) {
  if (popped.floor() >= queue.min.value && popped.next() <= queue.max.value) {
    backlog.first = QueueOffset{popped.floor()};
    backlog.pending_count = popped.pending_count();
    return;
  }
  for (const Lease& lease : popped.pending()) {
    if (lease.offset < queue.min.value || lease.offset >= queue.max.value) continue;
    if (backlog.pending_count++ == 0) backlog.first = QueueOffset{lease.offset};
  }
}

bool IsRemovedQueue(Metadata& metadata, const store::QueueInfo& queue) {
  const wire::TopicConfig* topic = metadata.topics().Find(queue.topic);
  return topic != nullptr &&
         queue.queue_id >=
             std::max(metadata.topics().ReadableQueueCount(*topic), topic->write_queue_nums);
}

}  // namespace

QueueOffset StartAtLast(const BrokerConfig& config, QueueOffset min, QueueOffset end) {
  constexpr int64_t kMostMessagesOfAYoungQueue = 100'000;
  const bool is_young = min.value == 0 && end.value <= kMostMessagesOfAYoungQueue &&
                        config.access_message_in_memory_max_ratio > 0;
  return is_young ? min : std::max(min, end);
}

Backlog BacklogIn(Metadata& metadata, std::string_view group, const store::QueueInfo& queue) {
  RMQ_ASSERT(queue.min <= queue.max);
  Backlog backlog{.queue_id = queue.queue_id, .end = queue.max};
  const Cursor* cursor = metadata.cursors().Find(group, queue.topic, queue.queue_id);
  const int64_t held_count =
      cursor == nullptr || cursor->held() == nullptr ? 0 : std::ssize(*cursor->held());
  if (const PopQueue* popped = cursor == nullptr ? nullptr : cursor->leases()) {
    const QueueOffset next{popped->next()};
    backlog.is_popped = true;
    backlog.first = backlog.next = std::clamp(next, queue.min, queue.max);
    CountPending(*popped, queue, backlog);
    backlog.consumed = std::min(next, queue.max) + -backlog.pending_count;
    backlog.pending_count += held_count;
    return backlog;
  }
  backlog.consumed = PullPositionIn(metadata, group, queue, cursor);
  backlog.is_exempt = !backlog.consumed.has_value() && IsRemovedQueue(metadata, queue);
  const QueueOffset start = backlog.is_exempt ? queue.max : queue.min;
  backlog.first = backlog.next = std::clamp(backlog.consumed.value_or(start), queue.min, queue.max);
  backlog.pending_count = held_count;
  return backlog;
}

std::vector<Backlog> BacklogsIn(const store::MessageStore& store, Metadata& metadata,
                                std::string_view group, const wire::TopicConfig& topic) {
  const std::vector<store::QueueInfo> stored = store.Queues(topic.topic_name);
  auto queue = stored.begin();
  std::vector<Backlog> backlogs;
  store::QueueInfo empty{.topic = topic.topic_name};  // The store lacks queues without a message.
  const int32_t readable = metadata.topics().ReadableQueueCount(topic);
  for (; empty.queue_id < readable; ++empty.queue_id) {
    const bool is_stored = queue != stored.end() && queue->queue_id == empty.queue_id;
    backlogs.push_back(BacklogIn(metadata, group, is_stored ? *queue++ : empty));
  }
  for (; queue != stored.end(); ++queue) {
    const Backlog backlog = BacklogIn(metadata, group, *queue);
    if (backlog.count() > 0) backlogs.push_back(backlog);
  }
  return backlogs;
}

bool IsStillConsumed(Metadata& metadata, std::string_view group, std::string_view topic) {
  const ConsumerGroup* online = metadata.clients().FindConsumers(group);
  if (online == nullptr || online->subscriptions.empty()) return true;
  if (topic == wire::RetryTopic(group) || wire::IsLmq(topic)) return true;
  return online->subscriptions.contains(topic) ||
         online->subscriptions.contains(wire::NormalTopic(topic, group));
}

Consumers::Consumers(Metadata& metadata) : metadata_(metadata) {
  for (const BoundGroup& group : BoundGroups(metadata, "")) {
    bound_[group.settings.parent].push_back(group);
  }
}

std::set<std::string> Consumers::Of(std::string_view topic) const {
  std::set<std::string> groups = metadata_.clients().SubscribersOf(topic);
  for (const auto& [group, offsets] : metadata_.cursors().OfTopic(topic)) groups.emplace(group);
  if (const auto bound = bound_.find(wire::ParentOfLiteQueue(topic)); bound != bound_.end()) {
    const std::string_view lite_topic = wire::LiteTopicOfQueue(topic);
    for (const auto& [group, settings] : bound->second) {
      const auto& clients = metadata_.lite_subscriptions().ClientsOf(group, lite_topic);
      if (settings.is_wildcard || !clients.empty()) groups.insert(group);
    }
  }
  std::erase_if(groups, [&](const std::string& group) { return !IsOwed(group, topic); });
  return groups;
}

bool Consumers::IsOwed(std::string_view group, std::string_view topic) const {
  // The offsets of a deleted group stay.
  const bool exists =
      metadata_.groups().FindAdmitted(group) != nullptr || SubscriptionGroups::IsSystem(group);
  // BACKLOG-2: a member that is starting may not have named all its topics yet.
  const milliseconds settling(metadata_.config().channel_expired_timeout_ms);
  return exists && group != kDrainGroup && !IsBound(group, topic) &&
         (IsStillConsumed(metadata_, group, topic) ||
          !metadata_.clients().HasKeptItsTopics(group, settling));
}

bool Consumers::IsBound(std::string_view group, std::string_view parent) const {
  const auto bound = bound_.find(parent);
  return bound != bound_.end() && metadata_.topics().FindLiteParent(parent) != nullptr &&
         std::ranges::count(bound->second, group, &BoundGroup::name) > 0;
}

}  // namespace rmq::broker
