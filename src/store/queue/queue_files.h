// QueueFiles makes, opens, cuts and syncs the files of the ConsumeQueues,
// consumequeue/{topic}/{queue id}/…. It knows which of them are not durable yet, and which have
// failed. QueuePages knows what is in them. An idle queue costs no descriptor.
//
// Part of ConsumeQueueStore. Any fiber may open a file to read it. All other calls that suspend
// need the lock of ConsumeQueueStore. Rules: spec/store/consume-queue.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/context.h"
#include "runtime/file_system.h"
#include "runtime/mutex.h"
#include "store/files/open_files.h"
#include "store/queue/consume_queue.h"
#include "store/queue/queue_layout.h"

namespace rmq::store {

// How many files are opened, written or synced side by side.
inline constexpr size_t kQueueFilesAtATime = 32;

// False for a full disk and for a cancelled call, which concern all queues.
bool IsErrorOfOneQueue(const Error& error);
// Whether `error` says that a file is missing or short.
bool IsFileGone(const Error& error);

class QueueFiles {
 public:
  using QueueRef = std::shared_ptr<ConsumeQueue>;
  using FileRef = std::shared_ptr<runtime::File>;

  struct Options {
    std::string path;
    QueueLayout layout;
    size_t max_open_files = 0;
    size_t max_single_syncs = 0;  // For more files, the whole file system is synced.
  };
  // A queue whose files could not be written or synced the last time (STORE-94).
  struct Unwritten {
    QueueRef queue;
    Error why;
  };

  QueueFiles(runtime::FileSystem& disk, Options options)
      : disk_(disk), options_(std::move(options)), open_files_(options_.max_open_files) {}

  [[nodiscard]] const QueueLayout& layout() const { return options_.layout; }
  [[nodiscard]] std::string PathOf(const ConsumeQueue& queue, int64_t file) const;

  // Makes the directory of all queues if it is missing. It has to be open before a file is written.
  Result<void> OpenRoot(Context& ctx);
  [[nodiscard]] runtime::Directory& root() const { return *root_; }
  // kNotFound: the queue has no directory.
  Result<std::unique_ptr<runtime::Directory>> OpenDirectory(Context& ctx, std::string_view topic,
                                                            int32_t queue_id);
  Result<FileRef> OpenToRead(Context& ctx, const ConsumeQueue& queue, int64_t file);
  // Makes the file if it is missing. kCorruption: it has fewer than the `used` bytes of entries
  // that were written to it.
  Result<FileRef> OpenToWrite(Context& ctx, const QueueRef& queue, int64_t file, uint64_t used);
  // Opens the file by its name. A missing file is made, and stays empty.
  Result<FileRef> OpenToRepair(Context& ctx, const QueueRef& queue, int64_t file);
  void KeepOpen(const ConsumeQueue& queue, int64_t file, FileRef opened);
  void Close(const ConsumeQueue& queue, int64_t file);
  // The files of `queue` are about to be removed, and need no sync.
  void Forget(const ConsumeQueue& queue);
  void ForgetAll();

  // After a crash the files may hold anything behind the last entries, and their names may not be
  // durable. That holds until the first Sync.
  void set_after_crash(bool after_crash) { after_crash_ = after_crash; }
  [[nodiscard]] bool MayHaveStaleEnd(const ConsumeQueue& queue, int64_t file) const;
  // Makes all bytes from `at` on zeros (STORE-24).
  Result<void> EraseBehind(Context& ctx, runtime::File& file, uint64_t at) const;
  // Erases everything behind the last entry of `queue`. `files` has the numbers of its files, at
  // least one. Durable after the next Sync.
  Result<void> Cut(Context& ctx, const QueueRef& queue, std::span<const int64_t> files);
  // Removes the files in front of the queue's minimum offset, the oldest first, durably.
  Result<void> RemoveExpired(Context& ctx, const QueueRef& queue);

  // Makes durable what was written. A file that can't be opened only makes its queue unwritten.
  Result<void> Sync(Context& ctx);
  // Returns the `outcome` of a sync, and remembers a failure that may have lost data.
  Result<void> NoteSync(Result<void> outcome);
  [[nodiscard]] bool sync_failed() const { return sync_failed_; }

  // Takes the `outcome` of writing `queue`. Returns a failure only if it concerns all queues.
  Result<void> NoteWrite(const QueueRef& queue, Result<void> outcome);
  [[nodiscard]] bool IsUnwritten(const ConsumeQueue& queue) const {
    return unwritten_.contains(queue.number());
  }
  [[nodiscard]] std::vector<Unwritten> UnwrittenQueues() const;
  [[nodiscard]] size_t unwritten_count() const { return unwritten_.size(); }

  // Makes the file a suspect if the disk is to blame for `why`. The QueueMender checks suspects.
  void NoteFailure(const QueueRef& queue, int64_t file, const Error& why);
  void NoteSuspect(const QueueRef& queue, int64_t file);
  Result<void> WaitForSuspects(Context& ctx);
  std::vector<std::pair<QueueRef, int64_t>> TakeSuspects() { return std::exchange(suspects_, {}); }
  // The next start must look at the files, and not take a snapshot for them.
  void NoteDamage() { found_damage_ = true; }
  [[nodiscard]] bool found_damage() const { return found_damage_; }

 private:
  // A file with bytes that are not durable yet.
  struct Unsynced {
    QueueRef queue;
    bool name = false;  // Its name, or one on the way there, is not durable either.
  };

  [[nodiscard]] std::string DirectoryOf(std::string_view topic, int32_t queue_id) const;
  Result<std::unique_ptr<runtime::File>> OpenOrMake(Context& ctx, const ConsumeQueue& queue,
                                                    int64_t file);
  Result<void> RemoveFile(Context& ctx, runtime::Directory& directory, const ConsumeQueue& queue,
                          int64_t file);
  void NoteUnsynced(const QueueRef& queue, int64_t file, bool new_name);
  Result<bool> SyncAllAtOnce(Context& ctx);
  Result<void> SyncOneByOne(Context& ctx);
  Result<void> SyncFile(Context& ctx, const QueueRef& queue, int64_t file);

  runtime::FileSystem& disk_;
  const Options options_;
  // It stays open, so that a sync of the file system reports the errors of all writes.
  std::unique_ptr<runtime::Directory> root_;
  OpenFiles open_files_;
  std::map<OpenFiles::Key, Unsynced> unsynced_;
  std::map<uint64_t, Unwritten> unwritten_;  // by the queue's number
  std::vector<std::pair<QueueRef, int64_t>> suspects_;
  runtime::Condition suspect_noted_;
  bool after_crash_ = false;
  bool sync_failed_ = false;
  bool found_damage_ = false;
};

}  // namespace rmq::store
