// The checks of MessageIntake.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/marks.h"
#include "base/text.h"
#include "broker/config/message_type.h"
#include "broker/intake/message_intake.h"
#include "broker/intake/sent_sizes.h"
#include "broker/intake/timed_message.h"
#include "store/replicated_log.h"
#include "wire/light_queues.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"
#include "wire/table_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

SendRefusal Refusal(ResponseCode code, std::string remark) {
  return {.code = code, .remark = std::move(remark)};
}

SendRefusal Illegal(std::string remark) {
  return Refusal(ResponseCode::kMessageIllegal, std::move(remark));
}

// What a slow disk may take seconds for, and producers send again when they have waited that long.
size_t MostWaitingBytes(const BrokerConfig& config) {
  constexpr size_t kAtLeast = size_t{32} << 20U;
  return std::max(kAtLeast, 64 * static_cast<size_t>(config.max_message_size));
}

SendRefusal NoBatchQueues(std::string_view topic) {
  return Illegal(fmt::format(
      "topic[{}]: this broker has no queues of type BatchCQ, and stores no batch as one message",
      topic));
}

// BROKER-62, BROKER-4.
std::optional<SendRefusal> CheckQueue(const wire::SendHeaderView& header,
                                      const wire::TopicConfig& topic) {
  if ((header.sys_flag & wire::kInnerBatchFlag) != 0) return NoBatchQueues(header.topic);
  const int32_t queues = std::max(topic.write_queue_nums, topic.read_queue_nums);
  if (header.queue_id >= queues) {
    RMQ_REACHED("broker: a send to a queue that its topic lacks");
    return Refusal(ResponseCode::kInvalidParameter,
                   fmt::format("request queueId[{}] is illegal, topic[{}] has {} queues",
                               header.queue_id, header.topic, queues));
  }
  return std::nullopt;
}

}  // namespace

