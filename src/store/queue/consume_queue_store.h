// ConsumeQueueStore owns all ConsumeQueues of a store. It keeps their table in memory and their
// files in step, and has the lock for that. Its parts are:
//
//   QueueTable     the queues in memory
//   QueuePages     reads, writes and cuts the checksummed pages of their files
//   QueueFiles     opens and syncs the files
//   QueueRemover   removes the files of whole queues
//   RemovedQueues  lists those that the last checkpoint still counts
//   QueueLoader    finds the queues of an earlier run
//
// Dispatch appends entries in memory and never suspends. WriteBack brings them to their files in
// batches, and Sync makes them durable. All of it is derived from the CommitLog: what is lost or
// wrong here is rebuilt from there (spec/store/recovery.md).
//
// Belongs to MessageStore's executor. Any fiber may read. The calls that change files exclude one
// another.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/unique_function.h"
#include "runtime/file_system.h"
#include "runtime/mutex.h"
#include "store/log/log_damage.h"
#include "store/queue/consume_queue.h"
#include "store/queue/queue_checksums.h"
#include "store/queue/queue_files.h"
#include "store/queue/queue_layout.h"
#include "store/queue/queue_loader.h"
#include "store/queue/queue_pages.h"
#include "store/queue/queue_remover.h"
#include "store/queue/queue_search.h"
#include "store/queue/queue_snapshot.h"
#include "store/queue/queue_table.h"
#include "store/queue/removed_queues.h"

namespace rmq::store {

class ConsumeQueueStore {
 public:
  struct Options {
    std::string path;
    int32_t file_units = 300'000;
    size_t max_open_files = 100;
    size_t max_single_syncs = 1000;     // of files; for more the whole file system is synced
    const LogDamage* damage = nullptr;  // of the log; outlives this. Null: there is none.
    runtime::Directory* store_directory = nullptr;  // for RemovedQueues
  };
  using QueueRef = QueueTable::QueueRef;
  using Totals = QueueTable::Totals;
  using Front = QueueFront;
  using QueuePredicate = std::function<bool(const ConsumeQueue&)>;
  using QueueCallback = std::function<void(const ConsumeQueue&)>;
  using SavedChecksums = std::span<const QueueChecksums::Saved>;

  ConsumeQueueStore(runtime::FileSystem& disk, ChecksumFiles& checksum_files, Options options);

  // --- as QueueTable and QueuePages ---

  QueueRef Find(std::string_view topic, int32_t queue_id) const {
    return table_.Find(topic, queue_id);
  }
  QueueRef FindOrMake(std::string_view topic, int32_t queue_id) {
    return table_.FindOrMake(topic, queue_id);
  }
  std::vector<QueueRef> QueuesOf(std::string_view topic) const { return table_.QueuesOf(topic); }
  std::vector<std::string> Topics() const { return table_.Topics(); }
  std::vector<QueueRef> LightQueues(std::string_view prefix, std::string_view after,
                                    size_t count) const {
    return table_.LightQueues(prefix, after, count);
  }
  size_t queue_count() const { return table_.queue_count(); }
  size_t light_queue_count() const { return table_.light_queue_count(); }
  Totals totals() const { return table_.totals(); }
  QueueState StateOf(const ConsumeQueue& queue) const { return table_.StateOf(queue); }
  void Append(const QueueRef& queue, const ConsumeQueueUnit& entry) { table_.Append(queue, entry); }
  Result<void> Read(Context* ctx, const QueueRef& queue, QueueOffset from, size_t count,
                    std::vector<ConsumeQueueUnit>& out, Tick repair_deadline = kNever) {
    return pages_.Read(ctx, queue, from, count, out, repair_deadline);
  }

  // --- starting ---

