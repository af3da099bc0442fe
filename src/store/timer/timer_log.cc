#include "store/timer/timer_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/bytes.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "runtime/remove_file.h"
#include "store/files/failed_sync.h"
#include "store/files/file_name.h"
#include "wire/checksum.h"

namespace rmq::store {

using runtime::File;
using runtime::OpenMode;

namespace {

// size, 0 (8 bytes), magic
constexpr int64_t kBlankSize = 16;
constexpr uint32_t kBlankMagic = 0xcbd43194;
// Of a chain that is read backwards.
constexpr int64_t kBlockSize = 16 << 10;
constexpr int64_t kScanBlockSize = 1 << 20;
constexpr size_t kTimerUnitCrcAt = 48;

using RawUnit = std::array<std::byte, kTimerUnitSize>;

RawUnit Encode(const TimerUnit& unit) {
  RawUnit raw{};
  std::byte* const to = raw.data();
  StoreBigEndian(to, static_cast<int32_t>(kTimerUnitSize));
  StoreBigEndian(to + 4, unit.previous);
  StoreBigEndian(to + 12, unit.flags);
  StoreBigEndian(to + 16, unit.taken_at.ms);
  StoreBigEndian(to + 24, unit.delay_ms);
  StoreBigEndian(to + 28, unit.message.value);
  StoreBigEndian(to + 36, unit.message_size);
  StoreBigEndian(to + 40, unit.topic_hash);
  StoreBigEndian(to + kTimerUnitCrcAt, wire::Crc32(Slice(to, kTimerUnitCrcAt)));
  return raw;
}

uint32_t FlagsOf(const std::byte* from) {
  return LoadBigEndian<uint32_t>(from + 12);
}

// Zeros, a blank and anything else that is no unit fail this.
bool IsUnit(const std::byte* from) {
  return LoadBigEndian<int32_t>(from) == kTimerUnitSize && (FlagsOf(from) & kTimerFlag) != 0 &&
         FlagsOf(from) <= (kTimerFlag | kRollFlag | kRecallFlag);
}

// TIMER-10: 0 stands for no checksum.
bool IsIntactTimerUnit(const std::byte* from) {
  const auto crc = LoadBigEndian<uint32_t>(from + kTimerUnitCrcAt);
  return IsUnit(from) && (crc == 0 || crc == wire::Crc32(Slice(from, kTimerUnitCrcAt)));
}

TimerUnit Decode(const std::byte* from) {
  return {.previous = LoadBigEndian<int64_t>(from + 4),
          .flags = FlagsOf(from),
          .taken_at = {LoadBigEndian<int64_t>(from + 16)},
          .delay_ms = LoadBigEndian<int32_t>(from + 24),
          .message = {LoadBigEndian<int64_t>(from + 28)},
          .message_size = LoadBigEndian<int32_t>(from + 36),
          .topic_hash = LoadBigEndian<int32_t>(from + 40)};
}

}  // namespace

// --- files ---

Result<std::unique_ptr<TimerLog>> TimerLog::Open(Context& ctx, runtime::FileSystem& files,
                                                 const std::string& path, int64_t file_size) {
  RMQ_ASSERT(file_size >= kTimerUnitSize + kBlankSize);
  RMQ_TRY(auto directory, files.OpenDirectory(ctx, path, /*create=*/true));
  std::unique_ptr<TimerLog> log(new TimerLog(std::move(directory), file_size));
  RMQ_TRY(log->FindFiles(ctx));
  return log;
}

Result<std::unique_ptr<TimerLog>> TimerLog::Make(Context& ctx, runtime::FileSystem& files,
                                                 const std::string& path, int64_t file_size) {
  RMQ_TRY(auto directory, files.OpenDirectory(ctx, path, /*create=*/true));
  RMQ_TRY(const auto entries, directory->List(ctx));
  for (const runtime::DirectoryEntry& entry : entries) {
    if (entry.is_directory || !ParseOffsetFileName(entry.name).has_value()) continue;
    RMQ_TRY(directory->Remove(ctx, entry.name));
  }
  RMQ_TRY(directory->Sync(ctx));
  return std::unique_ptr<TimerLog>(new TimerLog(std::move(directory), file_size));
}

Result<void> TimerLog::FindFiles(Context& ctx) {
  RMQ_TRY(const auto entries, directory_->List(ctx));
  for (const runtime::DirectoryEntry& entry : entries) {  // Sorted: names sort as their numbers.
    const std::optional<int64_t> begin = ParseOffsetFileName(entry.name);
    if (!begin.has_value() || entry.is_directory) continue;
    if (file_count_ == 0) begin_ = *begin;
    if (*begin % file_size_ != 0 || *begin != end_of_files()) {
      RMQ_REACHED("timers: the files of the timer log are no sequence");
      return Fail(ErrorCode::kCorruption, fmt::format("{}/{}: not the next file of {} bytes",
                                                      directory_->path(), entry.name, file_size_));
    }
    ++file_count_;
  }
  for (int64_t begin = begin_; begin < end_of_files(); begin += file_size_) {
    RMQ_TRY(const auto file, FileOf(ctx, begin));
    RMQ_TRY(const uint64_t size, file->Size(ctx));
    const bool interrupted = begin + file_size_ == end_of_files();
    if (static_cast<int64_t>(size) == file_size_) continue;
    if (interrupted && static_cast<int64_t>(size) < file_size_) continue;
    return Fail(ErrorCode::kCorruption,
                fmt::format("{}/{}: {} bytes, but files of the timer log have {}",
                            directory_->path(), OffsetFileName(begin), size, file_size_));
  }
  written_ = end_of_files();
  return {};
}

Result<std::shared_ptr<File>> TimerLog::FileOf(Context& ctx, int64_t begin) {
  if (auto open = open_files_.Find({.number = begin})) return open;
  RMQ_TRY(auto file, directory_->Open(ctx, OffsetFileName(begin), OpenMode::kReadWrite));
  return open_files_.Add({.number = begin}, std::move(file));
}

// At its full size, as Java demands it, but without taking the space.
Result<void> TimerLog::MakeFile(Context& ctx, int64_t begin) {
  RMQ_TRY(auto file, directory_->Open(ctx, OffsetFileName(begin), OpenMode::kCreate));
  RMQ_TRY(file->Truncate(ctx, 0));
  RMQ_TRY(file->Truncate(ctx, static_cast<uint64_t>(file_size_)));
  Result<void> synced = file->SyncAll(ctx);
  if (synced.has_value()) synced = directory_->Sync(ctx);
  sync_failed_ = sync_failed_ || MayHaveLostData(synced);
  RMQ_TRY(synced);
  if (file_count_ == 0) begin_ = begin;
  ++file_count_;
  open_files_.Add({.number = begin}, std::move(file));
  return {};
}

Result<void> TimerLog::RemoveFile(Context& ctx, int64_t begin) {
  open_files_.Forget({.number = begin});
  return runtime::RemoveIfExists(ctx, *directory_, OffsetFileName(begin));
}

std::unexpected<Error> TimerLog::At(int64_t position, std::string_view operation,
                                    Error error) const {
  return Fail(WithContext(std::move(error), fmt::format("timer log {}: {}", position, operation)));
}

// --- appending and writing ---

int64_t TimerLog::Append(const TimerUnit& unit) {
  const int64_t left = SpaceLeft(end());
  if (left < kTimerUnitSize + kBlankSize) {
    const size_t at = tail_.size();
    tail_.resize(at + static_cast<size_t>(left));
    StoreBigEndian(tail_.data() + at, static_cast<int32_t>(left));
    StoreBigEndian(tail_.data() + at + 12, kBlankMagic);
  }
  const int64_t position = end();
  RMQ_SIM_ASSERT(SpaceLeft(position) >= kTimerUnitSize + kBlankSize);
  const RawUnit raw = Encode(unit);
  tail_.insert(tail_.end(), raw.begin(), raw.end());
  return position;
}

Result<void> TimerLog::WriteTo(Context& ctx, int64_t until) {
  RMQ_ASSERT(until <= end());
  if (until <= written_) return {};
  // A copy: units are appended meanwhile.
  const std::vector<std::byte> bytes(tail_.begin(), tail_.begin() + (until - written_));
  RMQ_BUGGIFY_PAUSE(ctx, "timers: the timer log grows while it is written");
  for (int64_t at = written_; at < until;) {
    const int64_t size = std::min(SpaceLeft(at), until - at);
    const Slice part =
        Slice(bytes).subspan(static_cast<size_t>(at - written_), static_cast<size_t>(size));
    const Result<void> written = WritePart(ctx, at, part);
    if (!written.has_value()) return At(at, "write", written.error());
    at += size;
  }
  tail_.erase(tail_.begin(), tail_.begin() + (until - written_));
  written_ = until;
  return {};
}

Result<void> TimerLog::WritePart(Context& ctx, int64_t at, Slice bytes) {
  const int64_t begin = FileBegin(at);
  if (file_count_ == 0 || begin >= end_of_files()) RMQ_TRY(MakeFile(ctx, begin));
  RMQ_TRY(const auto file, FileOf(ctx, begin));
  RMQ_TRY(runtime::WriteFully(ctx, *file, static_cast<uint64_t>(at - begin), bytes));
  const Result<void> synced = file->SyncData(ctx);
  sync_failed_ = sync_failed_ || MayHaveLostData(synced);
  return synced;
}

// --- cutting and removing ---

Result<void> TimerLog::CutTo(Context& ctx, int64_t end) {
  RMQ_ASSERT(tail_.empty());
  while (file_count_ > 0 && end_of_files() - file_size_ >= end) {
    RMQ_TRY(RemoveFile(ctx, end_of_files() - file_size_));
    --file_count_;
  }
  RMQ_TRY(directory_->Sync(ctx));
  written_ = end;
  if (file_count_ == 0 || end >= end_of_files()) return {};
  const int64_t begin = FileBegin(end);
  RMQ_TRY(const auto file, FileOf(ctx, begin));
  RMQ_TRY(file->Truncate(ctx, static_cast<uint64_t>(end - begin)));
  RMQ_TRY(file->Truncate(ctx, static_cast<uint64_t>(file_size_)));
  return file->SyncAll(ctx);
}

Result<void> TimerLog::RemoveBefore(Context& ctx, int64_t position) {
  bool removed = false;
  while (file_count_ > 1 && begin_ + file_size_ <= position) {
    RMQ_TRY(RemoveFile(ctx, begin_));
    RMQ_REACHED("timers: a file of the timer log is no longer needed");
    begin_ += file_size_;
    --file_count_;
    removed = true;
  }
  return removed ? directory_->Sync(ctx) : Result<void>();
}

// --- reading ---

Result<TimerUnit> TimerLog::Read(Context& ctx, int64_t position, Block& block) {
  const auto in_block = [&] {
    return position >= block.begin &&
           position + kTimerUnitSize <= block.begin + static_cast<int64_t>(block.bytes.size());
  };
  const std::byte* from = nullptr;
  if (position >= written_ && position + kTimerUnitSize <= end()) {
    from = tail_.data() + (position - written_);
  } else if (position >= begin_ && position + kTimerUnitSize <= written_ &&
             SpaceLeft(position) >= kTimerUnitSize) {
    if (!in_block()) RMQ_TRY(ReadBlock(ctx, position, block));
    from = block.bytes.data() + (position - block.begin);
  }
  if (from != nullptr && IsIntactTimerUnit(from)) return Decode(from);
  RMQ_REACHED("timers: the timer log has no unit where one is expected");
  return Fail(ErrorCode::kCorruption, fmt::format("timer log {}: no entry begins there", position));
}

// Chains are read backwards: the unit at `position` is the last one of the block.
Result<void> TimerLog::ReadBlock(Context& ctx, int64_t position, Block& block) {
  const int64_t file_begin = FileBegin(position);
  const int64_t end = position + kTimerUnitSize;
  const int64_t begin = std::max(file_begin, end - kBlockSize);
  block.bytes.resize(static_cast<size_t>(end - begin));
  block.begin = begin;
  RMQ_TRY(const auto file, FileOf(ctx, file_begin));
  const Result<void> read =
      runtime::ReadFully(ctx, *file, static_cast<uint64_t>(begin - file_begin), block.bytes);
  if (read.has_value()) return {};
  block.bytes.clear();
  return At(position, "read", read.error());
}

Result<int64_t> TimerLog::Scan(Context& ctx, int64_t from, const Visitor& visit) {
  std::vector<std::byte> bytes;
  for (int64_t at = std::max(from, begin_); at < end_of_files();) {
    const int64_t begin = FileBegin(at);
    RMQ_TRY(const auto file, FileOf(ctx, begin));
    bytes.resize(static_cast<size_t>(std::min(SpaceLeft(at), kScanBlockSize)));
    size_t size = 0;
    while (size < bytes.size()) {
      RMQ_TRY(const size_t read, file->ReadAt(ctx, static_cast<uint64_t>(at - begin) + size,
                                              std::span(bytes).subspan(size)));
      if (read == 0) break;
      size += read;
    }
    size_t used = 0;
    while (used + kTimerUnitSize <= size && IsUnit(bytes.data() + used)) {
      const int64_t position = at + static_cast<int64_t>(used);
      if (!IsIntactTimerUnit(bytes.data() + used))
        return At(position, "scan", Error(ErrorCode::kCorruption, "its checksum is wrong"));
      visit(position, Decode(bytes.data() + used));
      used += kTimerUnitSize;
    }
    at += static_cast<int64_t>(used);
    if (used + kTimerUnitSize <= size || used == 0) {
      const bool blank = used + kBlankSize <= size &&
                         LoadBigEndian<uint32_t>(bytes.data() + used + 12) == kBlankMagic;
      if (!blank) return at;
      at += SpaceLeft(at);
    }
  }
  return std::max(from, end_of_files());
}

}  // namespace rmq::store
