#include <algorithm>
#include <cmath>

#include "apps/mqadmin/lookups.h"
#include "apps/mqadmin/member_differences.h"
#include "wire/mq_version.h"
#include "wire/name_rules.h"

namespace rmq::mqadmin {
namespace {

int64_t LagOf(const wire::OffsetWrapper& offsets) {
  return offsets.broker_offset - offsets.consumer_offset;
}

// Brokers before 5.0 don't say how far a group has pulled.
int64_t InflightOf(const wire::OffsetWrapper& offsets) {
  return std::max<int64_t>(offsets.pull_offset - offsets.consumer_offset, 0);
}

Json ProgressJson(const std::string& group, const MessageQueue& queue,
                  const wire::OffsetWrapper& offsets, const std::optional<std::string>& member) {
  return JsonObject({{"group", group},
                     {"topic", queue.topic},
                     {"brokerName", queue.broker_name},
                     {"queueId", queue.queue_id},
                     {"brokerOffset", offsets.broker_offset},
                     {"consumerOffset", offsets.consumer_offset},
                     {"diff", LagOf(offsets)},
                     {"inflight", InflightOf(offsets)},
                     {"lastTimestamp", offsets.last_timestamp},
                     {"clientId", member}});
}

// Calls `visit(group, stats)` for each topic that a group has offsets in.
template <typename Visit>
void ForEachProgress(const wire::ConsumeStatsList& list, Visit visit) {
  for (const auto& groups : list.consume_stats_list) {
    for (const auto& [group, topics] : groups) {
      for (const wire::ConsumeStats& stats : topics) {
        if (!stats.offset_table.empty()) visit(group, stats);
      }
    }
  }
}

struct GroupProgress {
  std::map<MessageQueue, wire::OffsetWrapper> offset_table;
  double consume_tps = 0;
  DifferencesByBroker differences;
};

Result<GroupProgress> FetchProgress(Context& ctx, Session& s, const Brokers& brokers) {
  const std::string group = s.args.Text("g");
  GroupProgress all;
  for (auto& [broker, stats] : s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return client::FetchConsumeStats(own, s.client(), asked.address, group, s.args.Text("t"));
       })) {
    all.offset_table.merge(stats.offset_table);
    all.consume_tps += stats.consume_tps;
    if (stats.differences.has_value()) all.differences[broker.name] = *std::move(stats.differences);
  }
  // For any name a broker shows the queues of a topic as unread.
  if (std::ranges::all_of(all.offset_table,
                          [](const auto& row) { return row.second.consumer_offset == 0; })) {
    RMQ_TRY(FindGroup(ctx, s, brokers, group, IfDenied::kSkipBroker));
  }
  if (!all.offset_table.empty() || s.out.failed()) return all;
  return Fail(
      ErrorCode::kNotFound,
      fmt::format("consumer group {} has no offsets: it has not consumed yet, or it broadcasts",
                  group));
}

