// A broker's store: its files, the units of a ConsumeQueue, and one record of the log (CONSOLE-32).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/parse_integer.h"
#include "console/handlers.h"
#include "console/inspect.h"
#include "console/messages.h"
#include "wire/admin_headers.h"
#include "wire/checksum.h"
#include "wire/disk_usage.h"
#include "wire/message.h"
#include "wire/pull_headers.h"

namespace rmq::console {
namespace {

constexpr int32_t kUnitsOfPage = 20;
constexpr size_t kMostBytesOfField = 256;

Json DirectoriesOf(const wire::InspectedStore& store) {
  Json directories = Json::Array();
  for (const wire::InspectedDirectory& directory : store.directories) {
    Json files = Json::Array();
    for (const wire::InspectedFile& file : directory.files) {
      files.Push(Json::Object({{"name", file.name}, {"size", file.size_bytes}}));
    }
    directories.Push(Json::Object({{"kind", directory.kind},
                                   {"path", directory.path},
                                   {"count", directory.file_count},
                                   {"files", files}}));
  }
  return directories;
}

Json DiskSharesOf(const std::vector<wire::DiskShare>& shares) {
  Json rows = Json::Array();
  for (const wire::DiskShare& share : shares) {
    rows.Push(Json::Object({{"name", share.name},
                            {"bytes", share.bytes},
                            {"retained", share.retained_bytes},
                            {"limit", share.limit.has_value() ? Json(*share.limit) : Json()}}));
  }
  return rows;
}

Json OffsetInStatus(const BrokerState& broker, const std::string& key) {
  const auto found = broker.status.find(key);
  const auto offset = found == broker.status.end() ? std::nullopt : ParseInteger(found->second);
  return offset.has_value() ? Json::Offset(*offset) : Json();
}

std::string SysFlagInWords(int32_t flag) {
  constexpr std::string_view kTransactions[] = {"", "half message", "committed", "rolled back"};
  constexpr std::string_view kCompressions[] = {"compressed", "LZ4", "ZSTD", "zlib"};
  const auto compression = wire::CompressionTypeOf(flag);
  std::vector<std::string_view> words = {
      (flag & wire::kCompressedFlag) == 0
          ? ""
          : kCompressions[compression ? static_cast<size_t>(*compression) : 0],
      (flag & wire::kMultiTagsFlag) == 0 ? "" : "several tags",
      kTransactions[(flag & wire::kTransactionMask) >> 2],
      (flag & wire::kBornHostV6Flag) == 0 ? "" : "born host IPv6",
      (flag & wire::kStoreHostV6Flag) == 0 ? "" : "store host IPv6",
      (flag & wire::kInnerBatchFlag) == 0 ? "" : "batch"};
  std::erase(words, "");
  return words.empty() ? fmt::to_string(flag) : fmt::format("{}: {}", flag, fmt::join(words, ", "));
}

// The fields of a record, one after the other as MSG-1 has them.
class RecordFields {
 public:
  explicit RecordFields(std::string_view record) : record_(record) {}

  template <typename Value>
  void Add(std::string_view name, size_t size, const Value& value) {
    const std::string_view bytes = record_.substr(at_, std::min(size, kMostBytesOfField));
    std::string hex;
    for (const char byte : bytes) hex += fmt::format("{:02x}", static_cast<uint8_t>(byte));
    Push(name, size, hex, fmt::to_string(value));
  }
  void AddMasked(std::string_view name, size_t size) { Push(name, size, Json(), "***"); }
  const Json& rows() const { return rows_; }

 private:
  void Push(std::string_view name, size_t size, const Json& hex, const std::string& value) {
    rows_.Push(Json::Object(
        {{"name", name}, {"at", at_}, {"size", size}, {"hex", hex}, {"value", value}}));
    at_ += size;
  }

