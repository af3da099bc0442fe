#include <fmt/format.h>

#include "client/admin/admin.h"
#include "console/differences.h"
#include "console/handlers.h"
#include "console/pop_mode.h"
#include "wire/json_bean.h"
#include "wire/mq_version.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr size_t kMostGroupQueuesListed = 4096;
constexpr size_t kMostBrokersOfGroup = 1000;
constexpr std::string_view kTimeNotRead = "the time of the oldest message has not been read yet";
constexpr std::string_view kNotKnownToBroker = "this broker does not know the consumer group";

std::string_view ModeOf(const GroupState& group) {
  if (group.members.empty()) return {};
  if (group.consume_type == static_cast<int32_t>(wire::ConsumeType::kActively)) return "pull";
  return IsPop(group.consume_type) ? "pop" : "push";
}

// The brokers that have queues of the group's topics.
Json SharesOfBrokers(const GroupState& group) {
  std::map<std::string_view, int64_t> lags;
  for (const QueueLag& queue : group.queues) {
    if (queue.subscribed) lags[queue.broker->name] += queue.lag;
  }
  for (const GroupState::Part& part : group.parts) {
    if (part.row->lite.has_value()) lags[part.broker->name] += part.row->lite->lag;
  }
  Json shares = Json::Array();
  for (const auto& [broker, lag] : lags) {
    std::optional<double> rate;
    for (const GroupState::Part& part : group.parts) {
      if (part.broker->name == broker && !group.broadcasting) rate = part.out_rate;
    }
    shares.Push(Json::Object(
        {{"broker", broker}, {"lag", group.lag ? Json(lag) : Json()}, {"outRate", rate}}));
  }
  return shares;
}

// CONSOLE-89. Null for a group that is bound to no parent topic.
Json LiteTopicsOf(const GroupState& group, int64_t now) {
  const wire::SurveyedLite* any = nullptr;
  int64_t subscriptions = 0;
  Json deepest = Json::Array();
  for (const GroupState::Part& part : group.parts) {
    if (!part.row->lite.has_value()) continue;
    any = &*part.row->lite;
    subscriptions = std::max(subscriptions, any->subscription_count);  // Each broker has all.
    for (const wire::LiteLagInfo& topic : any->deepest) {
      deepest.Push(Json::Object({{"name", topic.lite_topic},
                                 {"broker", part.broker->name},
                                 {"lag", topic.lag_count},
                                 {"lagSeconds", LagSecondsOf(topic, now)}}));
    }
  }
  if (any == nullptr) return {};
  return Json::Object(
      {{"parent", any->parent}, {"subscriptions", subscriptions}, {"deepest", deepest}});
}

Json GroupRow(const GroupState& group) {
  constexpr std::string_view kNoRate = "no broker that responds has counted it twice";
  const bool differ = std::ranges::find(group.findings, "subscriptions_differ", &Finding::code) !=
                      group.findings.end();
  const char* model = group.broadcasting ? "BROADCASTING" : "CLUSTERING";
  Unknown unknown;
  const Json row = Json::Object(
      {{"name", group.name},
       {"kind", group.system ? "system" : "normal"},
       {"members", group.members.size()},
       {"mode", Json::TextOrNull(ModeOf(group))},
       {"model", group.members.empty() ? Json() : Json(model)},
       {"topics", Json::Array(group.topics)},
       {"lag", unknown("lag", group.lag, group.lag_unknown)},
       {"lagSeconds",
        unknown("lagSeconds", group.lag_seconds, group.lag ? kTimeNotRead : group.lag_unknown)},
       {"outRate", unknown("outRate", group.broadcasting ? std::nullopt : group.out_rate,
                           group.broadcasting ? group.lag_unknown : kNoRate)},
       {"inRate", unknown("inRate", group.in_rate, kNoRate)},
       {"retrying", group.retrying},
       {"deadLetters", group.dead_letters},
       {"openDeadLetters", group.open_dead_letters},
       {"consistent", !differ},
       {"byBroker", SharesOfBrokers(group)},
       {"level", LevelName(group.level())},
       {"why", group.findings.empty() ? Json() : Json(group.findings.front().text)}});
  return unknown.Into(row);
}