Result<void> ProgressOfOne(Context& ctx, Session& s, const Brokers& brokers) {
  const std::string group = s.args.Text("g");
  RMQ_TRY(const GroupProgress stats, FetchProgress(ctx, s, brokers));
  const bool with_members = s.args.Bool("s");
  std::map<MessageQueue, std::optional<std::string>> member_of;
  if (with_members) {
    const Members members = FetchMembers(ctx, s, brokers, group);
    for (const auto& [id, info] :
         FetchRunningInfos(ctx, s, members, group, /*with_stacks=*/false)) {
      for (const auto& [queue, state] : info.mq_table) member_of[queue] = id;
    }
  }
  s.out.Print("{:<64}  {:<32}  {:<4}  {:<20}  {:<20}  ", "#Topic", "#Broker Name", "#QID",
              "#Broker Offset", "#Consumer Offset");
  if (with_members) s.out.Print("{:<20} ", "#Client IP");
  s.out.Print("{:<20} {:<20}{}\n", "#Diff", "#Inflight", "#LastTime");
  int64_t lag = 0;
  int64_t inflight = 0;
  for (const auto& [queue, offsets] : stats.offset_table) {
    lag += LagOf(offsets);
    inflight += InflightOf(offsets);
    s.out.Print("{:<64}  {:<32}  {:<4}  {:<20}  {:<20}  ", queue.topic, queue.broker_name,
                queue.queue_id, offsets.broker_offset, offsets.consumer_offset);
    const std::string member = member_of[queue].value_or("N/A");
    if (with_members) s.out.Print("{:<20} ", member.substr(0, member.find('@')));
    s.out.Print(
        "{:<20} {:<20} {}\n", LagOf(offsets), InflightOf(offsets),
        offsets.last_timestamp <= 0 ? "N/A" : SecondText(s.clock(), offsets.last_timestamp));
    Json row = ProgressJson(group, queue, offsets, member_of[queue]);
    if (const auto* found = FindDifference(stats.differences, queue.broker_name, queue.topic)) {
      AddCell(row, {"difference", *found});
    }
    s.out.Row(row);
  }
  s.out.Print("\nConsume TPS: {:.2f}\nConsume Diff Total: {}\nConsume Inflight Total: {}\n",
              stats.consume_tps, lag, inflight);
  PrintDifferences(s.out, stats.differences);
  return {};
}

struct GroupTotals {
  double tps = 0;
  int64_t lag = 0;
  Members members;
};

void ShowGroupTotals(Session& s, const std::string& group, const GroupTotals& totals) {
  const wire::ConsumerConnection& online = totals.members.group;
  std::string version = "OFFLINE";
  std::string type;
  std::string model;
  if (!online.connection_set.empty()) {
    version = wire::MqVersionName(
        std::ranges::min(online.connection_set, {}, &wire::Connection::version).version);
    const bool pulls = online.consume_type == wire::ConsumeType::kActively;
    type = pulls ? "PULL" : online.consume_type == wire::ConsumeType::kPop ? "POP" : "PUSH";
    if (!pulls) model = EnumName(online.message_model);
  }
  s.out.Print("{:<64}  {:<6}  {:<24} {:<5}  {:<14}  {:<7.0f}  {}\n", group,
              online.connection_set.size(), version, type, model, std::floor(totals.tps),
              totals.lag);
  s.out.Row({{"group", group},
             {"memberCount", online.connection_set.size()},
             {"version", version},
             {"type", type},
             {"model", model},
             {"tps", totals.tps},
             {"diff", totals.lag}});
}

// The groups are those with a retry topic, which are all that Apache's lists, and those with
// offsets.
Result<void> ProgressOfAll(Context& ctx, Session& s, const Brokers& brokers) {
  const std::string only_topic = s.args.Text("t");
  std::map<std::string, GroupTotals> totals;
  if (only_topic.empty() && !s.args.Has("c")) {
    RMQ_TRY(const auto topics, client::FetchTopicList(ctx, s.client()));
    for (const std::string& topic : topics) {
      if (wire::IsRetryTopic(topic)) totals[topic.substr(wire::kRetryTopicPrefix.size())];
    }
  }
  for (const auto& [broker, list] :
       s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return client::FetchBrokerConsumeStats(own, s.client(), asked.address);
       })) {
    ForEachProgress(list, [&](const std::string& group, const wire::ConsumeStats& stats) {
      if (wire::IsSystemGroup(group)) return;
      if (!only_topic.empty() && stats.offset_table.begin()->first.topic != only_topic) return;
      totals[group].tps += stats.consume_tps;
      for (const auto& [queue, offsets] : stats.offset_table) totals[group].lag += LagOf(offsets);
    });
  }
  std::vector<std::string> groups;
  for (const auto& [group, unused] : totals) groups.push_back(group);
  for (const auto& [broker, answers] :
       s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return AskAll(own, groups, [&](Context& each, const std::string& group) {
           return OrEmpty(client::FetchConsumerConnections(each, s.client(), asked.address, group));
         });
       })) {
    for (size_t i = 0; i < groups.size(); ++i) totals[groups[i]].members.Add(broker, answers[i]);
  }
  s.out.Print("{:<64}  {:<6}  {:<24} {:<5}  {:<14}  {:<7}  {}\n", "#Group", "#Count", "#Version",
              "#Type", "#Model", "#TPS", "#Diff Total");
  for (const auto& [group, sums] : totals) ShowGroupTotals(s, group, sums);
  return {};
}

