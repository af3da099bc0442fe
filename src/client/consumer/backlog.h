// Backlog keeps what was pulled and waits for a listener or a poll, in order. What comes from
// queues that were lost meanwhile belongs to their next owners: it is left out, and does not pile
// up while nobody takes anything. One executor.
#pragma once

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "client/consumer/process_queue.h"

namespace rmq::client {

// `Item` has a ProcessQueuePtr `queue`.
template <typename Item>
class Backlog {
 public:
  void Push(Item item) {
    if (items_.size() >= next_sweep_) {
      std::erase_if(items_, IsLost);
      next_sweep_ = std::max(kLeastSweep, 2 * items_.size());
    }
    items_.push_back(std::move(item));
  }
  // The oldest one, if there is any.
  std::optional<Item> Pop() {
    while (!items_.empty()) {
      Item item = std::move(items_.front());
      items_.pop_front();
      if (!IsLost(item)) return item;
    }
    return std::nullopt;
  }
  void Clear() { items_.clear(); }

 private:
  static constexpr size_t kLeastSweep = 100;
  static bool IsLost(const Item& item) { return item.queue->dropped(); }

  std::deque<Item> items_;
  size_t next_sweep_ = kLeastSweep;
};

}  // namespace rmq::client
