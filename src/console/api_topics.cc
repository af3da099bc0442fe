#include <fmt/format.h>

#include "client/admin/admin.h"
#include "client/admin/admin_call.h"
#include "console/findings.h"
#include "console/handlers.h"
#include "wire/name_rules.h"
#include "wire/namesrv_headers.h"
#include "wire/table_rules.h"

namespace rmq::console {
namespace {

constexpr std::string_view kTopicKinds[] = {"normal", "retry", "dlq", "system"};
constexpr int32_t kUsualQueues = 8;
constexpr int32_t kMostQueues = 100'000;
constexpr int32_t kMostQueuesListed = 4096;  // of one broker
constexpr size_t kMostBrokersOfTopic = 1000;
constexpr int kSparkPoints = 20;
constexpr int64_t kSparkStepMs = 3000;
constexpr int32_t kReadAndWrite = wire::kPermRead | wire::kPermWrite;

std::string_view PermName(int32_t perm) {
  constexpr std::string_view kNames[] = {"-", "W", "R", "RW"};
  return kNames[(perm & kReadAndWrite) >> 1];
}

std::string_view TypeName(const wire::SurveyedTopic& row) {
  return row.type.empty() ? std::string_view("UNSPECIFIED") : row.type;
}

int64_t QueueCount(const TopicState& topic) {
  int64_t count = 0;
  for (const TopicState::Part& part : topic.parts) count += part.row->read_queues;
  return count;
}

// The shortest among its brokers.
std::optional<double> RetentionHours(const TopicState& topic) {
  std::optional<double> shortest;
  for (const TopicState::Part& part : topic.parts) {
    const std::chrono::duration<double, std::chrono::hours::period> own =
        wire::ReserveTimeOf(part.row->attributes.value_or({}));
    const auto hours = own.count() > 0 ? own.count() : part.broker->Number("fileReservedTime");
    if (hours.has_value()) shortest = std::min(shortest.value_or(*hours), *hours);
  }
  return shortest;
}

Json TopicRow(const TopicState& topic, const State& state, const History& history) {
  Json brokers = Json::Array();
  for (const TopicState::Part& part : topic.parts) brokers.Push(part.broker->name);
  std::vector<int64_t> times;
  for (int back = kSparkPoints - 1; back >= 0; --back)
    times.push_back(state.at - back * kSparkStepMs);
  Json spark = Json::Array();
  for (const auto& rate : history.Read(History::Of::kTopic, topic.name, "inRate", times)) {
    if (rate.has_value()) spark.Push(*rate);
  }
  const wire::SurveyedTopic& first = *topic.parts.front().row;
  Unknown unknown;
  const Json row = Json::Object(
      {{"name", topic.name},
       {"kind", kTopicKinds[static_cast<size_t>(topic.kind)]},
       {"type", TypeName(first)},
       {"perm", PermName(first.perm)},
       {"queues", QueueCount(topic)},
       {"brokers", brokers},
       {"messages", unknown("messages", topic.messages, "a broker has not been asked for it yet")},
       {"inRate", unknown("inRate", topic.in_rate, "no broker that responds has counted it twice")},
       {"inBytesRate",
        topic.kind == TopicKind::kNormal
            ? unknown("inBytesRate", topic.in_bytes_rate, "no master has counted its bytes")
            : Json()},
       {"lastWrite", Json::TimeOrNull(topic.last_write)},
       {"retentionHours",
        unknown("retentionHours", RetentionHours(topic), "no broker has reported it")},
       {"groups", topic.groups.size()},
       {"spark", spark}});
  return unknown.Into(row);
}

Json ConfigsOf(const TopicState& topic) {
  Json configs = Json::Array();
  for (const auto& [broker, row] : topic.parts) {
    const bool is_async = row->attributes.has_value() && wire::OptsOutOfSyncFlush(*row->attributes);
    configs.Push(Json::Object({{"broker", broker->name},
                               {"readQueues", row->read_queues},
                               {"writeQueues", row->write_queues},
                               {"perm", PermName(row->perm)},
                               {"order", row->order},
                               {"asyncFlush", is_async},
                               {"type", TypeName(*row)}}));
  }
  return configs;
}

Json QueuesOf(const TopicState& topic) {
  Json queues = Json::Array();
  for (const auto& [broker, row] : topic.parts) {
    if (!row->counted) continue;
    const int32_t count =
        std::min(std::max(row->read_queues, row->write_queues), kMostQueuesListed);
    for (int32_t id = 0; id < count; ++id) {
      const wire::SurveyedQueue queue = QueueOf(*row, id);
      queues.Push(Json::Object({{"broker", broker->name},
                                {"queue", id},
                                {"min", Json::Offset(queue.min)},
                                {"max", Json::Offset(queue.max)},
                                {"lastWrite", Json::TimeOrNull(queue.last_write)}}));
    }
  }
  return queues;
}

Json ConsumersOf(const TopicState& topic, const State& state) {
  Json consumers = Json::Array();
  for (const size_t index : topic.groups) {
    const GroupState& group = state.groups[index];
    std::optional<int64_t> lag = 0;
    std::optional<double> lag_seconds;
    for (const QueueLag& queue : group.queues) {
      if (queue.topic != topic.name || queue.lag == 0) continue;
      *lag += queue.lag;
      lag_seconds = std::max(lag_seconds, queue.lag_seconds);
    }
    for (const GroupState::Part& part : group.parts) {
      if (!part.row->lite.has_value() || part.row->lite->parent != topic.name) continue;
      *lag += part.row->lite->lag;
      lag_seconds = group.lag_seconds;
    }
    if (lag == 0) lag_seconds = 0;
    if (!group.lag.has_value()) lag = std::nullopt, lag_seconds = std::nullopt;
    Unknown unknown;
    const Json row =
        Json::Object({{"group", group.name},
                      {"lag", unknown("lag", lag, group.lag_unknown)},
                      {"lagSeconds", unknown("lagSeconds", lag_seconds,
                                             lag ? "not read yet" : group.lag_unknown)},
                      {"members", group.members.size()}});
    consumers.Push(unknown.Into(row));
  }
  return consumers;
}

std::vector<const BrokerState*> BrokersThatMayHave(const State& state, const TopicState& topic) {
  std::vector<const BrokerState*> brokers;
  for (const TopicState::Part& part : topic.parts) brokers.push_back(part.broker);
  return WithUnseenBrokers(state, std::move(brokers));
}

std::vector<Outcome> DeleteWithRoute(Call& call, const std::string& name,
                                     const std::vector<const BrokerState*>& brokers) {
  std::vector<Outcome> outcomes = call.OnCluster(
      client::ChangeKind::kTopics, brokers, [&](Context& ctx, const BrokerState& broker) {
        return client::DeleteTopicInBroker(ctx, *call.client, broker.address, name);
      });
  // Clients must go on finding a broker that still has it.
  if (!AllSucceeded(outcomes)) return outcomes;
  const std::vector<std::string>& addresses = call.client->name_servers().addresses();
  const auto results =
      client::AskEach(call.ctx, addresses, [&](Context& ctx, const std::string& at) {
        return client::DeleteTopicInNameServer(ctx, *call.client, at, name, "");
      });
  for (size_t i = 0; i < addresses.size(); ++i) {
    outcomes.push_back({"NameServer", addresses[i]});
    if (!results[i].has_value()) outcomes.back().note = Fail(results[i].error());
  }
  return outcomes;
}

bool AnyNameServerHasRoute(Call& call, const std::string& topic) {
  const auto request = wire::MakeRequest(wire::RequestCode::kGetRouteInfoByTopic,
                                         wire::GetRouteInfoRequestHeader{.topic = topic});
  const auto answers = client::AskEach(
      call.ctx, call.client->name_servers().addresses(), [&](Context& ctx, const std::string& at) {
        return client::TellServer(ctx, *call.client, at, request, "route");
      });
  return std::ranges::any_of(answers, [](const Result<void>& one) { return one.has_value(); });
}

// What a request wants changed.
struct TopicWish {
  explicit TopicWish(Input& input)
      : read_queues(input.Int32("readQueues", 0, kMostQueues)),
        write_queues(input.Int32("writeQueues", 0, kMostQueues)),
        perm(input.OneOf("perm", {"RW", "R", "W", "-"})),
        order(input.Bool("order")),
        async_flush(input.Bool("asyncFlush")),
        type(input.OneOf("type", {"NORMAL", "FIFO", "DELAY", "TRANSACTION", "PRIORITY", "LITE",
                                  "MIXED", "UNSPECIFIED"})),
        brokers(input.Texts("brokers", kMostBrokersOfTopic)) {}

