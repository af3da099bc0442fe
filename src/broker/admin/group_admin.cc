#include "broker/admin/group_admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "access/delegation.h"
#include "base/marks.h"
#include "base/text.h"
#include "broker/admin/store_times.h"
#include "broker/admin/table_part.h"
#include "broker/common/wait_until_readable.h"
#include "broker/config/attributes.h"
#include "broker/consume/light_backlogs.h"
#include "broker/consume/offset_values.h"
#include "broker/members/differences.h"
#include "broker/tables/backlog.h"
#include "broker/tables/undo.h"
#include "store/first_behind.h"
#include "wire/admin_headers.h"
#include "wire/client_bodies.h"
#include "wire/client_headers.h"
#include "wire/light_queues.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"
#include "wire/offset_bodies.h"
#include "wire/offset_headers.h"
#include "wire/record_checksum.h"
#include "wire/route_data.h"
#include "wire/stats_bodies.h"
#include "wire/subscription_group_config.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

constexpr int64_t kRowsOfAQueue = 4;  // for its statistics

wire::Connection Describe(const ClientChannel& channel) {
  return {.client_addr = channel.connection->peer().ToString(),
          .client_id = channel.client_id,
          .language = channel.language,
          .version = channel.version};
}

Result<void> CheckGroup(const wire::SubscriptionGroupConfig& group) {
  RMQ_TRY(wire::ValidateGroup(group.group_name));
  if (group.retry_queue_nums < 0 || group.retry_queue_nums > kMaxQueuesOfTopic) {
    RMQ_REACHED("broker: an impossible group is refused");
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("consumer group {}: retryQueueNums {}: must be 0 to {}",
                            group.group_name, group.retry_queue_nums, kMaxQueuesOfTopic));
  }
  return {};
}

}  // namespace

// All or none.
Answer GroupAdmin::PutGroups(Context& ctx, Request& request,
                             std::vector<wire::SubscriptionGroupConfig> groups) {
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  std::string remark;
  std::vector<CatalogEntry> entries;
  for (wire::SubscriptionGroupConfig& group : groups) {
    const Result<void> possible = CheckGroup(group);
    if (!possible.has_value()) {
      return request.Refuse(ResponseCode::kInvalidParameter, possible.error().message());
    }
    NoteIdleAttributes(self_.runtime.log(), kGroupAttributes, "group " + group.group_name,
                       group.attributes, remark);
    const wire::SubscriptionGroupConfig* before = metadata_.groups().Find(group.group_name);
    // CATALOG-6: Apache's tools send the change to each group, and the first has made it for all.
    std::erase_if(group.attributes, [&](const auto& attribute) {
      return catalog_.has_joined() && before != nullptr && attribute.first.starts_with('-') &&
             !before->attributes.contains(attribute.first.substr(1));
    });
    RMQ_TRY(group.attributes, ChangedAttributes(kGroupAttributes, before, group.attributes));
    entries.push_back(EntryOf(group));
  }
  RMQ_TRY(catalog_.Commit(ctx, change, std::move(entries), &request));
  return request.Refuse(ResponseCode::kSuccess, std::move(remark));
}

Answer GroupAdmin::UpdateGroup(Context& ctx, Request& request) {
  if (request.command().body.empty())
    return request.Ok();  // NewLife.RocketMQ puts it into its header.
  RMQ_TRY(auto group, request.DecodeJson<wire::SubscriptionGroupConfig>());
  return PutGroups(ctx, request, {std::move(group)});
}

Answer GroupAdmin::UpdateGroupList(Context& ctx, Request& request) {
  RMQ_TRY(auto list, request.DecodeJson<wire::SubscriptionGroupList>());
  return PutGroups(ctx, request, std::move(list.group_config_list));
}

Answer GroupAdmin::DeleteGroup(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::DeleteSubscriptionGroupRequestHeader>());
  return DeleteGroups(ctx, request, {header.group_name},
                      header.clean_offset || header.remove_offset);
}