Json QueueRow(const GroupState& group, const QueueLag& queue) {
  const bool known = group.lag.has_value();
  const std::string_view why_no_time = !known                  ? group.lag_unknown
                                       : queue.known_to_broker ? kTimeNotRead
                                                               : kNotKnownToBroker;
  Unknown unknown;
  unknown("owner", queue.owner,
          IsPop(group.consume_type) ? "members that pop own no queues"
                                    : "neither the broker nor the members have reported it");
  const Json row = Json::Object(
      {{"topic", queue.topic},
       {"broker", queue.broker->name},
       {"queue", queue.queue},
       {"min", Json::Offset(queue.min)},
       {"max", Json::Offset(queue.max)},
       {"committed", queue.committed < 0 ? Json() : Json::Offset(queue.committed)},
       {"lag", unknown("lag", known ? std::optional(queue.lag) : std::nullopt, group.lag_unknown)},
       {"lagSeconds", unknown("lagSeconds", known ? queue.lag_seconds : std::nullopt, why_no_time)},
       {"owner", Json::TextOrNull(queue.owner.value_or(""))}});
  return unknown.Into(row);
}

Json SubscriptionRow(std::string_view topic, std::string_view type, std::string_view expression) {
  return Json::Object({{"topic", topic}, {"type", type}, {"expression", expression}});
}

Json MembersOf(const GroupState& group) {
  std::map<std::string_view, int64_t> owned;
  for (const QueueLag& queue : group.queues) ++owned[queue.owner.value_or("")];
  Json members = Json::Array();
  for (const wire::SurveyedMember* member : group.members) {
    Json subscriptions = Json::Array();
    for (const wire::SimpleSubscriptionData& one : member->subscriptions) {
      if (wire::IsRetryTopic(one.topic)) continue;
      subscriptions.Push(SubscriptionRow(one.topic, one.expression_type, one.expression));
    }
    members.Push(Json::Object({{"clientId", member->client_id},
                               {"address", member->address},
                               {"language", member->language},
                               {"version", wire::MqVersionName(member->version)},
                               {"queues", owned[member->client_id]},
                               {"subscriptions", subscriptions}}));
  }
  return members;
}

Json SomeMembers(int64_t count, const std::vector<std::string>& client_ids) {
  return Json::Object({{"members", count}, {"clientIds", Json::Array(client_ids)}});
}

Json DifferenceRow(const BrokerState& broker, const wire::TopicDifference& difference) {
  Json filters = Json::Array();
  for (const wire::FilterOfMembers& filter : difference.filters) {
    filters.Push(SomeMembers(filter.member_count, filter.client_ids)
                     .Set("type", filter.expression_type)
                     .Set("expression", filter.expression));
  }
  return Json::Object({{"topic", difference.topic},
                       {"broker", broker.name},
                       {"filters", filters},
                       {"unsubscribed", SomeMembers(difference.unsubscribed_count,
                                                    difference.unsubscribed_client_ids)},
                       {"waiting", difference.owed_count},
                       {"blockedQueues", Json::Array(difference.blocked_queue_ids)}});
}

// CONSOLE-112.
Json DifferenceRows(const GroupState& group) {
  Json rows = Json::Array();
  for (const GroupState::Part& part : group.parts) {
    if (!part.row->differences.has_value()) continue;
    for (const wire::TopicDifference& difference : *part.row->differences) {
      rows.Push(DifferenceRow(*part.broker, difference));
    }
  }
  return rows;
}

// Where brokers differ, those that stop the group show. It is orderly only if it is so at all.
Json SettingsOf(const GroupState& group) {
  const auto shown = std::ranges::min_element(group.parts, {}, [](const GroupState::Part& part) {
    return part.row->settings.consume_enable;
  });
  wire::GroupSettings settings = shown->row->settings;
  settings.orderly = IsOrderlyEverywhere(group);
  return Json::Raw(wire::ToJson(settings));
}

wire::GroupSettings Changed(Input& input, wire::GroupSettings s) {
  s.consume_enable = input.Bool("consumeEnable").value_or(s.consume_enable);
  s.broadcast_enable = input.Bool("consumeBroadcastEnable").value_or(s.broadcast_enable);
  s.orderly = input.Bool("consumeMessageOrderly").value_or(s.orderly);
  s.retry_queues = input.Int32("retryQueueNums", 0, 100'000).value_or(s.retry_queues);
  s.retry_max_times = input.Int32("retryMaxTimes", 0, INT32_MAX).value_or(s.retry_max_times);
  s.consume_timeout_minutes =
      input.Int32("consumeTimeoutMinute", 1, INT32_MAX).value_or(s.consume_timeout_minutes);
  return s;
}

}  // namespace

