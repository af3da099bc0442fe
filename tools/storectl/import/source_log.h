// SourceLog reads and verifies the messages of a stopped member of Apache's DLedger, in order.
//
//   commitlog/…         [ record | record | blank ]           only if it began without DLedger
//   dledger-n0/data/…   [ header record | header record | blank ] [ header record | zeros ]
//
// It writes nothing. One fiber. Layout and rules: spec/store/storectl.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "storectl/import/log_files.h"
#include "wire/message.h"

namespace rmq::storectl {

inline constexpr int64_t kEntryHeaderSize = 48;

// Where a record lies in the source.
struct SourcePlace {
  int64_t offset = 0;
  // Its entry's index. Each step of it is one header. -1: the record is older than DLedger.
  int64_t index = -1;
};

// The views hold until the next call of SourceLog::Next.
struct SourceMessage {
  wire::StoredMessage message;
  Slice record;
  SourcePlace place;
};

class SourceLog {
 public:
  struct Options {
    std::string dledger_path;  // <root>/dledger-<id>
    std::vector<std::string> entry_paths;
    std::vector<std::string> record_paths;  // of the log from before DLedger
    bool was_aborted = false;
  };

  // kCorruption: files are missing or short. kInvalidArgument: there is no file of entries.
  static Result<SourceLog> Open(Context& ctx, runtime::FileSystem& files, const Options& options);

  // Empty at the end. kCorruption names the file and the offset of damage (STORECTL-13).
  Result<std::optional<SourceMessage>> Next(Context& ctx);
  // The place of a record that Next has passed. Empty: it has expired, or no entry begins there.
  Result<std::optional<SourcePlace>> Find(Context& ctx, int64_t offset);

  [[nodiscard]] const LogFiles& files() const { return files_; }
  // Of the last entry that Next has returned; -1 before the first.
  [[nodiscard]] int64_t last_index() const { return last_index_; }
  [[nodiscard]] int64_t last_term() const { return last_term_; }
  // Once Next has come to the end: the place of bytes there that are no entry. Else empty.
  [[nodiscard]] const std::string& torn_tail() const { return torn_tail_; }

 private:
  SourceLog(LogFiles files, bool was_aborted)
      : files_(std::move(files)), was_aborted_(was_aborted) {}

  Result<void> ReadDLedgerCheckpoint(Context& ctx, runtime::FileSystem& files,
                                     const std::string& dledger_path);
  // False: there is no blank at position_.
  Result<bool> SkipBlank(Context& ctx);
  // These fail with kCorruption and a reason without a place.
  Result<SourceMessage> ReadPlainRecord(Context& ctx);
  Result<SourceMessage> ReadEntry(Context& ctx);
  // Fails unless the log may end at position_.
  Result<void> CheckEnd(Context& ctx, const std::string& reason);
  Result<std::optional<int64_t>> FindLaterEntry(Context& ctx);
  [[nodiscard]] std::unexpected<Error> Damage(std::string_view reason) const;

  LogFiles files_;
  bool was_aborted_;
  int64_t entries_begin_ = 0;
  int64_t position_ = 0;
  int64_t last_index_ = -1;
  int64_t last_term_ = -1;
  int64_t committed_index_ = -1;  // These two are from DLedger's checkpoint.
  std::optional<int64_t> end_index_;
  std::string torn_tail_;
};

}  // namespace rmq::storectl