Answer GroupAdmin::DeleteGroupList(Context& ctx, Request& request) {
  RMQ_TRY(const auto body, request.DecodeJson<wire::DeleteSubscriptionGroupListRequestBody>());
  const std::set<std::string> groups(body.group_name_list.begin(), body.group_name_list.end());
  if (groups.empty() || groups.contains("")) {
    return request.Refuse(ResponseCode::kInvalidParameter,
                          "groupNameList is empty, or has a blank name");
  }
  return DeleteGroups(ctx, request, groups, body.clean_offset);
}

// The offsets in lite topics go in any case, as at Apache's broker.
Answer GroupAdmin::DeleteGroups(Context& ctx, Request& request, const std::set<std::string>& groups,
                                bool removes_offsets) {
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  std::vector<CatalogEntry> entries;
  entries.reserve(groups.size());
  for (const std::string& group : groups) {
    const bool is_lite = metadata_.groups().FindLite(group).has_value();
    entries.push_back(DeletionOfGroup(group, removes_offsets || is_lite));
  }
  const CommitLogOffset before = metadata_.log().applied_offset();
  RMQ_TRY(catalog_.Commit(ctx, change, std::move(entries), &request));
  if (groups.size() != 1) return request.Ok();
  return WithUndoId(request.Ok(), UndoIdOf(metadata_, *groups.begin(), before));
}

// BROKER-ADMIN-19.
Answer GroupAdmin::UpdateForbidden(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::UpdateGroupForbiddenRequestHeader>());
  ReadPermission permission{
      .group = header.group, .readable = header.readable, .topic = header.topic};
  if (header.readable.has_value()) {
    RMQ_TRY(wire::ValidateGroup(header.group));
    RMQ_TRY(wire::ValidateTopic(header.topic));
    RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
    request.changed_values().Note(
        fmt::format("Group:{} readable Topic:{}", header.group, header.topic),
        fmt::to_string(metadata_.groups().MayRead(header.group, header.topic)),
        fmt::to_string(*header.readable));
    RMQ_TRY(change.Commit(ctx, {metadata_.groups().Encode({.permission = permission})}));
  }
  permission.readable = metadata_.groups().MayRead(header.group, header.topic);
  return request.OkWithJson(permission);
}

Answer GroupAdmin::ListGroups(Context& ctx, Request& request) {
  const SubscriptionGroups& table = metadata_.groups();
  std::optional<TablePart> part;
  if (self_.config.enable_split_metadata && request.command().ext_fields.Find("groupSeq")) {
    RMQ_TRY(const auto header, request.Decode<wire::GetAllSubscriptionGroupRequestHeader>());
    part = {header.group_seq, header.max_group_num, header.data_version};
  }
  const auto total = static_cast<int32_t>(table.all().size());
  wire::SubscriptionGroupWrapper groups;
  RMQ_TRY(groups.data_version, CopyPart(ctx, table.all(), table.data_version(), part, self_.config,
                                        groups.subscription_group_table));
  RMQ_TRY(ForEachInSteps(ctx, table.forbidden(), [&](const std::string& group, const auto& topics) {
    if (part.has_value() && !groups.subscription_group_table.contains(group)) return;
    groups.forbidden_table.emplace(group, topics);
  }));
  wire::RemotingCommand response = OkWithLargeJson(ctx, request, std::move(groups));
  wire::EncodeHeader(wire::GetAllSubscriptionGroupResponseHeader{.total_group_num = total},
                     response.ext_fields);
  return response;
}

Answer GroupAdmin::ReadGroup(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetSubscriptionGroupConfigRequestHeader>());
  if (const auto* group = metadata_.groups().Find(header.group)) return request.OkWithJson(*group);
  // Apache's proxy starts no consumer of an unknown group. It makes this topic at its own start.
  const bool may_be_apache_proxy =
      request.command().language == wire::LanguageCode::kJava &&
      metadata_.topics().Find("DefaultHeartBeatSyncerTopic") != nullptr;
  if (may_be_apache_proxy && self_.config.auto_create_subscription_group) {
    return request.OkWithJson(wire::SubscriptionGroupConfig{.group_name = header.group});
  }
  return request.Refuse(ResponseCode::kSubscriptionGroupNotExist,
                        fmt::format("No group in this broker. group: {}", header.group));
}

