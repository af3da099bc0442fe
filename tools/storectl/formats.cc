#include "storectl/formats.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <limits>

namespace rmq::storectl {
namespace {

constexpr size_t kSmallestRecord = 91;
constexpr int32_t kTransactionMask = 0xc;
constexpr int32_t kRolledBack = 0xc;
constexpr int32_t kCommitted = 0x8;
constexpr int32_t kInnerBatch = 0x80;

// The next code point of UTF-8; what is none counts as U+FFFD, byte by byte.
uint32_t NextCodePoint(std::string_view& text) {
  const auto byte = [&](size_t i) { return static_cast<uint8_t>(text[i]); };
  size_t size = 1;
  uint32_t point = byte(0);
  if (point >= 0xf0) {
    size = 4, point &= 0x07;
  } else if (point >= 0xe0) {
    size = 3, point &= 0x0f;
  } else if (point >= 0xc0) {
    size = 2, point &= 0x1f;
  } else if (point >= 0x80) {
    size = 0;
  }
  bool good = size > 0 && size <= text.size();
  for (size_t i = 1; good && i < size; ++i) {
    good = (byte(i) & 0xc0) == 0x80;
    point = point << 6 | (byte(i) & 0x3f);
  }
  text.remove_prefix(good ? size : 1);
  return good ? point : 0xfffd;
}

int32_t KeyHash(std::string_view topic, std::string_view key) {
  std::string text(topic);
  text += '#';
  text += key;
  const int32_t hash = JavaHash(text);
  return hash == std::numeric_limits<int32_t>::min() ? 0 : std::abs(hash);
}

}  // namespace

uint64_t BigEndian(std::string_view bytes, size_t at, size_t size) {
  uint64_t value = 0;
  for (size_t i = 0; i < size; ++i) value = value << 8 | static_cast<uint8_t>(bytes[at + i]);
  return value;
}
int64_t Int64(std::string_view bytes, size_t at) {
  return static_cast<int64_t>(BigEndian(bytes, at, 8));
}
int32_t Int32(std::string_view bytes, size_t at) {
  return static_cast<int32_t>(BigEndian(bytes, at, 4));
}

// Eight bytes at a time ("slicing by 8"), because each simulated run checks whole logs.
uint32_t Crc32(std::string_view bytes) {
  static constexpr auto kTables = [] {
    std::array<std::array<uint32_t, 256>, 8> tables{};
    for (uint32_t i = 0; i < 256; ++i) {
      uint32_t rest = i;
      for (int bit = 0; bit < 8; ++bit) rest = rest >> 1 ^ ((rest & 1) != 0 ? 0xedb88320 : 0);
      tables[0][i] = rest;
    }
    for (size_t k = 1; k < tables.size(); ++k) {
      for (size_t i = 0; i < 256; ++i) {
        tables[k][i] = tables[k - 1][i] >> 8 ^ tables[0][tables[k - 1][i] & 0xff];
      }
    }
    return tables;
  }();
  uint32_t crc = ~uint32_t{0};
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    const auto term = [&](size_t at, uint32_t carry) {
      return kTables[7 - at][(carry ^ static_cast<uint8_t>(bytes[at])) & 0xff];
    };
    crc = term(0, crc) ^ term(1, crc >> 8) ^ term(2, crc >> 16) ^ term(3, crc >> 24) ^ term(4, 0) ^
          term(5, 0) ^ term(6, 0) ^ term(7, 0);
  }
  for (const char c : bytes) crc = crc >> 8 ^ kTables[0][(crc ^ static_cast<uint8_t>(c)) & 0xff];
  return ~crc;
}

int32_t JavaHash(std::string_view utf8) {
  uint32_t hash = 0;
  while (!utf8.empty()) {
    const uint32_t point = NextCodePoint(utf8);
    if (point >= 0x10000) {  // Java counts the two halves.
      hash = 31 * hash + (0xd800 + ((point - 0x10000) >> 10));
      hash = 31 * hash + (0xdc00 + ((point - 0x10000) & 0x3ff));
    } else {
      hash = 31 * hash + point;
    }
  }
  return static_cast<int32_t>(hash);
}

