#include "broker/admin/topic_admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/marks.h"
#include "broker/admin/table_part.h"
#include "broker/cluster/table_changes.h"
#include "broker/config/attributes.h"
#include "wire/admin_headers.h"
#include "wire/message.h"
#include "wire/name_rules.h"
#include "wire/route_data.h"
#include "wire/stats_bodies.h"
#include "wire/topic_config.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

// Apache: TopicAttributes.
const KnownAttribute kTopicAttributes[] = {
    {wire::kAttributeQueueType, AttributeKind::kOneOf, {"SimpleCQ", wire::kQueueTypeBatch}},
    {wire::kAttributeCleanupPolicy,
     AttributeKind::kOneOf,
     {"DELETE", wire::kCleanupPolicyCompaction}},
    {"message.type",
     AttributeKind::kOneOf,
     {"UNSPECIFIED", "NORMAL", "FIFO", "DELAY", "TRANSACTION", "MIXED", "LITE", "PRIORITY"}},
    {"reserve.time", AttributeKind::kNumber, {}},
    {"lite.topic.expiration", AttributeKind::kNumber, {}}};

Result<void> CheckCreatable(BrokerParts& parts, const wire::TopicConfig& topic) {
  RMQ_TRY(wire::ValidateTopic(topic.topic_name));
  // Nobody could send to it any more.
  const wire::TopicConfig* existing = parts.topics.Find(topic.topic_name);
  if (existing != nullptr && (wire::HasBatchQueues(*existing) != wire::HasBatchQueues(topic) ||
                              wire::IsCompacted(*existing) != wire::IsCompacted(topic))) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("topic {}: {} and {} can't be changed", topic.topic_name,
                            wire::kAttributeQueueType, wire::kAttributeCleanupPolicy));
  }
  if (parts.topics.IsSystem(topic.topic_name)) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("The topic[{}] is conflict with system topic.", topic.topic_name));
  }
  const auto possible = [](int32_t queues) { return queues >= 0 && queues <= kMaxQueuesOfTopic; };
  if (!possible(topic.read_queue_nums) || !possible(topic.write_queue_nums) || topic.perm < 0) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("topic {}: readQueueNums {}, writeQueueNums {}, perm {}: must not be "
                            "negative, nor more than {} queues",
                            topic.topic_name, topic.read_queue_nums, topic.write_queue_nums,
                            topic.perm, kMaxQueuesOfTopic));
  }
  return {};
}

// What an operator sets now; a topic that has such a type from elsewhere keeps it.
Result<void> CheckMessageType(const BrokerParts& parts, const Attributes& changes) {
  const auto type = changes.find("+message.type");
  if (type == changes.end()) return {};
  if (type->second == "MIXED" && !parts.config.enable_mixed_message_type) {
    return Fail(ErrorCode::kInvalidArgument, "MIXED message type is not supported.");
  }
  if (type->second == "LITE") {
    return Fail(ErrorCode::kInvalidArgument, "message.type=LITE: this broker has no lite topics");
  }
  return {};
}

// A topic that was deleted begins with empty queues.
Result<OperatorChange> BeginTopicChange(Context& ctx, BrokerParts& parts) {
  RMQ_TRY(OperatorChange change, OperatorChange::Begin(ctx, parts));
  RMQ_TRY(PurgeDeletedTopics(ctx, parts));
  return change;
}

Answer InvalidParameter(Request& request, const Error& error) {
  RMQ_REACHED("broker: an impossible topic is refused");
  return request.Refuse(ResponseCode::kInvalidParameter, error.message());
}

}  // namespace

Answer UpdateTopic(Context& ctx, BrokerParts& parts, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::CreateTopicRequestHeader>());
  wire::TopicConfig topic;
  topic.topic_name = header.topic;
  topic.read_queue_nums = header.read_queue_nums;
  topic.write_queue_nums = header.write_queue_nums;
  topic.perm = header.perm;
  topic.order = header.order;
  topic.topic_sys_flag = header.topic_sys_flag.value_or(0);
  if (header.topic_filter_type == "MULTI_TAG") {
    topic.topic_filter_type = wire::TopicFilterType::kMultiTag;
  }
  RMQ_TRY(const auto changes, ParseAttributeChanges(header.attributes));
  const Result<void> has_type = CheckMessageType(parts, changes);
  if (!has_type.has_value()) return InvalidParameter(request, has_type.error());
  RMQ_TRY(OperatorChange change, BeginTopicChange(ctx, parts));
  RMQ_TRY(topic.attributes,
          ChangedAttributes(kTopicAttributes, parts.topics.Find(header.topic), changes));
  const Result<void> creatable = CheckCreatable(parts, topic);
  if (!creatable.has_value()) return InvalidParameter(request, creatable.error());
  RMQ_TRY(change.Commit(ctx, {parts.topics.Encode({.put = {std::move(topic)}})}));
  return request.Ok();
}