Answer GroupAdmin::ListConsumerConnections(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetConsumerConnectionListRequestHeader>());
  const ConsumerGroup* group = metadata_.clients().FindConsumers(header.consumer_group);
  if (group == nullptr) {
    return request.Refuse(ResponseCode::kConsumerNotOnline,
                          fmt::format("the consumer group[{}] not online", header.consumer_group));
  }
  wire::ConsumerConnection body;
  body.consume_from_where = group->consume_from_where;
  body.consume_type = group->consume_type;
  body.message_model = group->message_model;
  body.subscription_table.insert(group->subscriptions.begin(), group->subscriptions.end());
  for (const auto& [client_id, channel] : group->members) {
    body.connection_set.push_back(Describe(channel));
  }
  return request.OkWithJson(body);
}

Answer GroupAdmin::ListProducerConnections(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetProducerConnectionListRequestHeader>());
  const auto& producers = metadata_.clients().producers();
  const auto group = producers.find(header.producer_group);
  if (group == producers.end()) {
    return request.Refuse(ResponseCode::kSystemError,
                          fmt::format("the producer group[{}] not exist", header.producer_group));
  }
  wire::ProducerConnection body;
  for (const auto& [client_id, channel] : group->second) {
    body.connection_set.push_back(Describe(channel));
  }
  return request.OkWithJson(body);
}

Answer GroupAdmin::ListAllProducers(Context& ctx, Request& request) {
  wire::ProducerTableInfo body;
  const WallTime wall = self_.now();
  const Tick now = ctx.Now();
  const auto add = [&](const std::string& group, const Members& members) {
    ctx.Spend(std::ssize(members));
    for (const auto& [client_id, channel] : members) {
      const auto silent = std::chrono::duration_cast<milliseconds>(now - channel.last_heartbeat);
      body.data[group].push_back({.client_id = client_id,
                                  .language = channel.language,
                                  .last_update_timestamp = wall.ms - silent.count(),
                                  .remote_ip = channel.connection->peer().ToString(),
                                  .version = channel.version});
    }
  };
  RMQ_TRY(ForEachInSteps(ctx, metadata_.clients().producers(), add));
  return OkWithLargeJson(ctx, request, std::move(body));
}

namespace {

std::set<std::string> StillConsumed(Metadata& metadata, const std::string& group,
                                    std::set<std::string> topics) {
  std::erase_if(topics,
                [&](const auto& topic) { return !IsStillConsumed(metadata, group, topic); });
  return topics;
}

}  // namespace

// LITE-10: the sums over the group's lite topics stand for queue 0 of their parent.
Result<void> GroupAdmin::AddLiteConsumption(Context& ctx, const BoundGroup& group,
                                            wire::ConsumeStats& stats) {
  RMQ_TRY(const LightSum sum, SumLiteBacklog(ctx, store_, metadata_, group, /*top_count=*/0));
  stats.offset_table[{group.settings.parent, self_.config.broker_name, 0}] = {
      .broker_offset = sum.end_sum,
      .consumer_offset = sum.end_sum - sum.count,
      .pull_offset = sum.end_sum - sum.count + sum.pending_count};
  return {};
}