  // As QueueLoader::LoadAll. With Limits::cut, CutFiles has to follow. The files of the removed()
  // queues go with the next Sync.
  Result<void> Load(Context& ctx, const QueueLoader::Limits& limits);
  // Takes the queues' state from a snapshot instead, without a look at the files. With `cut` these
  // may hold anything behind the last entry of a queue that got messages after the snapshot. That
  // is erased when entries are written there.
  void Restore(const QueueSnapshot& snapshot, SavedChecksums checksums, bool cut);
  // The views are of `bytes`.
  std::vector<QueueChecksums::Saved> ParseChecksums(Slice bytes) const {
    return checksums_.Parse(bytes);
  }
  // A file was missing or short although it should have been there: Restore was wrong, or the disk
  // is. The next start must look at the files.
  bool found_damage() const { return files_.found_damage(); }
  // Forgets all queues. Their files stay.
  void Forget();
  // The first step of a rebuild: Forget, and then QueueLoader::LoadExpired.
  Result<std::vector<QueueState>> LoadExpired(Context& ctx, const QueueLoader::Limits& limits);
  // The second step: removes the files of the `others`, durably. CutFiles has to follow.
  Result<void> RemoveFilesOf(Context& ctx, const std::vector<QueueState>& others);
  // Sets the end of `queue`, which has no files, to `end`: all messages in front of it have
  // expired.
  void MakeExpired(const QueueRef& queue, QueueOffset end);

  // --- checkpoints ---

  struct WriteBackLimits {
    CommitLogOffset log_synced;  // Entries of messages that end behind this wait (STORE-33).
    CommitLogOffset hot_begin;   // Entries that point in front of this need not stay in memory.
  };
  // Writes to the files what is only in memory. What fails stays in memory, for the next time.
  // Fails if nothing can be written to the disk. If only some queues' files can't, it succeeds, and
  // those are among UnwrittenQueues.
  Result<void> WriteBack(Context& ctx, const WriteBackLimits& limits);
  // Makes durable what WriteBack has written.
  Result<void> Sync(Context& ctx);
  bool sync_failed() const { return files_.sync_failed(); }
  // Their files say neither what they hold nor where they end (STORE-94).
  std::vector<QueueFiles::Unwritten> UnwrittenQueues() const { return files_.UnwrittenQueues(); }
  size_t unwritten_count() const { return files_.unwritten_count(); }
  // Totals::first_sum of the queues that the last checkpoint counts, with today's minimum offsets.
  uint64_t CountedFirstSum() const;
  // What Restore takes, once everything there is now is written back and synced. `position`: the
  // end of the dispatched log.
  QueueSnapshot Snapshot(CommitLogOffset position) const;
  // The checksums of all entries there are now.
  std::string EncodeChecksums() const;
  // Keeps what EncodeChecksums returns small. REQUIRES: the Checkpointer's lock.
  void SealChecksums(Context& ctx) { checksums_.SealCompleteFiles(ctx); }

  // --- truncating ---

  // Takes the entries of messages that end behind `end` back, in memory; the files keep them until
  // CutFiles. Queues of which nothing is left are forgotten. REQUIRES: all is written back.
  Result<void> TruncateTo(Context& ctx, CommitLogOffset end);
  // Erases from the files what Load did not trust and what TruncateTo has taken back (STORE-66).
  // Durable after the next Sync.
  Result<void> CutFiles(Context& ctx);
  // Takes the entries of `queue` from `end` on back, also from its files. REQUIRES: min() <= end.
  Result<void> CutQueueTo(Context& ctx, const QueueRef& queue, QueueOffset end);

  // --- expiring: what happens when the log's oldest files go (retention.md) ---

  // The fronts that change when messages before `log_begin` expire. Reads as few entries as it can:
  // an idle queue costs nothing.
  Result<std::vector<Front>> FindFronts(Context& ctx, CommitLogOffset log_begin);
  // The same for one queue and its floor.
  Result<Front> FindFloor(Context& ctx, const QueueRef& queue, CommitLogOffset floor);
  // Raises the minimum offsets. REQUIRES: `fronts` were found for `log_begin`.
  void SetFronts(const std::vector<Front>& fronts, CommitLogOffset log_begin);
  // FindFronts and SetFronts, unless log_begin() is that far already.
  Result<void> Expire(Context& ctx, CommitLogOffset log_begin);
  // The begin of the log that the minimum offsets were found for.
  CommitLogOffset log_begin() const { return log_begin_; }
  // The queues with files in front of their minimum offsets. The last file of a queue stays
  // whatever its minimum: it alone knows the maximum.
  std::vector<QueueRef> QueuesWithExpiredFiles() const;
  // Removes them, the oldest first, durably.
  Result<void> RemoveExpired(Context& ctx, const QueueRef& queue);