std::vector<const BrokerState*> BrokersWith(const GroupState& group) {
  std::vector<const BrokerState*> brokers;
  for (const GroupState::Part& part : group.parts) brokers.push_back(part.broker);
  return brokers;
}

Listing GroupListing(const State& state, std::optional<bool> system) {
  const auto& all = state.groups;
  using Key = Listing::Key;
  return {
      .count = all.size(),
      .shown = [&all, system](size_t i) { return !system.has_value() || all[i].system == system; },
      .searched = [&all](size_t i) { return std::string(all[i].name); },
      .row = [&all](size_t i) { return GroupRow(all[i]); },
      .sorts = {{"name", [&all](size_t i) { return Key(all[i].name); }},
                {"mode", [&all](size_t i) { return Key(ModeOf(all[i])); }},
                {"members", [&all](size_t i) { return Key(int64_t{std::ssize(all[i].members)}); }},
                {"lag", [&all](size_t i) { return Key(all[i].lag); }},
                {"lagSeconds", [&all](size_t i) { return Key(all[i].lag_seconds); }},
                {"inRate", [&all](size_t i) { return Key(all[i].in_rate); }},
                {"outRate", [&all](size_t i) { return Key(all[i].out_rate); }},
                {"retrying", [&all](size_t i) { return Key(all[i].retrying); }},
                {"deadLetters", [&all](size_t i) { return Key(all[i].dead_letters); }},
                {"openDeadLetters", [&all](size_t i) { return Key(all[i].open_dead_letters); }},
                {"level", [&all](size_t i) { return Key(static_cast<int64_t>(all[i].level())); }}}};
}

Reply GetGroups(Call& call) {
  const std::string kind = call.input.OneOf("kind", {"normal", "system", "all"}).value_or("normal");
  return GroupListing(*call.state, kind == "all" ? std::nullopt : std::optional(kind == "system"))
      .Page(call);
}

Reply GetGroup(Call& call) {
  RMQ_TRY(const GroupState* group, call.Group(call.names[0]));
  Json queues = Json::Array();
  for (const QueueLag& queue : group->queues | std::views::take(kMostGroupQueuesListed)) {
    if (queue.subscribed) queues.Push(QueueRow(*group, queue));
  }
  Json brokers = Json::Array();
  for (const BrokerState* broker : BrokersWith(*group)) brokers.Push(broker->name);
  return WithState(*call.state, GroupRow(*group)
                                    .Set("findings", ToJson(group->findings))
                                    .Set("drainSeconds", group->DrainSeconds())
                                    .Set("queueList", queues)
                                    .Set("lite", LiteTopicsOf(*group, call.state->at))
                                    .Set("differences", DifferenceRows(*group))
                                    .Set("memberList", MembersOf(*group))
                                    .Set("config", SettingsOf(*group))
                                    .Set("brokers", brokers));
}

Checked<const BrokerState*> BrokerOfMember(const GroupState& group, std::string& client_id) {
  for (const GroupState::Part& part : group.parts) {
    for (const wire::SurveyedMember& member : part.row->members) {
      if (!part.broker->up() || (!client_id.empty() && member.client_id != client_id)) continue;
      client_id = member.client_id;
      return part.broker;
    }
  }
  return Refuse(404, fmt::format("consumer group {} has no member {}", group.name, client_id),
                "It must be running, and connected to a broker that responds.");
}

Reply GetMember(Call& call) {
  const bool with_stack = call.input.Bool("stack").value_or(false);
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const GroupState* group, call.Group(call.names[0]));
  RMQ_TRY(const BrokerState* broker, BrokerOfMember(*group, call.names[1]));
  RMQ_TRY(const auto info,
          client::FetchConsumerRunningInfo(call.ctx, *call.client, broker->address, call.names[0],
                                           call.names[1], with_stack));
  Json subscriptions = Json::Array();
  for (const wire::SubscriptionData& one : info.subscription_set) {
    subscriptions.Push(SubscriptionRow(one.topic, one.expression_type, one.sub_string));
  }
  Json queues = Json::Array();
  for (const auto& [queue, held] : info.mq_table) {
    queues.Push(Json::Object(
        {{"topic", queue.topic},
         {"broker", queue.broker_name},
         {"queue", queue.queue_id},
         {"committed", held.commit_offset < 0 ? Json() : Json::Offset(held.commit_offset)},
         {"cached", held.cached_msg_count},
         {"locked", held.locked},
         {"lastPull", Json::TimeOrNull(held.last_pull_timestamp)},
         {"lastConsume", Json::TimeOrNull(held.last_consume_timestamp)}}));
  }
  return Json::Object({{"properties", info.properties},
                       {"subscriptions", subscriptions},
                       {"queues", queues},
                       {"stack", info.jstack}});
}

