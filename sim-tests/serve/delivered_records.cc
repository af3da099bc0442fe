#include "serve/delivered_records.h"

#include <string>

#include "harness/model/rule.h"
#include "harness/model/sent_messages.h"
#include "wire/message_properties.h"

namespace rmq::simtest {
namespace {

// POP-6, POP-7.
wire::ReceiptHandle HandleOfPopped(const wire::StoredMessage& record,
                                   const wire::RemotingCommand& response,
                                   std::string_view broker_name) {
  return wire::ReceiptHandle::Parse(PropertyOf(record.properties, wire::kPropertyPopCk))
      .value_or(wire::ReceiptHandle{
          .start_offset = record.queue_offset.value,
          .pop_time = NumberField(response, "popTime"),
          .invisible_time = NumberField(response, "invisibleTime"),
          .revive_qid = static_cast<int32_t>(NumberField(response, "reviveQid")),
          .broker_name = std::string(broker_name),
          .queue_id = record.queue_id,
          .offset = record.queue_offset.value});
}

std::string EncodeWithProperties(const wire::StoredMessage& record, std::string_view properties) {
  wire::MessageToStore copy = wire::CopyOf(record);
  copy.properties = properties;
  std::string bytes(wire::StoredMessageSize(copy), '\0');
  wire::EncodeStoredMessage(copy, std::as_writable_bytes(std::span(bytes)));
  return bytes;
}

}  // namespace

std::vector<DeliveredRecord> DeliveredRecordsOf(const wire::RemotingCommand& request,
                                                const wire::RemotingCommand& response,
                                                std::string_view broker_name) {
  const bool is_lite = request.request_code() == wire::RequestCode::kPopLiteMessage;
  const bool is_pop = is_lite || request.request_code() == wire::RequestCode::kPopMessage;
  std::vector<DeliveredRecord> records;
  for (Slice rest = response.body.view(); !rest.empty();) {
    const auto message = wire::DecodeStoredMessage(rest);
    if (!message.has_value()) break;
    DeliveredRecord& record =
        records.emplace_back(*message, AsText(rest.first(message->total_size)), std::nullopt);
    if (is_pop) record.handle = HandleOfPopped(*message, response, broker_name);
    if (is_lite) {
      record.handle->lite_topic = PropertyOf(message->properties, wire::kPropertyLiteTopic);
    }
    rest = rest.subspan(message->total_size);
  }
  return records;
}

Bytes BodyWith(std::span<const DeliveredRecord> records) {
  std::string body;
  for (const auto& [message, bytes, handle] : records) {
    if (!handle.has_value() || !PropertyOf(message.properties, wire::kPropertyPopCk).empty()) {
      body += bytes;
      continue;
    }
    wire::Properties properties = wire::Properties::Parse(message.properties);
    properties.Remove(wire::kPropertyCrc32);
    properties.Set(wire::kPropertyPopCk, handle->ToString());
    const std::string text = properties.ToString();
    if (text.size() > wire::kMaxPropertiesSize) {
      body += bytes;
    } else {
      body += EncodeWithProperties(message, text);
    }
  }
  return Bytes::Copy(body);
}

}  // namespace rmq::simtest
