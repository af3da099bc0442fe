// ConsumeQueueStore owns all ConsumeQueues and their files, consumequeue/{topic}/{queue id}/….
//
// Dispatch appends units in memory and never suspends; WriteBack brings them to their files in
// batches, Sync makes them durable. All of it is derived from the CommitLog: what is lost or wrong
// here is rebuilt from there (spec/store/recovery.md). An idle queue costs its state in memory and
// no descriptor.
//
// Belongs to MessageStore's executor. Any fiber may read; WriteBack, Sync and what removes queues
// exclude one another.
//
// One class, since all of it works on the same files and their state, in five .cc files:
//   consume_queue_store.cc       finding, reading and removing queues
//   consume_queue_write_back.cc  bringing units to their files, making them durable
//   consume_queue_expiry.cc      the front, which follows that of the log; RemoveQueue
//   consume_queue_mending.cc     the QueueMender's part: stretches that fail, and are written anew
//   consume_queue_recovery.cc    what only starts and truncations need, and snapshots
// The private functions are declared in the same order.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/result.h"
#include "base/unique_function.h"
#include "runtime/file_system.h"
#include "runtime/mutex.h"
#include "store/files/open_files.h"
#include "store/log/log_damage.h"
#include "store/queue/consume_queue.h"
#include "store/queue/queue_snapshot.h"

namespace rmq::store {

class ConsumeQueueStore {
 public:
  struct Options {
    std::string path;
    int32_t file_units = 300'000;
    size_t max_open_files = 100;
    size_t max_single_syncs = 1000;  // of files; for more the whole file system is synced
  };
  using QueueRef = std::shared_ptr<ConsumeQueue>;

  // What Load believes of the files.
  struct LoadLimits {
    CommitLogOffset log_begin;  // messages before this are gone
    // Units of messages that end behind this are ignored, …
    CommitLogOffset end;
    // … and with `cut` erased by CutFiles: the files may hold anything behind the last unit.
    bool cut = false;
    const LogDamage* damage = nullptr;  // sets lost_until of the queues; null: none
    bool log_was_cut = false;           // for LoadExpired: units behind `end` are no damage
  };

  ConsumeQueueStore(runtime::FileSystem& files, Options options)
      : files_(files), options_(std::move(options)), open_files_(options_.max_open_files) {}

  // Finds the queues of an earlier run. Changes no file. kCorruption: the files of a queue are no
  // sequence, kIoError: they can't be read; rebuild.
  Result<void> Load(Context& ctx, const LoadLimits& limits);
  // Takes the queues' state from a snapshot instead, without a look at the files. With `cut` these
  // may hold anything behind the last unit of a queue that got messages after the snapshot: it is
  // erased when units are written there.
  void Restore(const QueueSnapshot& snapshot, bool cut);
  // What Restore takes, once everything there is now is written back and synced. `position`: the
  // end of the dispatched log.
  QueueSnapshot Snapshot(CommitLogOffset position) const;
  QueueState StateOf(const ConsumeQueue& queue) const;
  // A file was missing or short although it should have been there: Restore was wrong, or the disk
  // is. The next start must look at the files.
  bool found_damage() const { return found_damage_; }

  // Forgets all queues. Their files stay.
  void Forget();
  // The first step of a rebuild. Forgets all queues, and loads those whose messages have all
  // expired and whose files are intact. Returns what the files say of the others; of a damaged one
  // only `max`. Changes no file.
  Result<std::vector<QueueState>> LoadExpired(Context& ctx, const LoadLimits& limits);
  // The second step: removes the files of the `others`, durably. CutFiles has to follow.
  Result<void> RemoveFilesOf(Context& ctx, const std::vector<QueueState>& others);

  // Null if there is none.
  QueueRef Find(std::string_view topic, int32_t queue_id) const;
  QueueRef FindOrMake(std::string_view topic, int32_t queue_id);
  std::vector<QueueRef> QueuesOf(std::string_view topic) const;  // by queue id
  std::vector<std::string> Topics() const;                       // sorted
  size_t queue_count() const { return queue_count_; }
  // The checkpoint keeps them, so that recovery notices files that went missing.
  struct Totals {
    uint64_t offset_sum = 0;    // of the queues' max()
    uint64_t first_sum = 0;     // of the numbers of the files that hold their min()
    uint64_t filled_count = 0;  // queues with max() > 0
    bool operator==(const Totals&) const = default;
  };
  Totals totals() const;
  uint64_t MinOffsetSum() const;

