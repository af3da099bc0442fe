// The front of the queues, which follows the front of the log: ConsumeQueueStore's part in
// retention (spec/store/retention.md).
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "runtime/remove_file.h"
#include "store/queue/consume_queue_store.h"

namespace rmq::store {
namespace {

// Queues looked at before others get their turn.
constexpr size_t kQueuesAtATime = 1000;
// Units read at once when a hole is in the way.
constexpr size_t kUnitsPerRead = 64;

}  // namespace

// By bisection: positions grow with offsets, but for holes.
Result<ConsumeQueueStore::Front> ConsumeQueueStore::FindFront(Context& ctx, const QueueRef& queue,
                                                              CommitLogOffset log_begin,
                                                              Tick repair_deadline) {
  Front front{.queue = queue, .min = queue->max()};
  QueueOffset low = queue->min();
  QueueOffset high = front.min;
  bool first = true;
  std::vector<ConsumeQueueUnit> units;
  while (low < high) {
    // Usually nothing has expired.
    const QueueOffset middle = first ? low : low + (high - low) / 2;
    first = false;
    // The first message from there on.
    QueueOffset at = middle;
    std::optional<CommitLogOffset> position;
    for (size_t count = 1; at < high && !position.has_value(); count = kUnitsPerRead) {
      units.clear();
      RMQ_TRY(Read(&ctx, queue, at, count, units, repair_deadline));
      RMQ_SOMETIMES("store: a queue was removed while its front was sought", units.empty());
      if (units.empty()) return front;  // Deleted meanwhile.
      for (const ConsumeQueueUnit& unit : units) {
        if (!unit.hole()) position = unit.offset;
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
  return front;
}

Result<std::vector<ConsumeQueueStore::Front>> ConsumeQueueStore::FindFronts(
    Context& ctx, CommitLogOffset log_begin) {
  // A page that is being written anew has zeros for a moment: messages that expired long ago.
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  std::vector<QueueRef> queues;
  std::vector<Front> fronts;
  for (const auto& [name, topic] : topics_) {
    for (const QueueRef& queue : topic->queues) {
      const bool known = queue->front() >= log_begin || queue->min() == queue->max();
      if (!known) queues.push_back(queue);
    }
  }
  size_t looked_at = 0;
  const Tick repair_deadline = ctx.Now() + kRepairWaitUnderLock;
  for (const QueueRef& queue : queues) {
    if (++looked_at % kQueuesAtATime == 0) RMQ_TRY(ctx.Yield());
    if (queue->removed) continue;
    // Behind its last message there is nothing to look for.
    if (queue->last_offset().value > 0 && queue->last_offset() <= log_begin) {
      RMQ_REACHED("store: all messages of a queue have expired");
      fronts.push_back({.queue = queue, .min = queue->max()});
      continue;
    }
    Result<Front> front = FindFront(ctx, queue, log_begin, repair_deadline);
    if (front.has_value()) {
      fronts.push_back(std::move(*front));
    } else if (!IsOfOneQueue(front.error())) {
      return Fail(std::move(front).error());
    } else {
      // It keeps its front: nothing of the log may have to stay since one queue can't be read. No
      // snapshot may say so.
      RMQ_REACHED("store: the front of a queue can't be found");
      found_damage_ = true;
    }
  }
  return fronts;
}

Result<ConsumeQueueStore::Front> ConsumeQueueStore::FindFloor(Context& ctx, const QueueRef& queue,
                                                              CommitLogOffset floor) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  return FindFront(ctx, queue, floor, ctx.Now() + kRepairWaitUnderLock);
}

void ConsumeQueueStore::SetFronts(const std::vector<Front>& fronts, CommitLogOffset log_begin) {
  for (const Front& front : fronts) {
    ConsumeQueue& queue = *front.queue;
    if (queue.removed || front.min < queue.min()) continue;
    // What was its end may have a message by now.
    const bool unknown = front.position.value < 0 && front.min < queue.max();
    RMQ_SOMETIMES("store: an expired queue got a message meanwhile", unknown);
    queue.Expire(front.min, unknown ? CommitLogOffset{-1} : front.position);
  }
  log_begin_ = std::max(log_begin_, log_begin);
}

Result<void> ConsumeQueueStore::Expire(Context& ctx, CommitLogOffset log_begin) {
  if (log_begin <= log_begin_) return {};
  RMQ_TRY(const std::vector<Front> fronts, FindFronts(ctx, log_begin));
  SetFronts(fronts, log_begin);
  return {};
}

int64_t ConsumeQueueStore::FirstFileToKeep(const ConsumeQueue& queue) const {
  if (queue.max().value == 0) return 0;
  return std::min(FileOf(queue.min()), FileOf(queue.max() + -1));
}

std::vector<ConsumeQueueStore::QueueRef> ConsumeQueueStore::QueuesWithExpiredFiles() const {
  std::vector<QueueRef> queues;
  for (const auto& [name, topic] : topics_) {
    for (const QueueRef& queue : topic->queues) {
      if (FileOf(queue->first()) < FirstFileToKeep(*queue)) queues.push_back(queue);
    }
  }
  return queues;
}

Result<void> ConsumeQueueStore::RemoveExpired(Context& ctx, const QueueRef& queue) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  if (queue->removed) return {};
  const QueueOffset first = FileBegin(FirstFileToKeep(*queue));
  if (unwritten_.contains(queue->number()) && queue->written() < first) {
    // All of them go before the next one is written.
    queue->set_first(first);
    return {};
  }
  RMQ_TRY(const auto directory, files_.OpenDirectory(ctx, QueuePath(*queue), /*create=*/false));
  // The name of the file behind them has to be durable.
  RMQ_TRY(Synced(directory->Sync(ctx)));
  while (!queue->removed && FileOf(queue->first()) < FirstFileToKeep(*queue)) {
    const OpenFiles::Key key{.owner = queue->number(), .number = FileOf(queue->first())};
    if (queue->written() <= FileBegin(key.number + 1)) {
      RMQ_REACHED("store: an expired file of a queue waits for the next one");
      break;
    }
    open_files_.Forget(key);
    unsynced_.erase(key);
    Result<void> removed = runtime::RemoveIfExists(ctx, *directory, FileName(key.number));
    if (!removed.has_value()) {
      RMQ_REACHED("store: an expired file of a queue can't be removed");
      return Fail(
          WithContext(std::move(removed).error(),
                      fmt::format("{}/{}: remove", QueuePath(*queue), FileName(key.number))));
    }
    // One by one: a power cut must not leave an older file without the one behind it.
    RMQ_TRY(Synced(directory->Sync(ctx)));
    queue->set_first(FileBegin(key.number + 1));
  }
  checksums_.RemoveExpired(ctx, *queue);
  return {};
}

Result<void> ConsumeQueueStore::ForgetQueues(
    Context& ctx, const std::vector<QueueRef>& queues,
    const std::function<bool(const ConsumeQueue&)>& may_go) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  for (const QueueRef& queue : queues) {
    if (queue->removed || queue->next() != queue->max() || !may_go(*queue)) continue;
    ForgetQueue(queue);
    leftovers_.emplace(queue->topic(), queue->queue_id());
  }
  return {};
}

Result<void> ConsumeQueueStore::RemoveQueue(Context& ctx, const QueueRef& queue,
                                            const std::function<void()>& forgotten) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  if (queue->removed || !queue->expired()) return {};
  RMQ_REACHED("store: an expired queue is removed");
  ForgetQueue(queue);
  forgotten();
  leftovers_.emplace(queue->topic(), queue->queue_id());
  RMQ_TRY(RemoveFiles(ctx, queue->topic(), queue->queue_id()));
  const std::string path = fmt::format("{}/{}", options_.path, queue->topic());
  RMQ_TRY(const auto directory, files_.OpenDirectory(ctx, path, /*create=*/true));
  // Foreign files may keep it from being empty: then it stays.
  static_cast<void>(directory->Remove(ctx, fmt::format("{}", queue->queue_id())));
  return Synced(directory->Sync(ctx));
}

}  // namespace rmq::store
