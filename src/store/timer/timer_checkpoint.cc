#include "store/timer/timer_checkpoint.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/marks.h"
#include "store/files/failed_sync.h"
#include "wire/checksum.h"

namespace rmq::store {

using runtime::OpenMode;

namespace {

constexpr size_t kTimerCheckSize = 4096;
constexpr size_t kShortSize = 32;  // of Java's brokers before 5.0.1
constexpr size_t kJavaTimerCheckSize = 56;
constexpr uint64_t kCheckpointMagic = 0x726d712d74632d31;  // "rmq-tc-1"

// All of it lies in the first sector, which disks write as a whole.
//   0 Apache's numbers, 56 magic, 64 five numbers, 104 CRC of 0..103, 108 a copy of 0..31,
//   140 the checksum of the wheel, 144 CRC of 0..103 and 140..143
constexpr size_t kOwnAt = kJavaTimerCheckSize + sizeof kCheckpointMagic;
constexpr size_t kTimerCheckCrcAt = 104;
constexpr size_t kCopyAt = 108;
constexpr size_t kWheelChecksumAt = 140;

// Ties the wheel's checksum to its checkpoint.
uint32_t SealOfWheelChecksum(std::string head, uint32_t wheel_checksum) {
  AppendBigEndian(head, wheel_checksum);
  return wire::Crc32(AsBytes(head));
}

std::optional<uint32_t> WheelChecksumIn(Slice page, const std::string& head) {
  const auto checksum = LoadBigEndian<uint32_t>(page.data() + kWheelChecksumAt);
  const auto seal = LoadBigEndian<uint32_t>(page.data() + kWheelChecksumAt + sizeof checksum);
  return seal == SealOfWheelChecksum(head, checksum) ? std::optional(checksum) : std::nullopt;
}

// TIMER-21. The bytes in front of the checksum as this broker wrote them. Empty if they don't match
// the checksum, not even with the copy of the first four numbers.
std::optional<std::string> VerifiedHead(Slice page) {
  if (page.size() < kTimerCheckSize ||
      LoadBigEndian<uint64_t>(page.data() + kJavaTimerCheckSize) != kCheckpointMagic) {
    return std::nullopt;
  }
  const auto crc = LoadBigEndian<uint32_t>(page.data() + kTimerCheckCrcAt);
  std::string head(AsText(page.first(kTimerCheckCrcAt)));
  if (wire::Crc32(AsBytes(head)) == crc) return head;
  head.replace(0, kShortSize, AsText(page.subspan(kCopyAt, kShortSize)));
  if (wire::Crc32(AsBytes(head)) == crc) return head;
  return std::nullopt;
}

}  // namespace

std::string EncodeTimerProgress(const TimerCheckpoint& checkpoint) {
  std::string bytes;
  for (const int64_t number :
       {checkpoint.read_until.ms, checkpoint.log_end, checkpoint.queue_offset.value,
        checkpoint.master_queue_offset.value, checkpoint.version.state_version,
        checkpoint.version.timestamp, checkpoint.version.counter}) {
    AppendBigEndian(bytes, number);
  }
  return bytes;
}

std::string EncodeTimerCheckpoint(const TimerCheckpoint& checkpoint) {
  std::string page = EncodeTimerProgress(checkpoint);
  if (checkpoint.own.has_value()) {
    AppendBigEndian(page, kCheckpointMagic);
    AppendBigEndian(page, checkpoint.own->delivered_from.value);
    AppendBigEndian(page, checkpoint.own->log_durable.value);
    AppendBigEndian(page, checkpoint.own->precision_ms);
    AppendBigEndian(page, checkpoint.own->done.next.value);
    AppendBigEndian(page, checkpoint.own->done.slot);
    AppendBigEndian(page, wire::Crc32(AsBytes(page)));
    page += page.substr(0, kShortSize);
    if (const std::optional<uint32_t> checksum = checkpoint.own->wheel_checksum) {
      AppendBigEndian(page, *checksum);
      AppendBigEndian(page, SealOfWheelChecksum(page.substr(0, kTimerCheckCrcAt), *checksum));
    }
  }
  page.resize(kTimerCheckSize);
  return page;
}

std::optional<TimerCheckpoint> DecodeTimerCheckpoint(Slice page) {
  if (page.size() < kShortSize) return std::nullopt;
  if (std::ranges::all_of(page, [](std::byte b) { return b == std::byte{0}; })) return std::nullopt;
  const std::optional<std::string> verified = VerifiedHead(page);
  // Java's broker would have changed the first numbers, and not their copy: the rest is corrupt.
  if (!verified.has_value() && page.size() >= kTimerCheckSize &&
      std::ranges::equal(page.first(kShortSize), page.subspan(kCopyAt, kShortSize))) {
    return std::nullopt;
  }
  const Slice whole_page = page;
  if (verified.has_value()) page = AsBytes(*verified);
  const auto number = [&](size_t at) {
    return at + sizeof(int64_t) <= page.size() ? LoadBigEndian<int64_t>(page.data() + at) : 0;
  };
  TimerCheckpoint checkpoint{
      .read_until = {number(0)},
      .log_end = number(8),
      .queue_offset = {number(16)},
      .master_queue_offset = {number(24)},
      .version = {.state_version = number(32), .counter = number(48), .timestamp = number(40)},
      .own = {}};
  if (!verified.has_value()) return checkpoint;
  checkpoint.own =
      TimerCheckpoint::Own{.delivered_from = {number(kOwnAt)},
                           .log_durable = {number(kOwnAt + 8)},
                           .precision_ms = number(kOwnAt + 16),
                           .done = {.next = {number(kOwnAt + 24)}, .slot = number(kOwnAt + 32)},
                           .wheel_checksum = WheelChecksumIn(whole_page, *verified)};
  return checkpoint;
}

Result<std::optional<TimerCheckpoint>> ReadTimerCheckpoint(Context& ctx,
                                                           runtime::Directory& config) {
  const auto file = config.Open(ctx, kTimerCheckpointFile, OpenMode::kRead);
  if (!file.has_value()) {
    if (file.error().code() == ErrorCode::kNotFound) return std::nullopt;
    return Fail(file.error());
  }
  RMQ_TRY(const uint64_t size, (*file)->Size(ctx));
  std::vector<std::byte> page(std::min<uint64_t>(size, kTimerCheckSize));
  RMQ_TRY(runtime::ReadFully(ctx, **file, 0, page));
  const std::optional<TimerCheckpoint> checkpoint = DecodeTimerCheckpoint(page);
  RMQ_SOMETIMES("timers: the checkpoint is one of Java's",
                checkpoint.has_value() && !checkpoint->own.has_value());
  return checkpoint;
}

Result<std::unique_ptr<TimerCheckpointFile>> TimerCheckpointFile::Open(Context& ctx,
                                                                       runtime::Directory& config) {
  RMQ_TRY(auto file, config.Open(ctx, kTimerCheckpointFile, OpenMode::kCreate));
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  if (size < kTimerCheckSize) RMQ_TRY(file->Truncate(ctx, kTimerCheckSize));
  RMQ_TRY(config.Sync(ctx));
  return std::unique_ptr<TimerCheckpointFile>(new TimerCheckpointFile(std::move(file)));
}

Result<void> TimerCheckpointFile::Write(Context& ctx, const TimerCheckpoint& checkpoint) {
  Result<void> written =
      runtime::WriteFully(ctx, *file_, 0, AsBytes(EncodeTimerCheckpoint(checkpoint)));
  if (written.has_value()) {
    written = file_->SyncData(ctx);
    sync_failed_ = sync_failed_ || MayHaveLostData(written);
  }
  if (written.has_value()) return {};
  return Fail(WithContext(std::move(written).error(), "timercheck"));
}

}  // namespace rmq::store