// Adds one topic's queues to the statistics of a group.
Result<void> GroupAdmin::AddConsumption(Context& ctx, const std::string& group,
                                        const std::string& topic, wire::ConsumeStats& stats) {
  const wire::TopicConfig* config = metadata_.topics().FindReadable(topic);
  if (config == nullptr) return {};
  stats.consume_tps += traffic_.ReadPerSecond(group, topic);
  if (auto settings = metadata_.groups().FindLite(group); settings && settings->parent == topic) {
    return AddLiteConsumption(ctx, {group, *std::move(settings)}, stats);
  }
  // mqadmin knows a misspelled group by its offsets of 0.
  const bool exists = metadata_.groups().FindAdmitted(group) != nullptr;
  for (const Backlog& listed : BacklogsIn(store_, metadata_, group, *config)) {
    // HA-9: a follower's queue may have messages that are not committed.
    store::QueueInfo queue{.topic = topic, .queue_id = listed.queue_id};
    RMQ_TRY(queue.max, store::CommittedEnd(ctx, store_, topic, queue.queue_id));
    queue.min =
        std::min(store_.MinOffset(topic, queue.queue_id).value_or(QueueOffset{}), queue.max);
    const Backlog backlog = BacklogIn(metadata_, group, queue);
    QueueOffset consumed;
    if (exists || backlog.consumed.has_value()) {
      consumed = std::max(backlog.consumed.value_or(backlog.first), queue.min);
    }
    // Its members may have been sent on since.
    const QueueOffset pulled = traffic_.Next(group, topic, queue.queue_id).value_or(consumed);
    // MEMBERS-17: owed messages count as pulled, also while a member catches up with them.
    const QueueOffset owed_until = backlog.pending_count > 0 ? backlog.next : consumed;
    wire::OffsetWrapper& offsets =
        stats.offset_table[{topic, self_.config.broker_name, queue.queue_id}];
    // CURSOR-8: a held retry has no offset yet, and still counts as lag.
    const Cursor* cursor = metadata_.cursors().Find(group, topic, queue.queue_id);
    const bool holds = cursor != nullptr && cursor->held() != nullptr;
    offsets.broker_offset = queue.max.value + (holds ? std::ssize(*cursor->held()) : 0);
    offsets.consumer_offset = consumed.value;
    offsets.pull_offset =
        (backlog.is_popped ? backlog.next : std::max({consumed, pulled, owed_until})).value;
    if (backlog.first > queue.min) {
      offsets.last_timestamp = StoreTimeAt(ctx, store_, topic, queue.queue_id, backlog.first + -1);
    }
    RMQ_TRY(ctx.Pace(kRowsOfAQueue));
  }
  return {};
}

Answer GroupAdmin::CountConsumption(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetConsumeStatsRequestHeader>());
  wire::ConsumeStats stats;
  std::set<std::string> topics;
  if (!header.topic_list.empty()) {
    for (std::string_view list = header.topic_list; !list.empty();) {
      topics.emplace(TakePart(list, ';'));
    }
  } else {
    topics = header.topic.empty() ? metadata_.cursors().TopicsOf(header.consumer_group)
                                  : std::set{header.topic};
    const auto settings = metadata_.groups().FindLite(header.consumer_group);
    if (settings.has_value() && header.topic.empty()) {
      std::erase_if(topics, wire::IsLiteQueue);
      topics.insert(settings->parent);
    }
    topics = StillConsumed(metadata_, header.consumer_group, std::move(topics));
  }
  for (const std::string& topic : topics) {
    RMQ_TRY(AddConsumption(ctx, header.consumer_group, topic, stats));
  }
  auto differences = DifferencesOf(metadata_, header.consumer_group);
  if (!header.topic.empty() || !header.topic_list.empty()) {
    std::erase_if(differences, [&](const auto& one) { return !topics.contains(one.topic); });
  }
  if (!differences.empty()) stats.differences = std::move(differences);
  return request.OkWithJson(stats);
}

Answer GroupAdmin::CountAllConsumption(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetConsumeStatsInBrokerHeader>());
  wire::ConsumeStatsList body{.broker_addr = self_.address()};
  const Cursors& table = metadata_.cursors();
  for (auto next = table.GroupAfter(""); next.has_value(); next = table.GroupAfter(*next)) {
    RMQ_TRY(ctx.Pace());
    const std::string& group = *next;
    const std::set<std::string> topics = table.OrdinaryTopicsOf(group);
    if (topics.empty()) continue;
    std::vector<wire::ConsumeStats> stats_of_topics;
    for (const std::string& topic : StillConsumed(metadata_, group, topics)) {
      const wire::TopicConfig* config = metadata_.topics().Find(topic);
      if (config == nullptr || (header.is_order && !config->order)) continue;
      wire::ConsumeStats stats;
      RMQ_TRY(AddConsumption(ctx, group, topic, stats));
      for (const auto& [queue, offsets] : stats.offset_table) {
        body.total_diff += offsets.broker_offset - offsets.consumer_offset;
        body.total_inflight_diff += offsets.pull_offset - offsets.consumer_offset;
      }
      stats_of_topics.push_back(std::move(stats));
    }
    body.consume_stats_list.push_back({{group, std::move(stats_of_topics)}});
  }
  return OkWithLargeJson(ctx, request, std::move(body));
}

