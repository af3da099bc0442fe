#include "broker/intake/waiting_message.h"

#include <fmt/format.h>

#include "base/parse_integer.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {

void HideIn(store::MessageToStore& message, std::string_view topic, int32_t queue_id) {
  wire::Properties properties = wire::Properties::Parse(message.properties);
  properties.Set(wire::kPropertyRealTopic, message.topic);
  properties.Set(wire::kPropertyRealQueueId, fmt::to_string(message.queue_id));
  message.properties = properties.ToString();
  message.topic = topic;
  message.queue_id = queue_id;
}

store::MessageToStore UnlinkedCopy(const wire::StoredMessage& original, Endpoint store_host) {
  store::MessageToStore message;
  message.topic = original.topic;
  message.queue_id = original.queue_id;
  message.properties = original.properties;
  message.body = Bytes::Copy(original.body);
  message.flag = original.flag;
  message.sys_flag = original.sys_flag;
  message.reconsume_times = original.reconsume_times;
  message.born_time = original.born_time;
  message.born_host = original.born_host;
  message.store_host = store_host;
  message.is_copy = true;
  return message;
}

Result<store::MessageToStore> Revealed(const wire::StoredMessage& waiting, Endpoint store_host) {
  const wire::PropertiesView properties(waiting.properties);
  const std::string_view topic = properties.Find(wire::kPropertyRealTopic).value_or("");
  const std::string_view queue = properties.Find(wire::kPropertyRealQueueId).value_or("");
  const int32_t queue_id = ParseInteger<int32_t>(queue).value_or(-1);
  if (topic.empty() || queue_id < 0) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("the message at {} of {} names no queue to go to",
                            waiting.physical_offset.value, waiting.topic));
  }
  store::MessageToStore message = UnlinkedCopy(waiting, store_host);
  message.topic = topic;
  message.queue_id = queue_id;
  message.prepared_transaction_offset = waiting.physical_offset;
  message.is_delivery = true;
  return message;
}

void Unlink(store::MessageToStore& revealed) {
  revealed.prepared_transaction_offset = {};
  revealed.is_delivery = false;
}

std::string_view RealTopicOf(const wire::StoredMessage& waiting) {
  return wire::PropertiesView(waiting.properties).Find(wire::kPropertyRealTopic).value_or("");
}

std::string_view OwningTopicOf(std::string_view topic, std::string_view properties) {
  if (topic != wire::kScheduleTopic && topic != wire::kTimerTopic && topic != kParkedTopic &&
      topic != wire::kTransHalfTopic && topic != wire::kTransCheckMaxTimeTopic) {
    return topic;
  }
  const std::string_view real =
      wire::PropertiesView(properties).Find(wire::kPropertyRealTopic).value_or("");
  return real.empty() || real.size() > wire::kMaxRetryOrDlqTopicLength ? topic : real;
}

void ShrinkToFit(std::string& properties) {
  // The store may add a checksum.
  constexpr size_t kRoom = wire::kMaxPropertiesSize - wire::kPropertyCrcSize;
  if (properties.size() <= kRoom) return;
  wire::Properties kept = wire::Properties::Parse(properties);
  // The last ones help a start to find out what was delivered.
  for (const std::string_view name :
       {kPropertyRecoveredFrom, wire::kPropertyCrc32, wire::kPropertyTimerEnqueueMs,
        wire::kPropertyTimerRollTimes, wire::kPropertyCluster, wire::kPropertyMsgRegion,
        wire::kPropertyTraceSwitch, wire::kPropertyOriginMessageId,
        wire::kPropertyTransactionCheckTimes, kPropertyDelayLevelMs,
        wire::kPropertyTimerDequeueMs}) {
    kept.Remove(name);
    properties = kept.ToString();
    if (properties.size() <= kRoom) return;
  }
}

void ReportDropped(DroppedMessages& dropped, DropReason reason, const wire::StoredMessage& waiting,
                   std::string_view detail) {
  dropped.Report(
      reason, {.topic = RealTopicOf(waiting), .properties = waiting.properties, .detail = detail});
}

std::string_view WhyCopyIsRefused(store::PutStatus status) {
  if (status == store::PutStatus::kTopicDeleted) {
    return "its topic was deleted; a recovery of the topic delivers it";  // BROKER-79
  }
  return "the message does not fit into a record or a file of the CommitLog";
}

}  // namespace rmq::broker
