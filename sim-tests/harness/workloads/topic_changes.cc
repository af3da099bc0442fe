#include "harness/workloads/topic_changes.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/admin.h"

namespace rmq::simtest {
namespace {

constexpr const char* kSimulatedCluster = "sim";
constexpr int kClusterTopicQueues = 3;

std::string ClusterTopic(int number) {
  return fmt::format("everywhere-{}", number);
}

ChangeLedger::Item ClusterTopicItem(int broker, int number) {
  return {.broker = Cluster::BrokerName(broker), .name = "topic " + ClusterTopic(number)};
}

std::string RewoundGroup(int number) {
  return fmt::format("rewound-{}", number);
}

ChangeLedger::Item RewoundItem(int broker, int number) {
  return {.broker = Cluster::BrokerName(broker),
          .name = "the offset of group " + RewoundGroup(number),
          .is_offset = true};
}

MessageQueue TracedQueue(int broker) {
  return {.topic = TopicChanges::kTopic, .broker_name = Cluster::BrokerName(broker), .queue_id = 0};
}

template <typename Table>
ChangeLedger::Value ShownIn(const Table& table, const typename Table::key_type& key) {
  const auto found = table.find(key);
  return found == table.end() ? ChangeLedger::Value() : found->second;
}

Result<WallTime> StoreTimeAt(Context& ctx, client::ClientInstance& client, const BrokerAt& master,
                             const MessageQueue& queue, QueueOffset offset) {
  RMQ_TRY(const auto slice, client::ReadQueueSlice(ctx, client, master.address, queue, offset, 1));
  if (slice.messages.empty() || slice.messages[0]->queue_offset != offset) {
    return Fail(ErrorCode::kNotFound, fmt::format("{} has no {}", ToString(queue), offset.value));
  }
  return slice.messages[0]->store_time;
}

}  // namespace

TopicChanges::TopicChanges(Cluster& cluster)
    : cluster_(cluster),
      oracle_(cluster.oracle()),
      ledger_(oracle_),
      resets_(cluster.broker_count()) {}

Result<int> TopicChanges::MakeAndDeleteTopic(Context& ctx, client::ClientInstance& client) {
  const int number = topic_count_++;
  wire::TopicConfig config;
  config.topic_name = ClusterTopic(number);
  config.read_queue_nums = config.write_queue_nums = kClusterTopicQueues;
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    ledger_.ChangeBegan(ClusterTopicItem(broker, number), kClusterTopicQueues);
  }
  const Tick began = cluster_.sim().Now();
  RMQ_TRY(client::CreateTopicInCluster(ctx, client, kSimulatedCluster, config));
  const Interval creation{began, cluster_.sim().Now()};
  int holders = 0;
  bool may_be_undone = false;
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    RMQ_TRY(const auto topics, Look(ctx, client, broker));
    const BrokerAt master = cluster_.broker_at(broker);
    may_be_undone |= oracle_.MayBeUndone(master.name, creation) ||
                     oracle_.IsChangeDamaged(master.name, config.topic_name, began);
    if (!topics.contains(config.topic_name)) continue;
    ++holders;
    const Tick deletion_began = cluster_.sim().Now();
    ledger_.ChangeBegan(ClusterTopicItem(broker, number), std::nullopt);
    RMQ_TRY(client::DeleteTopicInBroker(ctx, client, master.address, config.topic_name));
    ledger_.ChangeAcked(ClusterTopicItem(broker, number), {deletion_began, cluster_.sim().Now()});
  }
  if (holders == 0 && !may_be_undone) {
    oracle_.Report("I14", fmt::format("no master has topic {} after it was made in the cluster",
                                      config.topic_name));
  }
  return holders;
}

Result<void> TopicChanges::SendAndReset(Context& ctx, client::ClientInstance& client,
                                        client::Producer& producer, int broker,
                                        int64_t messages_back) {
  // After a failure they are made again: a failover may have lost them.
  if (!std::exchange(resets_[broker].is_set_up, false)) {
    const BrokerAt master = cluster_.broker_at(broker);
    RMQ_TRY(SetTopicVersion(ctx, client, master, kTopic, 1));
    RMQ_TRY(SetTopicVersion(ctx, client, master, kTraceTopic, 1));
    RMQ_TRY(SetGroupVersion(ctx, client, master, RewoundGroup(resets_[broker].group_number), 1));
    RMQ_TRY(client::FetchTopicRoute(ctx, client, kTopic));
  }
  const std::string key = fmt::format("traced#{}", send_count_++);
  RMQ_TRY(last_sent_, producer.Send(ctx, {.topic = kTopic, .body = Bytes::Copy(key), .keys = {key}},
                                    {.queue = TracedQueue(broker)}));
  last_key_ = key;
  const QueueOffset like{std::max<int64_t>(last_sent_.queue_offset.value - messages_back, 0)};
  RMQ_TRY(Reset(ctx, client, broker, like));
  resets_[broker].is_set_up = true;
  return {};
}