  void PutInto(wire::TopicConfig& config) const {
    config.read_queue_nums = read_queues.value_or(config.read_queue_nums);
    config.write_queue_nums = write_queues.value_or(config.write_queue_nums);
    config.order = order.value_or(config.order);
    if (type.has_value()) config.attributes["message.type"] = *type;
    const std::string flush_key(wire::kAttributeFlushDiskType);
    if (async_flush == true) config.attributes[flush_key] = "ASYNC_FLUSH";
    if (async_flush == false) config.attributes.erase(flush_key);
    if (!perm.has_value()) return;
    config.perm = (config.perm & ~kReadAndWrite) | (perm->contains('R') ? wire::kPermRead : 0) |
                  (perm->contains('W') ? wire::kPermWrite : 0);
  }

  std::optional<int32_t> read_queues;
  std::optional<int32_t> write_queues;
  std::optional<std::string> perm;
  std::optional<bool> order;
  std::optional<bool> async_flush;
  std::optional<std::string> type;
  std::optional<std::vector<std::string>> brokers;
};

}  // namespace

Listing TopicListing(const Call& call, std::optional<TopicKind> kind) {
  const auto& all = call.state->topics;
  using Key = Listing::Key;
  return {
      .count = all.size(),
      .shown = [&all, kind](size_t i) { return !kind.has_value() || all[i].kind == kind; },
      .searched = [&all](size_t i) { return std::string(all[i].name); },
      .row = [&all,
              &call](size_t i) { return TopicRow(all[i], *call.state, call.source.history()); },
      .sorts = {{"name", [&all](size_t i) { return Key(all[i].name); }},
                {"type", [&all](size_t i) { return Key(TypeName(*all[i].parts.front().row)); }},
                {"perm",
                 [&all](size_t i) { return Key(PermName(all[i].parts.front().row->perm)); }},
                {"queues", [&all](size_t i) { return Key(QueueCount(all[i])); }},
                {"messages", [&all](size_t i) { return Key(all[i].messages); }},
                {"inRate", [&all](size_t i) { return Key(all[i].in_rate); }},
                {"inBytesRate", [&all](size_t i) { return Key(all[i].in_bytes_rate); }},
                {"lastWrite", [&all](size_t i) { return Key(all[i].last_write); }},
                {"retentionHours", [&all](size_t i) { return Key(RetentionHours(all[i])); }},
                {"groups", [&all](size_t i) { return Key(int64_t{std::ssize(all[i].groups)}); }}}};
}

Reply GetTopics(Call& call) {
  const std::string wanted =
      call.input.OneOf("kind", {"normal", "retry", "dlq", "system", "all"}).value_or("normal");
  std::optional<TopicKind> kind;
  Json counts = Json::Object({});
  for (size_t i = 0; i < std::size(kTopicKinds); ++i) {
    const auto one = static_cast<TopicKind>(i);
    if (wanted == kTopicKinds[i]) kind = one;
    counts.Set(kTopicKinds[i], std::ranges::count(call.state->topics, one, &TopicState::kind));
  }
  RMQ_TRY(Json page, TopicListing(call, kind).Page(call));
  return page.Set("kinds", counts);
}

Reply GetTopic(Call& call) {
  RMQ_TRY(const TopicState* topic, call.Topic(call.names[0]));
  return WithState(*call.state, TopicRow(*topic, *call.state, call.source.history())
                                    .Set("configs", ConfigsOf(*topic))
                                    .Set("queueList", QueuesOf(*topic))
                                    .Set("consumers", ConsumersOf(*topic, *call.state))
                                    .Set("findings", ToJson(FindingsOf(*topic))));
}

Reply PostTopic(Call& call) {
  const std::string name = call.input.RequiredText("name");
  const TopicWish wish(call.input);
  RMQ_TRY(call.input.Check());
  RMQ_TRY(wire::ValidateTopic(name));
  call.Renew();
  if (call.state->FindTopic(name) != nullptr) {
    return Refuse(409, fmt::format("topic {} exists", name), "Change it, or take another name.");
  }
  RMQ_TRY(const auto brokers, call.Sources(wish.brokers, call.state->Sources()));
  wire::TopicConfig config{.topic_name = name};
  config.read_queue_nums = config.write_queue_nums =
      wish.read_queues.value_or(wish.write_queues.value_or(kUsualQueues));
  wish.PutInto(config);
  call.change.subject = name;
  const auto kind =
      wish.brokers.has_value() ? std::nullopt : std::optional(client::ChangeKind::kTopics);
  return call.Results(call.OnCluster(kind, brokers, [&](Context& ctx, const BrokerState& broker) {
    return client::CreateTopic(ctx, *call.client, broker.address, config);
  }));
}

// A broker that is named and lacks the topic gets it as the first of its brokers has it.
Reply PatchTopic(Call& call) {
  const TopicWish wish(call.input);
  RMQ_TRY(call.input.Check());
  call.Renew();
  const std::string& name = call.names[0];
  RMQ_TRY(const TopicState* topic, call.Topic(name));
  const auto having = BrokersThatMayHave(*call.state, *topic);
  RMQ_TRY(const auto brokers, call.Sources(wish.brokers, having));
  call.change.subject = name;
  call.change.before = ConfigsOf(*topic);
  const auto kind =
      wish.brokers.has_value() ? std::nullopt : std::optional(client::ChangeKind::kTopics);
  return call.Results(
      call.OnCluster(kind, brokers, [&](Context& ctx, const BrokerState& broker) -> Result<void> {
        const bool has_it = std::ranges::count(having, broker.name, &BrokerState::name) > 0;
        const std::string& model = has_it ? broker.address : having.front()->address;
        RMQ_TRY(auto config, client::FetchTopicConfig(ctx, *call.client, model, name));
        const bool opts_in_again =
            has_it && wish.async_flush == false && wire::OptsOutOfSyncFlush(config.attributes);
        if (has_it) config.attributes.clear();  // They stay; Apache refuses to be told some again.
        if (opts_in_again)
          config.attributes[fmt::format("-{}", wire::kAttributeFlushDiskType)] = "";
        wish.PutInto(config);
        return client::CreateTopic(ctx, *call.client, broker.address, config);
      }));
}

std::vector<Outcome> DeleteEverywhere(Call& call, const TopicState& topic) {
  return DeleteWithRoute(call, std::string(topic.name), BrokersThatMayHave(*call.state, topic));
}

Reply DeleteMessages(Call& call) {
  RMQ_TRY(call.input.Check());
  call.Renew();
  const std::string& name = call.names[0];
  RMQ_TRY(const TopicState* topic, call.Topic(name));
  call.change = {.subject = name,
                 .before = Json::Object({{"messages", topic->messages}}),
                 .after = Json::Object({{"messages", 0}})};
  const auto purge = [&](Context& ctx, const BrokerState& broker) -> Result<void> {
    RMQ_TRY(client::PurgeTopic(ctx, *call.client, broker.address, name));
    return {};
  };
  return call.Results(call.OnCluster(client::ChangeKind::kEachMaster,
                                     BrokersThatMayHave(*call.state, *topic), purge));
}

Reply DeleteTopic(Call& call) {
  RMQ_TRY(call.input.Check());
  call.Renew();
  const std::string& name = call.names[0];
  // A deletion that has failed half way may have left only the route.
  if (call.state->FindTopic(name) == nullptr && AnyNameServerHasRoute(call, name)) {
    RMQ_TRY(const auto brokers, call.Sources(std::nullopt, call.state->Sources()));
    call.change.subject = name;
    return call.Results(DeleteWithRoute(call, name, brokers));
  }
  RMQ_TRY(const TopicState* topic, call.Topic(name));
  if (topic->kind == TopicKind::kSystem) {
    return Refuse(409, fmt::format("{} is a topic of the system", topic->name), "Brokers need it.");
  }
  call.change.subject = topic->name;
  call.change.before = ConfigsOf(*topic);
  return call.Results(DeleteEverywhere(call, *topic));
}

}  // namespace rmq::console
