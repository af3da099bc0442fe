#include "store/queue/queue_table.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/assert.h"
#include "base/sim_assert.h"
#include "wire/name_rules.h"

namespace rmq::store {

QueueTable::QueueRef QueueTable::Find(std::string_view topic, int32_t queue_id) const {
  const auto found = by_name_.find(topic);
  if (found == by_name_.end() || queue_id < 0) return nullptr;
  const std::vector<QueueRef>& queues = found->second->queues;
  // Queue ids are 0, 1, 2, … in nearly every topic.
  const auto guess = static_cast<size_t>(queue_id);
  if (guess < queues.size() && queues[guess]->queue_id() == queue_id) return queues[guess];
  const auto at = std::ranges::lower_bound(queues, queue_id, {}, &ConsumeQueue::queue_id);
  return at != queues.end() && (*at)->queue_id() == queue_id ? *at : nullptr;
}

QueueTable::QueueRef QueueTable::FindOrMake(std::string_view topic, int32_t queue_id) {
  if (QueueRef found = Find(topic, queue_id)) return found;
  RMQ_ASSERT(queue_id >= 0);
  auto known = topics_.find(topic);
  if (known == topics_.end()) {
    auto made = std::make_unique<Topic>();
    made->name = std::make_shared<const std::string>(topic);
    known = topics_.emplace(std::string(topic), std::move(made)).first;
    by_name_.emplace(*known->second->name, known->second.get());
    if (wire::IsLmq(topic)) ++light_queue_count_;
  }
  Topic& owner = *known->second;
  const auto at = std::ranges::lower_bound(owner.queues, queue_id, {}, &ConsumeQueue::queue_id);
  ++queue_count_;
  return *owner.queues.insert(at,
                              std::make_shared<ConsumeQueue>(owner.name, queue_id, next_number_++));
}

std::vector<QueueTable::QueueRef> QueueTable::QueuesOf(std::string_view topic) const {
  const auto found = by_name_.find(topic);
  return found == by_name_.end() ? std::vector<QueueRef>() : found->second->queues;
}

std::vector<std::string> QueueTable::Topics() const {
  std::vector<std::string> names;
  names.reserve(topics_.size());
  for (const auto& [name, topic] : topics_) names.push_back(name);
  return names;
}

std::vector<QueueTable::QueueRef> QueueTable::LightQueues(std::string_view prefix,
                                                          std::string_view after,
                                                          size_t count) const {
  std::vector<QueueRef> queues;
  auto at = after < prefix ? topics_.lower_bound(prefix) : topics_.upper_bound(after);
  for (; at != topics_.end() && at->first.starts_with(prefix) && queues.size() < count; ++at) {
    queues.push_back(at->second->queues.front());
  }
  return queues;
}

QueueTable::Totals QueueTable::totals() const {
  RMQ_ASSERT(by_name_.size() == topics_.size());
  RMQ_SIM_ASSERT(std::transform_reduce(topics_.begin(), topics_.end(), size_t{0}, std::plus(),
                                       [](const auto& topic) {
                                         return topic.second->queues.size();
                                       }) == queue_count_);
  RMQ_SIM_ASSERT(std::cmp_equal(
      std::ranges::count_if(topics_, [](const auto& topic) { return wire::IsLmq(topic.first); }),
      light_queue_count_));
  Totals totals;
  for (const auto& [name, topic] : topics_) {
    RMQ_SIM_ASSERT(!topic->queues.empty());
    for (const QueueRef& queue : topic->queues) {
      RMQ_ASSERT(!queue->removed);
      RMQ_ASSERT(queue->max() <= queue->next());
      RMQ_SIM_ASSERT(!queue->dirty() || queue->window().end() == queue->max());
      RMQ_SIM_ASSERT(queue->min() <= queue->max());
      RMQ_SIM_ASSERT(queue->written() <= queue->max());
      totals.offset_sum += static_cast<uint64_t>(queue->max().value);
      totals.first_sum += static_cast<uint64_t>(layout_.FileOf(queue->min()));
      if (queue->max().value > 0) ++totals.filled_count;
    }
  }
  return totals;
}

QueueState QueueTable::StateOf(const ConsumeQueue& queue) const {
  return {.topic = queue.topic(),
          .queue_id = queue.queue_id(),
          .first = layout_.FileBegin(layout_.FileOf(queue.first())),
          .min = queue.min(),
          .max = queue.max(),
          .last_offset = queue.last_offset(),
          .front = queue.front()};
}

void QueueTable::Remove(const QueueRef& queue) {
  RMQ_ASSERT(!queue->removed);
  queue->removed = true;
  queue->Unlink();
  const auto topic = topics_.find(queue->topic());
  RMQ_ASSERT(topic != topics_.end());
  std::vector<QueueRef>& queues = topic->second->queues;
  const auto at = std::ranges::lower_bound(queues, queue->queue_id(), {}, &ConsumeQueue::queue_id);
  RMQ_ASSERT(at != queues.end() && *at == queue);
  queues.erase(at);
  --queue_count_;
  if (!queues.empty()) return;
  if (wire::IsLmq(topic->first)) --light_queue_count_;
  by_name_.erase(*topic->second->name);
  topics_.erase(topic);
}

void QueueTable::RemoveAll() {
  ForEach([](const QueueRef& queue) {
    queue->removed = true;
    queue->Unlink();
  });
  by_name_.clear();
  topics_.clear();
  dirty_.clear();
  queue_count_ = light_queue_count_ = 0;
}

// --- entries in memory ---

inline void QueueTable::ListAsDirty(const QueueRef& queue) {
  queue->Unlink();
  warm_.PushBack(*queue);
  if (queue->listed_dirty) return;
  queue->listed_dirty = true;
  dirty_.push_back(queue);
}

void QueueTable::Append(const QueueRef& queue, const ConsumeQueueUnit& entry) {
  queue->Append(entry);
  if (!queue->removed) ListAsDirty(queue);
}

std::vector<QueueTable::QueueRef> QueueTable::TakeDirty() {
  for (const QueueRef& queue : dirty_) queue->listed_dirty = false;
  return std::exchange(dirty_, {});
}

void QueueTable::FinishWriteBack(const std::vector<QueueRef>& taken, CommitLogOffset hot_begin) {
  for (const QueueRef& queue : taken) {
    // It goes to the end of the warm queues, where it does not keep the others from being trimmed.
    if (queue->dirty() && !queue->removed) ListAsDirty(queue);
    queue->Trim(hot_begin);
  }
  TrimIdleQueues(hot_begin);
}

// A queue that got nothing new since its newest message left the memory needs its entries there no
// more either.
void QueueTable::TrimIdleQueues(CommitLogOffset hot_begin) {
  while (!warm_.empty()) {
    ConsumeQueue& longest_idle = warm_.front();
    if (longest_idle.dirty() || longest_idle.last_offset() > hot_begin) return;
    longest_idle.Trim(hot_begin);
    longest_idle.Unlink();
  }
}

}  // namespace rmq::store