// To the time of the message at `like`.
Result<void> TopicChanges::Reset(Context& ctx, client::ClientInstance& client, int broker,
                                 QueueOffset like) {
  Resets& resets = resets_[broker];
  const BrokerAt master = cluster_.broker_at(broker);
  const MessageQueue queue = TracedQueue(broker);
  const int cuts_before = oracle_.cuts();
  RMQ_TRY(const WallTime time, StoreTimeAt(ctx, client, master, queue, like));
  const int number = resets.group_number++;
  resets.answered.erase(number);
  const Tick began = cluster_.sim().Now();
  RMQ_TRY(auto offsets, client::ResetOffsetsByTime(ctx, client, master.address,
                                                   RewoundGroup(number), kTopic, time));
  const QueueOffset offset = offsets[queue];
  resets.group_number = number;
  resets.answered.insert(number);
  ledger_.ChangeBegan(RewoundItem(broker, number), offset.value);
  ledger_.ChangeAcked(RewoundItem(broker, number), {began, cluster_.sim().Now()});
  RMQ_TRY(Look(ctx, client, broker));

  // Retention may have taken either message, and then it can't be read.
  const auto here = StoreTimeAt(ctx, client, master, queue, offset);
  const auto before = StoreTimeAt(ctx, client, master, queue, offset + -1);
  const bool is_wrong =
      (here.has_value() && *here < time) || (before.has_value() && *before >= time);
  if (is_wrong && cluster_.sim().clocks_are_good() && !oracle_.IsLogDamaged(master.name) &&
      !oracle_.WasCutSince(master.name, cuts_before)) {
    oracle_.Report("I3", fmt::format("a reset to the time of offset {} in {} leads to offset {}",
                                     like.value, ToString(queue), offset.value));
  }
  return {};
}

Result<std::set<client::TraceType>> TopicChanges::GatherLastTraces(Context& ctx,
                                                                   client::ClientInstance& client) {
  if (last_key_.empty()) return Fail(ErrorCode::kNotFound, "no message was sent");
  RMQ_TRY(const auto traces, client::GatherTraces(ctx, client, kTraceTopic, last_sent_.msg_id));
  std::set<client::TraceType> types;
  for (const client::TraceRecord& record : traces.value) {
    types.insert(record.type);
    if (IsOfLastMessage(record)) continue;
    oracle_.Report(
        "I2", fmt::format("a trace {} of '{}' tells what has not happened",
                          JsonNames(record.type).at(static_cast<size_t>(record.type)), last_key_));
  }
  return types;
}

bool TopicChanges::IsOfLastMessage(const client::TraceRecord& record) const {
  using enum client::TraceType;
  if (record.type == kPub) {
    return record.topic == kTopic && record.keys == last_key_ &&
           record.offset_msg_id == last_sent_.offset_msg_id;
  }
  return (record.type == kSubBefore || record.type == kSubAfter) && record.group == kReaders &&
         handled_.contains(record.msg_id);
}

Result<std::map<std::string, int>> TopicChanges::Look(Context& ctx, client::ClientInstance& client,
                                                      int broker) {
  const Tick began = cluster_.sim().Now();
  RMQ_TRY(const Tenure tenure, ConfirmMaster(ctx, client, cluster_, broker));
  RMQ_TRY(auto topics, FetchTopicVersions(ctx, client, cluster_.node_at(tenure.node)));
  RMQ_TRY(const auto offsets, FetchCommitted(ctx, client, cluster_.node_at(tenure.node)));
  RMQ_TRY(ConfirmTenure(ctx, client, cluster_, tenure));
  const Interval request{began, cluster_.sim().Now()};
  for (int number = 0; number < topic_count_; ++number) {
    ledger_.Seen(ClusterTopicItem(broker, number), ShownIn(topics, ClusterTopic(number)), request);
  }
  for (const int number : resets_[broker].answered) {
    ledger_.Seen(RewoundItem(broker, number),
                 ShownIn(offsets, {RewoundGroup(number), TracedQueue(broker)}), request);
  }
  return topics;
}

// ORACLE-48.
Result<void> TopicChanges::CheckRoutes(Context& ctx, client::ClientInstance& client) {
  std::map<std::string, int> held;
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    RMQ_TRY(auto topics, Look(ctx, client, broker));
    held.merge(topics);
  }
  RMQ_TRY(const auto routed, client::FetchTopicList(ctx, client));
  for (int number = 0; number < topic_count_; ++number) {
    const std::string topic = ClusterTopic(number);
    if (routed.contains(topic) == held.contains(topic)) continue;
    return Fail(ErrorCode::kUnavailable,
                fmt::format("topic {} has {}", topic,
                            held.contains(topic) ? "a master and no route" : "only a route"));
  }
  return {};
}

}  // namespace rmq::simtest