  // The next unit of `queue`.
  void Append(const QueueRef& queue, const ConsumeQueueUnit& unit);

  // Appends units [from, from + count) of `queue` to `out`, fewer at its end. kWouldBlock: they are
  // not in memory and `ctx` is null. kIoError: their file fails, is short or is gone.
  // It may stop early at units that have expired.
  Result<void> Read(Context* ctx, const QueueRef& queue, QueueOffset from, size_t count,
                    std::vector<ConsumeQueueUnit>& out);

  struct WriteBackLimits {
    CommitLogOffset log_synced;  // units of messages that end behind this have to wait (STORE-33)
    CommitLogOffset hot_begin;   // units that point in front of this needn't stay in memory
  };
  // Writes to the files what is only in memory. What fails stays in memory, for the next time.
  // Fails if nothing can be written to the disk. If only some queues' files can't, it succeeds, and
  // those are among UnwrittenQueues.
  Result<void> WriteBack(Context& ctx, const WriteBackLimits& limits);
  // Makes durable what WriteBack has written.
  Result<void> Sync(Context& ctx);
  bool sync_failed() const { return sync_failed_; }
  // The queues whose files could not be written or synced the last time: their files don't say what
  // they hold, nor where they end (STORE-94).
  struct Unwritten {
    QueueRef queue;
    Error why;
  };
  std::vector<Unwritten> UnwrittenQueues() const;
  size_t unwritten_count() const { return unwritten_.size(); }

  // Takes the units of messages that end behind `end` back, in memory; the files keep them until
  // CutFiles. Queues of which nothing is left are forgotten. REQUIRES: all is written back.
  Result<void> TruncateTo(Context& ctx, CommitLogOffset end);
  // Where TruncateTo would end `queue`. REQUIRES: the Checkpointer's lock.
  Result<QueueOffset> FindCut(Context& ctx, const QueueRef& queue, CommitLogOffset end);
  // Erases from the files what Load did not believe and what TruncateTo has taken back (STORE-66).
  // Durable after the next Sync.
  Result<void> CutFiles(Context& ctx);

  // --- the front: what happens when the log's oldest files expire (retention.md) ---

  // Where a queue begins once the messages before some offset have expired.
  struct Front {
    QueueRef queue;
    QueueOffset min;
    CommitLogOffset position{-1};  // of the message at min, if there is one
  };
  // Those that change when messages before `log_begin` expire. Reads as few units as it can: an
  // idle queue costs nothing.
  Result<std::vector<Front>> FindFronts(Context& ctx, CommitLogOffset log_begin);
  // That of one queue, by its units. REQUIRES: no page of it is rewritten or cut meanwhile. The
  // Checkpointer's lock ensures that, and so does changing_files_.
  Result<Front> FindFront(Context& ctx, const QueueRef& queue, CommitLogOffset log_begin);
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

  // Forgets the queues of a topic, calls `forgotten`, and removes their files, durably. Returns the
  // first failure. Each Sync tries again to remove the files that are left.
  Result<void> RemoveTopic(Context& ctx, std::string_view topic,
                           UniqueFunction<Result<void>(Context&)> forgotten);
  // Removes one queue in the same way, unless something has come into it. `forgotten` is called in
  // the step in which it is forgotten.
  Result<void> RemoveQueue(Context& ctx, const QueueRef& queue,
                           const std::function<void()>& forgotten);
  // Whether a failed removal may have left files of `topic`.
  bool HasLeftovers(std::string_view topic) const;

  // --- for the QueueMender ---