// Exporters say nothing of a refusal in these words, and log any other for each topic and group.
Answer GroupAdmin::ViewTraffic(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ViewBrokerStatsDataRequestHeader>());
  const bool known =
      !header.stats_name.starts_with("BROKER_") || header.stats_key == self_.config.cluster_name;
  const std::optional<TrafficStats::Sums> sums =
      known ? traffic_.SumsOf(header.stats_name, header.stats_key) : std::nullopt;
  if (!sums.has_value()) {
    return request.Refuse(
        ResponseCode::kSystemError,
        fmt::format("The stats <{}> <{}> not exist", header.stats_name, header.stats_key));
  }
  const auto item = [](uint64_t sum, minutes time) {
    const double per_second = static_cast<double>(sum) / static_cast<double>(time / seconds(1));
    return wire::BrokerStatsItem{.sum = static_cast<int64_t>(sum), .tps = per_second};
  };
  return request.OkWithJson(wire::BrokerStatsData{.stats_day = item(sums->day, hours(24)),
                                                  .stats_hour = item(sums->hour, hours(1)),
                                                  .stats_minute = item(sums->minute, minutes(1))});
}

Answer GroupAdmin::ConsumeTimeSpan(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::QueryConsumeTimeSpanRequestHeader>());
  const wire::TopicConfig* topic = metadata_.topics().Find(header.topic);
  if (topic == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("topic[{}] not exist", header.topic));
  }
  const int32_t queues = topic->write_queue_nums;  // The topic may be deleted meanwhile.
  wire::QueryConsumeTimeSpanBody body;
  for (int32_t queue_id = 0; queue_id < queues; ++queue_id) {
    wire::QueueTimeSpan span;
    span.message_queue = {header.topic, self_.config.broker_name, queue_id};
    const auto earliest = store_.EarliestStoreTime(ctx, header.topic, queue_id);
    span.min_time_stamp = earliest.has_value() ? earliest->ms : -1;
    RMQ_TRY(const QueueOffset max, store::CommittedEnd(ctx, store_, header.topic, queue_id));
    if (max.value > 0) {
      span.max_time_stamp = StoreTimeAt(ctx, store_, header.topic, queue_id, max + -1);
    }
    const QueueOffset consumed =
        metadata_.cursors().OffsetOf(header.group, header.topic, queue_id).value_or(QueueOffset{});
    span.consume_time_stamp = consumed.value > 0
                                  ? StoreTimeAt(ctx, store_, header.topic, queue_id, consumed + -1)
                                  : span.min_time_stamp;
    if (consumed < max) {
      span.delay_time = self_.now().ms - StoreTimeAt(ctx, store_, header.topic, queue_id, consumed);
    }
    body.consume_time_span_set.push_back(span);
  }
  return request.OkWithJson(body);
}

Answer GroupAdmin::GroupsOfTopic(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::QueryTopicConsumeByWhoRequestHeader>());
  wire::GroupList body;
  body.group_list = metadata_.cursors().GroupsOf(header.topic);
  if (!header.topic.empty()) {  // BoundGroups would return those of all topics.
    for (const BoundGroup& group : BoundGroups(metadata_, header.topic)) {
      body.group_list.insert(group.name);
    }
  }
  body.group_list.merge(metadata_.clients().SubscribersOf(header.topic));
  return request.OkWithJson(body);
}

Answer GroupAdmin::TopicsOfGroup(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::QueryTopicsByConsumerRequestHeader>());
  wire::TopicList body;
  body.broker_addr = self_.address();
  body.topic_list = metadata_.cursors().TopicsOf(header.group);
  return request.OkWithJson(body);
}

