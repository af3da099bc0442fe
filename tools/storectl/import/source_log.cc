#include "storectl/import/source_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/parse_integer.h"
#include "base/text.h"
#include "runtime/replace_file.h"
#include "store/log/log_scanner.h"

namespace rmq::storectl {
namespace {

constexpr int32_t kEntryMagic = 1;
constexpr int32_t kEntryBlankMagic = -1;
constexpr int64_t kBlankBytes = 8;
constexpr int64_t kLowestTerm = -1;  // DLedger 0.1 begins there, and later releases at 0.

struct EntryHeader {
  explicit EntryHeader(Slice bytes)
      : magic(LoadBigEndian<int32_t>(bytes.data())),
        size(LoadBigEndian<int32_t>(&bytes[4])),
        index(LoadBigEndian<int64_t>(&bytes[8])),
        term(LoadBigEndian<int64_t>(&bytes[16])),
        position(LoadBigEndian<int64_t>(&bytes[24])),
        body_size(LoadBigEndian<int32_t>(&bytes[44])) {}

  [[nodiscard]] bool BeginsAt(int64_t at) const {
    return magic == kEntryMagic && position == at && index >= 0 && index < INT64_MAX &&
           term >= kLowestTerm;
  }

  int32_t magic;
  int64_t size;
  int64_t index;
  int64_t term;
  int64_t position;
  int64_t body_size;
};

bool IsAllZeros(Slice bytes) {
  return std::ranges::all_of(bytes, [](std::byte b) { return b == std::byte{0}; });
}

std::unexpected<Error> Malformed(std::string reason) {
  return Fail(ErrorCode::kCorruption, std::move(reason));
}

Result<SourceMessage> DecodeSourceMessage(Slice record, SourcePlace place) {
  RMQ_TRY(const wire::StoredMessage message,
          wire::DecodeStoredMessage(record, {.verify_crc = true}));
  if (message.total_size != record.size()) {
    return Malformed(
        fmt::format("a record of {} bytes in room for {}", message.total_size, record.size()));
  }
  if (message.physical_offset.value != place.offset) {
    return Malformed(fmt::format("the record at offset {} says that it lies at {}", place.offset,
                                 message.physical_offset.value));
  }
  return SourceMessage{message, record, place};
}

}  // namespace

Result<SourceLog> SourceLog::Open(Context& ctx, runtime::FileSystem& files,
                                  const Options& options) {
  SourceLog log(LogFiles(files), options.was_aborted);
  for (const std::string& path : options.entry_paths) RMQ_TRY(log.files_.Add(ctx, path));
  if (log.files_.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} has no log files. If storePathDLedgerCommitLog is set, give its "
                            "value as --dledger-log",
                            options.entry_paths.empty() ? options.dledger_path
                                                        : options.entry_paths.front()));
  }
  log.entries_begin_ = log.files_.begin();
  // The broker may have made a file ahead there, whose name DLedger's first file has now.
  for (const std::string& path : options.record_paths) {
    RMQ_TRY(log.files_.Add(ctx, path, log.entries_begin_));
  }
  RMQ_TRY(log.files_.CheckSequence());
  log.position_ = log.files_.begin();
  RMQ_TRY(log.ReadDLedgerCheckpoint(ctx, files, options.dledger_path));
  return log;
}

// DLedger replaces the file by deleting it first. The backup is there meanwhile.
Result<void> SourceLog::ReadDLedgerCheckpoint(Context& ctx, runtime::FileSystem& files,
                                              const std::string& dledger_path) {
  constexpr uint64_t kMostBytes = 4096;
  for (const char* name : {"/checkpoint", "/checkpoint.bak"}) {
    const auto read = runtime::ReadWholeFile(ctx, files, dledger_path + name, kMostBytes);
    if (!read.has_value() && read.error().code() == ErrorCode::kNotFound) continue;
    RMQ_TRY(read);
    for (std::string_view text = *read; !text.empty();) {
      std::string_view value = TakePart(text, '\n');
      const std::string_view key = TakePart(value, '=');
      const auto number = ParseLeadingInteger(value);
      if (!number.has_value()) continue;
      if (key == "committedIndex") committed_index_ = *number;
      if (key == "endIndex") end_index_ = number;
    }
    if (end_index_.has_value()) break;
  }
  return {};
}

Result<std::optional<SourceMessage>> SourceLog::Next(Context& ctx) {
  for (bool skipped = true; skipped;) {
    if (position_ == files_.end()) {
      RMQ_TRY(CheckEnd(ctx, "the file is missing"));
      return std::nullopt;
    }
    RMQ_TRY(skipped, SkipBlank(ctx));
  }
  const bool is_plain = position_ < entries_begin_;
  const Result<SourceMessage> read = is_plain ? ReadPlainRecord(ctx) : ReadEntry(ctx);
  if (read.has_value()) {
    position_ = read->place.offset + std::ssize(read->record);
    return *read;
  }
  if (read.error().code() != ErrorCode::kCorruption) return Fail(read.error());
  if (is_plain) return Damage(read.error().message());
  RMQ_TRY(CheckEnd(ctx, read.error().message()));
  return std::nullopt;
}

Result<bool> SourceLog::SkipBlank(Context& ctx) {
  const int64_t left = files_.SpaceLeft(position_);
  if (left < kBlankBytes) return Damage("the file has no room for its blank");
  RMQ_TRY(const Slice head, files_.Fetch(ctx, position_, kBlankBytes));
  const auto first = LoadBigEndian<int32_t>(head.data());
  const auto second = LoadBigEndian<int32_t>(&head[4]);
  const bool is_blank = position_ < entries_begin_
                            ? first == left && static_cast<uint32_t>(second) == wire::kBlankMagic
                            : first == kEntryBlankMagic && second == left;
  if (is_blank) position_ += left;
  return is_blank;
}