  // Bytes of one file, and the units in them, of which the first and the last may lie there in
  // part.
  struct Stretch {
    QueueRef queue;
    int64_t file = 0;
    int64_t at = 0;  // in the file
    int64_t size = 0;
    QueueOffset from;
    QueueOffset to;             // of a failing one: no further than what has been written
    bool replaces_end = false;  // the file is cut at `at`, or made
  };
  Stretch StretchOf(const QueueRef& queue, QueueOffset at) const;
  // Waits until reading or writing a file has failed.
  Result<void> WaitForFailingFile(Context& ctx);
  // Of such a file the end that it lacks, or a page that can't be read. Empty: it is whole again.
  // REQUIRES: WaitForFailingFile has succeeded.
  Result<std::optional<Stretch>> NextFailingStretch(Context& ctx);
  // Writes `units`, those of [from, to). If units have come to the stretch meanwhile it does
  // nothing, and NextFailingStretch finds it again. Durable after the next Sync.
  Result<void> Rewrite(Context& ctx, const Stretch& stretch,
                       std::span<const ConsumeQueueUnit> units);
  // Grows before and after each Rewrite. A bisection during which it has grown may be misled.
  uint64_t rewrite_version() const { return rewrite_version_; }
  // Whether `at` is a hole or lies outside of `queue`.
  Result<bool> LacksUnit(Context& ctx, const QueueRef& queue, QueueOffset at);
  // Rewrite for such a unit. What lies between it and the queue becomes holes, `most_holes` at
  // most: else it does nothing. Durable after the next WriteBack and Sync.
  // kUnavailable: not before the queue's first unit is in its file.
  Result<void> RestoreUnit(Context& ctx, const QueueRef& queue, QueueOffset at,
                           const ConsumeQueueUnit& unit, int64_t most_holes);

  // --- for starts and truncations ---

  // Takes the units of `queue` from `end` on back, also from its files. REQUIRES: min() <= end.
  Result<void> CutQueueTo(Context& ctx, const QueueRef& queue, QueueOffset end);
  // Empties `queue` and removes its files; its first unit will be `at`.
  Result<void> RestartQueue(Context& ctx, const QueueRef& queue, QueueOffset at);
  // Sets the end of `queue`, which has no files, to `end`: all messages in front of it have
  // expired.
  void MakeExpired(const QueueRef& queue, QueueOffset end);

 private:
  struct Topic {
    std::shared_ptr<const std::string> name;
    std::vector<QueueRef> queues;  // by queue id
  };
  // A file with bytes that are not durable yet.
  struct Unsynced {
    QueueRef queue;
    bool name = false;  // nor is its name, or one on the way there
  };
  // A queue whose files hold more than its units.
  struct Uncut {
    std::string topic;
    int32_t queue_id = 0;
    QueueRef queue;              // null: no file of it stays
    std::vector<int64_t> files;  // the numbers of the files there are
  };

  static constexpr size_t kFilesAtATime = 32;

  int64_t file_bytes() const { return int64_t{options_.file_units} * int64_t{kUnitSize}; }
  int64_t FileOf(QueueOffset at) const { return at.value / options_.file_units; }
  QueueOffset FileBegin(int64_t file) const { return QueueOffset{file * options_.file_units}; }

  std::string FileName(int64_t file) const;
  std::string QueuePath(const ConsumeQueue& queue) const;
  Result<void> ReadFile(Context& ctx, const ConsumeQueue& queue, int64_t number, QueueOffset from,
                        std::span<std::byte> into);
  Result<std::shared_ptr<runtime::File>> OpenToRead(Context& ctx, const ConsumeQueue& queue,
                                                    int64_t file);
  void ForgetQueue(const QueueRef& queue);
  Result<void> RemoveFiles(Context& ctx, const std::string& topic, int32_t queue_id);
  Result<void> RemoveLeftovers(Context& ctx);
  void ForgetFiles(const QueueRef& queue);

  Result<void> OpenRoot(Context& ctx);
  Result<std::unique_ptr<runtime::Directory>> MakeDirectory(Context& ctx,
                                                            const ConsumeQueue& queue);
  Result<std::shared_ptr<runtime::File>> OpenToWrite(Context& ctx, const QueueRef& queue,
                                                     int64_t file, uint64_t used);
  void NoteUnsynced(OpenFiles::Key key, const QueueRef& queue, bool new_name);
  static QueueOffset SyncedEnd(const ConsumeQueue& queue, QueueOffset end,
                               CommitLogOffset log_synced);
  Result<void> WriteBackQueue(Context& ctx, const QueueRef& queue, CommitLogOffset log_synced);
  Result<void> EraseBehind(Context& ctx, runtime::File& file, uint64_t at) const;
  Result<void> FillHoles(Context& ctx, runtime::File& file, int64_t count);
  Result<bool> SyncAllAtOnce(Context& ctx);
  Result<void> SyncFiles(Context& ctx);
  Result<void> SyncFile(Context& ctx, const QueueRef& queue, int64_t file);
  static bool IsOfOneQueue(const Error& error);
  Result<void> NoteUnwritten(const QueueRef& queue, Result<void> failed);
  void TrimIdleQueues(CommitLogOffset hot_begin);
  Result<void> Synced(Result<void> result);

