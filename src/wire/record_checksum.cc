#include "wire/record_checksum.h"

#include <bit>
#include <cstring>

#include "base/assert.h"
#include "wire/checksum.h"

namespace rmq::wire {
namespace {

// A smaller body is cheaper to copy than to write as a slice of its own.
constexpr size_t kLeastSharedBody = 4 << 10;

// 36 bits as six characters from '0' to 'o'.
constexpr uint64_t SixCharacters(uint64_t bits) {
  const uint64_t halves = (bits >> 18 << 24) | (bits & 0x3ffff);
  constexpr uint64_t kDigits = 0x3f00003f;
  return (halves & kDigits) + ((halves >> 6 & kDigits) << 8) + ((halves >> 12 & kDigits) << 16) +
         0x303030303030;
}

// The first half. It tells the checksum from one that was copied with another record's properties.
constexpr uint64_t PositionWord(CommitLogOffset offset) {
  const uint64_t hash = static_cast<uint64_t>(offset.value) * 0x9e3779b97f4a7c15 >> 28;
  return uint64_t{0x0223} << 48 | SixCharacters(hash);
}

// Where the parts of a record lie. Unlike DecodeStoredMessage, it looks at the sizes alone.
struct RecordLayout {
  explicit RecordLayout(Slice from)
      : at(from.data()), size(LoadBigEndian<uint32_t>(at + kTotalSizeAt)) {
    RMQ_ASSERT(size <= from.size());
    body_begin = BodySizeAt(LoadBigEndian<int32_t>(at + kSysFlagAt)) + 4;
    body_end = body_begin + LoadBigEndian<uint32_t>(at + body_begin - 4);
    RMQ_ASSERT(body_end < size);
    const bool is_v1 = LoadBigEndian<uint32_t>(at + kMagicAt) == kMessageMagicV1;
    properties_begin = body_end + 2 +
                       (is_v1 ? 1 + LoadBigEndian<uint8_t>(at + body_end)
                              : 2 + LoadBigEndian<uint16_t>(at + body_end));
    RMQ_ASSERT(properties_begin <= size);
  }

  CommitLogOffset offset() const {
    return CommitLogOffset{LoadBigEndian<int64_t>(at + kPhysicalOffsetAt)};
  }
  size_t FindChecksum() const {
    return FindRecordChecksum(AsText(Slice(at + properties_begin, at + size)), offset());
  }
  // The second half.
  uint64_t ChecksumWord(size_t from_end) const {
    const uint32_t of_head = Crc32(Slice(at, body_begin));
    return SixCharacters(Crc32(of_head, Slice(at + body_end, at + size - from_end))) << 16 | 0x0102;
  }