Result<void> ConsumerProgress(Context& ctx, Session& s) {
  RMQ_TRY(const Brokers brokers, s.args.Has("t")
                                     ? s.OfTopic(ctx, s.args.Text("t"), s.args.Text("c"))
                                     : s.OfCluster(ctx, s.args.Text("c"), Roles::kOneOfEachName));
  return s.args.Has("g") ? ProgressOfOne(ctx, s, brokers) : ProgressOfAll(ctx, s, brokers);
}

Result<void> BrokerConsumeStats(Context& ctx, Session& s) {
  if (s.args.Count("t") > 0) s.options().call_timeout = milliseconds(s.args.Count("t"));
  RMQ_TRY(const auto list,
          client::FetchBrokerConsumeStats(ctx, s.client(), s.args.Text("b"), s.args.Bool("o")));
  const auto line = [&](const auto&... cells) {
    s.out.Print("{:<64}  {:<64}  {:<32}  {:<4}  {:<20}  {:<20}  {:<20}  {}\n", cells...);
  };
  line("#Topic", "#Group", "#Broker Name", "#QID", "#Broker Offset", "#Consumer Offset", "#Diff",
       "#LastTime");
  ForEachProgress(list, [&](const std::string& group, const wire::ConsumeStats& stats) {
    for (const auto& [queue, offsets] : stats.offset_table) {
      if (LagOf(offsets) < s.args.Number("l")) continue;
      s.out.Row(ProgressJson(group, queue, offsets, std::nullopt));
      // Apache's table has no queue of which nothing was consumed.
      if (offsets.last_timestamp <= 0) continue;
      line(queue.topic, group, queue.broker_name, queue.queue_id, offsets.broker_offset,
           offsets.consumer_offset, LagOf(offsets), SecondText(s.clock(), offsets.last_timestamp));
    }
  });
  s.out.Print("\nDiff Total: {}\n", list.total_diff);
  return {};
}

// Of a topic (the group is empty), or of a group in it.
using FlowKey = std::pair<std::string, std::string>;
struct Flow {
  double tps = 0;
  int64_t in_a_day = 0;
  int64_t lag = 0;
};

Result<std::map<FlowKey, Flow>> FetchFlows(Context& ctx, client::ClientInstance& client,
                                           const std::string& broker,
                                           const std::set<std::string>& topics) {
  RMQ_TRY(const auto readers, FetchReaders(ctx, client, broker, topics));
  std::vector<FlowKey> keys;
  for (const auto& [topic, groups] : readers) {
    keys.emplace_back(topic, "");
    for (const std::string& group : groups) keys.emplace_back(topic, group);
  }
  RMQ_TRY(const auto flows,
          AskAll(ctx, keys, [&](Context& own, const FlowKey& key) -> Result<Flow> {
            const auto& [topic, group] = key;
            RMQ_TRY(const auto data,
                    OrEmpty(client::FetchBrokerStatsData(
                        own, client, broker, group.empty() ? "TOPIC_PUT_NUMS" : "GROUP_GET_NUMS",
                        group.empty() ? topic : topic + '@' + group)));
            Flow flow{.tps = data.stats_minute.value_or(wire::BrokerStatsItem{}).tps};
            // An Apache broker has a sum for the day only when it has run for hours.
            for (const auto& period : {data.stats_minute, data.stats_hour, data.stats_day}) {
              if (period.has_value() && period->sum != 0) flow.in_a_day = period->sum;
            }
            if (group.empty()) return flow;
            RMQ_TRY(const auto stats, client::FetchConsumeStats(own, client, broker, group, topic));
            for (const auto& [queue, offsets] : stats.offset_table) flow.lag += LagOf(offsets);
            return flow;
          }));
  std::map<FlowKey, Flow> by_key;
  for (size_t i = 0; i < keys.size(); ++i) by_key[keys[i]] = flows[i];
  return by_key;
}