Reply PostGroup(Call& call) {
  wire::SubscriptionGroupConfig config{.group_name = call.input.RequiredText("name")};
  Changed(call.input, {}).PutInto(config);
  const auto named = call.input.Texts("brokers", kMostBrokersOfGroup);
  RMQ_TRY(call.input.Check());
  RMQ_TRY(wire::ValidateGroup(config.group_name));
  call.Renew();
  if (call.state->FindGroup(config.group_name) != nullptr) {
    return Refuse(409, fmt::format("consumer group {} exists", config.group_name),
                  "Change it, or take another name.");
  }
  RMQ_TRY(const auto brokers, call.Sources(named, call.state->Sources()));
  call.change.subject = config.group_name;
  const auto kind =
      named.has_value() ? std::nullopt : std::optional(client::ChangeKind::kConsumerGroups);
  return call.Results(call.OnCluster(kind, brokers, [&](Context& ctx, const BrokerState& broker) {
    return client::CreateGroup(ctx, *call.client, broker.address, config);
  }));
}

// A broker that is named and lacks the group gets it as the first of its brokers has it.
Reply PatchGroup(Call& call) {
  Changed(call.input, {});
  const auto named = call.input.Texts("brokers", kMostBrokersOfGroup);
  RMQ_TRY(call.input.Check());
  call.Renew();
  const std::string& name = call.names[0];
  RMQ_TRY(const GroupState* group, call.Group(name));
  const auto having = WithUnseenBrokers(*call.state, BrokersWith(*group));
  RMQ_TRY(const auto brokers, call.Sources(named, having));
  call.change.subject = name;
  call.change.before = SettingsOf(*group);
  const auto kind =
      named.has_value() ? std::nullopt : std::optional(client::ChangeKind::kConsumerGroups);
  return call.Results(
      call.OnCluster(kind, brokers, [&](Context& ctx, const BrokerState& broker) -> Result<void> {
        const bool has_it = std::ranges::find(having, &broker) != having.end();
        const std::string& model = has_it ? broker.address : having.front()->address;
        RMQ_TRY(auto config, client::FetchGroupConfig(ctx, *call.client, model, name));
        if (has_it) config.attributes.clear();  // They stay.
        Changed(call.input, wire::GroupSettings::Of(config)).PutInto(config);
        return client::CreateGroup(ctx, *call.client, broker.address, config);
      }));
}

Reply DeleteGroup(Call& call) {
  RMQ_TRY(call.input.Check());
  call.Renew();
  const std::string& name = call.names[0];
  RMQ_TRY(const GroupState* group, call.Group(name));
  if (group->system) {
    return Refuse(409, fmt::format("{} is a consumer group of the system", name),
                  "Brokers and tools need it.");
  }
  if (!group->members.empty()) {
    return Refuse(409, fmt::format("{} is a member of {}", group->members.front()->client_id, name),
                  "Stop its consumers first. They would create it again, without its offsets.");
  }
  call.change.subject = name;
  call.change.before = SettingsOf(*group);
  std::set<std::string> own_topics = {wire::RetryTopic(name), wire::DlqTopic(name)};
  for (const QueueLag& queue : group->queues) {
    if (wire::NormalTopic(queue.topic, name) != queue.topic &&
        !OtherOwnerOfPopRetries(*call.state, queue.topic, name).has_value()) {
      own_topics.emplace(queue.topic);
    }
  }
  const auto brokers = WithUnseenBrokers(*call.state, BrokersWith(*group));
  std::vector<Outcome> outcomes = call.OnCluster(
      client::ChangeKind::kConsumerGroups, brokers, [&](Context& ctx, const BrokerState& broker) {
        return client::DeleteGroup(ctx, *call.client, broker.address, name, /*with_offsets=*/true);
      });
  // A group that remains needs its retries and dead letters.
  if (!AllSucceeded(outcomes)) return call.Results(outcomes);
  for (const std::string& own : own_topics) {
    const TopicState* topic = call.state->FindTopic(own);
    if (topic == nullptr) continue;
    for (Outcome& outcome : DeleteEverywhere(call, *topic)) {
      if (!outcome.note.has_value()) outcomes.push_back(std::move(outcome));
    }
  }
  return call.Results(outcomes);
}

}  // namespace rmq::console