  int64_t FirstFileToKeep(const ConsumeQueue& queue) const;

  static bool IsGone(const Error& error);
  void NoteFailing(const QueueRef& queue, int64_t file, const Error& why);
  void LookAgainAt(const QueueRef& queue, int64_t file);
  Stretch StretchOfBytes(const QueueRef& queue, int64_t file, int64_t at, int64_t size) const;
  Result<std::optional<Stretch>> FindFailingStretch(Context& ctx, const QueueRef& queue,
                                                    int64_t number);
  void FindFrontAgain(Context& ctx, const QueueRef& queue);
  Result<void> WriteStretch(Context& ctx, const Stretch& stretch,
                            std::span<const ConsumeQueueUnit> units);
  Result<void> ReplaceEnd(Context& ctx, const Stretch& stretch, Slice bytes);
  Result<void> ExtendFront(Context& ctx, const QueueRef& queue, QueueOffset first);

  Result<void> LoadTopic(Context& ctx, const std::string& topic, const LoadLimits& limits);
  Result<void> LoadQueue(Context& ctx, const std::string& topic, int32_t queue_id,
                         const LoadLimits& limits);
  Result<std::vector<int64_t>> FilesOf(Context& ctx, runtime::Directory& directory);
  using UnitVisitor = std::function<bool(QueueOffset at, const ConsumeQueueUnit& unit)>;
  Result<void> VisitUnits(Context& ctx, runtime::Directory& directory,
                          std::span<const int64_t> files, QueueOffset from,
                          const UnitVisitor& visit);
  Result<void> FindLost(Context& ctx, runtime::Directory& directory, std::span<const int64_t> files,
                        const QueueRef& queue, const LogDamage& damage);
  Result<void> CheckOlderFile(Context& ctx, runtime::Directory& directory, int64_t number,
                              CommitLogOffset end);
  Result<int64_t> CountUnits(Context& ctx, runtime::File& file, CommitLogOffset end);
  Uncut UncutOf(const QueueRef& queue) const;
  Result<void> TruncateQueue(Context& ctx, const QueueRef& queue, CommitLogOffset end);
  Result<void> CutQueue(Context& ctx, const Uncut& uncut);
  Result<QueueState> LoadState(Context& ctx, const std::string& topic, int32_t queue_id,
                               const LoadLimits& limits);
  Result<QueueOffset> EndBehindDamage(Context& ctx, runtime::Directory& directory, QueueOffset from,
                                      const LoadLimits& limits);
  Result<QueueOffset> EndOfLastFile(Context& ctx, runtime::Directory& directory);

  runtime::FileSystem& files_;
  const Options options_;
  std::map<std::string, std::unique_ptr<Topic>, std::less<>> topics_;
  std::unordered_map<std::string_view, Topic*> by_name_;  // views of the topics' names
  size_t queue_count_ = 0;
  uint64_t next_number_ = 1;
  CommitLogOffset log_begin_;

  // Open as long as files are written: it hears of their errors.
  std::unique_ptr<runtime::Directory> root_;
  OpenFiles open_files_;
  std::vector<QueueRef> dirty_;
  IntrusiveList<ConsumeQueue> warm_;  // have units in memory; the longest idle first
  std::map<OpenFiles::Key, Unsynced> unsynced_;
  std::map<uint64_t, Unwritten> unwritten_;  // by the queue's number
  std::vector<Uncut> uncut_;
  // Topic and id of removed queues that may still have files. A new queue writes nothing there yet.
  std::set<std::pair<std::string, int32_t>> leftovers_;
  std::deque<std::pair<QueueRef, int64_t>> failing_;  // files that perhaps can't be read
  runtime::Condition failing_noted_;
  runtime::Mutex changing_files_;
  // An earlier run may have left names that aren't durable, and with Restore anything behind the
  // last units. Until the first Sync.
  bool after_crash_ = false;
  bool sync_failed_ = false;
  bool found_damage_ = false;
  uint64_t rewrite_version_ = 0;
};

}  // namespace rmq::store