MessageIntake::Verdict MessageIntake::CheckRequest(const wire::SendHeaderView& header) const {
  // BROKER-94.
  const int64_t opens_at = self_.config.start_accept_send_request_time;
  if (opens_at > 0 && self_.now().ms < opens_at) {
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
MessageIntake::Verdict MessageIntake::CheckTopicName(std::string_view topic,
                                                     const wire::TopicConfig* config) const {
  if (!self_.config.writable() && config != nullptr && config->order) {
    return Refusal(
        ResponseCode::kNoPermission,
        fmt::format("the broker[{}] sending message is forbidden", self_.store_host.ip.ToString()));
  }
  if (const auto valid = wire::ValidateTopic(topic); !valid.has_value()) {
    RMQ_REACHED("broker: a send to an impossible topic");
    return Refusal(ResponseCode::kInvalidParameter, valid.error().message());
  }
  if (wire::IsSendForbidden(topic) || topic == store::kMetadataTopic || topic == kParkedTopic) {
    RMQ_REACHED("broker: a send to a forbidden topic");
    return Refusal(ResponseCode::kNoPermission,
                   fmt::format("Sending message to topic[{}] is forbidden.", topic));
  }
  // KEPT-5. A consumer that sends its own retry can't go on without it (CURSOR-8).
  const auto refusal = stored_bytes_.refusals().find(topic);
  if (refusal != stored_bytes_.refusals().end() && !wire::IsRetryOrDlqTopic(topic)) {
    return Refusal(ResponseCode::kServiceNotAvailable, refusal->second);
  }
  return std::nullopt;
}

// BROKER-62.
MessageIntake::Verdict MessageIntake::CheckTopicKind(const wire::TopicConfig& topic) {
  if (wire::HasBatchQueues(topic)) return NoBatchQueues(topic.topic_name);
  if (!wire::IsCompacted(topic)) return std::nullopt;
  return Illegal(
      fmt::format("topic[{}]: this broker does no compaction (cleanup.policy): the "
                  "newest message of a key would expire like all others",
                  topic.topic_name));
}

// BROKER-63, BROKER-9.
MessageIntake::Verdict MessageIntake::CheckLoad(const StoreLoad& load) const {
  if (load.busy_for > milliseconds(self_.config.os_page_cache_busy_timeout_ms)) {
    RMQ_REACHED("broker: a send is refused since the disk hangs");
    return Refusal(ResponseCode::kSystemBusy,
                   fmt::format("[PC_SYNCHRONIZED]broker busy, start flow control for a while: "
                               "the disk has not ended a write for {} ms",
                               load.busy_for / milliseconds(1)));
  }
  if (std::cmp_greater_equal(load.waiting_count, self_.config.send_queue_capacity) ||
      load.waiting_bytes >= MostWaitingBytes(self_.config)) {
    RMQ_REACHED("broker: a send is refused since too many wait");
    return Refusal(ResponseCode::kSystemBusy,
                   fmt::format("[OVERLOAD]system busy, start flow control for a while: {} sends "
                               "with {} bytes wait for the store",
                               load.waiting_count, load.waiting_bytes));
  }
  return std::nullopt;
}

MessageIntake::Verdict MessageIntake::CheckMessage(const wire::SendHeaderView& header,
                                                   const wire::TopicConfig& topic, SendKind kind,
                                                   Slice body) const {
  const BrokerConfig& config = self_.config;
  if (auto refusal = CheckQueue(header, topic)) return refusal;
  if (kind.in_transaction && config.reject_transaction_message) {
    RMQ_REACHED("broker: a transaction is refused");
    return Refusal(ResponseCode::kNoPermission,
                   fmt::format("the broker[{}] sending transaction message is forbidden",
                               self_.store_host.ip.ToString()));
  }
  // BROKER-80: the group becomes the value of a property.
  if (kind.in_transaction && header.producer_group.contains(wire::kPropertySeparator)) {
    return Illegal("the producer group contains the separator 0x02");
  }
  if (config.enable_topic_message_type_check) {
    std::string why =
        kind.batch ? WhyBatchIsRefused(topic, body)
                   : WhyTypeIsRefused(topic, kind.ordinary ? std::string_view() : header.properties,
                                      kind.in_transaction);
    if (!why.empty()) return Illegal(std::move(why));
  }
  if (!kind.batch) {
    if (kind.ordinary) return std::nullopt;
    return CheckProperties(topic, header.properties, /*in_batch=*/false);
  }
  if (wire::IsRetryTopic(header.topic)) {
    RMQ_REACHED("broker: a batch for a retry topic is refused");
    return Illegal("batch request does not support retry group");
  }
  if (auto refusal = CheckBatchRecord(topic, header.properties)) return refusal;
  if (kind.in_transaction) return Illegal("a batch can't be sent in a transaction");
  if (std::cmp_greater(body.size(), config.max_message_size)) {
    return Illegal(WhyRecordIsRefused({.body_bytes = body.size()}, config));
  }
  return std::nullopt;
}

MessageIntake::Verdict MessageIntake::CheckBatchRecord(const wire::TopicConfig& topic,
                                                       std::string_view properties) const {
  return CheckProperties(topic, properties, /*in_batch=*/true);
}

// BROKER-5, BROKER-7. Each property is read once, for a batch may have thousands of messages.
MessageIntake::Verdict MessageIntake::CheckProperties(const wire::TopicConfig& topic,
                                                      std::string_view properties,
                                                      bool in_batch) const {
  if (wire::IsRetryOrDlqTopic(topic.topic_name)) return std::nullopt;
  for (const auto [name, value] : wire::PropertiesView(properties)) {
    if (name == wire::kPropertyLiteTopic || name == wire::kPropertyInnerMultiDispatch) {
      if (auto refusal = CheckLightQueues(topic, properties)) return refusal;
    }
    if (!in_batch) continue;
    const bool delayed =
        name == wire::kPropertyDelayTimeLevel && value != "0" && !value.starts_with('-');
    if (!delayed && std::ranges::find(kTimesOfDelivery, name) == kTimesOfDelivery.end()) continue;
    RMQ_REACHED("broker: a batch with a delayed message is refused");
    return Illegal("messages of a batch can't be delayed");
  }
  if (in_batch || !MentionsTimer(properties)) return std::nullopt;
  std::string why = WhyTimeIsRefused(properties, self_.config, self_.now());
  if (why.empty()) return std::nullopt;
  return Illegal(std::move(why));
}

// LITE-1, LITE-3.
MessageIntake::Verdict MessageIntake::CheckLightQueues(const wire::TopicConfig& topic,
                                                       std::string_view properties) const {
  const BrokerConfig& config = self_.config;
  const wire::PropertiesView view(properties);
  if (const auto lite_topic = view.Find(wire::kPropertyLiteTopic)) {
    if (!wire::IsLiteParent(topic.attributes)) {
      return Illegal(fmt::format("topic[{}] has no lite topics: its message.type is not LITE",
                                 topic.topic_name));
    }
    const Result<void> valid = wire::ValidateLiteTopic(topic.topic_name, *lite_topic);
    if (!valid.has_value()) return Illegal(valid.error().message());
  } else if (config.has_light_queues()) {
    for (auto names = view.Find(wire::kPropertyInnerMultiDispatch).value_or(""); !names.empty();) {
      const auto valid = wire::ValidateLightQueue(TakePart(names, wire::kMultiDispatchSeparator));
      if (!valid.has_value()) return Illegal(valid.error().message());
    }
  }
  const std::vector<std::string> queues =
      wire::LightQueuesAskedFor(topic.topic_name, properties, config.has_light_queues());
  if (queues.empty()) return std::nullopt;
  if (!config.enable_lmq_quota) return std::nullopt;
  const int64_t added = std::ranges::count_if(
      queues, [&](const std::string& queue) { return !store_.MaxOffset(queue, 0).has_value(); });
  const auto present = static_cast<int64_t>(store_.Stats().light_queue_count);
  if (added == 0 || present + added <= config.max_lmq_count) return std::nullopt;
  return Refusal(ResponseCode::kLmqQuotaExceeded,
                 fmt::format("this broker has {} light queues and lite topics, and may have {} "
                             "(maxLmqConsumeQueueNum)",
                             present, config.max_lmq_count));
}

MessageIntake::Verdict MessageIntake::CheckRoomForCopies(const SentSizes& sizes) const {
  if (LeavesRoomForCopies(sizes, self_.config)) return std::nullopt;
  return Illegal(WhyRecordIsRefused(sizes, self_.config));
}

MessageIntake::Verdict MessageIntake::CheckReply(const wire::SendHeaderView& header,
                                                 const wire::TopicConfig& topic) const {
  if (auto refusal = CheckRequest(header)) return refusal;
  if (auto refusal = CheckTopicName(header.topic, &topic)) return refusal;
  if (auto refusal = CheckTopicKind(topic)) return refusal;
  if (!wire::EntersConsumeQueue(header.sys_flag))
    return Illegal("a reply can't be sent in a transaction");
  return CheckMessage(header, topic, SendKind{}, /*body=*/{});
}

}  // namespace rmq::broker
