#include "harness/cluster/filter_fleet.h"

#include <fmt/format.h>

#include "filtersrv/filter_server.h"
#include "harness/occasions.h"
#include "sim/machine.h"
#include "sim/process.h"

namespace rmq::simtest {
namespace {

constexpr int kFilterServersOfABroker = 2;
constexpr const char* kFilterServerPort = "10920";
constexpr seconds kMeanTimeToDisturbance{3};

}  // namespace

FilterFleet::FilterFleet(Cluster& cluster, Oracle& oracle, KeyValues keys)
    : cluster_(cluster), sim_(cluster.sim()), oracle_(oracle), keys_(std::move(keys)) {
  for (int i = 0; i < kFilterServersOfABroker * cluster.broker_count(); ++i) {
    servers_.push_back({.machine = &sim_.AddMachine(fmt::format("filter-{}", i))});
    Start(i);
  }
}

std::string FilterFleet::address(size_t number) const {
  return fmt::format("{}:{}", servers_[number].machine->ip().ToString(), kFilterServerPort);
}

std::set<std::string> FilterFleet::Running(int node) const {
  std::set<std::string> running;
  for (size_t i = 0; i < servers_.size(); ++i) {
    if (NodeOf(i) == node && servers_[i].process->alive()) running.insert(address(i));
  }
  return running;
}

// Those of a group are connected to its first two members.
int FilterFleet::NodeOf(size_t number) const {
  const std::vector<int> nodes =
      cluster_.NodesOf(static_cast<int>(number) / kFilterServersOfABroker);
  return nodes[number % kFilterServersOfABroker % nodes.size()];
}

void FilterFleet::Start(size_t number) {
  KeyValues keys = keys_;
  keys.emplace_back("connectWhichBroker", cluster_.broker_address(NodeOf(number)));
  keys.emplace_back("filterServerPort", kFilterServerPort);
  const auto run = [&oracle = oracle_, keys, number](Context& ctx, runtime::Runtime& runtime) {
    const Result<void> ran = filtersrv::RunFilterServer(ctx, runtime, {.overrides = keys});
    if (ran.has_value()) return;
    oracle.Report("I13", fmt::format("filter-{} ended: {}", number, ran.error().ToString()));
  };
  servers_[number].process = &sim_.Start(*servers_[number].machine, "filtersrv", run);
}

void FilterFleet::Disturb(Context& ctx) {
  sim::Draws& draws = sim_.draws();
  while (ctx.SleepFor(DrawPause(draws, "filters: pause", sim::kNoObject, kMeanTimeToDisturbance))
             .has_value()) {
    const size_t number = draws.Draw("filters: which", sim::kNoObject, servers_.size());
    const uint64_t how = draws.Draw("filters: how", sim::kNoObject, 4);
    const Server& server = servers_[number];
    if (!server.process->alive()) {
      Start(number);
    } else if (how > 0) {
      RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: {} ends", server.machine->name());
      if (how == 1) Kill(number);
      if (how == 2) sim_.Stop(*server.process);
      if (how == 3) sim_.PowerCut(*server.machine);
    }
  }
}

}  // namespace rmq::simtest
