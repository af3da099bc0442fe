#include "broker/intake/send_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/marks.h"
#include "broker/config/message_type.h"
#include "broker/intake/sent_sizes.h"
#include "broker/intake/timed_message.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

SendRefusal Refusal(ResponseCode code, std::string remark) {
  return {.code = code, .remark = std::move(remark)};
}

}  // namespace

std::optional<SendRefusal> CheckRequest(const BrokerParts& parts,
                                        const wire::SendMessageRequestHeader& header) {
  // BROKER-94.
  const int64_t opens_at = parts.config.start_accept_send_request_time;
  if (opens_at > 0 && parts.now().ms < opens_at) {
    return Refusal(
        ResponseCode::kSystemError,
        fmt::format("broker unable to service, until {} (startAcceptSendRequestTimeStamp)",
                    opens_at));
  }
  // BROKER-8. Before anybody reads them: it takes the square of their number.
  if (header.properties.size() > wire::kMaxPropertiesSize) {
    RMQ_REACHED("broker: a send has too many properties");
    return Refusal(ResponseCode::kMessageIllegal,
                   WhyPropertiesAreRefused({.properties_bytes = header.properties.size()}));
  }
  return std::nullopt;
}

// BROKER-1, BROKER-2.
std::optional<SendRefusal> CheckTopicName(const BrokerParts& parts,
                                          const wire::SendMessageRequestHeader& header,
                                          const wire::TopicConfig* topic) {
  if (!parts.config.writable() && topic != nullptr && topic->order) {
    return Refusal(
        ResponseCode::kNoPermission,
        fmt::format("the broker[{}] sending message is forbidden", parts.store_host.ip.ToString()));
  }
  if (const auto valid = wire::ValidateTopic(header.topic); !valid.has_value()) {
    RMQ_REACHED("broker: a send to an impossible topic");
    return Refusal(ResponseCode::kInvalidParameter, valid.error().message());
  }
  if (wire::IsSendForbidden(header.topic) || header.topic == store::kMetadataTopic) {
    RMQ_REACHED("broker: a send to a forbidden topic");
    return Refusal(ResponseCode::kNoPermission,
                   fmt::format("Sending message to topic[{}] is forbidden.", header.topic));
  }
  return std::nullopt;
}

// BROKER-62, BROKER-4.
std::optional<SendRefusal> CheckQueue(const wire::SendMessageRequestHeader& header,
                                      const wire::TopicConfig& topic) {
  if (wire::HasBatchQueues(topic) || (header.sys_flag & wire::kInnerBatchFlag) != 0) {
    return Refusal(
        ResponseCode::kMessageIllegal,
        fmt::format("topic[{}]: this broker has no queues of type BatchCQ, and stores no "
                    "batch as one message",
                    header.topic));
  }
  if (wire::IsCompacted(topic)) {
    return Refusal(ResponseCode::kMessageIllegal,
                   fmt::format("topic[{}]: this broker does no compaction (cleanup.policy): the "
                               "newest message of a key would expire like all others",
                               header.topic));
  }
  const int32_t queues = std::max(topic.write_queue_nums, topic.read_queue_nums);
  if (header.queue_id >= queues) {
    RMQ_REACHED("broker: a send to a queue that its topic lacks");
    return Refusal(ResponseCode::kInvalidParameter,
                   fmt::format("request queueId[{}] is illegal, topic[{}] has {} queues",
                               header.queue_id, header.topic, queues));
  }
  return std::nullopt;
}

// Each property is read once, for a batch may have thousands of messages.
std::string WhyPropertiesAreRefused(const BrokerParts& parts, std::string_view topic,
                                    std::string_view properties, bool in_batch) {
  if (wire::IsRetryTopic(topic) || wire::IsDlqTopic(topic)) return {};
  for (const auto [name, value] : wire::PropertiesView(properties)) {
    if (name == wire::kPropertyLiteTopic) return "this broker has no lite topics";
    if (!in_batch) continue;
    const bool delayed =
        name == wire::kPropertyDelayTimeLevel && value != "0" && !value.starts_with('-');
    if (!delayed && std::ranges::find(kTimesOfDelivery, name) == kTimesOfDelivery.end()) continue;
    RMQ_REACHED("broker: a batch with a delayed message is refused");
    return "messages of a batch can't be delayed";
  }
  if (!in_batch && MentionsTimer(properties)) {
    return WhyTimeIsRefused(properties, parts.config, parts.now());
  }
  return {};
}

std::optional<SendRefusal> CheckReply(const BrokerParts& parts,
                                      const wire::SendMessageRequestHeader& header,
                                      const wire::TopicConfig& topic) {
  if (auto refusal = CheckRequest(parts, header)) return refusal;
  if (auto refusal = CheckTopicName(parts, header, &topic)) return refusal;
  if (auto refusal = CheckQueue(header, topic)) return refusal;
  std::string why = WhyPropertiesAreRefused(parts, header.topic, header.properties, false);
  if (!wire::EntersConsumeQueue(header.sys_flag)) why = "a reply can't be sent in a transaction";
  if (why.empty() && parts.config.enable_topic_message_type_check) {
    why = WhyTypeIsRefused(topic, header.properties, /*in_transaction=*/false);
  }
  if (why.empty()) return std::nullopt;
  return Refusal(ResponseCode::kMessageIllegal, std::move(why));
}

}  // namespace rmq::broker
