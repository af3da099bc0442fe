// QueueTable has the state in memory of all ConsumeQueues of a store, by topic and queue id. It
// also knows which queues have entries in memory, and which of those are not in a file yet.
//
// It touches no file and never suspends. Part of ConsumeQueueStore.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/intrusive_list.h"
#include "store/queue/consume_queue.h"
#include "store/queue/queue_layout.h"
#include "store/queue/queue_snapshot.h"

namespace rmq::store {

class QueueTable {
 public:
  using QueueRef = std::shared_ptr<ConsumeQueue>;

  // The checkpoint keeps them, so that recovery notices files that went missing.
  struct Totals {
    uint64_t offset_sum = 0;    // of the queues' max()
    uint64_t first_sum = 0;     // of the numbers of the files that hold their min()
    uint64_t filled_count = 0;  // queues with max() > 0
    bool operator==(const Totals&) const = default;
  };

  explicit QueueTable(QueueLayout layout) : layout_(layout) {}

  // Null if there is none.
  [[nodiscard]] QueueRef Find(std::string_view topic, int32_t queue_id) const;
  QueueRef FindOrMake(std::string_view topic, int32_t queue_id);
  [[nodiscard]] bool HasTopic(std::string_view topic) const { return by_name_.contains(topic); }
  [[nodiscard]] std::vector<QueueRef> QueuesOf(std::string_view topic) const;  // by queue id
  [[nodiscard]] std::vector<std::string> Topics() const;                       // sorted
  // At most `count` light queues whose names begin with `prefix` and come behind `after`, by name.
  [[nodiscard]] std::vector<QueueRef> LightQueues(std::string_view prefix, std::string_view after,
                                                  size_t count) const;
  // Calls `visit` for each queue, by topic and id. It must neither suspend nor add or remove one.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    for (const auto& [name, topic] : topics_) {
      for (const QueueRef& queue : topic->queues) visit(queue);
    }
  }
  [[nodiscard]] size_t queue_count() const { return queue_count_; }
  [[nodiscard]] size_t light_queue_count() const { return light_queue_count_; }
  [[nodiscard]] Totals totals() const;
  [[nodiscard]] QueueState StateOf(const ConsumeQueue& queue) const;

  // Takes `queue` out of the table, and marks it as removed for its readers.
  void Remove(const QueueRef& queue);
  void RemoveAll();

  // Adds the next entry of `queue`, in memory.
  void Append(const QueueRef& queue, const ConsumeQueueUnit& entry);
  // The queues that have entries for their files. FinishWriteBack has to follow.
  std::vector<QueueRef> TakeDirty();
  // Lists those of `taken` again that still have such entries. Drops the entries from memory that
  // are in files and point in front of `hot_begin`.
  void FinishWriteBack(const std::vector<QueueRef>& taken, CommitLogOffset hot_begin);

 private:
  struct Topic {
    std::shared_ptr<const std::string> name;
    std::vector<QueueRef> queues;  // by queue id
  };

  void ListAsDirty(const QueueRef& queue);
  void TrimIdleQueues(CommitLogOffset hot_begin);

  const QueueLayout layout_;
  std::map<std::string, std::unique_ptr<Topic>, std::less<>> topics_;
  std::unordered_map<std::string_view, Topic*> by_name_;  // views of the topics' names
  size_t queue_count_ = 0;
  size_t light_queue_count_ = 0;  // of the topics
  uint64_t next_number_ = 1;
  std::vector<QueueRef> dirty_;
  IntrusiveList<ConsumeQueue> warm_;  // have entries in memory; the longest idle first
};

}  // namespace rmq::store
