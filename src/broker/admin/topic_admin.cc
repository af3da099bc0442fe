#include "broker/admin/topic_admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/marks.h"
#include "base/parse_integer.h"
#include "broker/admin/store_times.h"
#include "broker/admin/table_part.h"
#include "broker/config/attributes.h"
#include "store/first_behind.h"
#include "wire/admin_headers.h"
#include "wire/message.h"
#include "wire/name_rules.h"
#include "wire/route_data.h"
#include "wire/stats_bodies.h"
#include "wire/topic_config.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

Result<void> CheckCreatable(const Topics& topics, const wire::TopicConfig* existing,
                            const wire::TopicConfig& topic) {
  RMQ_TRY(wire::ValidateTopic(topic.topic_name));
  // Nobody could send to it any more.
  if (existing != nullptr && (wire::HasBatchQueues(*existing) != wire::HasBatchQueues(topic) ||
                              wire::IsCompacted(*existing) != wire::IsCompacted(topic))) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("topic {}: {} and {} can't be changed", topic.topic_name,
                            wire::kAttributeQueueType, wire::kAttributeCleanupPolicy));
  }
  // BROKER-62.
  if (existing == nullptr && wire::IsCompacted(topic)) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("topic {}: cleanup.policy=COMPACTION is not supported, because this "
                            "broker does not compact topics. Leave the attribute out",
                            topic.topic_name));
  }
  if (topics.IsSystem(topic.topic_name)) {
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

Result<void> CheckMessageType(const BrokerConfig& config, const Attributes& changes) {
  const auto type = changes.find("+message.type");
  if (type == changes.end()) return {};
  return wire::CheckNewMessageType(type->second, config.enable_mixed_message_type);
}

// LITE-9.
Result<void> CheckLiteExpiration(const wire::TopicConfig& topic) {
  const auto expiration = topic.attributes.find(std::string(wire::kAttributeLiteExpiration));
  if (expiration == topic.attributes.end() || !wire::IsLiteParent(topic.attributes)) return {};
  const int64_t count = ParseInteger(expiration->second).value_or(0);
  if (count >= -1 && count <= wire::kLongestLiteExpirationMinutes) return {};
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("topic {}: lite.topic.expiration={}: must be -1 to {} minutes",
                          topic.topic_name, count, wire::kLongestLiteExpirationMinutes));
}

Answer InvalidParameter(Request& request, const Error& error) {
  RMQ_REACHED("broker: an impossible topic is refused");
  return request.Refuse(ResponseCode::kInvalidParameter, error.message());
}

}  // namespace

// All or none. Their attributes are the changes to them.
Answer TopicAdmin::PutTopics(Context& ctx, Request& request,
                             std::vector<wire::TopicConfig> topics) {
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  RMQ_TRY(const std::string broker, catalog_.BrokerOf(request));
  const bool only_checks = request.code() == wire::RequestCode::kCheckTopicList;
  std::string remark;
  std::vector<CatalogEntry> entries;
  std::vector<std::string> shrunk;
  for (wire::TopicConfig& topic : topics) {
    const Result<void> has_type = CheckMessageType(self_.config, topic.attributes);
    if (!has_type.has_value()) return InvalidParameter(request, has_type.error());
    const std::optional<wire::TopicConfig> found = catalog_.FindTopic(broker, topic.topic_name);
    const wire::TopicConfig* before = found.has_value() ? &*found : nullptr;
    const Attributes changes = topic.attributes;
    RMQ_TRY(topic.attributes, ChangedAttributes(kTopicAttributes, before, changes));
    Result<void> creatable = CheckCreatable(topics_, before, topic);
    if (creatable.has_value()) creatable = CheckLiteExpiration(topic);
    if (!creatable.has_value()) return InvalidParameter(request, creatable.error());
    if (only_checks) continue;
    NoteIdleAttributes(self_.runtime.log(), kTopicAttributes, "topic " + topic.topic_name, changes,
                       remark);
    entries.push_back(EntryOf(broker, topic));
    if (before != nullptr && topic.read_queue_nums < before->read_queue_nums)
      shrunk.push_back(topic.topic_name);
  }
  if (only_checks) return request.Ok();
  RMQ_TRY(catalog_.Commit(ctx, change, std::move(entries), &request));
  if (broker == self_.config.broker_name) queues_removed_(ctx, shrunk);
  return request.Refuse(ResponseCode::kSuccess, std::move(remark));
}

Answer TopicAdmin::UpdateTopic(Context& ctx, Request& request) {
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
  RMQ_TRY(topic.attributes, ParseAttributeChanges(header.attributes));
  return PutTopics(ctx, request, {std::move(topic)});
}

Answer TopicAdmin::UpdateTopicList(Context& ctx, Request& request) {
  RMQ_TRY(auto body, request.DecodeJson<wire::CreateTopicListRequestBody>());
  return PutTopics(ctx, request, std::move(body.topic_config_list));
}