  const std::string_view record_;
  size_t at_ = 0;
  Json rows_ = Json::Array();
};

// The checksum of a short body would give that body away.
Json FieldsOf(std::string_view record, const wire::StoredMessage& stored, int64_t size_in_log,
              bool masked) {
  const bool second = stored.version == wire::MessageVersion::kV2;
  RecordFields fields(record);
  const auto add_secret = [&](std::string_view name, size_t size, std::string_view value) {
    masked ? fields.AddMasked(name, size) : fields.Add(name, size, value);
  };
  fields.Add("totalSize", 4, stored.total_size);
  fields.Add("magicCode", 4, second ? "version 2" : "version 1");
  add_secret("bodyCRC", 4, fmt::to_string(stored.body_crc));
  fields.Add("queueId", 4, stored.queue_id);
  fields.Add("flag", 4, stored.flag);
  fields.Add("queueOffset", 8, stored.queue_offset.value);
  fields.Add("physicalOffset", 8, stored.physical_offset.value);
  fields.Add("sysFlag", 4, SysFlagInWords(stored.sys_flag));
  fields.Add("bornTimestamp", 8, stored.born_time.ms);
  fields.Add("bornHost", wire::HostAddressSize(stored.born_host.ip.v6),
             stored.born_host.ToString());
  fields.Add("storeTimestamp", 8, stored.store_time.ms);
  fields.Add("storeHost", wire::HostAddressSize(stored.store_host.ip.v6),
             stored.store_host.ToString());
  fields.Add("reconsumeTimes", 4, stored.reconsume_times);
  fields.Add("preparedTransactionOffset", 8, stored.prepared_transaction_offset.value);
  fields.Add("bodyLength", 4, stored.body.size());
  const std::string_view body = AsText(stored.body).substr(0, kMostBytesOfField);
  add_secret("body", stored.body.size(), body.substr(0, Utf8Prefix(body)));
  fields.Add("topicLength", second ? 2 : 1, stored.topic.size());
  fields.Add("topic", stored.topic.size(), stored.topic);
  fields.Add("propertiesLength", 2, stored.properties.size());
  std::string properties(stored.properties);
  std::ranges::replace(properties, wire::kNameValueSeparator, '=');
  std::ranges::replace(properties, wire::kPropertySeparator, '\n');
  add_secret("properties", properties.size(), properties);
  if (size_in_log > stored.total_size) {
    fields.Add("recordChecksum", size_in_log - stored.total_size,
               "verified and left out by the broker");
  }
  return fields.rows();
}

}  // namespace

Reply GetStore(Call& call) {
  const auto topic = call.input.Text("topic");
  const int32_t queue = call.input.Int32("queue", 0, INT32_MAX).value_or(0);
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const BrokerState* broker, call.Broker(call.names[0]));
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo);
  if (topic.has_value()) {
    request.ext_fields.Set("topic", *topic);
    request.ext_fields.Set("queueId", queue);
  }
  RMQ_TRY(const auto store, Inspect<wire::InspectedStore>(call.ctx, *call.client, broker->address,
                                                          wire::kInspectStore, std::move(request)));
  const auto own = [&](int64_t wire::InspectedStore::* field, const std::string& key) {
    return store.has_value() ? Json::Offset(*store.*field) : OffsetInStatus(*broker, key);
  };
  using Store = wire::InspectedStore;
  return Json::Object({{"min", own(&Store::min, "commitLogMinOffset")},
                       {"written", own(&Store::written, "commitLogMaxOffset")},
                       {"flushed", own(&Store::flushed, "")},
                       {"dispatched", own(&Store::readable, "")},
                       {"indexed", own(&Store::indexed, "")},
                       {"directories", store.has_value() ? DirectoriesOf(*store) : Json()}});
}

// USAGE-6.
Reply GetDiskUsage(Call& call) {
  RMQ_TRY(const BrokerState* broker, call.Broker(call.names[0]));
  RMQ_TRY(const auto usage,
          Inspect<wire::DiskUsage>(call.ctx, *call.client, broker->address, wire::kInspectDiskUsage,
                                   wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo)));
  if (!usage.has_value()) return Json::Object({{"usage", Json()}});
  return Json::Object({{"usage", Json::Object({{"log", usage->log_bytes},
                                               {"other", usage->other_bytes},
                                               {"topics", DiskSharesOf(usage->topics)},
                                               {"users", DiskSharesOf(usage->users)}})}});
}

Reply GetUnits(Call& call) {
  const wire::QueryConsumeQueueRequestHeader header{
      .topic = call.input.RequiredText("topic"),
      .queue_id = call.input.Int32("queue", 0, INT32_MAX).value_or(0),
      .index = call.input.Int("offset", 0, int64_t{1} << 56).value_or(0),
      .count = kUnitsOfPage};
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const BrokerState* broker, call.Broker(call.names[0]));
  RMQ_TRY(const auto queue, client::AskForBody<wire::QueryConsumeQueueResponseBody>(
                                call.ctx, *call.client, broker->address,
                                wire::MakeRequest(wire::RequestCode::kQueryConsumeQueue, header),
                                "read the ConsumeQueue"));
  Json units = Json::Array();
  int64_t offset = std::max(header.index, queue.min_queue_index);
  for (const wire::ConsumeQueueData& unit : queue.queue_data) {
    units.Push(Json::Object({{"offset", Json::Offset(offset++)},
                             {"position", Json::Offset(unit.physic_offset)},
                             {"size", unit.physic_size},
                             {"tagsCode", Json::Offset(unit.tags_code)}}));
  }
  return Json::Object({{"min", Json::Offset(queue.min_queue_index)},
                       {"max", Json::Offset(queue.max_queue_index)},
                       {"units", units},
                       {"next", offset < queue.max_queue_index ? Json::Offset(offset) : Json()}});
}

Reply GetRecord(Call& call) {
  RMQ_TRY(const BrokerState* broker, call.Broker(call.names[0]));
  const int64_t position = ParseInteger(call.names[1]).value_or(-1);
  if (position < 0) {
    return Refuse(400, fmt::format("'{}' is no position in a log", call.names[1]),
                  "Give a number of bytes.");
  }
  RMQ_TRY(const auto answer,
          call.client->Call(call.ctx, broker->address,
                            wire::MakeRequest(wire::RequestCode::kViewMessageById,
                                              wire::ViewMessageRequestHeader{.offset = position})));
  const auto stored = wire::DecodeStoredMessage(answer.body.view());
  if (!stored.has_value() || stored->physical_offset.value != position) {
    return Refuse(404, fmt::format("no readable record begins at {}", position),
                  "Take a position from a ConsumeQueue. Behind the last record of a file the log "
                  "goes on with the next file.");
  }
  const int64_t size_in_log =  // MSG-12
      ParseInteger(answer.ext_fields.Find("sizeInLog").value_or("")).value_or(stored->total_size);
  const MessageQueue queue{std::string(stored->topic), broker->name, stored->queue_id};
  const bool masked =
      call.masks.Cover({.properties = wire::Properties::Parse(stored->properties), .queue = queue});
  return Json::Object({{"place", PlaceOf(queue, stored->queue_offset)},
                       {"next", Json::Offset(position + size_in_log)},
                       {"checksumFits", wire::MessageBodyCrc(stored->body) == stored->body_crc},
                       {"fields", FieldsOf(answer.body.text(), *stored, size_in_log, masked)}});
}

}  // namespace rmq::console
