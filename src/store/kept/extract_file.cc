#include "store/kept/extract_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "base/parse_integer.h"
#include "base/text.h"
#include "runtime/executor.h"
#include "store/files/byte_cursor.h"
#include "store/files/file_name.h"
#include "store/queue/dispatch.h"
#include "wire/checksum.h"
#include "wire/index_keys.h"

namespace rmq::store {
namespace {

constexpr uint32_t kExtractMagic = 0x524d5831;  // "RMX1"
constexpr int64_t kExtractFooterSize = 8;
constexpr int64_t kExtractEntrySize = kUnitSize + 4;
constexpr int64_t kMostEntriesOfARun = 4096;
// A row of `places` or `keys` has two numbers of 32 bits.
constexpr int64_t kPairSize = 8;
constexpr int64_t kPairsReadAtOnce = 256;

uint64_t PairOf(uint64_t high, uint64_t low) {
  return (high << 32U) | low;
}

uint32_t HashOfKeptKey(std::string_view topic, std::string_view key) {
  return wire::Crc32(wire::Crc32(AsBytes(topic)), AsBytes(key));
}

std::string EncodeExtractDirectory(const ExtractDirectory& contents) {
  std::string bytes;
  for (const int64_t number : {contents.oldest.ms, contents.newest.ms, contents.places_at,
                               contents.place_count, contents.key_count}) {
    AppendBigEndian(bytes, number);
  }
  for (const ExtractRun& run : contents.runs) {
    AppendBigEndian(bytes, static_cast<uint8_t>(run.topic.size()));
    bytes += run.topic;
    AppendBigEndian(bytes, run.queue_id);
    for (const int64_t number : {run.first.value, run.count, run.log_begin.value, run.log_end.value,
                                 run.record_bytes, run.entries_at}) {
      AppendBigEndian(bytes, number);
    }
  }
  return bytes;
}

std::optional<ExtractDirectory> DecodeExtractDirectory(Slice bytes) {
  ByteCursor from(bytes);
  ExtractDirectory contents;
  for (int64_t* number : {&contents.oldest.ms, &contents.newest.ms, &contents.places_at,
                          &contents.place_count, &contents.key_count}) {
    *number = from.Take<int64_t>();
  }
  while (!from.done()) {
    ExtractRun& run = contents.runs.emplace_back();
    run.topic = from.TakeText(from.Take<uint8_t>());
    run.queue_id = from.Take<int32_t>();
    for (int64_t* number : {&run.first.value, &run.count, &run.log_begin.value, &run.log_end.value,
                            &run.record_bytes, &run.entries_at}) {
      *number = from.Take<int64_t>();
    }
    if (run.count <= 0 || run.count > kMostEntriesOfARun || run.first >= kNoQueueOffset) return {};
  }
  return from.ok() ? std::optional(std::move(contents)) : std::nullopt;
}

}  // namespace

std::optional<ExtractName> ExtractName::Parse(std::string_view name) {
  const std::optional<int64_t> file = ParseOffsetFileName(TakePart(name, '.'));
  const std::optional<int64_t> version = ParseInteger(name);
  if (!file.has_value() || !version.has_value()) return std::nullopt;
  return ExtractName{.file = CommitLogOffset{*file}, .version = *version};
}

std::string ExtractName::ToString() const {
  return fmt::format("{}.{}", OffsetFileName(file.value), version);
}

// --- reading ---

std::unexpected<Error> ExtractFile::Named(Error error) const {
  return Fail(
      WithContext(std::move(error), fmt::format("{}/{}", directory_.path(), name_.ToString())));
}

Result<std::shared_ptr<runtime::File>> ExtractFile::Open(Context& ctx) {
  if (auto open = open_files_.Find(key())) return open;
  RMQ_TRY(auto file, directory_.Open(ctx, name_.ToString(), runtime::OpenMode::kRead));
  return open_files_.Add(key(), std::move(file));
}

Result<void> ExtractFile::Load(Context& ctx) {
  RMQ_TRY(const auto file, Open(ctx));
  RMQ_TRY(const uint64_t file_size, file->Size(ctx));
  file_size_ = static_cast<int64_t>(file_size);
  RMQ_TRY(const Bytes footer, Read(ctx, size() - kExtractFooterSize, kExtractFooterSize));
  if (LoadBigEndian<uint32_t>(footer.data() + 4) != kExtractMagic) {
    return Named({ErrorCode::kCorruption, "it does not end as an extract does"});
  }
  const int64_t length = LoadBigEndian<uint32_t>(footer.data());
  RMQ_TRY(const Bytes bytes, Read(ctx, size() - kExtractFooterSize - length, length));
  std::optional<ExtractDirectory> contents = DecodeExtractDirectory(bytes.view());
  if (!contents.has_value()) return Named({ErrorCode::kCorruption, "its directory is malformed"});
  contents_ = *std::move(contents);
  written_at = ctx.Now();
  return {};
}

Result<Bytes> ExtractFile::Read(Context& ctx, int64_t at, int64_t size) {
  RMQ_TRY(const auto file, Open(ctx));
  Result<Bytes> bytes = ReadPaged(ctx, *file, file_size_, at, size);
  if (bytes.has_value()) return bytes;
  bytes = ReadPaged(ctx, *file, file_size_, at, size);
  if (bytes.has_value()) return bytes;
  const ErrorCode code = bytes.error().code();
  is_damaged = is_damaged || code == ErrorCode::kCorruption || code == ErrorCode::kIoError;
  return Named(std::move(bytes).error());
}

Result<std::vector<ExtractEntry>> ExtractFile::ReadEntries(Context& ctx, const ExtractRun& run,
                                                           QueueOffset from, int64_t count) {
  RMQ_ASSERT(run.first <= from && from + count <= run.end());
  RMQ_TRY(const Bytes bytes, Read(ctx, run.entries_at + ((from - run.first) * kExtractEntrySize),
                                  count * kExtractEntrySize));
  std::vector<ExtractEntry> entries;
  entries.reserve(static_cast<size_t>(count));
  for (int64_t i = 0; i < count; ++i) {
    const std::byte* entry = bytes.data() + (i * kExtractEntrySize);
    entries.push_back(
        {.unit = DecodeUnit(entry), .place = LoadBigEndian<uint32_t>(entry + kUnitSize)});
  }
  return entries;
}

// How many of the `count` sorted pairs at `at` are smaller than `value`.
Result<int64_t> ExtractFile::CountBelow(Context& ctx, int64_t at, int64_t count, uint64_t value) {
  int64_t low = 0;
  for (int64_t high = count; low < high;) {
    const int64_t length = high - low <= kPairsReadAtOnce ? high - low : 1;
    const int64_t first = length == 1 ? low + ((high - low) / 2) : low;
    RMQ_TRY(const Bytes pairs, Read(ctx, at + (first * kPairSize), length * kPairSize));
    for (int64_t i = first; i < std::min(first + length, high); ++i) {
      if (LoadBigEndian<uint64_t>(pairs.data() + ((i - first) * kPairSize)) < value) {
        low = i + 1;
      } else {
        high = i;
      }
    }
  }
  return low;
}

Result<std::optional<Bytes>> ExtractFile::RecordAt(Context& ctx, CommitLogOffset offset) {
  const auto in_file = static_cast<uint64_t>(offset - name_.file);
  RMQ_TRY(const int64_t index,
          CountBelow(ctx, contents_.places_at, contents_.place_count, PairOf(in_file, 0)));
  if (index == contents_.place_count) return std::nullopt;
  RMQ_TRY(const Bytes pair, Read(ctx, contents_.places_at + (index * kPairSize), kPairSize));
  if (LoadBigEndian<uint32_t>(pair.data()) != in_file) return std::nullopt;
  const int64_t place = LoadBigEndian<uint32_t>(pair.data() + 4);
  RMQ_TRY(const Bytes total_size, Read(ctx, place, 4));
  return Read(ctx, place, LoadBigEndian<uint32_t>(total_size.data()));
}

Result<std::vector<CommitLogOffset>> ExtractFile::FindKey(Context& ctx, std::string_view topic,
                                                          std::string_view key, int64_t most) {
  const uint32_t hash = HashOfKeptKey(topic, key);
  const int64_t keys_at = contents_.places_at + (contents_.place_count * kPairSize);
  RMQ_TRY(const int64_t end,
          CountBelow(ctx, keys_at, contents_.key_count, PairOf(hash, UINT32_MAX)));
  std::vector<CommitLogOffset> offsets;
  for (int64_t until = end; until > 0;) {
    const int64_t count = std::min(until, kPairsReadAtOnce);
    until -= count;
    RMQ_TRY(const Bytes pairs, Read(ctx, keys_at + (until * kPairSize), count * kPairSize));
    for (int64_t i = count - 1; i >= 0; --i) {
      const std::byte* pair = pairs.data() + (i * kPairSize);
      if (LoadBigEndian<uint32_t>(pair) != hash || std::ssize(offsets) == most) return offsets;
      const CommitLogOffset offset = name_.file + int64_t{LoadBigEndian<uint32_t>(pair + 4)};
      if (offsets.empty() || offsets.back() != offset) offsets.push_back(offset);
    }
  }
  return offsets;
}

// --- writing ---

Result<void> ExtractBuilder::Add(Context& ctx, std::string_view topic, int32_t queue_id,
                                 QueueOffset at, const ConsumeQueueUnit& unit,
                                 const wire::StoredMessage& message, Slice record) {
  std::vector<ExtractRun>& runs = contents_.runs;
  if (runs.empty() || runs.back().count == kMostEntriesOfARun || runs.back().end() != at ||
      runs.back().queue_id != queue_id || runs.back().topic != topic) {
    RMQ_TRY(EndRun(ctx));
    runs.push_back(
        {.topic = std::string(topic), .queue_id = queue_id, .first = at, .log_begin = unit.offset});
  }
  RMQ_TRY(const uint32_t place, AddRecord(ctx, message, record));
  std::array<std::byte, kUnitSize> encoded{};
  EncodeUnit(unit, encoded.data());
  entries_ += AsText(encoded);
  AppendBigEndian(entries_, place);
  ++runs.back().count;
  runs.back().record_bytes += unit.size;
  runs.back().log_end = unit.offset + unit.size;
  return {};
}

Result<uint32_t> ExtractBuilder::AddRecord(Context& ctx, const wire::StoredMessage& message,
                                           Slice record) {
  if (const auto known = shared_.find(message.physical_offset); known != shared_.end()) {
    return known->second;
  }
  const int64_t in_file = message.physical_offset - file_;
  RMQ_ASSERT(in_file >= 0);
  if (std::max(in_file, writer_.size()) >= UINT32_MAX) {
    return Fail(ErrorCode::kResourceExhausted, "an extract holds at most 4 GiB");
  }
  const auto place = static_cast<uint32_t>(writer_.size());
  if (!LightUnitsOf(message).empty()) shared_.emplace(message.physical_offset, place);
  places_.push_back(PairOf(static_cast<uint64_t>(in_file), place));
  wire::ForEachIndexKey(wire::PropertiesView(message.properties), [&](std::string_view key) {
    keys_.push_back(PairOf(HashOfKeptKey(message.topic, key), static_cast<uint64_t>(in_file)));
  });
  contents_.oldest = std::min(contents_.oldest, message.store_time);
  contents_.newest = std::max(contents_.newest, message.store_time);
  RMQ_TRY(writer_.Append(ctx, record));
  return place;
}

Result<void> ExtractBuilder::EndRun(Context& ctx) {
  if (entries_.empty()) return {};
  contents_.runs.back().entries_at = writer_.size();
  const std::string entries = std::exchange(entries_, {});
  return writer_.Append(ctx, AsBytes(entries));
}

Result<void> ExtractBuilder::WriteSorted(Context& ctx, std::vector<uint64_t>& pairs) {
  ctx.executor().Offload(ctx, [&] {
    std::ranges::sort(pairs);
    for (uint64_t& pair : pairs) {
      const uint64_t value = pair;
      StoreBigEndian(std::as_writable_bytes(std::span(&pair, 1)).data(), value);
    }
  });
  return writer_.Append(ctx, std::as_bytes(std::span(pairs)));
}

Result<void> ExtractBuilder::Finish(Context& ctx) {
  RMQ_TRY(EndRun(ctx));
  contents_.places_at = writer_.size();
  contents_.place_count = std::ssize(places_);
  contents_.key_count = std::ssize(keys_);
  RMQ_TRY(WriteSorted(ctx, places_));
  RMQ_TRY(WriteSorted(ctx, keys_));
  std::string end = EncodeExtractDirectory(contents_);
  AppendBigEndian(end, static_cast<uint32_t>(end.size()));
  AppendBigEndian(end, kExtractMagic);
  return writer_.Append(ctx, AsBytes(end));
}

}  // namespace rmq::store
