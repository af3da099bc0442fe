#include "store/queue/queue_search.h"

#include <cstddef>
#include <optional>
#include <vector>

#include "base/marks.h"
#include "base/sim_assert.h"

namespace rmq::store {
namespace {

// So many entries are read at once when a hole is in the way.
constexpr size_t kEntriesPerRead = 64;

}  // namespace

bool IsEntryBefore(const ConsumeQueueUnit& entry, CommitLogOffset end) {
  if (entry.hole()) return true;
  return entry.offset.value >= 0 && entry.size > 0 && entry.offset + entry.size <= end;
}

Result<QueueFront> FindFront(Context& ctx, QueuePages& pages, const QueuePages::QueueRef& queue,
                             CommitLogOffset log_begin, Tick repair_deadline) {
  QueueFront front{.queue = queue, .min = queue->max()};
  QueueOffset low = queue->min();
  QueueOffset high = front.min;
  bool first = true;
  std::vector<ConsumeQueueUnit> entries;
  while (low < high) {
    // Usually nothing has expired.
    const QueueOffset middle = first ? low : low + (high - low) / 2;
    first = false;
    // The first message from there on.
    QueueOffset at = middle;
    std::optional<CommitLogOffset> position;
    for (size_t count = 1; at < high && !position.has_value(); count = kEntriesPerRead) {
      entries.clear();
      RMQ_TRY(pages.Read(&ctx, queue, at, count, entries, repair_deadline));
      RMQ_SOMETIMES("store: a queue was removed while its front was sought", entries.empty());
      if (entries.empty()) return front;  // Deleted meanwhile.
      for (const ConsumeQueueUnit& entry : entries) {
        if (!entry.hole()) position = entry.offset;
        if (position.has_value() || at >= high) break;
        at = at + 1;
      }
    }
    if (position.has_value() && at < high && *position < log_begin) {
      low = at + 1;
      continue;
    }
    if (position.has_value() && at < high) {
      front.min = at;
      front.position = *position;
    }
    high = middle;
  }
  RMQ_SIM_ASSERT(front.position.value < 0 || front.position >= log_begin);
  return front;
}

Result<QueueOffset> FindCut(Context& ctx, QueuePages& pages, const QueuePages::QueueRef& queue,
                            CommitLogOffset end) {
  QueueOffset low = queue->min();
  QueueOffset high = queue->max();
  std::vector<ConsumeQueueUnit> entries;
  while (low < high) {
    const QueueOffset middle = low + (high - low) / 2;
    QueueOffset at = middle + 1;
    do {
      at = at + -1;
      entries.clear();
      RMQ_TRY(pages.Read(&ctx, queue, at, 1, entries));
    } while (entries[0].hole() && at > low);
    if (IsEntryBefore(entries[0], end)) {
      low = middle + 1;
    } else {
      high = at;
    }
  }
  return low;
}

}  // namespace rmq::store
