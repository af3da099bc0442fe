#include "broker/scaling/leftovers.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/admin/lag_scope.h"
#include "broker/tables/lite_progress.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

// The groups that have offsets in a topic or subscribe to it. The offsets of a deleted group stay.
std::set<std::string> ReadersOf(Metadata& metadata, const std::string& topic) {
  std::set<std::string> groups = metadata.offsets().GroupsOf(topic);
  for (const auto& [name, online] : metadata.clients().consumers()) {
    if (online.subscriptions.contains(topic)) groups.insert(name);
  }
  std::erase_if(groups, [&](const std::string& group) {
    return SubscriptionGroups::IsSystem(group) || metadata.groups().Find(group) == nullptr ||
           !IsStillConsumed(metadata.clients(), group, topic);
  });
  return groups;
}

struct QueueProgress {
  QueueOffset next;       // the first message that was not consumed or popped
  int64_t in_flight = 0;  // popped, and not acknowledged
};

QueueProgress ProgressIn(Metadata& metadata, const std::string& group,
                         const store::QueueInfo& queue) {
  QueueProgress progress;
  const ConsumerGroup* online = metadata.clients().FindConsumers(group);
  if (const PopQueue* popped = metadata.leases().InUse(group, queue.topic, queue.queue_id)) {
    progress = {.next = {popped->next()}, .in_flight = popped->pending_count()};
  } else if (online != nullptr && online->message_model == wire::MessageModel::kBroadcasting) {
    // Its members commit nothing. The last pull speaks for all of them.
    const auto pulls = online->pulls.find(queue.topic);
    if (pulls != online->pulls.end() && pulls->second.contains(queue.queue_id)) {
      progress.next = pulls->second.at(queue.queue_id).from;
    }
  } else {
    progress.next =
        metadata.offsets().Find(group, queue.topic, queue.queue_id).value_or(QueueOffset{});
  }
  progress.next = std::clamp(progress.next, queue.min, queue.max);
  return progress;
}

// A lite topic that no group has consumed or subscribed to is unread.
void CountOfLiteTopics(const store::MessageStore& store, Metadata& metadata,
                       const std::string& parent, wire::DrainStatus& status) {
  const std::vector<BoundGroup> groups = BoundGroups(metadata, parent);
  std::map<std::pair<std::string, std::string>, int64_t> counts;  // by kind and group
  ForEachLiteQueue(nullptr, store, parent, [&](const store::QueueInfo& queue) {
    if (queue.min == queue.max) return;
    status.stored[parent] += queue.max - queue.min;
    bool has_readers = false;
    for (const auto& [group, settings] : groups) {
      const auto progress = LiteProgressIn(metadata, group, settings, queue);
      if (!progress.has_value()) continue;
      has_readers = true;
      counts[{"lag", group}] += progress->lag - progress->in_flight;
      counts[{"inFlight", group}] += progress->in_flight;
    }
    if (!has_readers) counts[{"unread", ""}] += queue.max - queue.min;
  }).value();
  for (const auto& [of, count] : counts) {
    if (count > 0) status.left.push_back({of.first, of.second, parent, count});
  }
}

void CountOfTopic(Metadata& metadata, const std::string& topic,
                  const std::vector<store::QueueInfo>& queues, wire::DrainStatus& status) {
  const auto add = [&](std::string kind, std::string group, int64_t count) {
    if (count > 0) status.left.push_back({std::move(kind), std::move(group), topic, count});
  };
  if (wire::IsDlqTopic(topic)) {
    int64_t open = 0;
    for (const auto& queue : queues) open += queue.max - FirstOpenDeadLetter(metadata, queue);
    add("deadLetters", topic.substr(wire::kDlqTopicPrefix.size()), open);
    return;
  }
  int64_t stored = 0;
  for (const store::QueueInfo& queue : queues) stored += queue.max - queue.min;
  if (stored == 0) return;
  status.stored[topic] = stored;
  const bool has_retries = wire::IsRetryTopic(topic);
  const std::set<std::string> readers = ReadersOf(metadata, topic);
  if (readers.empty()) add(has_retries ? "retries" : "unread", {}, stored);
  for (const std::string& group : readers) {
    int64_t lag = 0;
    int64_t in_flight = 0;
    for (const store::QueueInfo& queue : queues) {
      const QueueProgress progress = ProgressIn(metadata, group, queue);
      lag += queue.max - progress.next;
      in_flight += progress.in_flight;
    }
    add(has_retries ? "retries" : "lag", group, lag);
    add("inFlight", group, in_flight);
  }
}

}  // namespace

QueueOffset FirstOpenDeadLetter(Metadata& metadata, const store::QueueInfo& queue) {
  std::optional<QueueOffset> consumed;
  for (const std::string& group : ReadersOf(metadata, queue.topic)) {
    const auto offset = metadata.offsets().Find(group, queue.topic, queue.queue_id);
    consumed = std::min(consumed.value_or(queue.max), offset.value_or(queue.min));
  }
  const auto moved = metadata.offsets().Find(kDrainGroup, queue.topic, queue.queue_id);
  return std::clamp(std::max(consumed.value_or(queue.min), moved.value_or(queue.min)), queue.min,
                    queue.max);
}

QueueOffset FirstWaitingDelay(const DelayedDelivery& delays, const store::QueueInfo& queue) {
  const QueueOffset next{delays.Progress().offset_table[queue.queue_id + 1]};
  return std::clamp(next, queue.min, queue.max);
}

int64_t CountWaitingDelays(const store::MessageStore& store, const DelayedDelivery& delays,
                           const DrainState& drain) {
  int64_t count = 0;
  for (const store::QueueInfo& queue : store.Queues(wire::kScheduleTopic)) {
    const QueueOffset first = FirstWaitingDelay(delays, queue);
    count += queue.max - first;
    for (const MovedDelays& moved : drain.moved_delays) {
      if (moved.queue_id != queue.queue_id) continue;
      count -= std::max<int64_t>(
          std::min(moved.until, queue.max.value) - std::max(moved.from, first.value), 0);
    }
  }
  return count;
}

void CountUnconsumed(const store::MessageStore& store, Metadata& metadata,
                     wire::DrainStatus& status) {
  for (const auto& [topic, config] : metadata.topics().all()) {
    if (wire::IsLiteParent(config.attributes)) {
      CountOfLiteTopics(store, metadata, topic, status);
    } else if (!metadata.topics().IsSystem(topic)) {
      CountOfTopic(metadata, topic, store.Queues(topic), status);
    }
  }
}

}  // namespace rmq::broker
