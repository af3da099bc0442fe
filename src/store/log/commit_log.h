// CommitLog is the sequence of bytes that holds every message of a store, in files of one size:
//
//   commitlog/00000000000000000000   [ record | record | … | blank ]
//   commitlog/00000000001073741824   [ record | record |  zeros    ]   ← the end of the log
//   commitlog/00000000002147483648   [          zeros              ]   made ahead, or not there
//
// It knows files and positions, not messages: MessageStore decides what is written where,
// LogScanner finds records, HotTail keeps the newest bytes in memory. Behind the end of the log
// every file is zeros (STORE-6), so that old records can't come back.
//
// Belongs to MessageStore's executor. One fiber writes; any fiber of the executor may read, sync
// and prepare files meanwhile. Errors name file and offset. Layout: spec/store/commit-log.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "runtime/file_system.h"
#include "runtime/mutex.h"
#include "store/files/failing_pages.h"
#include "store/files/open_files.h"

namespace rmq::store {

class CommitLog {
 public:
  // Looks at the files in `path`, which is made if it doesn't exist. kCorruption: their names and
  // sizes are no CommitLog of this file size, or a file is missing between two others. The last
  // file may be shorter: a crash interrupted its making. With `fill` any file may be short or
  // missing: what it lacks is filled with zeros, durably.
  static Result<std::unique_ptr<CommitLog>> Open(Context& ctx, runtime::FileSystem& files,
                                                 const std::string& path, int64_t file_size,
                                                 bool fill = false);

  int64_t file_size() const { return file_size_; }
  const std::string& path() const { return directory_->path(); }
  bool empty() const { return file_count_ == 0; }
  CommitLogOffset min_offset() const { return begin_; }
  // The end of the last file.
  CommitLogOffset end_of_files() const { return begin_ + file_count_ * file_size_; }
  // Where the bytes ended that Open found: before end_of_files() if the last file was short.
  CommitLogOffset found_end() const { return found_end_; }
  // What Open filled; empty: nothing.
  const std::string& filled() const { return filled_; }
  CommitLogOffset FileBegin(CommitLogOffset at) const {
    return CommitLogOffset{at.value - at.value % file_size_};
  }
  // The bytes from `at` to the end of its file.
  int64_t SpaceLeft(CommitLogOffset at) const { return file_size_ - at.value % file_size_; }
  // For messages: "commitlog/00000000000000000000 at 4711".
  std::string Place(CommitLogOffset at) const;

  // Makes the file that holds `at` if it is the next one that is missing: allocated to its full
  // size, and its name durable (STORE-5). kNoSpace leaves nothing behind.
  Result<void> PrepareFile(Context& ctx, CommitLogOffset at);
  bool HasFile(CommitLogOffset at) const { return at >= begin_ && at < end_of_files(); }
  // The size of all files, with those that have expired and are not removed yet.
  int64_t bytes_on_disk() const { return end_of_files() - found_begin_; }
  // No file is made or cut off while the result lives.
  auto LockFiles(Context& ctx) { return making_.Lock(ctx); }

  // Writes the slices one after the other. REQUIRES: they fit in the file of `at`, which exists.
  Result<void> Write(Context& ctx, CommitLogOffset at, std::span<const Slice> slices);
  // Adds slices with `size` zeros to `to`, for Write.
  static void AddZeros(int64_t size, std::vector<Slice>& to);
  // Makes the bytes in [from, to) durable, the older file first.
  Result<void> Sync(Context& ctx, CommitLogOffset from, CommitLogOffset to);
  // Fills `into` from `at`. REQUIRES: within one file. kNotFound: the file is not there (any
  // more). kIoError: the disk can't read it, or could not a moment ago (STORE-93).
  Result<void> Read(Context& ctx, CommitLogOffset at, std::span<std::byte> into);
  struct Range {
    CommitLogOffset from;
    CommitLogOffset to;
  };
  // Announces reads of these ranges (STORE-111). It leaves out files that are not open, bad pages,
  // and the part of a range that lies in the next file. REQUIRES: they are in ascending order.
  void Prefetch(std::span<const Range> ranges);
  // While this is on, Read fails for a page only after trying it for kBadSectorAfter. It is for a
  // start that gives such pages up.
  void RepeatFailedReads(bool repeats) { repeats_failed_reads_ = repeats; }
  // Reads the pages again that have failed in that way since the last call. kWouldBlock: one of
  // them can be read now, so the disk has failed as a whole, and nothing may be concluded from
  // that.
  Result<void> ConfirmBadPages(Context& ctx);
  // For how long the disk has failed to read the first bad page at or behind `at`; 0: there is no
  // bad page.
  nanoseconds FailingFor(CommitLogOffset at) const { return failing_.FailingFor(at); }