// --- records ---

bool Record::in_queue() const {
  const int32_t transaction = sys_flag & kTransactionMask;
  return (transaction == 0 || transaction == kCommitted) && (sys_flag & kInnerBatch) == 0;
}

std::vector<int32_t> Record::KeyHashes() const {
  std::vector<int32_t> hashes;
  if ((sys_flag & kTransactionMask) == kRolledBack) return hashes;
  const std::string_view unique = Property(properties, "UNIQ_KEY");
  if (!unique.empty()) hashes.push_back(KeyHash(topic, unique));
  std::string_view keys = Property(properties, "KEYS");
  while (!keys.empty()) {
    const size_t end = std::min(keys.find(' '), keys.size());
    if (end > 0) hashes.push_back(KeyHash(topic, keys.substr(0, end)));
    keys.remove_prefix(std::min(end + 1, keys.size()));
  }
  return hashes;
}

std::optional<int32_t> Record::TagHash() const {
  const std::string_view tag = Property(properties, "TAGS");
  if (tag.empty()) return std::nullopt;
  return KeyHash(topic, "T#" + std::string(tag));
}

namespace {

std::string InBase64FromZero(uint64_t bits) {
  std::string text;
  for (int shift = 30; shift >= 0; shift -= 6)
    text += static_cast<char>('0' + (bits >> shift & 63));
  return text;
}

// MSG-11. True also for a record without one.
bool HasRightChecksum(std::string_view record, const Record& found) {
  const uint64_t position = static_cast<uint64_t>(found.physical_offset) * 0x9e3779b97f4a7c15 >> 28;
  const std::string mark = "\x02#" + InBase64FromZero(position);
  for (const size_t from_end : {16, 36}) {
    if (found.properties.size() < from_end) break;
    const std::string_view stored = record.substr(record.size() - from_end);
    size_t equal = 0;
    for (size_t i = 0; i < mark.size(); ++i) equal += mark[i] == stored[i] ? 1 : 0;
    if (equal + 1 < mark.size()) continue;
    const std::string covered =
        std::string(record.begin(), found.body.begin()).append(found.body.end(), stored.begin());
    std::string wanted = mark + InBase64FromZero(Crc32(covered)) + "\x01\x02";
    if (from_end > wanted.size()) {  // MSG-10
      const std::string digits =
          fmt::format("{:010}", Crc32(record.substr(0, record.size() - 20)) & 0x7fffffff);
      wanted.append("__CRC32#\x01").append(digits.rbegin(), digits.rend()).append("\x02");
    }
    return stored == wanted;
  }
  return true;
}

}  // namespace