  // --- removing: a running store calls Checkpointer::PrepareRemoval first ---

  RemovedQueues& removed() { return removed_; }
  // Forgets the queues of a topic, calls `note_deletion`, and removes their files, durably. Returns
  // the first failure. Each Sync tries again to remove the files that are left.
  Result<void> RemoveTopic(Context& ctx, std::string_view topic,
                           UniqueFunction<Result<void>(Context&)> note_deletion);
  // Forgets those of `queues` that `may_go` and have no message on its way. The next Sync removes
  // their files.
  Result<void> ForgetQueues(Context& ctx, const std::vector<QueueRef>& queues,
                            const QueuePredicate& may_go);
  // The same, but it removes their files and directories itself, and returns how many they were.
  // `forgotten` is called in the step in which a queue is forgotten.
  Result<int> RemoveQueues(Context& ctx, const std::vector<QueueRef>& queues,
                           const QueuePredicate& may_go, const QueueCallback& forgotten);
  // Empties `queue` and removes its files; its first entry will be `at`.
  Result<void> RestartQueue(Context& ctx, const QueueRef& queue, QueueOffset at);
  // Whether a failed removal may have left files of `topic`.
  bool HasLeftovers(std::string_view topic) const { return remover_.HasLeftovers(topic); }

  // --- repairing: for the QueueMender ---

  QueuePages& pages() { return pages_; }
  // Of the file of `at`, for messages.
  std::string PathOf(const ConsumeQueue& queue, QueueOffset at) const {
    return files_.PathOf(queue, layout_.FileOf(at));
  }

  // Waits until reading or writing a file has failed, or a page of it was replaced.
  Result<void> WaitForSuspects(Context& ctx) { return files_.WaitForSuspects(ctx); }
  // Has the bad pages of those files repaired, and then finds the fronts of their queues again.
  // A file for which that fails stays a suspect.
  Result<void> CheckSuspects(Context& ctx);
  // Whether `at` is a hole or lies outside of `queue`.
  Result<bool> LacksEntry(Context& ctx, const QueueRef& queue, QueueOffset at);
  // Makes `queue` reach to `at`, and has `entry` put there by a repair of its page. The offsets in
  // between become holes; if these are more than `most_holes`, it does nothing. Durable after the
  // next WriteBack and Sync. kUnavailable: the queue's first entry is not in its file yet.
  Result<void> RestoreEntry(Context& ctx, const QueueRef& queue, QueueOffset at,
                            const ConsumeQueueUnit& entry, int64_t most_holes);

 private:
  Result<void> WriteBackQueue(Context& ctx, const QueueRef& queue, CommitLogOffset log_synced);
  UncutQueue UncutOf(const QueueRef& queue) const;
  Result<void> TruncateQueue(Context& ctx, const QueueRef& queue, CommitLogOffset end);
  void ForgetQueue(const QueueRef& queue);
  Result<std::vector<QueueRef>> ForgetAndRecord(Context& ctx, const std::vector<QueueRef>& queues,
                                                const QueuePredicate& may_go,
                                                const QueueCallback& forgotten);
  Result<void> FindFrontAgain(Context& ctx, const QueueRef& queue);

  const QueueLayout layout_;
  const LogDamage* const damage_;
  QueueTable table_;
  QueueFiles files_;
  QueueChecksums checksums_;
  QueuePages pages_;
  QueueRemover remover_;
  RemovedQueues removed_;
  CommitLogOffset log_begin_;
  std::vector<UncutQueue> uncut_;
  runtime::Mutex changing_files_;
};

}  // namespace rmq::store
