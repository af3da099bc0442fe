#include "client/admin/admin_cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/admin_call.h"
#include "client/admin/admin_settings.h"
#include "wire/admin_headers.h"
#include "wire/namesrv_headers.h"

namespace rmq::client {
namespace {

using wire::MakeRequest;
using wire::RequestCode;

}  // namespace

Result<wire::ClusterInfo> FetchClusterInfo(Context& ctx, ClientInstance& client) {
  return AskForBody<wire::ClusterInfo>(
      ctx, client, {}, MakeRequest(RequestCode::kGetBrokerClusterInfo), "cluster info");
}

std::vector<BrokerNode> BrokersOf(const wire::ClusterInfo& info, std::string_view cluster) {
  std::vector<BrokerNode> brokers;
  for (const auto& [cluster_name, names] : info.cluster_addr_table) {
    if (!cluster.empty() && cluster != cluster_name) continue;
    for (const std::string& name : names) {
      const auto data = info.broker_addr_table.find(name);
      if (data == info.broker_addr_table.end()) continue;
      for (const auto& [id, address] : data->second.broker_addrs) {
        brokers.push_back({cluster_name, name, id, address});
      }
    }
  }
  return brokers;
}

std::vector<BrokerNode> MastersOf(const wire::ClusterInfo& info, std::string_view cluster) {
  std::vector<BrokerNode> brokers = BrokersOf(info, cluster);
  std::erase_if(brokers, [](const BrokerNode& broker) { return broker.id != wire::kMasterId; });
  return brokers;
}

std::vector<BrokerNode> OneOfEachName(const wire::ClusterInfo& info, std::string_view cluster) {
  std::vector<BrokerNode> brokers = BrokersOf(info, cluster);
  std::ranges::stable_sort(brokers, {}, &BrokerNode::name);
  brokers.erase(std::ranges::unique(brokers, {}, &BrokerNode::name).begin(), brokers.end());
  return brokers;
}

std::vector<BrokerNode> OneOfEachName(const wire::TopicRouteData& route) {
  std::vector<BrokerNode> brokers;
  for (const wire::BrokerData& data : route.broker_datas) {
    if (data.broker_addrs.empty()) continue;
    const auto& [id, address] = *data.broker_addrs.begin();
    brokers.push_back({data.cluster, data.broker_name, id, address});
  }
  std::ranges::sort(brokers, {}, &BrokerNode::name);
  return brokers;
}

Result<TextMap> FetchBrokerRuntimeInfo(Context& ctx, ClientInstance& client,
                                       const std::string& broker) {
  RMQ_TRY(auto body,
          AskForBody<wire::KVTable>(ctx, client, broker,
                                    MakeRequest(RequestCode::kGetBrokerRuntimeInfo), "status"));
  return std::move(body.table);
}

Result<wire::HaRuntimeInfo> FetchHaStatus(Context& ctx, ClientInstance& client,
                                          const std::string& broker) {
  return AskForBody<wire::HaRuntimeInfo>(ctx, client, broker,
                                         MakeRequest(RequestCode::kGetBrokerHaStatus), "HA status");
}

Result<wire::BrokerStatsData> FetchBrokerStatsData(Context& ctx, ClientInstance& client,
                                                   const std::string& broker,
                                                   const std::string& name,
                                                   const std::string& key) {
  const wire::ViewBrokerStatsDataRequestHeader header{.stats_name = name, .stats_key = key};
  return AskForBody<wire::BrokerStatsData>(ctx, client, broker,
                                           MakeRequest(RequestCode::kViewBrokerStatsData, header),
                                           fmt::format("{} of {}", name, key));
}

Result<TextMap> FetchBrokerConfig(Context& ctx, ClientInstance& client, const std::string& broker) {
  return FetchSettings(ctx, client, ServerKind::kBroker, broker);
}

Result<std::string> UpdateBrokerConfig(Context& ctx, ClientInstance& client,
                                       const std::string& broker, const TextMap& changes) {
  return ChangeSettings(ctx, client, ServerKind::kBroker, broker, changes);
}

Result<TextMap> FetchNameServerConfig(Context& ctx, ClientInstance& client,
                                      const std::string& name_server) {
  return FetchSettings(ctx, client, ServerKind::kNameServer, name_server);
}

Result<std::string> UpdateNameServerConfig(Context& ctx, ClientInstance& client,
                                           const std::string& name_server, const TextMap& changes) {
  return ChangeSettings(ctx, client, ServerKind::kNameServer, name_server, changes);
}

Result<int32_t> WipeWritePermission(Context& ctx, ClientInstance& client,
                                    const std::string& name_server,
                                    const std::string& broker_name) {
  const wire::WipeWritePermOfBrokerRequestHeader header{.broker_name = broker_name};
  RMQ_TRY(const auto answer,
          AskForHeader<wire::WipeWritePermOfBrokerResponseHeader>(
              ctx, client, name_server, MakeRequest(RequestCode::kWipeWritePermOfBroker, header),
              "wipe write permission of " + broker_name));
  return answer.wipe_topic_count;
}

Result<int32_t> AddWritePermission(Context& ctx, ClientInstance& client,
                                   const std::string& name_server, const std::string& broker_name) {
  const wire::AddWritePermOfBrokerRequestHeader header{.broker_name = broker_name};
  RMQ_TRY(const auto answer,
          AskForHeader<wire::AddWritePermOfBrokerResponseHeader>(
              ctx, client, name_server, MakeRequest(RequestCode::kAddWritePermOfBroker, header),
              "add write permission of " + broker_name));
  return answer.add_topic_count;
}

Result<std::string> FetchKvConfig(Context& ctx, ClientInstance& client, const std::string& space,
                                  const std::string& key) {
  const wire::GetKVConfigRequestHeader header{.kv_namespace = space, .key = key};
  RMQ_TRY(auto answer, AskForHeader<wire::GetKVConfigResponseHeader>(
                           ctx, client, {}, MakeRequest(RequestCode::kGetKvConfig, header),
                           fmt::format("key {} of {}", key, space)));
  return std::move(answer.value);
}

Result<void> PutKvConfig(Context& ctx, ClientInstance& client, const std::string& name_server,
                         const std::string& space, const std::string& key,
                         const std::string& value) {
  const wire::PutKVConfigRequestHeader header{.kv_namespace = space, .key = key, .value = value};
  return TellServer(ctx, client, name_server, MakeRequest(RequestCode::kPutKvConfig, header),
                    fmt::format("set key {} of {}", key, space));
}

Result<void> DeleteKvConfig(Context& ctx, ClientInstance& client, const std::string& name_server,
                            const std::string& space, const std::string& key) {
  const wire::DeleteKVConfigRequestHeader header{.kv_namespace = space, .key = key};
  return TellServer(ctx, client, name_server, MakeRequest(RequestCode::kDeleteKvConfig, header),
                    fmt::format("delete key {} of {}", key, space));
}

}  // namespace rmq::client
