#include "serve/housekeeping.h"

#include <set>
#include <string>
#include <vector>

#include "apps/mqadmin/cluster_file/parse.h"
#include "apps/mqadmin/mqadmin.h"
#include "client/admin/admin.h"
#include "client/admin/admin_call.h"
#include "client/consumer/pop_call.h"
#include "wire/light_queues.h"
#include "wire/name_rules.h"
#include "wire/pop_headers.h"

namespace rmq::simtest {
namespace {

constexpr seconds kTimeToGetRoutes{30};
constexpr milliseconds kLookAtRoute{20};

Result<void> ApplyClusterFile(Context& ctx, Cluster& cluster, const ServedSetup& setup) {
  std::string errors;
  const mqadmin::Shell shell{
      .arguments = {"applyCluster", "-c", kServedClusterName, "-f", setup.cluster_file_path},
      .name_servers = cluster.name_server_list(),
      .out = [](std::string_view) {},
      .err = [&](std::string_view text) { errors += text; },
      .read = [&](const std::string&, size_t) { return setup.cluster_file; }};
  if (mqadmin::RunMqadmin(ctx, cluster.sim().runtime(), shell) == 0) return {};
  while (errors.ends_with('\n')) errors.pop_back();
  return Fail(ErrorCode::kRejected, errors);
}

Result<void> AwaitRoute(Context& ctx, client::ClientInstance& admin, const std::string& topic,
                        size_t broker_count) {
  Context waiting = ctx.WithTimeout(kTimeToGetRoutes);
  do {
    const auto route = client::LookUpTopicRoute(waiting, admin, topic);
    if (route.has_value() && route->queue_datas.size() >= broker_count) return {};
  } while (waiting.SleepFor(kLookAtRoute).has_value());
  return Fail(ErrorCode::kDeadlineExceeded, "the NameServer has no route of " + topic);
}

Result<void> PurgeTopicsOf(Context& ctx, Traffic& traffic, client::ClientInstance& admin,
                           int broker) {
  const std::string address = traffic.cluster.broker_at(broker).address;
  RMQ_TRY(const auto topics, client::FetchAllTopicConfigs(ctx, admin, address));
  for (const auto& [topic, config] : topics.topic_config_table) {
    if (wire::IsSystemTopic(topic)) continue;
    RMQ_TRY(const auto before, client::FetchTopicStats(ctx, admin, address, topic));
    if (std::ranges::all_of(before.offset_table, [](const auto& queue) {
          return queue.second.min_offset >= queue.second.max_offset;
        })) {
      continue;
    }
    RMQ_TRY(client::PurgeTopic(ctx, admin, address, topic));
    RMQ_TRY(const auto after, client::FetchTopicStats(ctx, admin, address, topic));
    for (const auto& [queue, offsets] : after.offset_table) {
      traffic.queue_starts[{broker, {}, topic, queue.queue_id}] = offsets.min_offset;
    }
  }
  return {};
}

using BrokerRequests = std::vector<std::pair<int, wire::RemotingCommand>>;

// For the popped messages that were delivered between the two times and are not acknowledged.
BrokerRequests RequestsToEndLeases(const MessageLedger& ledger, Tick from, Tick until) {
  BrokerRequests requests;
  for (const auto& [queue, deliveries] : ledger.popped()) {
    const std::string_view topic =
        wire::IsLiteQueue(queue.topic) ? wire::ParentOfLiteQueue(queue.topic) : queue.topic;
    for (const auto& [offset, delivery] : deliveries) {
      if (!delivery.handle.has_value() || delivery.at < from || delivery.at > until) continue;
      requests.emplace_back(queue.broker,
                            client::MakeChangeInvisibleTime(queue.group, topic, *delivery.handle,
                                                            milliseconds(0), /*suspend=*/false));
    }
  }
  return requests;
}

void TellBrokers(Context& ctx, Traffic& traffic, client::ClientInstance& admin,
                 BrokerRequests requests) {
  for (auto& [broker, request] : requests) {
    static_cast<void>(client::TellServer(ctx, admin, traffic.cluster.broker_at(broker).address,
                                         std::move(request), "release"));
  }
}

}  // namespace

Result<void> DeclareTopicsAndGroups(Context& ctx, Cluster& cluster, client::ClientInstance& admin,
                                    const ServedSetup& setup) {
  std::vector<DeclaredTopic> topics = setup.topics;
  std::set<std::string> groups;
  if (!setup.cluster_file_path.empty()) {
    RMQ_TRY(const auto file,
            mqadmin::cluster_file::ParseClusterFile(setup.cluster_file_path, setup.cluster_file));
    RMQ_TRY(ApplyClusterFile(ctx, cluster, setup));
    if (file.topics.has_value()) {
      for (const auto& [name, entry] : *file.topics) RMQ_TRY(AwaitRoute(ctx, admin, name, 1));
    }
    if (file.groups.has_value()) {
      for (const auto& [name, entry] : *file.groups) groups.insert(name);
    }
  }
  for (const DeclaredGroup& group : setup.consumer_groups) {
    groups.insert(group.name);
    wire::SubscriptionGroupConfig config;
    config.group_name = group.name;
    config.consume_message_orderly = group.is_fifo;
    for (int broker = 0; broker < cluster.broker_count(); ++broker) {
      RMQ_TRY(client::CreateGroup(ctx, admin, cluster.broker_at(broker).address, config));
    }
  }
  // The first heartbeat would make a retry topic, and Java's client would find it 30 s later.
  for (const std::string& group : groups) {
    topics.push_back({.name = wire::RetryTopic(group), .queues = 1});
  }
  for (const DeclaredTopic& topic : topics) {
    wire::TopicConfig config{.read_queue_nums = topic.queues,
                             .topic_name = topic.name,
                             .write_queue_nums = topic.queues};
    if (!topic.type.empty()) config.attributes["message.type"] = topic.type;
    for (int broker = 0; broker < cluster.broker_count(); ++broker) {
      RMQ_TRY(client::CreateTopic(ctx, admin, cluster.broker_at(broker).address, config));
    }
  }
  for (const DeclaredTopic& topic : topics) {
    RMQ_TRY(AwaitRoute(ctx, admin, topic.name, static_cast<size_t>(cluster.broker_count())));
  }
  return {};
}

void ReleaseWhatApplicationHeld(Context& ctx, Traffic& traffic, client::ClientInstance& admin) {
  BrokerRequests requests = RequestsToEndLeases(traffic.ledger, Tick{}, traffic.Now());
  for (auto& [group, of_members] : traffic.locks) {
    std::erase_if(of_members, [&](const auto& member) {
      const auto& [broker, client_id] = member.first;
      if (!member.second.connection.expired()) return false;
      wire::RemotingCommand unlock = wire::MakeRequest(wire::RequestCode::kUnlockBatchMq);
      unlock.body = Bytes::Copy(wire::ToJson(wire::LockBatchRequestBody{
          .client_id = client_id, .consumer_group = group, .mq_set = member.second.queues}));
      requests.emplace_back(broker, std::move(unlock));
      return true;
    });
  }
  TellBrokers(ctx, traffic, admin, std::move(requests));
}

// The ledger lacks a pop whose response the broker has never written, but its holder is known.
void ReleaseLostPops(Context& ctx, Traffic& traffic, client::ClientInstance& admin, Tick from,
                     Tick until) {
  BrokerRequests requests = RequestsToEndLeases(traffic.ledger, from, until);
  for (const auto& [holder, pop] : traffic.held_pops) {
    if (pop.began > until || pop.answered < from) continue;
    requests.emplace_back(
        holder.first, wire::MakeRequest(wire::RequestCode::kChangeMessageInvisibleTime,
                                        wire::RenewLeasesRequestHeader{.holders = holder.second}));
  }
  TellBrokers(ctx, traffic, admin, std::move(requests));
}

Result<void> EmptyCluster(Context& ctx, Traffic& traffic, client::ClientInstance& admin) {
  MessageLedger& ledger = traffic.ledger;
  // Producers may add half messages during the calls.
  for (size_t i = 0, count = ledger.halves().size(); i < count; ++i) {
    const Half& half = ledger.halves()[i];
    if (!half.is_open() || ledger.IsForgotten(*half.message)) continue;
    // It is refused if a failover has taken the half message.
    const Result<void> ended =
        client::TellServer(ctx, admin, traffic.cluster.broker_at(half.broker).address,
                           half.RequestToEnd(wire::TransactionType::kRollback), "roll back");
    if (!ended.has_value() && ended.error().code() != ErrorCode::kRejected) return ended;
  }
  for (int broker = 0; broker < traffic.cluster.broker_count(); ++broker) {
    RMQ_TRY(PurgeTopicsOf(ctx, traffic, admin, broker));
  }
  ledger.Forget();
  return {};
}

}  // namespace rmq::simtest
