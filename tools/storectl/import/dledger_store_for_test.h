// The store of a member of Apache's DLedger, built in memory and then written to a simulated disk
// as /old. Entries, blanks and units have the bytes that Apache's 5.5.0 writes.
#pragma once

#include <fmt/format.h>

#include <map>
#include <string>
#include <utility>

#include "sim/disk.h"
#include "store/files/file_name.h"
#include "store/queue/dispatch.h"
#include "wire/checksum.h"
#include "wire/message.h"
#include "wire/record_checksum.h"

namespace rmq::storectl {

struct OldMessage {
  std::string topic = "T";
  int32_t queue_id = 0;
  std::string body;
  std::string properties;
  int32_t sys_flag = 0;
  int64_t prepared = 0;
  bool has_checksums = false;
};

class DLedgerStore {
 public:
  static constexpr int64_t kFileSize = 4096;
  static constexpr int64_t kQueueFileSize = 200;

  explicit DLedgerStore(WallTime time) : now(time) {}

  static std::string DataFile(int64_t number) {
    return "/old/dledger-n1/data/" + store::OffsetFileName(number * kFileSize);
  }

  // Both return the offset of the record. All plain records come first.
  int64_t AddPlain(const OldMessage& message) { return Append(message, 0); }
  int64_t Add(const OldMessage& message) {
    if (index < 0 && end > 0) EndFile(/*is_plain=*/true);
    ++index;
    return Append(message, 48);
  }
  // The bodies are the messages' queue offsets. An entry has 256 bytes, so a file has 15.
  void AddNumbered(int count, const std::string& topic = "T") {
    for (int i = 0; i < count; ++i) {
      const std::string body = std::to_string(next[{topic, 0}]);
      std::string properties = fmt::format("KEYS\1k{}\2pad\1", body);
      properties.resize(256 - 48 - 91 - topic.size() - body.size(), 'x');
      Add({.topic = topic, .body = body, .properties = properties});
    }
  }
  void DeleteTopic(const std::string& topic) {
    std::erase_if(next, [&](const auto& queue) { return queue.first.first == topic; });
    std::erase_if(files, [&](const auto& file) {
      return file.first.starts_with(fmt::format("/old/consumequeue/{}/", topic));
    });
  }

  void Stop() { WriteCheckpoint(index); }
  // The last checkpoint was written at entry `committed`.
  void Kill(int64_t committed) {
    WriteCheckpoint(committed);
    files["/old/abort"];
  }
  void WriteTo(sim::Disk& disk) const {
    for (const auto& [path, bytes] : files) disk.WriteFile(path, bytes);
    disk.SyncEverything();
  }

  std::map<std::string, std::string> files = {{"/old/lock", "lock"}};
  std::map<std::pair<std::string, int32_t>, int64_t> next;  // queue offsets
  WallTime now;
  int64_t term = 1;
  int64_t index = -1;
  int64_t end = 0;

 private:
  void Put(const std::string& directory, int64_t file_size, int64_t at, const std::string& bytes) {
    std::string& file = files[directory + store::OffsetFileName(at - at % file_size)];
    file.resize(file_size);
    file.replace(at % file_size, bytes.size(), bytes);
  }
  void PutInLog(bool is_plain, const std::string& bytes) {
    Put(is_plain ? "/old/commitlog/" : "/old/dledger-n1/data/", kFileSize, end, bytes);
  }
  template <typename... Numbers>
  static std::string Packed(Numbers... numbers) {
    std::string bytes;
    (AppendBigEndian(bytes, numbers), ...);
    return bytes;
  }

  void EndFile(bool is_plain) {
    const auto left = static_cast<int32_t>(kFileSize - end % kFileSize);
    PutInLog(is_plain, is_plain ? Packed(left, wire::kBlankMagic) : Packed(-1, left));
    end += left;
  }

  int64_t Append(const OldMessage& old, int32_t header_size) {
    wire::MessageToStore message{.topic = old.topic,
                                 .body = AsBytes(old.body),
                                 .properties = old.properties,
                                 .body_crc = wire::MessageBodyCrc(AsBytes(old.body)),
                                 .queue_id = old.queue_id,
                                 .sys_flag = old.sys_flag,
                                 .queue_offset = {next[{old.topic, old.queue_id}]++},
                                 .prepared_transaction_offset = {old.prepared},
                                 .born_time = {17},
                                 .store_time = now,
                                 .append_property_crc = old.has_checksums,
                                 .append_record_checksum = old.has_checksums};
    const auto size = static_cast<int32_t>(wire::StoredMessageSize(message));
    if (end % kFileSize + header_size + size + 8 > kFileSize) EndFile(header_size == 0);
    message.physical_offset = {end + header_size};
    std::string record(size, '\0');
    const std::span<std::byte> bytes = std::as_writable_bytes(std::span(record));
    wire::EncodeStoredMessage(message, bytes);
    wire::WriteChecksums(message, bytes);
    const std::string header = Packed(1, header_size + size, index, term, end, 0, 0, 0, size);
    PutInLog(header_size == 0, header.substr(0, header_size) + record);
    end += header_size + size;
    const auto unit = store::UnitOf(wire::DecodeStoredMessage(bytes).value(), {seconds(1)});
    Put(fmt::format("/old/consumequeue/{}/{}/", old.topic, old.queue_id), kQueueFileSize,
        message.queue_offset.value * 20, Packed(unit.offset.value, size, unit.tags_code));
    return message.physical_offset.value;
  }

  void WriteCheckpoint(int64_t last) {
    files["/old/dledger-n1/checkpoint"] = fmt::format("committedIndex={0}\nendIndex={0}\n", last);
    std::string topics;
    for (const char* topic : {"T", "U", "rmq_sys_REVIVE_LOG_c"}) {
      topics += fmt::format(R"({}"{}":{{"perm":6,"readQueueNums":2,"writeQueueNums":2}})",
                            topics.empty() ? "" : ",", topic);
    }
    files["/old/config/topics.json"] = fmt::format(R"({{"topicConfigTable":{{{}}}}})", topics);
  }
};

}  // namespace rmq::storectl
