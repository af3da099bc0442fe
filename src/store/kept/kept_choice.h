// A KeptChoice says which messages outlive their log files. The master commits it as a table of the
// broker, and each member writes, reads and removes its extracts by it. Pure.
// Rules: spec/store/kept.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/rows.h"

namespace rmq::store {

struct KeptQueue {
  int64_t from = 0;  // the queue offset of the first message that is kept
  // A log offset. Records in front of it may be of a deleted topic with the same queue offsets.
  int64_t since = 0;
  bool operator==(const KeptQueue&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("from", from);
    v.Field("since", since);
  }
};

// A large change takes several records. Its queues come first, and `until` is in the last one.
struct KeptChange {
  struct Queue {
    std::string topic;
    int32_t queue_id = 0;
    std::optional<KeptQueue> kept;  // Empty: none of its messages is kept any more.

    template <typename V>
    void Fields(V& v) {
      v.Field("kept", kept);
      v.Field("queueId", queue_id);
      v.Field("topic", topic);
    }
  };
  std::vector<Queue> queues;
  std::vector<int64_t> added_files;
  std::vector<int64_t> removed_files;
  std::optional<int64_t> until;

  [[nodiscard]] bool empty() const {
    return queues.empty() && added_files.empty() && removed_files.empty();
  }

  template <typename V>
  void Fields(V& v) {
    v.Field("addedFiles", added_files);
    v.Field("queues", queues);
    v.Field("removedFiles", removed_files);
    v.Field("until", until);
  }
};

struct KeptChoice {
  Rows<std::string, std::map<int32_t, KeptQueue>> topics;
  std::set<int64_t> files;  // the begins of the log files that need an extract
  // The end of the newest file that has ever needed one. Other extracts in front of it are done.
  int64_t until = 0;

  // Null: none of the queue's messages is kept.
  [[nodiscard]] const KeptQueue* Find(std::string_view topic, int32_t queue_id) const {
    const auto queues = topics.find(topic);
    if (queues == topics.end()) return nullptr;
    const auto queue = queues->second.find(queue_id);
    return queue == queues->second.end() ? nullptr : &queue->second;
  }

  void Apply(const KeptChange& change) {
    for (const KeptChange::Queue& queue : change.queues) {
      auto& of_topic = topics[queue.topic];
      of_topic.erase(queue.queue_id);
      if (queue.kept.has_value()) of_topic.emplace(queue.queue_id, *queue.kept);
      if (of_topic.empty()) topics.erase(queue.topic);
    }
    files.insert(change.added_files.begin(), change.added_files.end());
    for (const int64_t file : change.removed_files) files.erase(file);
    if (!change.until.has_value()) return;
    until = *change.until;
    if (topics.empty()) files.clear();
  }
};

}  // namespace rmq::store