  // A sync has failed: what was written before it may be lost, whatever later syncs say (STORE-12).
  bool sync_failed() const { return sync_failed_; }

  // Writes [from, to) again as it is, so that the next sync has to bring it to the disk (STORE-71).
  Result<void> Rewrite(Context& ctx, CommitLogOffset from, CommitLogOffset to);
  // Overwrites [from, to) with zeros and syncs them. REQUIRES: within one file.
  Result<void> Blank(Context& ctx, CommitLogOffset from, CommitLogOffset to);
  // The files in front of `begin`, which begins a file, have expired: nobody finds them any more.
  // At least one file is left.
  void Expire(CommitLogOffset begin);
  // Removes the files that have expired, the oldest first. Durable when it returns; what it does
  // not get done is left to the next call.
  Result<void> RemoveExpired(Context& ctx);
  // Removes what lies behind `end`: later files go away, and the rest of the file of `end` becomes
  // zeros. Durable when it returns. With an `end` in front of the log no file is left.
  Result<void> CutTail(Context& ctx, CommitLogOffset end);
  // Gives the last file its full size, if it is short: whoever was making it has been interrupted
  // (STORE-5). Durable when it returns.
  Result<void> CompleteLast(Context& ctx);
  // Takes space for the file of `end`, behind which there are only zeros. A disk without room must
  // not keep what is there from being read: then the rest takes none until it is written.
  Result<void> Reserve(Context& ctx, CommitLogOffset end);

 private:
  // With those of queues, a quarter of the 1024 descriptors that a process often has: connections
  // leave no more to files.
  static constexpr size_t kMostOpenFiles = 64;

  CommitLog(std::unique_ptr<runtime::Directory> directory, int64_t file_size)
      : directory_(std::move(directory)),
        file_size_(file_size),
        open_files_(kMostOpenFiles),
        failing_(file_size) {}
  Result<void> FindFiles(Context& ctx, bool fill);
  Result<void> CheckSize(Context& ctx, CommitLogOffset begin, bool may_be_short);
  Result<void> Fill(Context& ctx, CommitLogOffset begin);
  // Whether `file`, the last one and still empty, is gone from the disk.
  Result<bool> WasRemoved(Context& ctx, CommitLogOffset file);
  Result<void> MakeFile(Context& ctx, CommitLogOffset begin);
  Result<void> ReadInPage(Context& ctx, CommitLogOffset at, std::span<std::byte> into);
  Result<void> ReadAtOnce(Context& ctx, CommitLogOffset at, std::span<std::byte> into);
  Result<std::shared_ptr<runtime::File>> FileOf(Context& ctx, CommitLogOffset at);
  // Null: it is not open.
  std::shared_ptr<runtime::File> FindOpen(CommitLogOffset begin);
  void Forget(CommitLogOffset begin);
  Result<void> Synced(Result<void> result);
  std::unexpected<Error> At(CommitLogOffset at, std::string_view operation, Error error) const;

  const std::unique_ptr<runtime::Directory> directory_;
  const int64_t file_size_;
  CommitLogOffset begin_;        // of the first file
  CommitLogOffset found_begin_;  // of the first one in the directory, which may have expired
  CommitLogOffset found_end_;
  std::string filled_;
  int64_t file_count_ = 0;
  OpenFiles open_files_;
  // By their begin: files with bytes that are not synced. The system may tell of a failed write
  // only those who had the file open.
  std::map<CommitLogOffset, std::shared_ptr<runtime::File>> unsynced_;
  FailingPages failing_;
  bool repeats_failed_reads_ = false;
  std::set<CommitLogOffset> unconfirmed_bad_pages_;  // by their ends
  runtime::Mutex making_;
  bool sync_failed_ = false;
};

}  // namespace rmq::store
