// QueueRemover removes the files, the sealed checksums and the directories of whole ConsumeQueues.
//
// A *leftover* is a removed queue that may still have files. Each checkpoint tries to remove them,
// and a new queue of the same name writes nothing until they are gone (STORE-27).
//
// Part of ConsumeQueueStore, whose lock all calls that suspend need.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "runtime/context.h"
#include "store/queue/consume_queue.h"
#include "store/queue/queue_checksums.h"
#include "store/queue/queue_files.h"
#include "store/queue/queue_table.h"

namespace rmq::store {

class QueueRemover {
 public:
  // All outlive it.
  QueueRemover(const QueueTable& table, QueueFiles& files, QueueChecksums& checksums)
      : table_(table), files_(files), checksums_(checksums) {}

  void AddLeftover(const std::string& topic, int32_t queue_id) {
    leftovers_.emplace(topic, queue_id);
  }
  void ForgetLeftovers() { leftovers_.clear(); }
  [[nodiscard]] bool HasLeftovers(std::string_view topic) const;

  // Removes the files of a queue, durably. Its directory stays.
  Result<void> RemoveFiles(Context& ctx, const std::string& topic, int32_t queue_id);
  // The same, but only if a leftover has the name of `queue`.
  Result<void> RemoveLeftoverOf(Context& ctx, const ConsumeQueue& queue);
  // Fails only if a sync does, because a file that can't be removed must not stop checkpoints.
  Result<void> RemoveLeftovers(Context& ctx);
  // These two remove directories durably. One that is not empty stays.
  Result<void> RemoveDirectory(Context& ctx, const ConsumeQueue& queue);
  Result<void> RemoveTopicDirectory(Context& ctx, const std::string& topic,
                                    std::span<const QueueTable::QueueRef> queues);

 private:
  Result<void> RemoveLightLeftovers(Context& ctx);
  Result<void> RemoveLightQueueUnsynced(Context& ctx, const std::string& name);

  const QueueTable& table_;
  QueueFiles& files_;
  QueueChecksums& checksums_;
  std::set<std::pair<std::string, int32_t>> leftovers_;  // topic and queue id
};

}  // namespace rmq::store
