#include "store/log/log_scanner.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/marks.h"
#include "store/files/failing_pages.h"
#include "wire/message_properties.h"

namespace rmq::store {
namespace {

constexpr int64_t kChunkSize = 256 << 10;
constexpr int64_t kBytesAtATime = 2 << 20;
constexpr int64_t kSectorSize = 512;
constexpr int64_t kZerosBehindACut = 8;
// Enough to read every size field but those behind the body: IPv6 hosts.
constexpr size_t kLargestHead = 112;
// Sizes, topic and properties behind a body, at most.
constexpr size_t kLargestRest = kLargestHead + 2 + 32767 + 2 + 32767;

bool LooksSealed(std::string_view properties) {
  return properties.size() >= wire::kPropertyCrcSize &&
         properties.substr(properties.size() - wire::kPropertyCrcSize)
             .starts_with(wire::kPropertyCrc32);
}

// Whether a sector ends with zeros in `text`, which lies at `at` in its file. One that ends a few
// bytes behind the text counts, too: ZerosFollow would look into the next.
bool SectorEndsWithZero(std::string_view text, int64_t at) {
  const int64_t size = std::ssize(text);
  if (size == 0) return false;
  for (int64_t end = kSectorSize - at % kSectorSize; end < size + kZerosBehindACut;
       end += kSectorSize) {
    if (text[static_cast<size_t>(std::min(end, size) - 1)] == '\0') return true;
  }
  return false;
}

// A size that its own fields contradict must not make us read, and allocate, a gigabyte.
bool PlausibleSize(Slice head, uint32_t total_size) {
  if (head.size() < kLargestHead) return total_size <= kLargestRest;
  const auto sys_flag = LoadBigEndian<int32_t>(head.data() + wire::kSysFlagAt);
  const auto body_size = LoadBigEndian<uint32_t>(head.data() + wire::BodySizeAt(sys_flag));
  return body_size < total_size && total_size - body_size <= kLargestRest;
}

}  // namespace

std::nullopt_t LogScanner::End(std::string reason) {
  end_reason_ = std::move(reason);
  record_ = {};
  return std::nullopt;
}

Result<Slice> LogScanner::Fetch(Context& ctx, size_t size) {
  const auto buffered = [&] {
    if (position_ < buffer_begin_) return Slice();
    const auto skip = static_cast<size_t>(
        std::min<int64_t>(position_ - buffer_begin_, static_cast<int64_t>(buffer_.size())));
    return Slice(buffer_).subspan(skip);
  };
  if (buffered().size() >= size) return buffered().first(size);
  const int64_t left = std::min(log_.SpaceLeft(position_), to_ - position_);
  const int64_t wanted = std::min(std::max(static_cast<int64_t>(size), kChunkSize), left);
  // What is cached is read without a pause, and whoever wants to end this must get a turn.
  fetched_bytes_ += wanted;
  if (fetched_bytes_ >= kBytesAtATime) {
    fetched_bytes_ = 0;
    RMQ_TRY(ctx.AwaitTurn());
  }
  buffer_.resize(static_cast<size_t>(wanted));
  buffer_begin_ = position_;
  Result<void> read = log_.Read(ctx, position_, buffer_);
  if (!read.has_value() && read.error().code() == ErrorCode::kIoError &&
      wanted > static_cast<int64_t>(size)) {
    // A bad sector further on must not hide what lies here.
    buffer_.resize(size);
    read = log_.Read(ctx, position_, buffer_);
  }
  if (!read.has_value()) {
    buffer_.clear();
    return Fail(std::move(read).error());
  }
  return buffered().first(std::min(size, buffer_.size()));
}

Result<Slice> LogScanner::FetchHead(Context& ctx, size_t size) {
  Result<Slice> head = Fetch(ctx, size);
  const int64_t in_page = kDiskPage - position_.value % log_.file_size() % kDiskPage;
  if (head.has_value() || head.error().code() != ErrorCode::kIoError ||
      in_page >= static_cast<int64_t>(size) || in_page < static_cast<int64_t>(wire::kMagicAt + 4)) {
    return head;
  }
  return Fetch(ctx, static_cast<size_t>(in_page));
}

Result<void> LogScanner::ReadAround(Context& ctx, CommitLogOffset at, std::span<std::byte> into) {
  Result<void> read = log_.Read(ctx, at, into);
  while (!read.has_value() && read.error().code() == ErrorCode::kIoError && !into.empty()) {
    const int64_t in_page = kDiskPage - at.value % log_.file_size() % kDiskPage;
    const auto page = into.first(std::min(into.size(), static_cast<size_t>(in_page)));
    const Result<void> one = log_.Read(ctx, at, page);
    if (!one.has_value()) {
      unreadable_bytes_ += static_cast<int64_t>(page.size());
      if (one.error().code() != ErrorCode::kIoError ||
          unreadable_bytes_ > options_.most_unreadable) {
        return one;
      }
      std::ranges::fill(page, std::byte{0});
    }
    at = at + static_cast<int64_t>(page.size());
    into = into.subspan(page.size());
    if (into.empty()) read = {};
  }
  return read;
}

Result<std::optional<wire::StoredMessage>> LogScanner::Unread(const Error& why) {
  if (why.code() != ErrorCode::kIoError || options_.most_unreadable == 0) return Fail(why);
  return End(why.message());
}

Result<std::optional<wire::StoredMessage>> LogScanner::Next(Context& ctx) {
  if (!record_.empty()) position_ = position_ + static_cast<int64_t>(record_.size());
  for (;;) {
    if (position_ >= to_) return End("the end of the range");
    if (!log_.HasFile(position_)) return End("no more files");
    if (const LogDamage::Range* lost = Known(position_)) {  // It may have begun in front.
      RMQ_REACHED("store: a scan skips known damage");
      record_ = {};
      position_ = lost->to;
      continue;
    }
    const int64_t left = std::min(log_.SpaceLeft(position_), to_ - position_);
    const Result<Slice> head = FetchHead(ctx, std::min(kLargestHead, static_cast<size_t>(left)));
    if (!head.has_value()) return Unread(head.error());
    const Result<wire::RecordHead> peeked = wire::PeekRecord(*head);
    if (!peeked.has_value()) return End(peeked.error().message());
    const uint32_t size = peeked->total_size;
    if (peeked->kind == wire::RecordKind::kBlank) {
      if (size != log_.SpaceLeft(position_)) {
        RMQ_REACHED("store: a blank has the wrong size");
        return End(
            fmt::format("blank of {} bytes, {} left in the file", size, log_.SpaceLeft(position_)));
      }
      record_ = {};
      position_ = position_ + static_cast<int64_t>(size);
      continue;
    }
    if (size > left || !PlausibleSize(*head, size)) {
      RMQ_REACHED("store: a record has an impossible size");
      return End(fmt::format("impossible total size {}", size));
    }
    const Result<Slice> fetched = Fetch(ctx, size);
    if (!fetched.has_value()) return Unread(fetched.error());
    const Slice record = *fetched;
    Result<wire::StoredMessage> message = wire::DecodeStoredMessage(
        record, {.verify_crc = options_.verify_crc, .verify_record_checksum = true});
    if (!message.has_value()) return End(message.error().message());
    if (message->physical_offset != position_) {
      RMQ_REACHED("store: a record belongs to another place");
      return End(fmt::format("a message of offset {}", message->physical_offset.value));
    }
    if (options_.detect_lost_sectors &&
        HasLostSector(*message, record, position_.value % log_.file_size())) {
      bool whole = false;
      if (options_.trust_followed) {
        RMQ_TRY(whole, RecordFollows(ctx, position_ + static_cast<int64_t>(size)));
      }
      RMQ_SOMETIMES("store: a record lacks a sector", !whole);
      if (!whole) return End("a message with a lost sector");
    }
    if (options_.detect_cut_writes && EndsWithZero(*message)) {
      RMQ_TRY(const bool cut, ZerosFollow(ctx, position_ + static_cast<int64_t>(size)));
      RMQ_SOMETIMES("store: a record was written in part", cut);
      if (cut) return End("a message that was written in part");
    }
    RMQ_ASSERT(record.size() == message->total_size);  // The next record begins behind it.
    record_ = record;
    return *message;
  }
}

const LogDamage::Range* LogScanner::Known(CommitLogOffset at) const {
  return options_.damage == nullptr ? nullptr : options_.damage->Find(at);
}

Result<bool> LogScanner::ZerosFollow(Context& ctx, CommitLogOffset at) {
  std::array<std::byte, kZerosBehindACut> next{};
  // Behind a record there is a place for a blank, at least (STORE-2).
  if (!log_.HasFile(at) || log_.SpaceLeft(at) < static_cast<int64_t>(next.size())) return false;
  RMQ_TRY(log_.Read(ctx, at, next));
  return std::ranges::all_of(next, [](std::byte b) { return b == std::byte{0}; });
}

Result<bool> LogScanner::RecordFollows(Context& ctx, CommitLogOffset at) {
  std::array<std::byte, wire::kPhysicalOffsetAt + sizeof(int64_t)> head{};
  const auto size = std::min(static_cast<int64_t>(head.size()), log_.SpaceLeft(at));
  if (!log_.HasFile(at)) return false;
  RMQ_TRY(log_.Read(ctx, at, std::span(head).first(static_cast<size_t>(size))));
  const Result<wire::RecordHead> next =
      wire::PeekRecord(Slice(head).first(static_cast<size_t>(size)));
  if (!next.has_value()) return false;
  if (next->kind == wire::RecordKind::kBlank) return next->total_size == log_.SpaceLeft(at);
  return LoadBigEndian<int64_t>(head.data() + wire::kPhysicalOffsetAt) == at.value;
}

Result<bool> LogScanner::IsGoodRecord(Context& ctx, CommitLogOffset at) {
  ScanOptions options = options_;
  options.verify_crc = true;
  LogScanner there(log_, at, to_, options);
  RMQ_TRY(const auto message, there.Next(ctx));
  return message.has_value() && message->physical_offset == at;
}

Result<std::optional<LogDamage::Range>> LogScanner::SkipDamage(Context& ctx) {
  // A magic with the own position behind it is rare enough to look at what follows.
  constexpr size_t kNeeded = wire::kPhysicalOffsetAt + sizeof(int64_t);
  const CommitLogOffset from = position_;
  std::vector<std::byte> chunk;
  for (CommitLogOffset at = from + 1; at < to_ && log_.HasFile(at);) {
    const int64_t left = std::min(log_.SpaceLeft(at), to_ - at);
    if (left < static_cast<int64_t>(wire::kMinStoredMessageSize)) {
      at = at + log_.SpaceLeft(at);
      continue;
    }
    chunk.resize(static_cast<size_t>(std::min(kChunkSize, left)));
    RMQ_TRY(ReadAround(ctx, at, chunk));
    const size_t candidates = chunk.size() - kNeeded + 1;
    for (size_t i = 0; i < candidates; ++i) {
      const uint32_t magic = LoadBigEndian<uint32_t>(chunk.data() + i + wire::kMagicAt);
      if (magic != wire::kMessageMagicV1 && magic != wire::kMessageMagicV2) continue;
      const CommitLogOffset place = at + static_cast<int64_t>(i);
      if (LoadBigEndian<int64_t>(chunk.data() + i + wire::kPhysicalOffsetAt) != place.value) {
        continue;
      }
      RMQ_TRY(const bool good, IsGoodRecord(ctx, place));
      if (!good) continue;
      RMQ_REACHED("store: good records follow behind damage");
      LogDamage::Range lost{.from = from, .to = place, .reason = end_reason_};
      record_ = {};
      position_ = place;
      return lost;
    }
    const bool file_ends = static_cast<int64_t>(chunk.size()) == log_.SpaceLeft(at);
    at = at + static_cast<int64_t>(file_ends ? chunk.size() : candidates);
  }
  return std::optional<LogDamage::Range>();
}

Result<std::optional<wire::StoredMessage>> LogScanner::NextGood(Context& ctx) {
  RMQ_TRY(const std::optional<wire::StoredMessage> message, Next(ctx));
  if (message.has_value()) return message;
  RMQ_TRY(const std::optional<LogDamage::Range> lost, SkipDamage(ctx));
  if (!lost.has_value()) return message;
  return Next(ctx);
}

bool NeedsSeal(std::string_view properties) {
  return properties.find('\0') != properties.npos || LooksSealed(properties);
}

bool EndsWithZero(const wire::StoredMessage& message) {
  if (LooksSealed(message.properties)) return false;  // HasLostSector has verified it.
  const std::string_view last = message.properties.empty() ? message.topic : message.properties;
  return last.ends_with('\0');
}

bool HasLostSector(const wire::StoredMessage& message, Slice record, int64_t at) {
  if (LooksSealed(message.properties)) {
    return !wire::DecodeStoredMessage(record, {.verify_property_crc = true}).has_value();
  }
  for (const std::string_view part : {message.topic, message.properties}) {
    if (SectorEndsWithZero(part, at + (AsBytes(part).data() - record.data()))) return true;
  }
  const auto size = static_cast<int64_t>(record.size());
  for (int64_t sector = kSectorSize - at % kSectorSize; sector < size; sector += kSectorSize) {
    const auto begin = record.data() + sector;
    const auto end = record.data() + std::min(sector + kSectorSize, size);
    bool text = false;
    bool zeros = true;
    for (const std::string_view part : {message.topic, message.properties}) {
      const auto part_bytes = AsBytes(part);
      const std::byte* from = std::max<const std::byte*>(begin, part_bytes.data());
      const std::byte* to = std::min<const std::byte*>(end, part_bytes.data() + part_bytes.size());
      if (from >= to) continue;
      text = true;
      zeros = zeros && std::all_of(from, to, [](std::byte b) { return b == std::byte{0}; });
    }
    if (text && zeros) return true;
  }
  return false;
}

}  // namespace rmq::store
