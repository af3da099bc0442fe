#include <algorithm>

#include "apps/mqadmin/lookups.h"
#include "apps/mqadmin/member_differences.h"
#include "base/text.h"
#include "wire/mq_version.h"

namespace rmq::mqadmin {
namespace {

constexpr int64_t kBlockedAfterMs = 60'000;

Result<Members> MembersOnline(Context& ctx, Session& s) {
  const std::string group = s.args.Text("g");
  RMQ_TRY(const Brokers brokers, s.Targets(ctx, Roles::kOneOfEachName));
  Members members = FetchMembers(ctx, s, brokers, group);
  if (!members.broker_of.empty()) return members;
  if (s.out.failed()) {
    return Fail(ErrorCode::kNotFound,
                fmt::format("no broker knows a member of consumer group {}", group));
  }
  RMQ_TRY(FindGroup(ctx, s, brokers, group, IfDenied::kSkipBroker));
  return Fail(ErrorCode::kNotFound, fmt::format("consumer group {} has no member online", group));
}

Result<void> ConsumerConnection(Context& ctx, Session& s) {
  RMQ_TRY(const Members members, MembersOnline(ctx, s));
  const wire::ConsumerConnection& group = members.group;
  s.out.Whole({wire::ToJson(group, wire::kStandardJson)});
  s.out.Print("{:<36} {:<22} {:<10} {}\n", "#ClientId", "#ClientAddr", "#Language", "#Version");
  for (const wire::Connection& member : group.connection_set) {
    s.out.Print("{:<36} {:<22} {:<10} {}\n", member.client_id, member.client_addr,
                wire::LanguageCodeName(member.language), wire::MqVersionName(member.version));
  }
  s.out.Print("\nBelow is subscription:\n{:<20} {}\n", "#Topic", "#SubExpression");
  for (const auto& [topic, subscription] : group.subscription_table) {
    s.out.Print("{:<20} {}\n", topic, subscription.sub_string);
  }
  s.out.Print("\nConsumeType: {}\nMessageModel: {}\nConsumeFromWhere: {}\n",
              EnumName(group.consume_type), EnumName(group.message_model),
              EnumName(group.consume_from_where));
  return {};
}

std::string JavaProcessQueue(const runtime::Clock& clock, const wire::ProcessQueueInfo& queue) {
  const auto digits = [&](int64_t ms) {
    std::string text = MillisecondText(clock, ms);
    std::erase_if(text, [](char c) { return c < '0' || c > '9'; });
    return text;
  };
  return fmt::format(
      "ProcessQueueInfo [commitOffset={}, cachedMsgMinOffset={}, cachedMsgMaxOffset={}, "
      "cachedMsgCount={}, cachedMsgSizeInMiB={}, transactionMsgMinOffset={}, "
      "transactionMsgMaxOffset={}, transactionMsgCount={}, locked={}, tryUnlockTimes={}, "
      "lastLockTimestamp={}, droped={}, lastPullTimestamp={}, lastConsumeTimestamp={}]",
      queue.commit_offset, queue.cached_msg_min_offset, queue.cached_msg_max_offset,
      queue.cached_msg_count, queue.cached_msg_size_in_mib, queue.transaction_msg_min_offset,
      queue.transaction_msg_max_offset, queue.transaction_msg_count, queue.locked,
      queue.try_unlock_times, digits(queue.last_lock_timestamp), queue.droped,
      digits(queue.last_pull_timestamp), digits(queue.last_consume_timestamp));
}

std::string RunningInfoText(const runtime::Clock& clock, const wire::ConsumerRunningInfo& info) {
  std::string text = "#Consumer Properties#\n";
  for (const auto& [key, value] : info.properties) text += Safe("{:<40}: {}\n", key, value);
  text += "\n\n#Consumer Subscription#\n";
  int number = 0;
  for (const wire::SubscriptionData& one : info.subscription_set) {
    text += Safe("{:03} Topic: {:<40} ClassFilter: {:<8} SubExpression: {}\n", ++number, one.topic,
                 one.class_filter_mode, one.sub_string);
  }
  const auto head = [&](std::string_view title, int width, std::string_view last) {
    text += Safe("\n\n#Consumer {}#\n{:<{}}  {:<32}  {:<4}  {:<20}\n", title, "#Topic", width,
                 "#Broker Name", "#QID", last);
  };
  const auto row = [&](const MessageQueue& queue, int width, const std::string& last) {
    text += Safe("{:<{}}  {:<32}  {:<4}  {:<20}\n", queue.topic, width, queue.broker_name,
                 queue.queue_id, last);
  };
  head("Offset", 64, "#Consumer Offset");
  for (const auto& [queue, state] : info.mq_table)
    row(queue, 32, fmt::to_string(state.commit_offset));
  head("MQ Detail", 64, "#ProcessQueueInfo");
  for (const auto& [queue, state] : info.mq_table) row(queue, 64, JavaProcessQueue(clock, state));
  head("Pop Detail", 32, "#ProcessQueueInfo");
  for (const auto& [queue, state] : info.mq_pop_table) {
    row(queue, 32,
        fmt::format("PopProcessQueueInfo [waitAckCount:{}, droped:{}, lastPopTimestamp:{}]",
                    state.wait_ack_count, state.droped, state.last_pop_timestamp));
  }
  text += Safe("\n\n#Consumer RT&TPS#\n{:<64}  {:>14} {:>14} {:>14} {:>14} {:>18} {:>25}\n",
               "#Topic", "#Pull RT", "#Pull TPS", "#Consume RT", "#ConsumeOK TPS",
               "#ConsumeFailed TPS", "#ConsumeFailedMsgsInHour");
  for (const auto& [topic, rates] : info.status_table) {
    text += Safe("{:<32}  {:14.2f} {:14.2f} {:14.2f} {:14.2f} {:18.2f} {:25}\n", topic,
                 rates.pull_rt, rates.pull_tps, rates.consume_rt, rates.consume_ok_tps,
                 rates.consume_failed_tps, rates.consume_failed_msgs);
  }
  text += "\n\n#User Consume Info#\n";
  for (const auto& [key, value] : info.user_consumer_info) text += Safe("{:<40}: {}\n", key, value);
  if (info.jstack.has_value()) {
    text += "\n\n#Consumer jstack#\n";
    for (std::string_view rest = *info.jstack; !rest.empty();)
      text += Safe("{}\n", TakePart(rest, '\n'));
  }
  return text;
}

// What keeps a push consumer from getting on.
std::vector<std::string> TroublesOf(const std::string& id, wire::ConsumerRunningInfo info,
                                    WallTime now) {
  std::vector<std::string> troubles;
  if (info.properties["PROP_CONSUME_TYPE"] != "CONSUME_PASSIVELY") return troubles;
  const bool orderly = info.properties["PROP_CONSUMEORDERLY"] == "true";
  const auto since = [&](int64_t then) { return now.ms - std::clamp<int64_t>(then, 0, now.ms); };
  for (const auto& [queue, state] : info.mq_table) {
    const std::string who = id + " " + JavaQueue(queue);
    if (orderly && !state.locked) {
      troubles.push_back(
          fmt::format("{} can't lock for a while, {}ms", who, since(state.last_lock_timestamp)));
    } else if (orderly && state.droped && state.try_unlock_times > 0) {
      troubles.push_back(
          fmt::format("{} unlock {} times, still failed", who, state.try_unlock_times));
    } else if (state.cached_msg_count > 0 &&
               since(state.last_consume_timestamp) > kBlockedAfterMs) {
      troubles.push_back(fmt::format("{} can't consume for a while, maybe blocked, {}ms", who,
                                     since(state.last_consume_timestamp)));
    }
  }
  return troubles;
}

// The beans of wire have queues as keys, which is no JSON that other tools read.
Json RunningInfoJson(Session& s, const std::string& id, const wire::ConsumerRunningInfo& info) {
  std::vector<Json> queues;
  for (const auto& [queue, state] : info.mq_table) {
    queues.push_back(JsonObject({{"queue", queue}, {"state", state}}));
  }
  return JsonObject({{"clientId", id},
                     {"properties", info.properties},
                     {"subscriptions", info.subscription_set},
                     {"queues", JsonList(queues)},
                     {"rates", info.status_table},
                     {"jstack", info.jstack},
                     {"troubles", TroublesOf(id, info, s.clock().WallNow())}});
}

// Empty for Apache's brokers. A broker that refuses is left out, because this only explains.
DifferencesByBroker FetchDifferences(Context& ctx, Session& s, const Members& members) {
  std::map<std::string, std::string> addresses;  // by broker name
  for (const auto& [id, broker] : members.broker_of) addresses[broker.name] = broker.address;
  DifferencesByBroker differences;
  for (const auto& [name, address] : addresses) {
    auto stats = client::FetchConsumeStats(ctx, s.client(), address, s.args.Text("g"), "");
    if (stats.has_value() && stats->differences.has_value()) {
      differences[name] = *std::move(stats->differences);
    }
  }
  return differences;
}

// Whether the members subscribe alike, and no queue is with two of them.
void JudgeMembers(Context& ctx, Session& s, const Members& members, const RunningInfos& infos) {
  std::set<std::set<std::string>> variants;
  std::set<MessageQueue> owned;
  bool shared = false;
  for (const auto& [id, info] : infos) {
    std::set<std::string> subscriptions;
    for (const auto& one : info.subscription_set)
      subscriptions.insert(one.topic + ' ' + one.sub_string);
    variants.insert(subscriptions);
    for (const auto& [queue, state] : info.mq_table) {
      if (!state.droped && !owned.insert(queue).second) shared = true;
    }
  }
  if (variants.size() > 1) {
    s.out.Print("\n\nWARN: Different subscription in the same group of consumer!!!\n");
    const DifferencesByBroker differences = FetchDifferences(ctx, s, members);
    if (!differences.empty()) s.out.Print("Each message goes to a member that selects it.\n");
    PrintDifferences(s.out, differences);
  } else {
    const bool broadcasts = members.group.message_model == wire::MessageModel::kBroadcasting;
    s.out.Print("\n\nSame subscription in the same group of consumer\n\nRebalance {}\n",
                shared && !broadcasts ? "Failed" : "OK");
  }
  for (const auto& [id, info] : infos) {
    for (const std::string& trouble : TroublesOf(id, info, s.clock().WallNow())) {
      s.out.Print("{}\n", trouble);
    }
  }
}

Result<void> ConsumerStatus(Context& ctx, Session& s) {
  RMQ_TRY(Members members, MembersOnline(ctx, s));
  const bool one = s.args.Has("i");
  if (one) RMQ_TRY(members.KeepOnly(s.args.Text("g"), s.args.Text("i")));
  const RunningInfos infos = FetchRunningInfos(ctx, s, members, s.args.Text("g"), s.args.Has("s"));
  for (const auto& [id, info] : infos) {
    s.out.Row(RunningInfoJson(s, id, info));
    if (one) s.out.PrintLines(RunningInfoText(s.clock(), info));
  }
  if (one || s.out.json() || infos.empty()) return {};
  const std::string directory = fmt::to_string(s.clock().WallNow().ms);
  s.out.Print("{:<10} {:<40} {:<20} {}\n", "#Index", "#ClientId", "#Version",
              "#ConsumerRunningInfoFile");
  int index = 0;
  for (const wire::Connection& member : members.group.connection_set) {
    const auto info = infos.find(member.client_id);
    if (info == infos.end()) continue;
    const auto path =
        s.WriteFile(ctx, directory, member.client_id, RunningInfoText(s.clock(), info->second));
    if (!path.has_value()) s.out.Report(path.error());
    s.out.Print("{:<10} {:<40} {:<20} {}\n", ++index, member.client_id,
                wire::MqVersionName(member.version), path.value_or("-"));
  }
  JudgeMembers(ctx, s, members, infos);
  return {};
}

Result<void> ProducerConnection(Context& ctx, Session& s) {
  const std::string group = s.args.Text("g");
  RMQ_TRY(const Brokers brokers, s.OfTopic(ctx, s.args.Text("t")));
  std::set<std::string> seen;
  for (const auto& [broker, connected] :
       s.Each(ctx, brokers, [&](Context& own, const BrokerNode& asked) {
         return OrEmpty(client::FetchProducerConnections(own, s.client(), asked.address, group));
       })) {
    for (const wire::Connection& producer : connected.connection_set) {
      if (!seen.insert(producer.client_id).second) continue;
      s.out.Print("{:04}  {:<32} {:<22} {:<8} {}\n", seen.size(), producer.client_id,
                  producer.client_addr, wire::LanguageCodeName(producer.language),
                  wire::MqVersionName(producer.version));
      s.out.Row(Json{wire::ToJson(producer, wire::kStandardJson)});
    }
  }
  if (!seen.empty()) return {};
  return Fail(ErrorCode::kNotFound,
              fmt::format("no member of producer group {} is connected", group));
}

Result<void> ListProducers(Context& ctx, Session& s) {
  RMQ_TRY(const auto table, client::FetchAllProducers(ctx, s.client(), s.args.Text("b")));
  for (const auto& [group, producers] : table.data) {
    for (const wire::ProducerInfo& producer : producers) {
      s.out.Print(
          "producer group ({}) instance : clientId={},remoteIP={}, language={}, version={}, "
          "lastUpdateTimestamp={}\n",
          group, producer.client_id, producer.remote_ip, wire::LanguageCodeName(producer.language),
          producer.version, producer.last_update_timestamp);
      s.out.Row({{"group", group}, {"producer", producer}});
    }
  }
  return {};
}

}  // namespace

Subject ClientSubject() {
  constexpr Option kGroup = {"g", "consumerGroup", kName, "the consumer group", kRequired};
  constexpr Option kBroker = {"b", "brokerAddr", kAddress, "ask only this broker"};
  return {"Clients",
          {{"consumerConnection",
            "List the members of a consumer group and their subscriptions",
            ConsumerConnection,
            {kGroup, kBroker}},
           {"consumerStatus",
            "Ask the members of a consumer group for their state",
            ConsumerStatus,
            {kGroup,
             kBroker,
             {"i", "clientId", kName, "print the state of this member instead of writing files"},
             {"s", "jstack", kNothing, "include the thread stacks of a Java client"}}},
           {"producerConnection",
            "List the members of a producer group",
            ProducerConnection,
            {{"g", "producerGroup", kName, "the producer group", kRequired}, kTopicFlag}},
           {"producer",
            "List all producers of a broker",
            ListProducers,
            {{"b", "broker", kAddress, "the broker", kRequired}}}}};
}

}  // namespace rmq::mqadmin