  const std::byte* at;
  size_t size;
  size_t body_begin;
  size_t body_end;
  size_t properties_begin;
};

// Copies the record without its checksum, and returns the end of the copy.
std::byte* CopyForClient(const RecordLayout& record, size_t from_end, bool with_body,
                         std::byte* to) {
  const size_t left_out = with_body ? 0 : record.body_end - record.body_begin;
  const size_t size = record.size - (from_end == 0 ? 0 : kRecordChecksumSize);
  if (with_body) {
    std::memcpy(to, record.at, size);
  } else {
    std::memcpy(to, record.at, record.body_begin);
    std::memcpy(to + record.body_begin, record.at + record.body_end, size - record.body_end);
  }
  StoreBigEndian(to + kTotalSizeAt, static_cast<uint32_t>(size));
  StoreBigEndian(to + record.properties_begin - left_out - 2,
                 static_cast<uint16_t>(size - record.properties_begin));
  if (from_end > kRecordChecksumSize) SealPropertyCrc({to, size});
  return to + size - left_out;
}

// Apache's checksum is computed again, over a copy of the whole record.
bool SharesBody(const RecordLayout& record) {
  return record.body_end - record.body_begin >= kLeastSharedBody &&
         record.FindChecksum() <= kRecordChecksumSize;
}

size_t MostCopiedBytes(const Bytes& run) {
  size_t copied = run.size();
  for (size_t at = 0; run.size() >= kLeastSharedBody && at < run.size();) {
    const RecordLayout record(run.view().subspan(at));
    if (SharesBody(record)) copied -= record.body_end - record.body_begin;
    at += record.size;
  }
  return copied;
}

}  // namespace

size_t FindRecordChecksum(std::string_view properties, CommitLogOffset offset) {
  const uint64_t wanted = PositionWord(offset);
  for (const size_t from_end : {kRecordChecksumSize, kRecordChecksumSize + kPropertyCrcSize}) {
    if (properties.size() < from_end) break;
    const uint64_t difference =
        wanted ^ LoadBigEndian<uint64_t>(AsBytes(properties).last(from_end).data());
    // One wrong byte is corruption of the checksum, and must not hide it.
    if (difference == 0 || difference >> (std::countr_zero(difference) & ~7) <= 0xff)
      return from_end;
  }
  return 0;
}

bool RecordChecksumMatches(Slice record, size_t from_end) {
  const RecordLayout layout(record);
  const std::byte* stored = record.last(from_end).data();
  return LoadBigEndian<uint64_t>(stored) == PositionWord(layout.offset()) &&
         LoadBigEndian<uint64_t>(stored + 8) == layout.ChecksumWord(from_end);
}

[[gnu::flatten]] void WriteChecksums(const MessageToStore& message, std::span<std::byte> record) {
  const RecordLayout layout(record);
  const size_t behind = message.append_property_crc ? kPropertyCrcSize : 0;
  if (message.append_record_checksum) {
    const size_t from_end = kRecordChecksumSize + behind;
    StoreBigEndian(record.last(from_end).data(), PositionWord(layout.offset()));
    StoreBigEndian(record.last(from_end).data() + 8, layout.ChecksumWord(from_end));
  } else {
    // MSG-13: the record would count as corrupt, and stop each replica.
    std::ranges::fill(record.last(behind), std::byte{0});
    while (const size_t from_end = layout.FindChecksum()) {
      std::ranges::fill(record.last(from_end).subspan(1, 7), std::byte{'~'});
    }
  }
  if (message.append_property_crc) SealPropertyCrc(record);
}

std::vector<Bytes> WithoutRecordChecksums(std::span<const Bytes> stored) {
  std::vector<Bytes> parts;
  size_t most_copied = 0;
  for (const Bytes& run : stored) most_copied += MostCopiedBytes(run);
  if (most_copied == 0) return parts;

  std::byte* to = nullptr;
  const Bytes copies =
      Bytes::Make(most_copied, [&](std::span<std::byte> into) { to = into.data(); });
  const std::byte* part_begin = to;
  const auto end_part = [&](const std::byte* end) {
    parts.push_back(copies.Sub(part_begin - copies.data(), end - part_begin));
    part_begin = end;
  };
  for (const Bytes& run : stored) {
    for (size_t at = 0; at < run.size();) {
      const RecordLayout record(run.view().subspan(at));
      const bool shares_body = SharesBody(record);
      if (shares_body) {
        end_part(to + record.body_begin);
        parts.push_back(run.Sub(at + record.body_begin, record.body_end - record.body_begin));
      }
      to = CopyForClient(record, record.FindChecksum(), !shares_body, to);
      at += record.size;
    }
  }
  end_part(to);
  return parts;
}

Bytes WithoutRecordChecksum(const Bytes& record) {
  const RecordLayout layout(record.view());
  const size_t from_end = layout.FindChecksum();
  if (from_end == 0) return record;
  return Bytes::Make(layout.size - kRecordChecksumSize, [&](std::span<std::byte> into) {
    CopyForClient(layout, from_end, /*with_body=*/true, into.data());
  });
}

}  // namespace rmq::wire
