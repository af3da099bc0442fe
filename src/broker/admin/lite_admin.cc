#include "broker/admin/lite_admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/admin/store_times.h"
#include "broker/consume/light_backlogs.h"
#include "wire/light_queues.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

constexpr int32_t kDefaultShownLiteTopics = 1000;
constexpr int32_t kMostShownLiteTopics = 10'000;
// Each takes a read for its time.
constexpr int32_t kMostRankedLiteTopics = 1000;

int32_t CountAsInt(size_t count) {
  return static_cast<int32_t>(std::min<size_t>(count, INT32_MAX));
}

int32_t TtlOf(const wire::TopicConfig& parent) {
  const minutes expiration = wire::LiteExpirationOf(parent.attributes);
  return expiration.count() == 0 ? -1 : static_cast<int32_t>(expiration.count());
}

}  // namespace

std::optional<wire::RemotingCommand> LiteAdmin::RefusalOfParent(const Request& request,
                                                                const std::string& parent) const {
  if (metadata_.topics().FindLiteParent(parent) != nullptr) return std::nullopt;
  if (metadata_.topics().Find(parent) == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist, fmt::format("topic[{}] not exist", parent));
  }
  return request.Refuse(
      ResponseCode::kInvalidParameter,
      fmt::format("topic[{}] has no lite topics: it lacks message.type=LITE", parent));
}

std::optional<wire::RemotingCommand> LiteAdmin::RefusalOfGroup(const Request& request,
                                                               const std::string& group) const {
  if (metadata_.groups().FindLite(group).has_value()) return std::nullopt;
  if (metadata_.groups().Find(group) == nullptr) {
    return request.Refuse(ResponseCode::kSubscriptionGroupNotExist,
                          fmt::format("subscription group [{}] does not exist", group));
  }
  return request.Refuse(ResponseCode::kInvalidParameter,
                        fmt::format("group[{}] lacks the attribute lite.bind.topic", group));
}

Answer LiteAdmin::DescribeBroker(Request& request) {
  const store::StoreStats stats = store_.Stats();
  wire::BrokerLiteInfo info{.cq_table_size = CountAsInt(stats.queue_count),
                            .current_lmq_num = CountAsInt(stats.light_queue_count),
                            .event_map_size = CountAsInt(readers_.reader_count()),
                            .lite_subscription_count = CountAsInt(
                                static_cast<size_t>(metadata_.lite_subscriptions().count())),
                            .max_lmq_num = self_.config.max_lmq_count,
                            .offset_table_size = CountAsInt(metadata_.cursors().all().size()),
                            .store_type = "default"};
  const Cursors::PoppedTopics& leases = metadata_.cursors().popped();
  for (auto at = leases.lower_bound(wire::kLiteQueuePrefix);
       at != leases.end() && wire::IsLiteQueue(at->first); ++at) {
    ++info.order_info_count;
  }
  for (const auto& [name, topic] : metadata_.topics().all()) {
    if (wire::IsLiteParent(topic.attributes)) info.topic_meta[name] = TtlOf(topic);
  }
  for (const auto& [name, settings] : BoundGroups(metadata_, "")) {
    info.group_meta[settings.parent].insert(name);
  }
  return request.OkWithJson(info);
}

Answer LiteAdmin::DescribeParent(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetParentTopicInfoRequestHeader>());
  if (auto refusal = RefusalOfParent(request, header.topic)) return refusal;
  wire::ParentTopicInfo info{.lmq_num = CountAsInt(store_.Stats().light_queue_count),
                             .topic = header.topic,
                             .ttl = TtlOf(*metadata_.topics().Find(header.topic))};
  for (const BoundGroup& group : BoundGroups(metadata_, header.topic))
    info.groups.insert(group.name);
  RMQ_TRY(ForEachLiteQueue(&ctx, store_, header.topic,
                           [&](const store::QueueInfo& /*queue*/) { ++info.lite_topic_count; }));
  return request.OkWithJson(info);
}

Answer LiteAdmin::DescribeLiteTopic(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetLiteTopicInfoRequestHeader>());
  if (auto refusal = RefusalOfParent(request, header.parent_topic)) return refusal;
  const std::string queue = wire::LiteQueueName(header.parent_topic, header.lite_topic);
  const QueueOffset min = store_.MinOffset(queue, 0).value_or(QueueOffset{});
  const QueueOffset max = store_.MaxOffset(queue, 0).value_or(QueueOffset{});
  wire::LiteTopicInfo info{.lite_topic = header.lite_topic,
                           .parent_topic = header.parent_topic,
                           .sharding_to_broker = max.value > 0,
                           .topic_offset = {.max_offset = max.value, .min_offset = min.value}};
  for (const BoundGroup& group : BoundGroups(metadata_, header.parent_topic)) {
    for (const std::string& client_id :
         metadata_.lite_subscriptions().ClientsOf(group.name, header.lite_topic)) {
      info.subscriber.push_back({client_id, group.name});
    }
  }
  info.topic_offset.last_update_timestamp = StoreTimeAt(ctx, store_, queue, 0, max + -1);
  return request.OkWithJson(info);
}

