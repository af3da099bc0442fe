#include "proxy/traces.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>

#include "wire/message_properties.h"
#include "wire/name_rules.h"
#include "wire/send_headers.h"

namespace rmq::proxy {
namespace {

constexpr size_t kMostRecords = 8192;
constexpr size_t kLongestRecord = 2048;
constexpr size_t kMostKeyBytes = 16 << 10;  // of one trace message
constexpr milliseconds kGathering{100};
constexpr seconds kTraceTimeout{3};
// Apache's decoder fails on a record that ends with an empty field.
constexpr std::string_view kNoValue = "null";

// The same in the two records of one delivery.
std::string DeliveryId(const wire::ReceiptHandle& handle) {
  return fmt::format("{}-{}-{}", handle.pop_time, handle.queue_id, handle.offset);
}

}  // namespace

template <typename... Fields>
void Traces::Add(std::string keys, const Fields&... fields) {
  std::string text = fmt::format("{}\x02", fmt::join(std::tie(fields...), "\x01"));
  const auto separators =
      std::ranges::count_if(text, [](char c) { return c == '\x01' || c == '\x02'; });
  if (records_.size() < kMostRecords && text.size() <= kLongestRecord &&
      separators == sizeof...(fields)) {
    records_.push_back({std::move(text), std::move(keys)});
  }
}

void Traces::Sent(std::string_view topic, const CheckedMessage& message, const std::string& broker,
                  std::string_view offset_id, nanoseconds took) {
  if (!on_) return;
  const wire::PropertiesView properties(message.properties);
  const auto keys = properties.Find(wire::kPropertyKeys);
  // The numbers of Apache's MessageType.
  const int type = message.type == v2::TRANSACTION ? 1
                   : message.type == v2::DELAY     ? 3
                   : message.type == v2::FIFO      ? 4
                                                   : 0;
  Add(keys.has_value() ? fmt::format("{} {}", message.id, *keys) : message.id, "Pub",
      message.born_time.ms, kNoValue, topic, topic, message.id,
      properties.Find(wire::kPropertyTags).value_or(kNoValue), keys.value_or(kNoValue),
      brokers_.AddressOf(broker).value_or(broker), message.body.size(), took / milliseconds(1),
      type, offset_id, true);
}

void Traces::Delivered(std::string_view group, const v2::SystemProperties& message,
                       const wire::ReceiptHandle& handle) {
  if (!on_) return;
  Add(message.message_id(), "SubBefore", clock_.WallNow().ms, kNoValue, group, DeliveryId(handle),
      message.message_id(), message.delivery_attempt() - 1, kNoValue);
}

void Traces::Consumed(std::string_view group, std::string_view message_id,
                      const wire::ReceiptHandle& handle, bool success) {
  if (!on_ || message_id.empty()) return;
  constexpr int kFailedContext = 4;
  const int64_t now = clock_.WallNow().ms;
  Add(std::string(message_id), "SubAfter", DeliveryId(handle), message_id,
      now - std::clamp<int64_t>(handle.pop_time, 0, now), success, kNoValue,
      success ? 0 : kFailedContext, now, group);
}

void Traces::Run(Context& ctx) {
  while (on_ && ctx.SleepFor(kGathering).has_value()) {
    while (!records_.empty() && ctx.Check().has_value()) SendSome(ctx);
  }
}

void Traces::SendSome(Context& ctx) {
  std::string body;
  std::string keys;
  for (; !records_.empty() && keys.size() < kMostKeyBytes; records_.pop_front()) {
    body += records_.front().text;
    keys += records_.front().keys + wire::kKeySeparator;
  }
  keys.pop_back();
  const std::string topic(wire::kTraceTopic);
  Context limited = ctx.WithTimeout(kTraceTimeout);
  const Result<client::RoutePtr> route = brokers_.routes().Get(limited, topic);
  if (!route.has_value() || (*route)->write_queues().empty()) return records_.clear();
  const MessageQueue& queue = (*route)->write_queues()[sends_++ % (*route)->write_queues().size()];
  wire::SendMessageRequestHeader header{.producer_group = "_INNER_TRACE_PRODUCER",
                                        .topic = topic,
                                        .queue_id = queue.queue_id,
                                        .born_timestamp = clock_.WallNow().ms};
  wire::AppendProperty(header.properties, wire::kPropertyKeys, keys);
  wire::RemotingCommand command = wire::MakeRequest(wire::RequestCode::kSendMessageV2);
  wire::EncodeSendMessageHeader(header, command.ext_fields);
  command.body = Bytes::Copy(body);
  static_cast<void>(brokers_.Call(ctx, {.broker = queue.broker_name,
                                        .topic = topic,
                                        .principal = access::Principal::Server(),
                                        .command = std::move(command),
                                        .deadline = limited.deadline()}));
}

}  // namespace rmq::proxy
