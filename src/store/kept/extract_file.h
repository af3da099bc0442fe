// An extract has those records of one log file that outlive it, unchanged. It is a paged file, and
// never changes:
//
//   records of a run | its entries | … | places | keys | directory | directory's size | magic
//
// A run is a range of one queue. `places` and `keys` are sorted, and find a record by its log
// offset and by the hash of a key. Only the directory is kept in memory.
//
// Part of one MessageStore, on its executor. Layout: KEPT-21.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "store/files/open_files.h"
#include "store/kept/paged_file.h"
#include "store/queue/consume_queue.h"
#include "wire/message.h"

namespace rmq::store {

// An extract that is written again gets the next version, so a name always means the same bytes.
struct ExtractName {
  CommitLogOffset file;  // the begin of its log file
  int64_t version = 1;
  auto operator<=>(const ExtractName&) const = default;

  static std::optional<ExtractName> Parse(std::string_view name);
  [[nodiscard]] std::string ToString() const;
};

struct ExtractRun {
  std::string topic;
  int32_t queue_id = 0;
  QueueOffset first;
  int64_t count = 0;
  CommitLogOffset log_begin;  // of its first record
  CommitLogOffset log_end;    // of its last record
  int64_t record_bytes = 0;
  int64_t entries_at = 0;

  [[nodiscard]] QueueOffset end() const { return first + count; }
};

struct ExtractEntry {
  ConsumeQueueUnit unit;
  int64_t place = 0;  // of the record in the extract
};

struct ExtractDirectory {
  WallTime oldest{INT64_MAX};  // store times
  WallTime newest;
  int64_t places_at = 0;
  int64_t place_count = 0;
  int64_t key_count = 0;
  std::vector<ExtractRun> runs;
};

// Errors name the file. They are kCorruption, kIoError, and kNotFound once it has been removed.
class ExtractFile {
 public:
  // `directory` and `open_files` outlive it.
  ExtractFile(runtime::Directory& directory, OpenFiles& open_files, ExtractName name)
      : directory_(directory), open_files_(open_files), name_(name) {}
  ExtractFile(const ExtractFile&) = delete;
  ExtractFile& operator=(const ExtractFile&) = delete;
  ~ExtractFile() { open_files_.Forget(key()); }

  // Reads the directory. Call it before the others.
  Result<void> Load(Context& ctx);

  [[nodiscard]] const ExtractName& name() const { return name_; }
  [[nodiscard]] int64_t file_size() const { return file_size_; }
  [[nodiscard]] int64_t size() const { return PagedSizeOf(file_size_); }
  [[nodiscard]] const ExtractDirectory& contents() const { return contents_; }

  Result<Bytes> Read(Context& ctx, int64_t at, int64_t size);
  // REQUIRES: `run` has these `count` messages.
  Result<std::vector<ExtractEntry>> ReadEntries(Context& ctx, const ExtractRun& run,
                                                QueueOffset from, int64_t count);
  // Empty: no record of this extract began there.
  Result<std::optional<Bytes>> RecordAt(Context& ctx, CommitLogOffset offset);
  // The log offsets of at most `most` records whose key has the same hash, the newest first.
  Result<std::vector<CommitLogOffset>> FindKey(Context& ctx, std::string_view topic,
                                               std::string_view key, int64_t most);

  // A read has failed twice, so another member's copy should replace this one (KEPT-32).
  bool is_damaged = false;
  Tick written_at;  // or when it was loaded

 private:
  [[nodiscard]] OpenFiles::Key key() const {
    return {.owner = static_cast<uint64_t>(name_.file.value), .number = name_.version};
  }
  Result<std::shared_ptr<runtime::File>> Open(Context& ctx);
  Result<int64_t> CountBelow(Context& ctx, int64_t at, int64_t count, uint64_t value);
  [[nodiscard]] std::unexpected<Error> Named(Error error) const;

  runtime::Directory& directory_;
  OpenFiles& open_files_;
  const ExtractName name_;
  int64_t file_size_ = 0;
  ExtractDirectory contents_;
};

// Writes the contents of an extract. It takes 8 bytes of memory for each record and each key.
class ExtractBuilder {
 public:
  // `writer` outlives it. `file` is the begin of the log file.
  ExtractBuilder(PagedWriter& writer, CommitLogOffset file) : writer_(writer), file_(file) {}

  // Adds `message`, which is `record`, as the entry `at` of a queue. REQUIRES: the entries of a
  // queue come one after the other, in their order.
  Result<void> Add(Context& ctx, std::string_view topic, int32_t queue_id, QueueOffset at,
                   const ConsumeQueueUnit& unit, const wire::StoredMessage& message, Slice record);
  Result<void> Finish(Context& ctx);

 private:
  Result<uint32_t> AddRecord(Context& ctx, const wire::StoredMessage& message, Slice record);
  Result<void> EndRun(Context& ctx);
  Result<void> WriteSorted(Context& ctx, std::vector<uint64_t>& pairs);

  PagedWriter& writer_;
  const CommitLogOffset file_;
  ExtractDirectory contents_;
  std::string entries_;  // of the last run, until it ends
  std::vector<uint64_t> places_;
  std::vector<uint64_t> keys_;
  // The places of the records that are in light queues too, so that each is written once.
  std::map<CommitLogOffset, uint32_t> shared_;
};

}  // namespace rmq::store