Answer LiteAdmin::DescribeClient(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetLiteClientInfoRequestHeader>());
  if (auto refusal = RefusalOfParent(request, header.parent_topic)) return refusal;
  if (auto refusal = RefusalOfGroup(request, header.group)) return refusal;
  const auto bound = CheckLiteGroup(metadata_, header.group, header.parent_topic);
  if (!bound.has_value())
    return request.Refuse(ResponseCode::kInvalidParameter, bound.error().message());
  wire::LiteClientInfo info{
      .client_id = header.client_id, .group = header.group, .parent_topic = header.parent_topic};
  const LiteReaders::Visit* visit = readers_.FindVisit(header.group, header.client_id);
  if (visit != nullptr) {
    info.last_access_time = visit->accessed.ms;
    info.last_consume_time = visit->consumed.ms;
  }
  const auto& topics = metadata_.lite_subscriptions().TopicsOf(header.group, header.client_id);
  if (visit == nullptr && topics.empty()) return request.OkWithJson(info);
  info.lite_topic_count = CountAsInt(topics.size());
  const int32_t most =
      std::clamp(header.max_count.value_or(kDefaultShownLiteTopics), 0, kMostShownLiteTopics);
  std::set<std::string>& shown = info.lite_topic_set.emplace();
  for (const std::string& lite_topic : topics | std::views::take(most)) {
    shown.insert(wire::LiteQueueName(header.parent_topic, lite_topic));
  }
  return request.OkWithJson(info);
}

Answer LiteAdmin::DescribeGroup(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetLiteGroupInfoRequestHeader>());
  if (auto refusal = RefusalOfGroup(request, header.group)) return refusal;
  const BoundGroup group{header.group, metadata_.groups().FindLite(header.group).value()};
  const std::string& parent = group.settings.parent;
  wire::LiteGroupInfo info{
      .group = header.group, .lite_topic = header.lite_topic, .parent_topic = parent};
  const auto time_at = [&](std::string_view lite_topic, int64_t offset) {
    const int64_t time =
        StoreTimeAt(ctx, store_, wire::LiteQueueName(parent, lite_topic), 0, QueueOffset{offset});
    return time > 0 ? time : -1;
  };
  if (!header.lite_topic.empty()) {
    for (const store::QueueInfo& queue :
         store_.Queues(wire::LiteQueueName(parent, header.lite_topic))) {
      const Backlog backlog = BacklogIn(metadata_, group.name, queue);
      info.total_lag_count = backlog.count();
      info.earliest_unconsumed_timestamp = time_at(header.lite_topic, backlog.first.value);
      info.lite_topic_offset_wrapper = {.broker_offset = queue.max.value,
                                        .consumer_offset = queue.max.value - backlog.count(),
                                        .last_timestamp = std::max<int64_t>(
                                            time_at(header.lite_topic, backlog.first.value - 1), 0),
                                        .pull_offset = backlog.next.value};
    }
    return request.OkWithJson(info);
  }
  // The oldest are sought among the deepest.
  RMQ_TRY(LightSum lag, SumLiteBacklog(ctx, store_, metadata_, group, kMostRankedLiteTopics));
  for (wire::LiteLagInfo& one : lag.deepest) {
    one.earliest_unconsumed_timestamp = time_at(one.lite_topic, one.consumer_offset);
  }
  const auto shown = std::min<ptrdiff_t>(std::max(header.top_k, 0), std::ssize(lag.deepest));
  info.total_lag_count = lag.count;
  info.lag_count_top_k.assign(lag.deepest.begin(), lag.deepest.begin() + shown);
  std::erase_if(lag.deepest, [](const auto& one) { return one.earliest_unconsumed_timestamp < 0; });
  std::ranges::stable_sort(lag.deepest, {}, &wire::LiteLagInfo::earliest_unconsumed_timestamp);
  if (!lag.deepest.empty()) {
    info.earliest_unconsumed_timestamp = lag.deepest.front().earliest_unconsumed_timestamp;
  }
  lag.deepest.resize(std::min(lag.deepest.size(), static_cast<size_t>(shown)));
  info.lag_timestamp_top_k = std::move(lag.deepest);
  return request.OkWithJson(info);
}

Answer LiteAdmin::TriggerDispatch(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::TriggerLiteDispatchRequestHeader>());
  if (auto refusal = RefusalOfGroup(request, header.group)) return refusal;
  readers_.Rescan(header.group);
  return request.Ok();
}

}  // namespace rmq::broker
