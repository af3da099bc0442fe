#include "broker/scaling/leftovers.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "broker/consume/light_backlogs.h"
#include "broker/tables/backlog.h"
#include "wire/light_queues.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostNamedLightQueues = 100;

// Sums up leftovers by kind, consumer group and topic.
class LeftoverSums {
 public:
  void Add(std::string_view kind, const std::string& group, std::string_view topic, int64_t count) {
    if (count > 0) counts_[{kind, group, std::string(topic)}] += count;
  }
  void Add(const std::string& group, std::string_view topic, const Backlog& backlog) {
    Add(wire::IsRetryTopic(topic) ? "retries" : "lag", group, topic, backlog.end - backlog.next);
    Add("inFlight", group, topic, backlog.pending_count);
  }
  // For a queue that no consumer group is owed.
  void AddUnread(std::string_view topic, const store::QueueInfo& queue) {
    Add(wire::IsRetryTopic(topic) ? "retries" : "unread", {}, topic, queue.max - queue.min);
  }
  [[nodiscard]] size_t size() const { return counts_.size(); }
  void AppendTo(std::vector<wire::Leftover>& left) const {
    for (const auto& [key, count] : counts_) {
      const auto& [kind, group, topic] = key;
      left.push_back({std::string(kind), group, topic, count});
    }
  }

 private:
  std::map<std::tuple<std::string_view, std::string, std::string>, int64_t> counts_;
};

// BACKLOG-5.
void CountOfLightQueues(const store::MessageStore& store, Metadata& metadata,
                        const Consumers& consumers, wire::DrainStatus& status) {
  LeftoverSums summed;
  LeftoverSums named;
  const std::string others(wire::kLmqPrefix);
  ForEachLightQueue(nullptr, store, wire::kLmqPrefix, [&](const store::QueueInfo& queue) {
    if (queue.min == queue.max || !IsLiveLightQueue(metadata, queue.topic)) return;
    const std::string parent(wire::ParentOfLiteQueue(queue.topic));
    if (!parent.empty()) status.stored[parent] += queue.max - queue.min;
    const bool is_named = parent.empty() && named.size() < kMostNamedLightQueues;
    const std::string& sum_name = parent.empty() ? others : parent;
    const std::string& topic = is_named ? queue.topic : sum_name;
    LeftoverSums& sums = is_named ? named : summed;
    const std::set<std::string> groups = AwaitedGroups(consumers, queue.topic);
    for (const std::string& group : groups) {
      const bool is_implicit = !is_named && metadata.groups().Find(group) == nullptr;
      sums.Add(is_implicit ? others : group, topic, BacklogIn(metadata, group, queue));
    }
    if (groups.empty()) sums.AddUnread(topic, queue);
  }).value();
  named.AppendTo(status.left);
  summed.AppendTo(status.left);
}

void CountOfTopic(const store::MessageStore& store, Metadata& metadata, const Consumers& consumers,
                  const wire::TopicConfig& config, wire::DrainStatus& status) {
  const std::string& topic = config.topic_name;
  const std::set<std::string> groups = AwaitedGroups(consumers, topic);
  // Whether the messages of a parent have a consumer group shows in its lite topics.
  const bool is_parent = wire::IsLiteParent(config.attributes);
  LeftoverSums sums;
  for (const store::QueueInfo& queue : store.Queues(topic)) {
    if (queue.min == queue.max) continue;
    if (wire::IsDlqTopic(topic)) {
      sums.Add("deadLetters", topic.substr(wire::kDlqTopicPrefix.size()), topic,
               queue.max - FirstOpenDeadLetter(metadata, consumers, queue));
      continue;
    }
    bool has_consumers = false;
    for (const std::string& group : groups) {
      const Backlog backlog = BacklogIn(metadata, group, queue);
      has_consumers |= !backlog.is_exempt;
      sums.Add(group, topic, backlog);
    }
    if (is_parent) continue;
    status.stored[topic] += queue.max - queue.min;
    if (!has_consumers) sums.AddUnread(topic, queue);
  }
  sums.AppendTo(status.left);
}

}  // namespace

std::set<std::string> AwaitedGroups(const Consumers& consumers, const std::string& topic) {
  std::set<std::string> groups = consumers.Of(topic);
  std::erase_if(groups, SubscriptionGroups::IsSystem);
  return groups;
}

QueueOffset FirstOpenDeadLetter(Metadata& metadata, const Consumers& consumers,
                                const store::QueueInfo& queue) {
  std::optional<QueueOffset> consumed;
  for (const std::string& group : AwaitedGroups(consumers, queue.topic)) {
    const Backlog backlog = BacklogIn(metadata, group, queue);
    if (!backlog.is_exempt) consumed = std::min(consumed.value_or(queue.max), backlog.first);
  }
  const auto moved = metadata.cursors().OffsetOf(kDrainGroup, queue.topic, queue.queue_id);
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
  const Consumers consumers(metadata);
  for (const auto& [topic, config] : metadata.topics().all()) {
    if (!metadata.topics().IsSystem(topic))
      CountOfTopic(store, metadata, consumers, config, status);
  }
  CountOfLightQueues(store, metadata, consumers, status);
}

}  // namespace rmq::broker
