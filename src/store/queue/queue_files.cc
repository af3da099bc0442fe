#include "store/queue/queue_files.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/marks.h"
#include "runtime/remove_file.h"
#include "store/files/concurrently.h"
#include "store/files/failed_sync.h"

namespace rmq::store {
namespace {

OpenFiles::Key KeyOfFile(const ConsumeQueue& queue, int64_t file) {
  return {.owner = queue.number(), .number = file};
}

}  // namespace

bool IsErrorOfOneQueue(const Error& error) {
  const ErrorCode code = error.code();
  return code == ErrorCode::kIoError || code == ErrorCode::kCorruption ||
         code == ErrorCode::kInvalidArgument || code == ErrorCode::kNotFound ||
         code == ErrorCode::kAlreadyExists;
}

bool IsFileGone(const Error& error) {
  return error.code() == ErrorCode::kNotFound || error.code() == ErrorCode::kCorruption;
}

std::string QueueFiles::DirectoryOf(std::string_view topic, int32_t queue_id) const {
  return fmt::format("{}/{}/{}", options_.path, topic, queue_id);
}

std::string QueueFiles::PathOf(const ConsumeQueue& queue, int64_t file) const {
  return fmt::format("{}/{}", DirectoryOf(queue.topic(), queue.queue_id()),
                     layout().FileName(file));
}

// --- opening ---

Result<void> QueueFiles::OpenRoot(Context& ctx) {
  if (root_ == nullptr) {
    RMQ_TRY(root_, disk_.OpenDirectory(ctx, options_.path, /*create=*/true));
  }
  return {};
}

Result<std::unique_ptr<runtime::Directory>> QueueFiles::OpenDirectory(Context& ctx,
                                                                      std::string_view topic,
                                                                      int32_t queue_id) {
  return disk_.OpenDirectory(ctx, DirectoryOf(topic, queue_id), /*create=*/false);
}

Result<QueueFiles::FileRef> QueueFiles::OpenToRead(Context& ctx, const ConsumeQueue& queue,
                                                   int64_t file) {
  const OpenFiles::Key key = KeyOfFile(queue, file);
  if (auto open = open_files_.Find(key)) return open;
  RMQ_TRY(const auto directory, OpenDirectory(ctx, queue.topic(), queue.queue_id()));
  RMQ_TRY(auto opened,
          directory->Open(ctx, layout().FileName(file), runtime::OpenMode::kReadWrite));
  return open_files_.Add(key, std::move(opened));
}

// The names on the way are synced later, with the file.
Result<std::unique_ptr<runtime::File>> QueueFiles::OpenOrMake(Context& ctx,
                                                              const ConsumeQueue& queue,
                                                              int64_t file) {
  auto directory = OpenDirectory(ctx, queue.topic(), queue.queue_id());
  if (!directory.has_value() && directory.error().code() == ErrorCode::kNotFound) {
    RMQ_TRY(const auto topic, root_->OpenDirectory(ctx, queue.topic(), /*create=*/true));
    directory = topic->OpenDirectory(ctx, fmt::to_string(queue.queue_id()), /*create=*/true);
  }
  if (!directory.has_value()) return Fail(std::move(directory).error());
  return (*directory)->Open(ctx, layout().FileName(file), runtime::OpenMode::kCreate);
}

// A file has its full size at once, as Apache's broker expects. It is sparse, since a store may
// have a hundred thousand of them.
Result<QueueFiles::FileRef> QueueFiles::OpenToWrite(Context& ctx, const QueueRef& queue,
                                                    int64_t file, uint64_t used) {
  const OpenFiles::Key key = KeyOfFile(*queue, file);
  if (auto open = open_files_.Find(key)) {
    NoteUnsynced(queue, file, /*new_name=*/false);
    return open;
  }
  RMQ_TRY(auto opened, OpenOrMake(ctx, *queue, file));
  RMQ_TRY(const uint64_t size, opened->Size(ctx));
  if (size < used) {
    RMQ_REACHED("store: a queue goes on in a file that is gone");
    Error why(ErrorCode::kCorruption, fmt::format("{}: {} bytes, {} of entries were there",
                                                  PathOf(*queue, file), size, used));
    NoteFailure(queue, file, why);
    return Fail(std::move(why));
  }
  const auto full_size = static_cast<uint64_t>(layout().file_bytes());
  const bool is_new = size < full_size;
  NoteUnsynced(queue, file, is_new);
  if (is_new) {
    RMQ_REACHED("store: a queue gets its next file");
    RMQ_TRY(opened->Truncate(ctx, full_size));
  }
  return open_files_.Add(key, std::move(opened));
}

Result<QueueFiles::FileRef> QueueFiles::OpenToRepair(Context& ctx, const QueueRef& queue,
                                                     int64_t file) {
  RMQ_TRY(auto opened, OpenOrMake(ctx, *queue, file));
  NoteUnsynced(queue, file, /*new_name=*/true);
  return FileRef(std::move(opened));
}

void QueueFiles::KeepOpen(const ConsumeQueue& queue, int64_t file, FileRef opened) {
  open_files_.Add(KeyOfFile(queue, file), std::move(opened));
}

void QueueFiles::Close(const ConsumeQueue& queue, int64_t file) {
  open_files_.Forget(KeyOfFile(queue, file));
}

void QueueFiles::Forget(const ConsumeQueue& queue) {
  open_files_.ForgetOwner(queue.number());
  unsynced_.erase(unsynced_.lower_bound({.owner = queue.number()}),
                  unsynced_.lower_bound({.owner = queue.number() + 1}));
  if (queue.removed) unwritten_.erase(queue.number());
}

void QueueFiles::ForgetAll() {
  unsynced_.clear();
  unwritten_.clear();
  suspects_.clear();
  after_crash_ = false;
  found_damage_ = false;
}

// --- cutting ---

bool QueueFiles::MayHaveStaleEnd(const ConsumeQueue& queue, int64_t file) const {
  return after_crash_ && !unsynced_.contains(KeyOfFile(queue, file));
}

Result<void> QueueFiles::EraseBehind(Context& ctx, runtime::File& file, uint64_t at) const {
  RMQ_TRY(file.Truncate(ctx, at));
  return file.Truncate(ctx, static_cast<uint64_t>(layout().file_bytes()));
}

Result<void> QueueFiles::RemoveFile(Context& ctx, runtime::Directory& directory,
                                    const ConsumeQueue& queue, int64_t file) {
  Close(queue, file);
  unsynced_.erase(KeyOfFile(queue, file));
  return runtime::RemoveIfExists(ctx, directory, layout().FileName(file));
}

Result<void> QueueFiles::Cut(Context& ctx, const QueueRef& queue, std::span<const int64_t> files) {
  RMQ_ASSERT(!files.empty());
  const QueueOffset end = queue->max();
  RMQ_TRY(const auto directory, OpenDirectory(ctx, queue->topic(), queue->queue_id()));
  // The first file stays, if only to say where the queue begins.
  size_t kept = files.size();
  for (; kept > 1 && layout().FileBegin(files[kept - 1]) >= end; --kept) {
    RMQ_REACHED("store: truncation takes whole files of a queue");
    RMQ_TRY(RemoveFile(ctx, *directory, *queue, files[kept - 1]));
  }
  if (kept < files.size()) RMQ_TRY(NoteSync(directory->Sync(ctx)));
  const int64_t last = files[kept - 1];
  if (layout().FileBegin(last + 1) <= end) return {};
  RMQ_TRY(const auto file, OpenToRead(ctx, *queue, last));
  NoteUnsynced(queue, last, /*new_name=*/false);
  return EraseBehind(ctx, *file, layout().BytesBefore(end, last));
}

Result<void> QueueFiles::RemoveExpired(Context& ctx, const QueueRef& queue) {
  RMQ_TRY(const auto directory, OpenDirectory(ctx, queue->topic(), queue->queue_id()));
  // The name of the file behind them has to be durable.
  RMQ_TRY(NoteSync(directory->Sync(ctx)));
  while (!queue->removed && layout().FileOf(queue->first()) < layout().FirstFileToKeep(*queue)) {
    const int64_t file = layout().FileOf(queue->first());
    if (queue->written() <= layout().FileBegin(file + 1)) {
      RMQ_REACHED("store: an expired file of a queue waits for the next one");
      break;
    }
    Result<void> removed = RemoveFile(ctx, *directory, *queue, file);
    if (!removed.has_value()) {
      RMQ_REACHED("store: an expired file of a queue can't be removed");
      return Fail(WithContext(std::move(removed).error(), PathOf(*queue, file) + ": remove"));
    }
    // One by one: a power cut must not leave an older file without the one behind it.
    RMQ_TRY(NoteSync(directory->Sync(ctx)));
    queue->set_first(layout().FileBegin(file + 1));
  }
  return {};
}

// --- syncing ---

void QueueFiles::NoteUnsynced(const QueueRef& queue, int64_t file, bool new_name) {
  Unsynced& unsynced = unsynced_[KeyOfFile(*queue, file)];
  unsynced.queue = queue;
  unsynced.name = unsynced.name || new_name || after_crash_;
}

// STORE-34.
Result<void> QueueFiles::Sync(Context& ctx) {
  // A queue without entries to write has only failed its last sync, and gets another try.
  std::erase_if(unwritten_, [](const auto& entry) { return !entry.second.queue->dirty(); });
  RMQ_TRY(const bool all, SyncAllAtOnce(ctx));
  if (!all) RMQ_TRY(SyncOneByOne(ctx));
  std::erase_if(unsynced_, [&](const auto& file) { return !IsUnwritten(*file.second.queue); });
  after_crash_ = false;
  return {};
}

// False: each file needs a sync of its own.
Result<bool> QueueFiles::SyncAllAtOnce(Context& ctx) {
  if (unsynced_.size() <= options_.max_single_syncs) return false;
  Result<void> synced = root_->SyncFileSystem(ctx);
  const bool refused = !synced.has_value() && synced.error().code() == ErrorCode::kUnavailable;
  if (refused) return false;
  RMQ_TRY(NoteSync(std::move(synced)));
  return true;
}

Result<void> QueueFiles::SyncOneByOne(Context& ctx) {
  std::vector<std::pair<QueueRef, int64_t>> files;
  std::map<std::string, QueueRef> names;
  for (const auto& [key, unsynced] : unsynced_) {
    const QueueRef& queue = unsynced.queue;
    if (queue->removed) continue;
    files.emplace_back(queue, key.number);
    if (!unsynced.name) continue;
    names.emplace(DirectoryOf(queue->topic(), queue->queue_id()), queue);
    names.emplace(fmt::format("{}/{}", options_.path, queue->topic()), queue);
    names.emplace(options_.path, queue);
  }
  RMQ_TRY(Concurrently(ctx, kQueueFilesAtATime, files, [&](Context& own, const auto& file) {
    return SyncFile(own, file.first, file.second);
  }));
  std::vector<std::pair<std::string, QueueRef>> directories(names.begin(), names.end());
  return Concurrently(
      ctx, kQueueFilesAtATime, directories, [&](Context& own, const auto& name) -> Result<void> {
        const auto directory = disk_.OpenDirectory(own, name.first, /*create=*/false);
        if (!directory.has_value()) return NoteWrite(name.second, Fail(directory.error()));
        return NoteSync((*directory)->Sync(own));
      });
}

Result<void> QueueFiles::SyncFile(Context& ctx, const QueueRef& queue, int64_t file) {
  const auto opened = OpenToRead(ctx, *queue, file);
  if (!opened.has_value()) {
    NoteDamage();
    NoteFailure(queue, file, opened.error());
    return NoteWrite(queue, Fail(opened.error()));
  }
  Result<void> synced = NoteSync((*opened)->SyncData(ctx));
  RMQ_SOMETIMES("store: a sync of a queue fails", !synced.has_value());
  if (synced.has_value()) return {};
  return Fail(WithContext(std::move(synced).error(), PathOf(*queue, file) + ": sync"));
}

Result<void> QueueFiles::NoteSync(Result<void> outcome) {
  if (MayHaveLostData(outcome)) sync_failed_ = true;
  return outcome;
}

// --- failures ---

Result<void> QueueFiles::NoteWrite(const QueueRef& queue, Result<void> outcome) {
  if (outcome.has_value()) {
    unwritten_.erase(queue->number());
    return {};
  }
  if (!IsErrorOfOneQueue(outcome.error())) return outcome;
  RMQ_REACHED("store: the files of a queue can't be written");
  unwritten_.insert_or_assign(queue->number(),
                              Unwritten{.queue = queue, .why = std::move(outcome).error()});
  return {};
}

std::vector<QueueFiles::Unwritten> QueueFiles::UnwrittenQueues() const {
  std::vector<Unwritten> queues;
  for (const auto& [number, unwritten] : unwritten_) {
    RMQ_ASSERT(!unwritten.queue->removed);
    queues.push_back(unwritten);
  }
  return queues;
}

void QueueFiles::NoteFailure(const QueueRef& queue, int64_t file, const Error& why) {
  const bool gone = IsFileGone(why);
  if (gone) {
    NoteDamage();
    // OpenToWrite checks the size of a file only when it opens it.
    Close(*queue, file);
  }
  if (gone || why.code() == ErrorCode::kIoError) NoteSuspect(queue, file);
}

void QueueFiles::NoteSuspect(const QueueRef& queue, int64_t file) {
  const std::pair suspect(queue, file);
  if (std::ranges::find(suspects_, suspect) != suspects_.end()) return;
  suspects_.push_back(suspect);
  suspect_noted_.NotifyAll();
}

Result<void> QueueFiles::WaitForSuspects(Context& ctx) {
  while (suspects_.empty()) RMQ_TRY(suspect_noted_.Wait(ctx));
  return {};
}

}  // namespace rmq::store