Answer GroupAdmin::SubscriptionOfGroup(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::QuerySubscriptionByConsumerRequestHeader>());
  wire::QuerySubscriptionResponseBody body;
  body.group = header.group;
  body.topic = header.topic;
  if (const ConsumerGroup* group = metadata_.clients().FindConsumers(header.group)) {
    const auto found = group->subscriptions.find(header.topic);
    if (found != group->subscriptions.end()) body.subscription_data = found->second;
  }
  return request.OkWithJson(body);
}

Answer GroupAdmin::AllConsumerOffsets(Context& ctx, Request& request) {
  RMQ_TRY(OffsetsState offsets, metadata_.cursors().CopyOffsets(ctx));
  return OkWithLargeJson(ctx, request, std::move(offsets));
}

Answer GroupAdmin::CloneOffsets(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::CloneGroupOffsetRequestHeader>());
  RMQ_TRY(wire::ValidateGroup(header.dest_group));
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  const OffsetsChange copy =
      metadata_.cursors().Clone(header.src_group, header.dest_group, header.topic);
  NoteOffsetValues(request, metadata_.cursors(), *copy.replace);
  if (copy.replace->empty()) return request.Ok();
  // The clone also removes the offsets in queues in which the source has none.
  OffsetTable replacing = *copy.replace;
  for (auto& [key, queues] : replacing) {
    if (const Cursors::Queues* own = metadata_.cursors().Of(key)) queues.merge(own->Offsets());
  }
  const RecoveryEntry undo = UndoOf(metadata_, header.dest_group, replacing);
  RMQ_TRY(
      change.Commit(ctx, {metadata_.cursors().Encode(copy), metadata_.recoveries().Adding(undo)}));
  return WithUndoId(request.Ok(), undo.id);
}

namespace {

Result<QueueOffset> CheckResetTarget(const store::MessageStore& store, std::string_view topic,
                                     int32_t queue_id, QueueOffset offset) {
  const QueueOffset min = store.MinOffset(topic, queue_id).value_or(QueueOffset{});
  const QueueOffset max = store.MaxOffset(topic, queue_id).value_or(QueueOffset{});
  if (offset >= min && offset <= max) return offset;
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("Target offset {} not in consume queue range [{}-{}]", offset.value,
                          min.value, max.value));
}

Result<QueueOffset> OffsetToResetTo(Context& ctx, store::MessageStore& store,
                                    const wire::ResetOffsetRequestHeader& header,
                                    int32_t queue_id) {
  if (header.queue_id >= 0 && header.offset.value_or(-1) != -1) {
    return CheckResetTarget(store, header.topic, queue_id, QueueOffset{*header.offset});
  }
  if (header.timestamp < 0) return store.MaxOffset(header.topic, queue_id).value_or(QueueOffset{});
  return store.OffsetByTime(ctx, header.topic, queue_id, WallTime{header.timestamp},
                            store::TimeBoundary::kLower);
}

}  // namespace

