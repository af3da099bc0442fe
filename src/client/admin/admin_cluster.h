// An administrator's calls about the cluster, its brokers and its NameServers. Errors: admin.h.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "client/client_instance.h"
#include "wire/route_data.h"
#include "wire/stats_bodies.h"

namespace rmq::client {

// One broker process.
struct BrokerNode {
  std::string cluster;
  std::string name;
  int64_t id = wire::kMasterId;
  std::string address;
  auto operator<=>(const BrokerNode&) const = default;
};

// Brokers, by name, and the clusters they belong to.
Result<wire::ClusterInfo> FetchClusterInfo(Context& ctx, ClientInstance& client);

// Masters and slaves, or masters alone, by cluster, name and id. An empty `cluster` means all.
std::vector<BrokerNode> BrokersOf(const wire::ClusterInfo& info, std::string_view cluster = {});
std::vector<BrokerNode> MastersOf(const wire::ClusterInfo& info, std::string_view cluster = {});
// One broker of each name, by name: the master, or the first slave where there is none.
std::vector<BrokerNode> OneOfEachName(const wire::ClusterInfo& info, std::string_view cluster = {});
std::vector<BrokerNode> OneOfEachName(const wire::TopicRouteData& route);

// Calls `ask(ctx, item)`, which returns a Result, for all items at the same time, so that any
// number of silent servers cost one deadline. The results have the order of the items.
template <typename Item, typename Ask>
auto AskEach(Context& ctx, const std::vector<Item>& items, Ask ask) {
  using Outcome = std::invoke_result_t<Ask&, Context&, const Item&>;
  constexpr size_t kMostAtOnce = 256;
  std::vector<Outcome> answers(items.size(), Outcome(Fail(ErrorCode::kCancelled, "not asked")));
  size_t next = 0;
  runtime::TaskGroup group(ctx);
  for (size_t fiber = 0; fiber < items.size() && fiber < kMostAtOnce; ++fiber) {
    group.Spawn("ask", [&](Context& own) {
      while (next < items.size()) {
        const size_t i = next++;
        answers[i] = ask(own, items[i]);
      }
    });
  }
  group.Wait();
  return answers;
}

// What several brokers have told together, and why the others have not.
template <typename T>
struct Gathered {
  T value;
  std::vector<Error> failures;
};

using TextMap = std::map<std::string, std::string>;

// What `mqadmin brokerStatus` prints.
Result<TextMap> FetchBrokerRuntimeInfo(Context& ctx, ClientInstance& client,
                                       const std::string& broker);
Result<wire::HaRuntimeInfo> FetchHaStatus(Context& ctx, ClientInstance& client,
                                          const std::string& broker);
// Traffic of the last minute, hour and day: TOPIC_PUT_NUMS of "topic", GROUP_GET_NUMS of
// "topic@group", BROKER_PUT_NUMS of "cluster". kNotFound: there has been none.
Result<wire::BrokerStatsData> FetchBrokerStatsData(Context& ctx, ClientInstance& client,
                                                   const std::string& broker,
                                                   const std::string& name, const std::string& key);

// All settings of a server. An update returns the server's remark: ours name there the keys that
// count from the next start on. Apache's servers pass over keys that they don't know.
Result<TextMap> FetchBrokerConfig(Context& ctx, ClientInstance& client, const std::string& broker);
Result<std::string> UpdateBrokerConfig(Context& ctx, ClientInstance& client,
                                       const std::string& broker, const TextMap& changes);
Result<TextMap> FetchNameServerConfig(Context& ctx, ClientInstance& client,
                                      const std::string& name_server);
Result<std::string> UpdateNameServerConfig(Context& ctx, ClientInstance& client,
                                           const std::string& name_server, const TextMap& changes);

// NameServers don't talk to each other: make the changes below at each of
// client.name_servers().addresses().

// Takes the queues of a broker name out of producers' routes, or puts them back. Returns of how
// many topics.
Result<int32_t> WipeWritePermission(Context& ctx, ClientInstance& client,
                                    const std::string& name_server, const std::string& broker_name);
Result<int32_t> AddWritePermission(Context& ctx, ClientInstance& client,
                                   const std::string& name_server, const std::string& broker_name);

// The NameServers' key-value store.
Result<std::string> FetchKvConfig(Context& ctx, ClientInstance& client, const std::string& space,
                                  const std::string& key);
Result<void> PutKvConfig(Context& ctx, ClientInstance& client, const std::string& name_server,
                         const std::string& space, const std::string& key,
                         const std::string& value);
Result<void> DeleteKvConfig(Context& ctx, ClientInstance& client, const std::string& name_server,
                            const std::string& space, const std::string& key);

}  // namespace rmq::client
