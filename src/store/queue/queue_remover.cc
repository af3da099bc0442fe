#include "store/queue/queue_remover.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/marks.h"
#include "runtime/file_system.h"
#include "runtime/remove_file.h"
#include "store/files/concurrently.h"
#include "store/files/file_name.h"
#include "wire/light_queues.h"

namespace rmq::store {

bool QueueRemover::HasLeftovers(std::string_view topic) const {
  return std::ranges::any_of(leftovers_, [&](const auto& queue) { return queue.first == topic; });
}

Result<void> QueueRemover::RemoveFiles(Context& ctx, const std::string& topic, int32_t queue_id) {
  auto directory = files_.OpenDirectory(ctx, topic, queue_id);
  if (!directory.has_value()) {
    if (directory.error().code() != ErrorCode::kNotFound) return Fail(std::move(directory).error());
    leftovers_.erase({topic, queue_id});
    return {};
  }
  RMQ_TRY(const auto entries, (*directory)->List(ctx));
  bool removed = false;
  for (const runtime::DirectoryEntry& entry : entries) {
    if (entry.is_directory || !ParseOffsetFileName(entry.name).has_value()) continue;
    RMQ_TRY(runtime::RemoveIfExists(ctx, **directory, entry.name));
    removed = true;
  }
  if (removed) {
    RMQ_TRY(files_.NoteSync((*directory)->Sync(ctx)));
    checksums_.RemoveSealed(ctx, topic, queue_id);
  }
  leftovers_.erase({topic, queue_id});
  return {};
}

Result<void> QueueRemover::RemoveLeftoverOf(Context& ctx, const ConsumeQueue& queue) {
  if (leftovers_.empty() || !leftovers_.contains({queue.topic(), queue.queue_id()})) return {};
  return RemoveFiles(ctx, queue.topic(), queue.queue_id());
}

Result<void> QueueRemover::RemoveLeftovers(Context& ctx) {
  RMQ_TRY(RemoveLightLeftovers(ctx));
  for (const auto& [topic, queue_id] : std::vector(leftovers_.begin(), leftovers_.end())) {
    Result<void> removed = RemoveFiles(ctx, topic, queue_id);
    if (files_.sync_failed()) return removed;
  }
  return {};
}

// There may be thousands, so they go with their directories, and one sync covers them all. A queue
// whose name is in use again, or whose directories stay, is left to RemoveFiles.
Result<void> QueueRemover::RemoveLightLeftovers(Context& ctx) {
  std::vector<std::string> names;
  for (const auto& [topic, queue_id] : leftovers_) {
    if (wire::IsLiteQueue(topic) && !table_.HasTopic(topic)) names.push_back(topic);
  }
  if (names.empty()) return {};
  RMQ_TRY(files_.OpenRoot(ctx));
  std::vector<std::string> removed;
  RMQ_TRY(Concurrently(ctx, kQueueFilesAtATime, names, [&](Context& own, const std::string& name) {
    if (RemoveLightQueueUnsynced(own, name).has_value()) removed.push_back(name);
    return own.Check();
  }));
  RMQ_TRY(files_.NoteSync(files_.root().Sync(ctx)));
  for (std::string& name : removed) leftovers_.erase({std::move(name), 0});
  return {};
}

Result<void> QueueRemover::RemoveLightQueueUnsynced(Context& ctx, const std::string& name) {
  RMQ_TRY(const auto topic, files_.root().OpenDirectory(ctx, name, /*create=*/false));
  RMQ_TRY(const auto queue, topic->OpenDirectory(ctx, "0", /*create=*/false));
  RMQ_TRY(const auto entries, queue->List(ctx));
  // Only a full file has checksums of its own. RemoveFiles removes these, too.
  const bool is_small = entries.size() == 1 && entries[0].name == files_.layout().FileName(0);
  RMQ_TRY(is_small ? queue->Remove(ctx, entries[0].name) : RemoveFiles(ctx, name, 0));
  RMQ_TRY(topic->Remove(ctx, "0"));
  return files_.root().Remove(ctx, name);
}

Result<void> QueueRemover::RemoveDirectory(Context& ctx, const ConsumeQueue& queue) {
  RMQ_TRY(files_.OpenRoot(ctx));
  RMQ_TRY(const auto topic, files_.root().OpenDirectory(ctx, queue.topic(), /*create=*/true));
  static_cast<void>(topic->Remove(ctx, fmt::to_string(queue.queue_id())));
  return files_.NoteSync(topic->Sync(ctx));
}

Result<void> QueueRemover::RemoveTopicDirectory(Context& ctx, const std::string& topic,
                                                std::span<const QueueTable::QueueRef> queues) {
  RMQ_TRY(files_.OpenRoot(ctx));
  const auto directory = files_.root().OpenDirectory(ctx, topic, /*create=*/false);
  RMQ_SOMETIMES("store: a topic is deleted before it has files", !directory.has_value());
  if (!directory.has_value()) return {};
  for (const QueueTable::QueueRef& queue : queues) {
    static_cast<void>((*directory)->Remove(ctx, fmt::to_string(queue->queue_id())));
  }
  static_cast<void>(files_.root().Remove(ctx, topic));
  return files_.NoteSync(files_.root().Sync(ctx));
}

}  // namespace rmq::store
