#include "harness/workloads/administrator.h"

#include <fmt/format.h>

#include "client/admin/admin.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "wire/message_properties.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kMeanTimeToChange{300};
constexpr uint64_t kMostQueues = 8;

enum class Action : uint8_t { kSetTopic, kSend, kDeleteTopic, kNextTopic, kSetGroup, kDeleteGroup };
constexpr std::array kActions = {Action::kSetTopic,    Action::kSetTopic,   Action::kSetTopic,
                                 Action::kSend,        Action::kSend,       Action::kSend,
                                 Action::kNextTopic,   Action::kSetGroup,   Action::kSetGroup,
                                 Action::kDeleteTopic, Action::kDeleteGroup};

// NameServers delete a topic for all brokers, so each broker has names of its own.
std::string TopicName(int broker, size_t number) {
  return fmt::format("admin-{}-{}", broker, number);
}

std::string GroupName(size_t number) {
  return fmt::format("admins-{}", number);
}

ChangeLedger::Item TopicItem(int broker, const std::string& name) {
  return {Cluster::BrokerName(broker), "topic " + name};
}

ChangeLedger::Item GroupItem(int broker, const std::string& name) {
  return {Cluster::BrokerName(broker), "group " + name};
}

ChangeLedger::Value ValueIn(const std::map<std::string, int>& table, const std::string& name) {
  const auto found = table.find(name);
  return found == table.end() ? ChangeLedger::Value() : found->second;
}

}  // namespace

Administrator::Administrator(Cluster& cluster, Oracle& oracle)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      ledger_(oracle),
      person_(sim_, "administrator"),
      owned_(cluster.broker_count()) {}

void Administrator::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) { Work(ctx, runtime); });
}

// A request may be under way, so the newest topics and groups are left alone.
void Administrator::Kill() {
  person_.Kill();
  for (Owned& owned : owned_) {
    owned.topics.emplace_back();
    ++owned.group_count;
  }
}

std::string Administrator::NewestTopic(int broker) const {
  return TopicName(broker, owned_[broker].topics.size() - 1);
}

void Administrator::Work(Context& ctx, runtime::Runtime& runtime) {
  const auto client = MakeAdminClient(cluster_, runtime);
  sim::Draws& draws = sim_.draws();
  while (ctx.SleepFor(DrawPause(draws, "admin: pause", sim::kNoObject, kMeanTimeToChange))
             .has_value()) {
    const auto broker =
        static_cast<int>(draws.Draw("admin: broker", sim::kNoObject, owned_.size()));
    const Action action = kActions[draws.Draw("admin: action", sim::kNoObject, kActions.size())];
    const auto value =
        static_cast<int>(1 + draws.Draw("admin: value", sim::kNoObject, kMostQueues));
    if (!DrawHappens(draws, "admin: happens") || !Look(ctx, *client, broker).has_value()) continue;
    if (action == Action::kSetTopic) SetTopic(ctx, *client, broker, value);
    if (action == Action::kSend) Send(ctx, *client, broker, value);
    if (action == Action::kDeleteTopic) DeleteTopic(ctx, *client, broker);
    if (action == Action::kNextTopic) owned_[broker].topics.emplace_back();
    if (action == Action::kSetGroup) SetGroup(ctx, *client, broker, value);
    if (action == Action::kDeleteGroup) SetGroup(ctx, *client, broker, std::nullopt);
  }
  client->Close(ctx);
}

void Administrator::SetTopic(Context& ctx, client::ClientInstance& client, int broker, int queues) {
  std::vector<Topic>& topics = owned_[broker].topics;
  wire::TopicConfig config;
  config.topic_name = NewestTopic(broker);
  config.read_queue_nums = config.write_queue_nums = queues;
  const ChangeLedger::Item item = TopicItem(broker, config.topic_name);
  const Tick began = sim_.Now();
  topics.back() = {.queues = queues};
  ledger_.ChangeBegan(item, queues);
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "gives {} {} queues", config.topic_name, queues);
  if (client::CreateTopic(ctx, client, cluster_.broker_at(broker).address, config).has_value()) {
    return ledger_.ChangeAcked(item, {began, sim_.Now()});
  }
  topics.emplace_back();
}

void Administrator::DeleteTopic(Context& ctx, client::ClientInstance& client, int broker) {
  std::vector<Topic>& topics = owned_[broker].topics;
  if (std::exchange(topics.back().queues, 0) == 0) return;
  const std::string name = NewestTopic(broker);
  const Tick began = sim_.Now();
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "deletes {}", name);
  const auto delete_everywhere = [&]() -> Result<void> {
    ledger_.ChangeBegan(TopicItem(broker, name), std::nullopt);
    RMQ_TRY(simtest::DeleteTopic(ctx, client, cluster_.broker_at(broker), name));
    ledger_.ChangeAcked(TopicItem(broker, name), {began, sim_.Now()});
    for (int i = 0; i < cluster_.name_server_count(); ++i) {
      RMQ_TRY(client::DeleteTopicInNameServer(ctx, client, cluster_.name_server_address(i), name,
                                              /*cluster=*/""));
    }
    return {};
  };
  if (delete_everywhere().has_value()) {
    topics.back().deleted = Interval{began, sim_.Now()};
  } else {
    topics.emplace_back();
  }
}

