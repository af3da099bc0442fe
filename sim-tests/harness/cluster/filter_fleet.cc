#include "harness/cluster/filter_fleet.h"

#include "filtersrv/filter_server.h"

namespace rmq::simtest {
namespace {

constexpr int kFilterServersOfABroker = 2;
constexpr uint16_t kFilterServerPort = 10920;

// Those of a group are connected to its first two members.
int NodeOfFilterServer(const Cluster& cluster, size_t number) {
  const std::vector<int> nodes =
      cluster.NodesOf(static_cast<int>(number) / kFilterServersOfABroker);
  return nodes[number % kFilterServersOfABroker % nodes.size()];
}

FleetOptions FilterServers(const Cluster& cluster, KeyValues keys) {
  keys.emplace_back("filterServerPort", std::to_string(kFilterServerPort));
  const auto run = [&cluster, keys](Context& ctx, runtime::Runtime& runtime, size_t number) {
    KeyValues own = keys;
    const int node = NodeOfFilterServer(cluster, number);
    std::ranges::move(cluster.AccessKeysOf(cluster.BrokerOf(node)), std::back_inserter(own));
    own.emplace_back("connectWhichBroker", cluster.broker_address(node));
    return filtersrv::RunFilterServer(ctx, runtime, {.overrides = own});
  };
  return {.machine = "filter",
          .program = "filtersrv",
          .count = kFilterServersOfABroker * cluster.broker_count(),
          .port = kFilterServerPort,
          .run = run};
}

}  // namespace

FilterFleet::FilterFleet(Cluster& cluster, Oracle& oracle, KeyValues keys)
    : Fleet(cluster.sim(), oracle, FilterServers(cluster, std::move(keys))), cluster_(cluster) {}

std::set<std::string> FilterFleet::Running(int node) const {
  std::set<std::string> running;
  for (size_t i = 0; i < size(); ++i) {
    if (NodeOfFilterServer(cluster_, i) == node && Runs(i)) running.insert(address(i));
  }
  return running;
}

}  // namespace rmq::simtest
