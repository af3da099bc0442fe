#include "harness/checkers/auditor.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/admin.h"
#include "client/producer/producer.h"
#include "harness/checkers/promptness.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "wire/admin_headers.h"
#include "wire/client_bodies.h"
#include "wire/client_headers.h"
#include "wire/name_rules.h"
#include "wire/namesrv_headers.h"

namespace rmq::simtest {
namespace {

using wire::RequestCode;

constexpr seconds kAuditPause{5};
// Within this time after Verify, clients have replaced the connections that died in the storm.
constexpr seconds kConnectionsSettled{15};
constexpr uint64_t kOperatorsAtATime = 3;
constexpr int kChangesOfEach = 3;
constexpr milliseconds kMeanTimeToAudit{10};
constexpr uint64_t kFarthestMs = 50;

std::unexpected<Error> Wrong(std::string what) {
  return Fail(ErrorCode::kCorruption, std::move(what));
}

// Empty if the NameServer does not know the topic.
Result<wire::TopicRouteData> RouteAt(Context& ctx, client::ClientInstance& client,
                                     const BrokerAt& name_server, std::string_view topic) {
  auto route =
      Ask<wire::TopicRouteData>(ctx, client, name_server, RequestCode::kGetRouteInfoByTopic,
                                wire::GetRouteInfoRequestHeader{.topic = std::string(topic)});
  if (!route.has_value() && route.error().code() == ErrorCode::kRejected)
    return wire::TopicRouteData{};
  return route;
}

}  // namespace

Auditor::Auditor(Cluster& cluster, Oracle& oracle) : cluster_(cluster), oracle_(oracle) {
  for (int i = 0; i < cluster.name_server_count(); ++i) {
    name_servers_.push_back({fmt::format("ns-{}", i), cluster.name_server_address(i)});
  }
}

std::vector<BrokerAt> Auditor::Masters() const {
  std::vector<BrokerAt> masters;
  for (int i = 0; i < cluster_.broker_count(); ++i) masters.push_back(cluster_.broker_at(i));
  return masters;
}

std::vector<BrokerAt> Auditor::Nodes() const {
  std::vector<BrokerAt> nodes;
  for (int i = 0; i < cluster_.node_count(); ++i) nodes.push_back(cluster_.node_at(i));
  return nodes;
}

void Auditor::Demand(Context& ctx, const char* invariant, nanoseconds patience,
                     const std::function<Result<void>(Client&)>& check) {
  WithClient(ctx, cluster_.sim(), cluster_.name_server_list(), "auditor", [&](Client& client) {
    const auto look = [&] {
      const Result<void> fine = check(client);
      if (fine.has_value()) return std::string();
      const Error& error = fine.error();
      return error.code() == ErrorCode::kCorruption ? std::string(error.message())
                                                    : error.ToString();
    };
    const std::string fault = WaitUntilFine(ctx, patience, look, kAuditPause);
    if (!fault.empty()) oracle_.Report(invariant, fault);
  });
}

void Auditor::MakeTopics(Context& ctx, const std::vector<std::string>& topics) {
  Demand(ctx, "I15", {}, [&](Client& client) -> Result<void> {
    wire::TopicConfig config;
    config.read_queue_nums = config.write_queue_nums = 4;
    for (const std::string& topic : topics) {
      config.topic_name = topic;
      for (const BrokerAt& broker : Masters())
        RMQ_TRY(client::CreateTopic(ctx, client, broker.address, config));
    }
    return {};
  });
}

void Auditor::SendAlone(Context& ctx) {
  MakeTopics(ctx, {"kept", "gone"});
  Demand(ctx, "I15", {}, [&](Client& client) -> Result<void> {
    const BrokerAt broker = Masters().back();
    const auto producer = client::Producer::Create(client, {.send_timeout = kPromptAnswer}).value();
    const auto send = [&](const std::string& topic) {
      return producer->Send(ctx, {.topic = topic, .body = Bytes::Copy("alone")},
                            {.queue = MessageQueue{topic, broker.name, 0}});
    };
    auto sent = send("gone");
    std::optional<Result<void>> deleted;
    runtime::TaskGroup deleting(ctx);
    deleting.Spawn("delete",
                   [&](Context& own) { deleted = DeleteTopic(own, client, broker, "gone"); });
    while (sent.has_value() && !deleted.has_value()) sent = send("kept");
    deleting.Wait();
    producer->Close(ctx);
    if (sent.has_value()) return deleted.value_or(Result<void>());
    return Wrong(
        fmt::format("a lone sender is held up in a calm world ({})", sent.error().ToString()));
  });
}

// --- quiet ---

void Auditor::WatchQuiet(Context& ctx, nanoseconds duration,
                         const std::vector<std::string>& groups) {
  Context quiet = ctx.WithTimeout(duration);
  (void)quiet.SleepFor(kConnectionsSettled);
  Demand(ctx, "I12", {}, [&](Client& client) -> Result<void> {
    RMQ_TRY(const Connections before, ConnectionsOf(ctx, client, groups));
    while (quiet.SleepFor(kAuditPause).has_value())
      RMQ_TRY(ShowBrokers(ctx, client, cluster_.broker_count()));
    RMQ_TRY(const Connections after, ConnectionsOf(ctx, client, groups));
    for (const auto& [member, addresses] : after) {
      const auto known = before.find(member);
      if (known == before.end() || std::ranges::includes(known->second, addresses)) continue;
      return Wrong(fmt::format("a member has lost its connection in a quiet world ({})", member));
    }
    return {};
  });
  (void)quiet.SleepUntil(kNever);
}

Result<Auditor::Connections> Auditor::ConnectionsOf(Context& ctx, Client& client,
                                                    const std::vector<std::string>& groups) {
  Connections all;
  for (const BrokerAt& broker : Masters()) {
    for (const std::string& group : groups) {
      const auto members = Ask<wire::ConsumerConnection>(
          ctx, client, broker, RequestCode::kGetConsumerConnectionList,
          wire::GetConsumerConnectionListRequestHeader{.consumer_group = group});
      if (!members.has_value() && members.error().code() == ErrorCode::kRejected)
        continue;  // It has none.
      if (!members.has_value()) return Fail(members.error());
      for (const wire::Connection& one : members->connection_set) {
        all[fmt::format("{} at {}", one.client_id, broker.name)].insert(one.client_addr);
      }
    }
  }
  return all;
}

Result<void> Auditor::ShowBrokers(Context& ctx, Client& client, int count) {
  for (const BrokerAt& server : name_servers_) {
    RMQ_TRY(auto shown,
            Ask<wire::ClusterInfo>(ctx, client, server, RequestCode::kGetBrokerClusterInfo));
    const auto listed = std::ranges::count_if(Masters(), [&](const BrokerAt& broker) {
      return shown.broker_addr_table.contains(broker.name);
    });
    const auto members = std::ssize(shown.cluster_addr_table["sim"]);
    if (listed == count && members == count) continue;
    return Wrong(fmt::format("{} shows {} brokers, and {} in their cluster, while {} serve",
                             server.name, listed, members, count));
  }
  return {};
}

// --- views ---

// NameServers are far away from here on: else a registration ends before the broker's own write
// does.
void Auditor::CheckViews(Context& ctx) {
  sim::Simulation& sim = cluster_.sim();
  for (int server = 0; server < cluster_.name_server_count(); ++server) {
    const milliseconds latency(1 + sim.draws().Draw("audit: distance", server, kFarthestMs));
    for (int broker = 0; broker < cluster_.node_count(); ++broker) {
      sim.ChangeLink(cluster_.broker_machine(broker), cluster_.name_server_machine(server),
                     {.latency = latency});
    }
  }
  runtime::TaskGroup operators(ctx);
  for (uint64_t number = 0; number < kOperatorsAtATime; ++number) {
    operators.Spawn("operator", [this, number](Context& own) {
      Demand(own, "I14", {}, [&](Client& client) { return ChangeAndCompare(own, client, number); });
    });
  }
  operators.Wait();
}

Result<void> Auditor::ChangeAndCompare(Context& ctx, Client& client, uint64_t number) {
  sim::Draws& draws = cluster_.sim().draws();
  const BrokerAt broker = Masters()[draws.Draw("audit: broker", number, cluster_.broker_count())];
  const std::string name = fmt::format("audit-{}", number);
  for (int version = 1; version <= kChangesOfEach; ++version) {
    RMQ_TRY(ctx.SleepFor(DrawPause(draws, "audit: pause", number, kMeanTimeToAudit)));
    RMQ_TRY(SetTopicVersion(ctx, client, broker, name, version));
    RMQ_TRY(TopicIs(ctx, client, broker, name, version));
  }
  // As mqadmin deletes a topic.
  RMQ_TRY(DeleteTopic(ctx, client, broker, name));
  for (const BrokerAt& server : name_servers_) {
    RMQ_TRY(Tell(ctx, client, server,
                 wire::MakeRequest(RequestCode::kDeleteTopicInNamesrv,
                                   wire::DeleteTopicFromNamesrvRequestHeader{.topic = name})));
  }
  return TopicIs(ctx, client, broker, name, 0);
}

// 0 queues: there is no such topic.
Result<void> Auditor::TopicIs(Context& ctx, Client& client, const BrokerAt& broker,
                              const std::string& topic, int queues) {
  const auto compare = [&](const BrokerAt& server, int shown) -> Result<void> {
    if (shown == queues) return {};
    return Wrong(fmt::format("{} shows {} queues of {} after a change to {}", server.name, shown,
                             topic, queues));
  };
  for (const BrokerAt& server : name_servers_) {
    RMQ_TRY(const auto route, RouteAt(ctx, client, server, topic));
    RMQ_TRY(
        compare(server, route.queue_datas.empty() ? 0 : route.queue_datas.front().read_queue_nums));
    RMQ_TRY(const auto all,
            Ask<wire::TopicList>(ctx, client, server, RequestCode::kGetAllTopicListFromNameServer));
    if (all.topic_list.contains(topic) != (queues > 0)) {
      return Wrong(
          fmt::format("the list of topics and the route of {} differ at {}", topic, server.name));
    }
  }
  RMQ_TRY(auto versions, FetchTopicVersions(ctx, client, broker));
  return compare(broker, versions[topic]);
}

void Auditor::CheckFilterServers(Context& ctx, const FilterFleet& filters) {
  Demand(ctx, "I12", {}, [&](Client& client) -> Result<void> {
    for (const BrokerAt& server : name_servers_) {
      RMQ_TRY(auto route, RouteAt(ctx, client, server, wire::kAutoCreateTopicKeyTopic));
      for (int i = 0; i < cluster_.node_count(); ++i) {
        const std::vector<std::string>& shown =
            route.filter_server_table[cluster_.broker_address(i)];
        if (std::ranges::is_permutation(shown, filters.Running(i))) continue;
        return Wrong(fmt::format("{} shows other Filter Servers of {} than run", server.name,
                                 cluster_.broker_machine(i).name()));
      }
    }
    return {};
  });
}

// --- what returns to zero ---

Result<void> Auditor::RowsAreZero(Context& ctx, Client& client,
                                  const std::vector<BrokerAt>& brokers, std::string_view prefix) {
  for (const BrokerAt& broker : brokers) {
    RMQ_TRY(auto status,
            Ask<wire::KVTable>(ctx, client, broker, RequestCode::kGetBrokerRuntimeInfo));
    std::erase_if(status.table, [&](const auto& row) { return !row.first.starts_with(prefix); });
    if (status.table.empty()) return Wrong(fmt::format("{} shows no {}", broker.name, prefix));
    for (const auto& [name, count] : status.table) {
      if (count != "0") return Wrong(fmt::format("{} of {} stays at {}", name, broker.name, count));
    }
  }
  return {};
}

void Auditor::CheckNothingWaits(Context& ctx, int broker, bool has_far_timer) {
  Demand(ctx, "I16", minutes(2), [&](Client& client) -> Result<void> {
    RMQ_TRY(RowsAreZero(ctx, client, {cluster_.broker_at(broker)}, "transactionsOpen"));
    if (has_far_timer) return {};
    return RowsAreZero(ctx, client, {cluster_.broker_at(broker)}, "timerCongestNum");
  });
}

void Auditor::CheckBrokersAreUnused(Context& ctx, nanoseconds at_most) {
  Demand(ctx, "I16", at_most,
         [&](Client& client) { return RowsAreZero(ctx, client, Nodes(), "inUse_"); });
}

void Auditor::CheckNameServersAreEmpty(Context& ctx, nanoseconds at_most) {
  Demand(ctx, "I16", at_most, [&](Client& client) -> Result<void> {
    RMQ_TRY(ShowBrokers(ctx, client, 0));
    for (const BrokerAt& server : name_servers_) {
      RMQ_TRY(const auto all, Ask<wire::TopicList>(ctx, client, server,
                                                   RequestCode::kGetAllTopicListFromNameServer));
      if (!all.topic_list.contains(std::string(wire::kAutoCreateTopicKeyTopic))) continue;
      return Wrong(fmt::format("{} keeps the topics of brokers that have left", server.name));
    }
    return {};
  });
}

}  // namespace rmq::simtest