Result<SourceMessage> SourceLog::ReadPlainRecord(Context& ctx) {
  RMQ_TRY(const Slice bytes, files_.Fetch(ctx, position_, wire::kRecordHeadSize));
  RMQ_TRY(const wire::RecordHead head, wire::PeekRecord(bytes));
  if (head.total_size > files_.SpaceLeft(position_) - kBlankBytes) {
    return Malformed(fmt::format("a record of {} bytes does not fit the file", head.total_size));
  }
  RMQ_TRY(const Slice record, files_.Fetch(ctx, position_, head.total_size));
  return DecodeSourceMessage(record, {.offset = position_});
}

Result<SourceMessage> SourceLog::ReadEntry(Context& ctx) {
  const int64_t left = files_.SpaceLeft(position_);
  if (left < kEntryHeaderSize) return Malformed("neither an entry nor a blank begins here");
  RMQ_TRY(const Slice head, files_.Fetch(ctx, position_, kEntryHeaderSize));
  const EntryHeader header(head);
  if (!header.BeginsAt(position_)) return Malformed("neither an entry nor a blank begins here");
  if (header.body_size <= 0 || header.size != kEntryHeaderSize + header.body_size ||
      header.size > left - kBlankBytes) {
    return Malformed(
        fmt::format("an entry of {} bytes has a body of {}", header.size, header.body_size));
  }
  if (last_index_ >= 0 && (header.index != last_index_ + 1 || header.term < last_term_)) {
    return Malformed(fmt::format("entry {} of term {} follows entry {} of term {}", header.index,
                                 header.term, last_index_, last_term_));
  }
  const SourcePlace place{.offset = position_ + kEntryHeaderSize, .index = header.index};
  RMQ_TRY(const Slice bytes, files_.Fetch(ctx, place.offset, header.body_size + kBlankBytes));
  RMQ_TRY(const SourceMessage read, DecodeSourceMessage(bytes.first(header.body_size), place));
  // As in STORE-87: no checksum covers topic and properties.
  if (was_aborted_ && header.index > committed_index_ && store::EndsWithZero(read.message) &&
      IsAllZeros(bytes.last(kBlankBytes))) {
    return Malformed("the end of the record was not written");
  }
  last_index_ = header.index;
  last_term_ = header.term;
  return read;
}

// STORECTL-13.
Result<void> SourceLog::CheckEnd(Context& ctx, const std::string& reason) {
  const bool has_stopped = !was_aborted_ && end_index_.has_value();
  const int64_t promised = has_stopped ? *end_index_ : committed_index_;
  if (last_index_ < promised) {
    return Damage(
        fmt::format("{}, although DLedger's checkpoint knows of entry {}", reason, promised));
  }
  // DLedger does not erase the entries that it truncates.
  if (has_stopped && last_index_ == promised) return {};
  RMQ_TRY(const std::optional<int64_t> later, FindLaterEntry(ctx));
  if (later.has_value()) {
    return Damage(fmt::format("{}, although the log goes on in {}", reason, files_.Place(*later)));
  }
  if (position_ == files_.end()) return {};
  RMQ_TRY(const Slice head, files_.Fetch(ctx, position_, kBlankBytes));
  if (!IsAllZeros(head)) torn_tail_ = files_.Place(position_);
  return {};
}

Result<std::optional<int64_t>> SourceLog::FindLaterEntry(Context& ctx) {
  constexpr int64_t kStepBytes = 1 << 19;
  constexpr size_t kLastByteOfMagic = 3;
  for (int64_t from = position_ + 1; from < files_.end();) {
    const int64_t left = files_.SpaceLeft(from);
    RMQ_TRY(const Slice bytes,
            files_.Fetch(ctx, from, std::min(left, kStepBytes + kEntryHeaderSize)));
    const std::string_view text = AsText(bytes);
    for (size_t found = text.find('\1', kLastByteOfMagic); found != std::string_view::npos;
         found = text.find('\1', found + 1)) {
      const Slice rest = bytes.subspan(found - kLastByteOfMagic);
      if (std::ssize(rest) < kEntryHeaderSize) break;
      const int64_t at = from + std::ssize(bytes) - std::ssize(rest);
      const EntryHeader header(rest);
      if (header.BeginsAt(at) && header.index > last_index_ && header.term >= last_term_) return at;
    }
    from += std::min(left, kStepBytes);
  }
  return std::nullopt;
}

Result<std::optional<SourcePlace>> SourceLog::Find(Context& ctx, int64_t offset) {
  if (offset < files_.begin() || offset >= position_) return std::nullopt;
  if (offset < entries_begin_) return SourcePlace{.offset = offset};
  if (offset % files_.file_size() < kEntryHeaderSize) return std::nullopt;
  std::array<std::byte, kEntryHeaderSize> bytes{};
  RMQ_TRY(files_.Read(ctx, offset - kEntryHeaderSize, bytes));
  const EntryHeader header(bytes);
  if (!header.BeginsAt(offset - kEntryHeaderSize) || header.index > last_index_) {
    return std::nullopt;
  }
  return SourcePlace{.offset = offset, .index = header.index};
}

std::unexpected<Error> SourceLog::Damage(std::string_view reason) const {
  return Malformed(fmt::format("{}: {}", files_.Place(position_), reason));
}

}  // namespace rmq::storectl
