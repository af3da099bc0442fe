#include "client/consumer/process_queue.h"

#include <algorithm>

#include "base/marks.h"

namespace rmq::client {

QueueOffset ProcessQueue::committable() const {
  return unfinished_.empty() ? next_ : QueueOffset{unfinished_.begin()->first};
}

std::vector<MessagePtr> ProcessQueue::Put(std::vector<MessagePtr> messages, QueueOffset next) {
  std::vector<MessagePtr> taken;
  const int64_t first = next_.value;
  for (MessagePtr& message : messages) {
    const int64_t offset = message->queue_offset.value;
    // An inner batch begins before the offset that was asked for.
    if (offset < first) continue;
    if (unfinished_.try_emplace(unfinished_.end(), offset, message)->second != message) continue;
    bytes_ += message->body.size();
    next_ = std::max(next_, QueueOffset{offset + 1});
    taken.push_back(std::move(message));
  }
  SkipTo(next);
  RMQ_WATERMARK("client: unfinished messages of a queue", std::ssize(unfinished_));
  return taken;
}

void ProcessQueue::SkipTo(QueueOffset next) {
  next_ = std::max(next_, next);
}

void ProcessQueue::Finish(std::span<const MessagePtr> messages) {
  for (const MessagePtr& message : messages) {
    const int64_t offset = message->queue_offset.value;
    const bool oldest = !unfinished_.empty() && unfinished_.begin()->first == offset;
    const auto found = oldest ? unfinished_.begin() : unfinished_.find(offset);
    if (found == unfinished_.end()) continue;
    bytes_ -= message->body.size();
    unfinished_.erase(found);
  }
  changed_.NotifyAll();
}

std::vector<MessagePtr> ProcessQueue::Oldest(size_t count) const {
  std::vector<MessagePtr> oldest;
  for (const auto& [offset, message] : unfinished_) {
    if (oldest.size() == count) break;
    oldest.push_back(message);
  }
  return oldest;
}

bool ProcessQueue::Full(const PushConsumerOptions& options) const {
  if (unfinished_.empty()) return false;
  if (count() >= options.max_cached_count || bytes_ >= options.max_cached_bytes) return true;
  const int64_t span = unfinished_.rbegin()->first - unfinished_.begin()->first;
  return !options.orderly && span > options.max_span;
}

void ProcessQueue::Drop() {
  dropping_.Cancel();
  changed_.NotifyAll();
}

}  // namespace rmq::client