// BROKER-ADMIN-15.
Answer GroupAdmin::ResetOffsets(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ResetOffsetRequestHeader>());
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  const wire::TopicConfig* topic = metadata_.topics().FindReadable(header.topic);
  if (topic == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("Topic {} does not exist", header.topic));
  }
  if (metadata_.groups().FindAdmitted(header.group) == nullptr) {
    return request.Refuse(ResponseCode::kSubscriptionGroupNotExist,
                          fmt::format("Group {} does not exist", header.group));
  }
  const int32_t queues = topic->read_queue_nums;
  if (header.queue_id >= queues) {
    return request.Refuse(ResponseCode::kSystemError,
                          fmt::format("queueId[{}] is illegal, topic[{}] has {} queues",
                                      header.queue_id, header.topic, queues));
  }
  wire::ResetOffsetBody body;
  if (!request.command().body.empty()) {
    RMQ_TRY(body, request.DecodeJson<wire::ResetOffsetBody>());
  }
  for (const auto& [queue, offset] : body.offset_table) {
    if (queue.topic != header.topic || queue.broker_name != self_.config.broker_name ||
        queue.queue_id < 0 || queue.queue_id >= queues) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("{} is no read queue of topic {} at this broker", ToString(queue),
                              header.topic));
    }
    RMQ_TRY(CheckResetTarget(store_, queue.topic, queue.queue_id, QueueOffset{offset}));
  }
  for (int32_t queue_id = 0; queue_id < queues; ++queue_id) {
    if (header.queue_id >= 0 && header.queue_id != queue_id) continue;
    RMQ_TRY(const QueueOffset offset, OffsetToResetTo(ctx, store_, header, queue_id));
    body.offset_table[{header.topic, self_.config.broker_name, queue_id}] = offset.value;
  }
  OffsetTable reset;
  for (const auto& [queue, offset] : body.offset_table) {
    reset[OffsetKey(header.topic, header.group)][queue.queue_id] = offset;
  }
  NoteOffsetValues(request, metadata_.cursors(), reset);
  // The first resend to a consumer group that pops gives it an offset in its retry topic.
  const bool is_undoable = wire::NormalTopic(header.topic, header.group) == header.topic ||
                           metadata_.cursors().Of(header.group, header.topic) != nullptr;
  const RecoveryEntry undo = is_undoable ? UndoOf(metadata_, header.group, reset) : RecoveryEntry();
  std::vector<TableChange> record = {metadata_.cursors().Encode({.reset = std::move(reset)})};
  if (is_undoable) record.push_back(metadata_.recoveries().Adding(undo));
  RMQ_TRY(change.Commit(ctx, std::move(record)));
  return WithUndoId(request.OkWithJson(body), undo.id);
}

namespace {

// Passes `question` on to the member that `request` names.
Answer PassOn(Context& ctx, const ClientTable& clients, const Request& request,
              wire::RemotingCommand question) {
  // Both headers name the group and the client alike.
  const auto group_name = request.command().ext_fields.Find("consumerGroup").value_or("");
  const auto client_id = request.command().ext_fields.Find("clientId").value_or("");
  const ConsumerGroup* group = clients.FindConsumers(group_name);
  const ClientChannel* member = group == nullptr ? nullptr : group->FindMember(client_id);
  if (member == nullptr) {
    return request.Refuse(ResponseCode::kSystemError,
                          fmt::format("The Consumer <{}> <{}> not online", group_name, client_id));
  }
  const std::shared_ptr<remoting::Connection> channel = member->connection;
  question.header_type = wire::HeaderType::kJson;  // Clients in C++ and JavaScript read no other.
  // The member could use the signatures for requests of its own.
  for (const std::string_view key :
       {access::kUserField, access::kSignatureField, access::kProxiedField}) {
    question.ext_fields.Remove(key);
  }
  auto answer = channel->Call(ctx, std::move(question));
  if (!answer.has_value()) {
    RMQ_REACHED("broker: a member does not answer an operator");
    return request.Refuse(
        ResponseCode::kConsumeMsgTimeout,
        fmt::format("consumer <{}> <{}>: {}", group_name, client_id, answer.error().ToString()));
  }
  wire::RemotingCommand response = request.Refuse(answer->response_code(), answer->remark);
  response.body = answer->body;
  return response;
}

}  // namespace

Answer GroupAdmin::AskClient(Context& ctx, Request& request) {
  return PassOn(ctx, metadata_.clients(), request, request.command());
}

Answer GroupAdmin::HandMessageToClient(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ConsumeMessageDirectlyResultRequestHeader>());
  RMQ_TRY(const auto id, wire::OffsetMessageId::Parse(header.msg_id));
  wire::RemotingCommand question = request.command();
  RMQ_TRY(const Bytes record, AwaitMessageAt(ctx, store_, id.physical_offset));
  question.body = wire::WithoutRecordChecksum(record);
  question.ext_fields.Set("brokerName", self_.config.broker_name);
  return PassOn(ctx, metadata_.clients(), request, std::move(question));
}

}  // namespace rmq::broker
