// Finds the place in a ConsumeQueue that belongs to an offset of the log. Both functions bisect,
// since log offsets grow with queue offsets, apart from holes. They fail as QueuePages::Read.
#pragma once

#include <memory>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/context.h"
#include "store/queue/consume_queue.h"
#include "store/queue/queue_pages.h"

namespace rmq::store {

// Where a queue begins once the messages before some log offset have expired.
struct QueueFront {
  std::shared_ptr<ConsumeQueue> queue;
  QueueOffset min;
  CommitLogOffset position{-1};  // of the message at min, if there is one
};

Result<QueueFront> FindFront(Context& ctx, QueuePages& pages, const QueuePages::QueueRef& queue,
                             CommitLogOffset log_begin, Tick repair_deadline);
// The first entry whose message ends behind `end`. A hole goes with the message in front of it.
// REQUIRES: the lock of ConsumeQueueStore.
Result<QueueOffset> FindCut(Context& ctx, QueuePages& pages, const QueuePages::QueueRef& queue,
                            CommitLogOffset end);

// Whether `entry` is a hole, or is valid and its message ends at `end` or before.
bool IsEntryBefore(const ConsumeQueueUnit& entry, CommitLogOffset end);

}  // namespace rmq::store