Result<void> StatsAll(Context& ctx, Session& s) {
  std::set<std::string> topics = {s.args.Text("t")};
  if (!s.args.Has("t")) {
    RMQ_TRY(topics, client::FetchTopicList(ctx, s.client()));
    std::erase_if(topics, wire::IsRetryOrDlqTopic);
  }
  RMQ_TRY(const Brokers brokers, s.args.Has("t") ? s.OfTopic(ctx, s.args.Text("t"))
                                                 : s.OfCluster(ctx, "", Roles::kOneOfEachName));
  std::map<std::string, std::map<std::string, Flow>> sums;
  for (const auto& [broker, flows] :
       s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return FetchFlows(own, s.client(), asked.address, topics);
       })) {
    for (const auto& [key, flow] : flows) {
      Flow& sum = sums[key.first][key.second];
      sum = {sum.tps + flow.tps, sum.in_a_day + flow.in_a_day, sum.lag + flow.lag};
    }
  }
  const auto line = [&](const auto&... cells) {
    s.out.Print("{:<64}  {:<64} {:>12} {:>11} {:>11} {:>14} {:>14}\n", cells...);
  };
  line("#Topic", "#Consumer Group", "#Accumulation", "#InTPS", "#OutTPS", "#InMsg24Hour",
       "#OutMsg24Hour");
  for (const auto& [topic, flows] : sums) {
    const Flow& in = flows.at("");
    for (const auto& [group, flow] : flows) {
      if (group.empty() && flows.size() > 1) continue;
      const Flow out = group.empty() ? Flow{} : flow;
      if (s.args.Has("a") && in.in_a_day == 0 && out.in_a_day == 0) continue;
      const int64_t lag = std::max<int64_t>(out.lag, 0);
      line(topic, group, lag, fmt::format("{:.2f}", in.tps),
           group.empty() ? "" : fmt::format("{:.2f}", out.tps), in.in_a_day,
           group.empty() ? "NO_CONSUMER" : fmt::to_string(out.in_a_day));
      s.out.Row({{"topic", topic},
                 {"group", group},
                 {"diff", lag},
                 {"inTps", in.tps},
                 {"outTps", out.tps},
                 {"in24Hours", in.in_a_day},
                 {"out24Hours", out.in_a_day}});
    }
  }
  return {};
}

}  // namespace

Subject ProgressSubject() {
  return {"Lag and traffic",
          {{"consumerProgress",
            "Show the lag of all consumer groups, or with -g the lag in each queue",
            ConsumerProgress,
            {{"g", "groupName", kName, "show this consumer group, queue by queue"},
             {"t", "topicName", kName, "show only this topic"},
             {"s", "showClientIP", kBool,
              "also show the member that each queue is assigned to (default: false)"},
             kOnlyClusterFlag}},
           {"brokerConsumeStats",
            "Show the lag of all consumer groups in each queue of a broker",
            BrokerConsumeStats,
            {{"b", "brokerAddr", kAddress, "the broker", kRequired},
             {"l", "level", kNumber, "show only queues with at least this lag (default: 0)"},
             {"o", "order", kBool, "show only ordered topics (default: false)"},
             {"t", "timeoutMillis", kCount, "the same as --timeout"}}},
           {"statsAll",
            "Show traffic and lag of each topic and its consumer groups",
            StatsAll,
            {{"t", "topic", kName, "show only this topic"},
             {"a", "activeTopic", kNothing, "show only topics with traffic in the last day"}}}}};
}

}  // namespace rmq::mqadmin
