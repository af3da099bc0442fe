// What the parts of one MessageStore share: the files, and how far the log has come.
//
// Fields change between suspensions only; whoever suspends reads them again.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/log_event.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "store/files/checkpoint.h"
#include "store/files/checksum_files.h"
#include "store/floors.h"
#include "store/index/index_service.h"
#include "store/kept/extracts.h"
#include "store/log/commit_log.h"
#include "store/log/hot_tail.h"
#include "store/log/log_damage.h"
#include "store/log/log_positions.h"
#include "store/message_store.h"
#include "store/queue/consume_queue_store.h"
#include "store/queue/topic_deletions.h"
#include "store/space/disk_use.h"
#include "store/store_options.h"

namespace rmq::store {

struct StoreState {
  // `own` is the executor that the store belongs to.
  StoreState(runtime::Runtime& world, runtime::Executor& own, StoreOptions chosen)
      : runtime(world),
        executor(own),
        options(std::move(chosen)),
        retention(options.retention),
        disk(world, retention),
        hot(options.hot_tail_size, options.hot_segment_size) {}

  runtime::Runtime& runtime;
  runtime::Executor& executor;
  StoreOptions options;        // some may change: StoreOptions::TakeLimits
  RetentionOptions retention;  // as it is now
  DiskUse disk;
  std::function<Pin()> oldest_needed;    // may be empty
  MessageStore::Chooser choose_kept;     // may be empty
  MessageStore::TopicGuard topic_guard;  // may be empty
  // HA-6: deleted at this replica since the last checkpoint. They take no message before the next.
  std::set<std::string, std::less<>> newly_deleted_topics;
  runtime::Condition retention_wanted;  // the disk should be looked at now
  bool next_file_is_due = false;        // Retention is to make room for it without a pause.
  runtime::Condition log_cleaned;       // Retention has removed a file, or has found that it can't.

  std::unique_ptr<runtime::Directory> directory;  // of the store
  std::unique_ptr<CommitLog> log;
  HotTail hot;
  std::unique_ptr<ChecksumFiles> checksum_files;
  std::unique_ptr<ConsumeQueueStore> queues;
  std::unique_ptr<IndexService> index;  // null: not enabled
  std::unique_ptr<CheckpointFile> checkpoint;

  // Whether what lies at `at` is new enough to be read without the disk, most likely. Any `at` will
  // do, also one outside of the log.
  bool InMemory(CommitLogOffset at) const {
    return at >= positions.readable() + -options.memory_window;
  }

  LogPositions positions;
  WallTime written_time;  // store times of the newest messages before the positions
  WallTime flushed_time;
  WallTime readable_time;

  // After this nothing succeeds any more (STORE-12).
  std::optional<Error> failure;
  runtime::Condition failed;
  runtime::Condition published;  // readable has moved, or the store has failed
  runtime::Condition offered_moved;

  TopicDeletions deletions;
  Floors floors;
  Extracts extracts{runtime, floors, deletions};
  // The first offset that readers get. It lies in front of the queue's own if messages are kept.
  QueueOffset MinOf(const ConsumeQueue& queue) const {
    const QueueOffset in_log = floors.MinOf(queue);
    if (extracts.keeps_nothing()) return in_log;
    return std::min(in_log, extracts.MinOf(queue.topic(), queue.queue_id()).value_or(in_log));
  }
  // The queue as readers see it. Null: there is none, or it has ended (LITE-9).
  ConsumeQueueStore::QueueRef FindReadable(std::string_view topic, int32_t queue_id) const {
    ConsumeQueueStore::QueueRef queue = queues->Find(topic, queue_id);
    return queue == nullptr || floors.HasEnded(*queue) ? nullptr : queue;
  }
  LogDamage damage;  // of the log
  // Bytes that were promised can't be read: remembers and reports them, once (STORE-75).
  void NoteDamage(LogDamage::Range range) {
    const std::string what =
        fmt::format("{}: {} bytes are lost, up to {}: {}", log->Place(range.from),
                    range.to - range.from, range.to.value, range.reason);
    if (!damage.Add(std::move(range))) return;
    RMQ_LOG_EVENT(runtime.log(), kError, "store", "store.log-bytes-lost", "{}", what);
    damage_noted = executor.Now();
    damaged.NotifyAll();
  }
  Tick damage_noted;
  runtime::Condition damaged;
  // So long after damage is noted, readers fail at it instead of skipping it: a replica may have
  // it.
  nanoseconds mending_time{0};
  // Whether a replica may still bring lost messages back, also those that are holes in a queue.
  bool AwaitsRepair() const {
    return !damage.ranges().empty() && executor.Now() < damage_noted + mending_time;
  }
  uint64_t repair_count = 0;  // A hole that was read before this grew may be a message by now.

  StoreStats counters;  // only what is counted; Stats() fills in the rest

  Result<void> CheckUsable() const {
    if (failure.has_value()) return Fail(*failure);
    return {};
  }
};

}  // namespace rmq::store