// To the last queue: the store then has a queue that a smaller topic does not.
void Administrator::Send(Context& ctx, client::ClientInstance& client, int broker, uint64_t way) {
  std::vector<Topic>& topics = owned_[broker].topics;
  if (topics.back().queues == 0) return;
  std::string properties;
  if (way % 3 == 1) wire::AppendProperty(properties, wire::kPropertyDelayTimeLevel, "2");
  if (way % 3 == 2) wire::AppendProperty(properties, wire::kPropertyTimerDelayMs, "3000");
  const MessageId id = fmt::format("admin#{}", sent_++);
  // The Inspector and the Finder meet a delayed one in the schedule topic.
  oracle_.SendBegan(id);
  wire::AppendProperty(properties, wire::kPropertyKeys, id);
  wire::AppendProperty(properties, wire::kPropertyUniqKey, fmt::format("{:032X}", sent_));
  // The outcome does not matter: this send can't make the topic again.
  static_cast<void>(SendToQueue(ctx, client, cluster_.broker_at(broker), NewestTopic(broker),
                                topics.back().queues - 1, id, properties));
}

void Administrator::SetGroup(Context& ctx, client::ClientInstance& client, int broker,
                             ChangeLedger::Value value) {
  const std::string name = GroupName(owned_[broker].group_count - 1);
  const BrokerAt master = cluster_.broker_at(broker);
  const Tick began = sim_.Now();
  ledger_.ChangeBegan(GroupItem(broker, name), value);
  const Result<void> done =
      value.has_value()
          ? SetGroupVersion(ctx, client, master, name, static_cast<int>(*value))
          : client::DeleteGroup(ctx, client, master.address, name, /*with_offsets=*/true);
  if (done.has_value()) return ledger_.ChangeAcked(GroupItem(broker, name), {began, sim_.Now()});
  ++owned_[broker].group_count;
}

Result<void> Administrator::Look(Context& ctx, client::ClientInstance& client, int broker) {
  const Tick began = sim_.Now();
  RMQ_TRY(const Tenure tenure, ConfirmMaster(ctx, client, cluster_, broker));
  RMQ_TRY(const auto topics, FetchTopicVersions(ctx, client, cluster_.node_at(tenure.node)));
  RMQ_TRY(const auto groups, FetchGroupVersions(ctx, client, cluster_.node_at(tenure.node)));
  RMQ_TRY(ConfirmTenure(ctx, client, cluster_, tenure));
  const Interval request{began, sim_.Now()};
  for (size_t i = 0; i < owned_[broker].topics.size(); ++i) {
    const std::string name = TopicName(broker, i);
    ledger_.Seen(TopicItem(broker, name), ValueIn(topics, name), request);
  }
  for (int i = 0; i < owned_[broker].group_count; ++i) {
    ledger_.Seen(GroupItem(broker, GroupName(i)), ValueIn(groups, GroupName(i)), request);
  }
  return {};
}

// ORACLE-48.
Result<void> Administrator::CheckRoutes(Context& ctx, client::ClientInstance& client, int broker) {
  std::vector<Topic>& topics = owned_[broker].topics;
  for (int server = 0; server < cluster_.name_server_count(); ++server) {
    const BrokerAt name_server{fmt::format("ns-{}", server), cluster_.name_server_address(server)};
    RMQ_TRY(const auto routed,
            Ask<wire::TopicList>(ctx, client, name_server,
                                 wire::RequestCode::kGetAllTopicListFromNameServer));
    for (size_t i = 0; i < topics.size(); ++i) {
      const std::optional<Interval>& deleted = topics[i].deleted;
      if (!deleted.has_value() || !routed.topic_list.contains(TopicName(broker, i)) ||
          oracle_.MayBeUndone(Cluster::BrokerName(broker), *deleted)) {
        continue;
      }
      oracle_.Report("I14", fmt::format("{} has a route of topic {} after its deletion",
                                        name_server.name, TopicName(broker, i)));
    }
  }
  return {};
}

void Administrator::CheckAll(Context& ctx) {
  AskEachBroker(ctx, cluster_, oracle_, "administrator",
                [&](client::ClientInstance& client, int broker) -> Result<void> {
                  RMQ_TRY(Look(ctx, client, broker));
                  return CheckRoutes(ctx, client, broker);
                });
}

}  // namespace rmq::simtest
