// LogScanner reads the CommitLog record by record, from a place where a record begins, and stops at
// the first bytes that are no record: behind a crash, that is the end of the log (STORE-60).
//
// Recovery uses it to find the end and to rebuild derived state, the index to catch up. One fiber.
// Everything it reads may be damaged.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "runtime/context.h"
#include "store/log/commit_log.h"
#include "store/log/log_damage.h"
#include "wire/message.h"

namespace rmq::store {

struct ScanOptions {
  bool verify_crc = true;  // of the body; a record checksum is always verified
  // Also stop at a message that a lost sector has hit outside of its body (STORE-62).
  bool detect_lost_sectors = true;
  // But not if another record follows directly: the zeros may be the message's own.
  bool trust_followed = false;
  // Also stop at a message whose write was cut within topic or properties (STORE-87).
  bool detect_cut_writes = false;
  // Up to so many bytes that the disk can't read are no record; else they are an error (STORE-91).
  int64_t most_unreadable = 0;
  // What is known to be lost is skipped. Outlives the scanner.
  const LogDamage* damage = nullptr;
};

class LogScanner {
 public:
  // Reads [from, to). Both outlive it.
  LogScanner(CommitLog& log, CommitLogOffset from, CommitLogOffset to, ScanOptions options)
      : log_(log), options_(options), position_(from), to_(to) {}

  // The next message, whose views hold until the next call; empty at the end. Fails only if the
  // disk does.
  Result<std::optional<wire::StoredMessage>> Next(Context& ctx);

  // After Next has come to an end in front of `to`: goes to the next good record there is behind,
  // which then comes next (STORE-74). The CRC of the body is verified, whatever the options.
  // Returns what lies in between; empty: there is none, and it stays where it is.
  Result<std::optional<LogDamage::Range>> SkipDamage(Context& ctx);

  // As Next; if that comes to an end in front of `to`, the first message behind what is damaged.
  Result<std::optional<wire::StoredMessage>> NextGood(Context& ctx);

  // Where the next record begins, or would begin. Behind the last message of a file that has been
  // ended with a blank it is the begin of the next file.
  CommitLogOffset position() const { return position_; }
  // Of the message that Next returned last.
  Slice record() const { return record_; }
  // Why the scan ended.
  const std::string& end_reason() const { return end_reason_; }

 private:
  // The bytes [position_, position_ + size), in the buffer.
  Result<Slice> Fetch(Context& ctx, size_t size);
  // The same of a head, which may reach into the next record: fewer if that can't be read.
  Result<Slice> FetchHead(Context& ctx, size_t size);
  // What the disk can't read is zeros.
  Result<void> ReadAround(Context& ctx, CommitLogOffset at, std::span<std::byte> into);
  std::nullopt_t End(std::string reason);
  Result<std::optional<wire::StoredMessage>> Unread(const Error& why);
  const LogDamage::Range* Known(CommitLogOffset at) const;
  Result<bool> IsGoodRecord(Context& ctx, CommitLogOffset at);
  // Whether a record, or the blank at the end of a file, begins at `at`, by its head.
  Result<bool> RecordFollows(Context& ctx, CommitLogOffset at);
  // Whether zeros follow position `at`, as they do where the log ends.
  Result<bool> ZerosFollow(Context& ctx, CommitLogOffset at);

  CommitLog& log_;
  const ScanOptions options_;
  CommitLogOffset position_;
  const CommitLogOffset to_;
  Slice record_;
  std::string end_reason_;
  std::vector<std::byte> buffer_;
  CommitLogOffset buffer_begin_;
  int64_t fetched_bytes_ = 0;  // since others had a turn
  int64_t unreadable_bytes_ = 0;
};

// Power cuts lose whole sectors, which then read as zeros, and the CRC covers the body alone. Says
// whether a sector of `record`, which lies at `at` in its file, has lost its part of the topic or
// the properties, or the end of that part. A message whose own checksum covers all of it (MSG-10)
// is judged by that.
bool HasLostSector(const wire::StoredMessage& message, Slice record, int64_t at);
// Whether the topic or the properties end with a zero, as those of a message do of which only a
// part was written. Nothing but a checksum of its own tells it from a whole one that ends so.
bool EndsWithZero(const wire::StoredMessage& message);
// Whether they could misjudge a message with these properties: it is stored with a checksum of its
// own.
bool NeedsSeal(std::string_view properties);

}  // namespace rmq::store