std::expected<Record, std::string> ReadRecord(std::string_view file, size_t position, int64_t at,
                                              bool check_crc) {
  const auto wrong = [](std::string what) { return std::unexpected(std::move(what)); };
  const size_t left = file.size() - position;
  if (left < kSmallestRecord) return wrong("the file ends");
  Record found;
  found.size = static_cast<uint32_t>(BigEndian(file, position, 4));
  found.magic = static_cast<uint32_t>(BigEndian(file, position + 4, 4));
  if (found.magic != kMagicVersion1 && found.magic != kMagicVersion2) {
    return wrong(fmt::format("magic {:#010x}", found.magic));
  }
  if (found.size < kSmallestRecord || found.size > left) {
    return wrong(fmt::format("total size {}", found.size));
  }
  const std::string_view record = file.substr(position, found.size);
  found.body_crc = static_cast<uint32_t>(BigEndian(record, 8, 4));
  found.queue_id = Int32(record, 12);
  found.flag = Int32(record, 16);
  found.queue_offset = Int64(record, 20);
  found.physical_offset = Int64(record, 28);
  found.sys_flag = Int32(record, 36);
  found.born_time = Int64(record, 40);
  const size_t born_host_size = (found.sys_flag & 0x10) != 0 ? 20 : 8;
  const size_t store_host_size = (found.sys_flag & 0x20) != 0 ? 20 : 8;
  const size_t store_time_at = 48 + born_host_size;
  const size_t body_at = store_time_at + 8 + store_host_size + 12;
  if (body_at + 4 > found.size) return wrong("it ends before the body");
  found.born_host = record.substr(48, born_host_size);
  found.store_time = Int64(record, store_time_at);
  found.store_host = record.substr(store_time_at + 8, store_host_size);
  found.reconsume_times = Int32(record, body_at - 12);
  found.prepared_transaction_offset = Int64(record, body_at - 8);
  const size_t body_size = BigEndian(record, body_at, 4);
  const size_t length_size = found.magic == kMagicVersion1 ? 1 : 2;
  const size_t topic_at = body_at + 4 + body_size + length_size;
  if (topic_at > found.size) return wrong(fmt::format("body size {}", body_size));
  const size_t topic_size = BigEndian(record, topic_at - length_size, length_size);
  const size_t properties_at = topic_at + topic_size + 2;
  if (properties_at > found.size) return wrong(fmt::format("topic size {}", topic_size));
  const size_t properties_size = BigEndian(record, properties_at - 2, 2);
  if (properties_at + properties_size != found.size) {
    return wrong(fmt::format("properties size {}", properties_size));
  }
  found.body = record.substr(body_at + 4, body_size);
  found.topic = record.substr(topic_at, topic_size);
  found.properties = record.substr(properties_at);
  if (found.physical_offset != at) {
    return wrong(fmt::format("physical offset {}", found.physical_offset));
  }
  if (check_crc && !found.body.empty() && (Crc32(found.body) & 0x7fffffff) != found.body_crc) {
    return wrong("the CRC of the body");
  }
  if (check_crc && !HasRightChecksum(record, found)) return wrong("the record checksum");
  return found;
}

std::optional<size_t> FindRecord(std::string_view file, size_t from, int64_t begin) {
  // The first byte of both magics.
  for (size_t at = file.find('\xda', from + 4); at != file.npos; at = file.find('\xda', at + 1)) {
    const size_t start = at - 4;
    const int64_t offset = begin + static_cast<int64_t>(start);
    if (file.size() - start < kSmallestRecord || Int64(file, start + 28) != offset) continue;
    if (ReadRecord(file, start, offset).has_value()) return start;
  }
  return std::nullopt;
}

bool IsBlank(std::string_view file, size_t position) {
  const size_t left = file.size() - position;
  return left >= 8 && BigEndian(file, position + 4, 4) == kMagicBlank &&
         BigEndian(file, position, 4) == left;
}

std::string_view Property(std::string_view properties, std::string_view name) {
  std::string_view value;
  while (!properties.empty()) {
    const std::string_view pair = properties.substr(0, properties.find('\x02'));
    const size_t middle = pair.find('\x01');
    if (middle != std::string_view::npos && pair.substr(0, middle) == name) {
      value = pair.substr(middle + 1);
    }
    properties.remove_prefix(std::min(properties.size(), pair.size() + 1));
  }
  return value;
}

// --- the others ---

Unit ReadUnit(std::string_view file, size_t position) {
  return {.at = Int64(file, position),
          .size = Int32(file, position + 8),
          .tags_code = Int64(file, position + 12)};
}

IndexHeader ReadIndexHeader(std::string_view file) {
  return {.begin_time = Int64(file, 0),
          .end_time = Int64(file, 8),
          .begin_offset = Int64(file, 16),
          .end_offset = Int64(file, 24),
          .used_slots = static_cast<uint32_t>(BigEndian(file, 32, 4)),
          .next_entry = static_cast<uint32_t>(BigEndian(file, 36, 4))};
}