Answer UpdateTopicList(Context& ctx, BrokerParts& parts, Request& request) {
  RMQ_TRY(auto body, request.DecodeJson<wire::CreateTopicListRequestBody>());
  RMQ_TRY(OperatorChange change, BeginTopicChange(ctx, parts));
  for (wire::TopicConfig& topic : body.topic_config_list) {
    const Result<void> has_type = CheckMessageType(parts, topic.attributes);
    if (!has_type.has_value()) return InvalidParameter(request, has_type.error());
    RMQ_TRY(
        topic.attributes,
        ChangedAttributes(kTopicAttributes, parts.topics.Find(topic.topic_name), topic.attributes));
    const Result<void> creatable = CheckCreatable(parts, topic);
    if (!creatable.has_value()) return InvalidParameter(request, creatable.error());
  }
  RMQ_TRY(change.Commit(ctx, {parts.topics.Encode({.put = std::move(body.topic_config_list)})}));
  return request.Ok();
}

Answer DeleteTopic(Context& ctx, BrokerParts& parts, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::DeleteTopicRequestHeader>());
  if (header.topic.empty()) {
    return request.Refuse(ResponseCode::kInvalidParameter, "The specified topic is blank.");
  }
  if (parts.topics.IsSystem(header.topic)) {
    RMQ_REACHED("broker: a system topic is to be deleted");
    return request.Refuse(
        ResponseCode::kInvalidParameter,
        fmt::format("The topic[{}] is conflict with system topic.", header.topic));
  }
  RMQ_TRY(OperatorChange change, OperatorChange::Begin(ctx, parts));
  RMQ_TRY(change.DeleteTopic(ctx, header.topic));
  return request.Ok();
}

Answer ListTopicConfigs(BrokerParts& parts, Request& request) {
  wire::TopicConfigSerializeWrapper topics = parts.topics.ToWire();
  wire::TopicConfigAndMappingSerializeWrapper body;
  body.data_version = topics.data_version;
  body.topic_config_table = std::move(topics.topic_config_table);
  const auto total = static_cast<int32_t>(body.topic_config_table.size());
  if (parts.config.enable_split_metadata && request.command().ext_fields.Find("topicSeq")) {
    RMQ_TRY(const auto header, request.Decode<wire::GetAllTopicConfigRequestHeader>());
    KeepPart(body.topic_config_table, body.data_version,
             {header.topic_seq, header.max_topic_num, header.data_version}, parts.config);
  }
  wire::RemotingCommand response = request.OkWithJson(body);
  wire::EncodeHeader(wire::GetAllTopicConfigResponseHeader{.total_topic_num = total},
                     response.ext_fields);
  return response;
}

Answer ReadTopicConfig(BrokerParts& parts, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetTopicConfigRequestHeader>());
  const wire::TopicConfig* topic = parts.topics.Find(header.topic);
  if (topic == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("No topic in this broker. topic: {}", header.topic));
  }
  wire::TopicConfigAndQueueMapping body;
  static_cast<wire::TopicConfig&>(body) = *topic;
  return request.OkWithJson(body);
}

int64_t StoreTimeAt(Context& ctx, BrokerParts& parts, std::string_view topic, int32_t queue_id,
                    QueueOffset offset) {
  const auto unit = parts.store.UnitAt(ctx, topic, queue_id, offset);
  if (!unit.has_value()) return 0;
  const auto record = parts.store.MessageAt(ctx, unit->offset);
  if (!record.has_value()) return 0;
  const auto message = wire::DecodeStoredMessage(record->view());
  return message.has_value() ? message->store_time.ms : 0;
}

Answer CountTopic(Context& ctx, BrokerParts& parts, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetTopicStatsInfoRequestHeader>());
  const wire::TopicConfig* topic = parts.topics.Find(header.topic);
  if (topic == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("topic[{}] not exist", header.topic));
  }
  const int32_t queues = std::max(topic->write_queue_nums, topic->read_queue_nums);
  wire::TopicStatsTable table;
  table.topic_put_tps = parts.traffic_stats.StoredPerSecond(header.topic);
  for (int32_t queue_id = 0; queue_id < queues; ++queue_id) {
    const QueueOffset min = parts.store.MinOffset(header.topic, queue_id).value_or(QueueOffset{});
    const QueueOffset max = parts.store.MaxOffset(header.topic, queue_id).value_or(QueueOffset{});
    wire::TopicOffset& offsets =
        table.offset_table[{header.topic, parts.config.broker_name, queue_id}];
    offsets.min_offset = min.value;
    offsets.max_offset = max.value;
    if (max > min) {
      offsets.last_update_timestamp = StoreTimeAt(ctx, parts, header.topic, queue_id, max + -1);
    }
  }
  return request.OkWithJson(table);
}

Answer ListSystemTopics(BrokerParts& parts, Request& request) {
  wire::TopicList list;
  for (const auto& [name, topic] : parts.topics.all()) {
    if (parts.topics.IsSystem(name)) list.topic_list.insert(name);
  }
  return request.OkWithJson(list);
}

}  // namespace rmq::broker