Answer TopicAdmin::DeleteTopic(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::DeleteTopicRequestHeader>());
  return DeleteTopics(ctx, request, {header.topic});
}

Answer TopicAdmin::DeleteTopicList(Context& ctx, Request& request) {
  RMQ_TRY(const auto body, request.DecodeJson<wire::DeleteTopicListRequestBody>());
  if (body.topic_list.empty()) {
    return request.Refuse(ResponseCode::kInvalidParameter, "topicList is empty");
  }
  return DeleteTopics(ctx, request, {body.topic_list.begin(), body.topic_list.end()});
}

// A name that is refused keeps all from being deleted.
Answer TopicAdmin::DeleteTopics(Context& ctx, Request& request,
                                const std::set<std::string>& topics) {
  for (const std::string& topic : topics) {
    if (topic.empty()) {
      return request.Refuse(ResponseCode::kInvalidParameter, "The specified topic is blank.");
    }
    if (topics_.IsSystem(topic)) {
      RMQ_REACHED("broker: a system topic is to be deleted");
      return request.Refuse(ResponseCode::kInvalidParameter,
                            fmt::format("The topic[{}] is conflict with system topic.", topic));
    }
  }
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  RMQ_TRY(const std::string broker, catalog_.BrokerOf(request));
  std::vector<CatalogEntry> entries;
  entries.reserve(topics.size());
  for (const std::string& topic : topics) entries.push_back(DeletionOfTopic(broker, topic));
  RMQ_TRY(catalog_.Commit(ctx, change, std::move(entries), &request));
  return request.Ok();
}

Answer TopicAdmin::ListTopicConfigs(Context& ctx, Request& request) {
  RMQ_TRY(const std::string broker, catalog_.BrokerOf(request));
  std::optional<TablePart> part;
  if (self_.config.enable_split_metadata && request.command().ext_fields.Find("topicSeq")) {
    RMQ_TRY(const auto header, request.Decode<wire::GetAllTopicConfigRequestHeader>());
    part = {header.topic_seq, header.max_topic_num, header.data_version};
  }
  wire::TopicConfigAndMappingSerializeWrapper body;
  int32_t total = 0;
  const auto copy = [&](const auto& topics, const wire::DataVersion& version) {
    total = static_cast<int32_t>(topics.size());
    return CopyPart(ctx, topics, version, part, self_.config, body.topic_config_table);
  };
  RMQ_TRY(body.data_version,
          broker == self_.config.broker_name
              ? copy(topics_.all(), topics_.data_version())
              : copy(catalog_.TopicsOf(broker), {.counter = metadata_.catalog().last_position()}));
  wire::RemotingCommand response = OkWithLargeJson(ctx, request, std::move(body));
  wire::EncodeHeader(wire::GetAllTopicConfigResponseHeader{.total_topic_num = total},
                     response.ext_fields);
  return response;
}

Answer TopicAdmin::ReadTopicConfig(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetTopicConfigRequestHeader>());
  RMQ_TRY(const std::string broker, catalog_.BrokerOf(request));
  const std::optional<wire::TopicConfig> topic = catalog_.FindTopic(broker, header.topic);
  if (!topic.has_value()) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("No topic in this broker. topic: {}", header.topic));
  }
  wire::TopicConfigAndQueueMapping body;
  static_cast<wire::TopicConfig&>(body) = *topic;
  return request.OkWithJson(body);
}

Answer TopicAdmin::CountTopic(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetTopicStatsInfoRequestHeader>());
  const wire::TopicConfig* topic = topics_.FindReadable(header.topic);
  if (topic == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("topic[{}] not exist", header.topic));
  }
  const int32_t queues = std::max(topic->write_queue_nums, topic->read_queue_nums);
  wire::TopicStatsTable table;
  table.topic_put_tps = traffic_.StoredPerSecond(header.topic);
  for (int32_t queue_id = 0; queue_id < queues; ++queue_id) {
    const QueueOffset min = store_.MinOffset(header.topic, queue_id).value_or(QueueOffset{});
    RMQ_TRY(const QueueOffset max, store::CommittedEnd(ctx, store_, header.topic, queue_id));
    wire::TopicOffset& offsets =
        table.offset_table[{header.topic, self_.config.broker_name, queue_id}];
    offsets.min_offset = min.value;
    offsets.max_offset = max.value;
    if (max > min) {
      offsets.last_update_timestamp = StoreTimeAt(ctx, store_, header.topic, queue_id, max + -1);
    }
  }
  return request.OkWithJson(table);
}

Answer TopicAdmin::ListSystemTopics(Context& ctx, Request& request) {
  wire::TopicList list;
  RMQ_TRY(ForEachInSteps(ctx, topics_.all(), [&](const std::string& name, const auto& /*topic*/) {
    if (topics_.IsSystem(name)) list.topic_list.insert(name);
  }));
  return request.OkWithJson(list);
}

}  // namespace rmq::broker
