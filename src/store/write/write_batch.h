// A WriteBatch is what one gather write puts into the CommitLog, on its way from the Appender
// through the CommitQueue to the Dispatcher.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "store/index/index_service.h"
#include "store/message_store.h"
#include "store/queue/consume_queue_store.h"
#include "store/write/pending_puts.h"

namespace rmq::store {

struct WriteBatch {
  // A message on its way to its queue.
  struct Entry {
    ConsumeQueueStore::QueueRef queue;  // null: enters none
    QueueOffset queue_offset;
    ConsumeQueueUnit unit;
  };
  struct Answer {
    PendingPuts pending;
    bool waits_for_sync = true;
  };

  CommitLogOffset begin;
  CommitLogOffset end;
  WallTime store_time;
  Tick written_at;
  bool needs_sync = false;
  bool needs_replicas = false;
  size_t metadata_count = 0;  // of the entries
  size_t light_count = 0;     // of the entries: further units of a message, in light queues
  int64_t metadata_bytes = 0;
  IndexService::Keys keys;  // of the messages for the index, if there is one
  std::vector<Entry> entries;
  std::vector<Answer> answers;

  [[nodiscard]] size_t record_count() const { return entries.size() - light_count; }
};

}  // namespace rmq::store