namespace {

bool IsSlotCount(std::string_view file, uint32_t slots, uint32_t next_entry) {
  const size_t entries_at = kIndexHeaderSize + size_t{4} * slots;
  if (entries_at + size_t{next_entry} * kIndexEntrySize > file.size()) return false;
  for (uint32_t slot = 0; slot < slots; ++slot) {
    const uint64_t entry = BigEndian(file, kIndexHeaderSize + size_t{4} * slot, 4);
    if (entry == 0) continue;
    if (entry >= next_entry) return false;
    const auto hash = static_cast<uint32_t>(Int32(file, entries_at + entry * kIndexEntrySize));
    if (hash % slots != slot) return false;
  }
  // The newest entry is in use.
  const size_t newest = entries_at + size_t{next_entry - 1} * kIndexEntrySize;
  const auto slot = static_cast<uint32_t>(Int32(file, newest)) % slots;
  return BigEndian(file, kIndexHeaderSize + size_t{4} * slot, 4) == next_entry - 1;
}

}  // namespace

std::optional<uint32_t> FindSlotCount(std::string_view file) {
  constexpr uint32_t kDefault = 5'000'000;
  constexpr size_t kDefaultSize = 420'000'040;
  if (file.size() == kDefaultSize) return kDefault;
  if (file.size() < kIndexHeaderSize) return std::nullopt;
  const uint32_t next_entry = ReadIndexHeader(file).next_entry;
  const size_t rest = file.size() - kIndexHeaderSize;
  if (rest % 4 != 0) return std::nullopt;
  // Slots take 4 bytes, entries 20: every fifth number will do.
  for (size_t slots = rest / 4 % 5; slots <= rest / 4; slots += 5) {
    if (slots == 0) continue;
    if (next_entry <= 1 || IsSlotCount(file, static_cast<uint32_t>(slots), next_entry)) {
      return static_cast<uint32_t>(slots);
    }
  }
  return std::nullopt;
}

IndexEntry ReadIndexEntry(std::string_view file, size_t position) {
  return {.hash = Int32(file, position),
          .at = Int64(file, position + 4),
          .seconds = Int32(file, position + 12),
          .older = static_cast<uint32_t>(BigEndian(file, position + 16, 4))};
}

std::optional<CheckpointPage> ReadCheckpointPage(std::string_view file) {
  constexpr std::array<std::string_view, 6> kJava = {"physicMsgTimestamp", "logicsMsgTimestamp",
                                                     "indexMsgTimestamp",  "masterFlushedOffset",
                                                     "confirmPhyOffset",   "logicsPhysicalOffset"};
  constexpr std::array<std::string_view, 10> kOurs = {
      "logDurable", "queuesDurable", "queueOffsetSum", "queueFirstSum", "queueCount",
      "indexed",    "indexLast",     "indexFileCount", "logBegin",      "cleanExit"};
  constexpr size_t kOursAt = 56;
  constexpr size_t kCrcAt = kOursAt + kOurs.size() * 8;
  if (file.size() < 8 * kJava.size()) return std::nullopt;
  CheckpointPage page;
  for (size_t i = 0; i < kJava.size(); ++i) page.fields.push_back({kJava[i], Int64(file, 8 * i)});
  if (file.size() < kCrcAt + 4 || file.substr(48, 8) != "rmq-cp-3" ||
      BigEndian(file, kCrcAt, 4) != Crc32(file.substr(0, kCrcAt))) {
    return page;
  }
  page.ours = true;
  for (size_t i = 0; i < kOurs.size(); ++i) {
    page.fields.push_back({kOurs[i], Int64(file, kOursAt + 8 * i)});
  }
  page.log_durable = Int64(file, kOursAt);
  page.clean_exit = page.fields.back().value != 0;
  return page;
}

std::optional<int64_t> ParseFileName(std::string_view name) {
  if (name.size() != 20 || name.find_first_not_of("0123456789") != name.npos) return std::nullopt;
  int64_t number = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), number);
  if (error != std::errc{}) return std::nullopt;
  return number;
}

}  // namespace rmq::storectl
