#include "harness/faults/growth_faults.h"

#include <algorithm>

#include "harness/occasions.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kSupervisorsPause{500};
constexpr seconds kMeanPauseOfGrowthFaults{8};
constexpr seconds kMeanGrowthFault{5};
constexpr seconds kLongestGrowthFault{30};

enum class GrowthFault : uint8_t {
  kKillMaster,
  kStopMaster,
  kKillGroup,
  kIsolateMaster,
  kCutGroupFromOthers,
  kKillNameServer,
  kCount
};

}  // namespace

void GrowthFaults::RemoveGroup(int broker) {
  present_.erase(broker);
  for (const int node : cluster_.NodesOf(broker)) cluster_.StopBroker(node);
}

void GrowthFaults::Supervise(Context& ctx) {
  do {
    for (int node = 0; node < cluster_.node_count(); ++node) {
      if (holds_[node] == 0 && present_.contains(cluster_.BrokerOf(node))) {
        cluster_.StartBroker(node);
      }
    }
  } while (ctx.SleepFor(kSupervisorsPause).has_value());
}

void GrowthFaults::Strike(Context& ctx, uint64_t stream) {
  using enum GrowthFault;
  sim::Draws& draws = sim_.draws();
  while (ctx.SleepFor(DrawPause(draws, "growth: pause", stream, kMeanPauseOfGrowthFaults))
             .has_value()) {
    const bool happens = DrawHappens(draws, "growth: a fault happens", stream);
    const auto kind = static_cast<GrowthFault>(
        draws.Draw("growth: fault", stream, static_cast<uint64_t>(kCount)));
    const uint64_t drawn = draws.Draw("growth: whom", stream, 6);
    const nanoseconds lasts = std::min<nanoseconds>(
        DrawPause(draws, "growth: lasts", stream, kMeanGrowthFault), kLongestGrowthFault);
    if (!happens) continue;
    const int broker = *std::next(present_.begin(), static_cast<int>(drawn % present_.size()));
    const int master = cluster_.MasterOf(broker);
    const std::string& master_name = cluster_.broker_machine(master).name();
    if (kind == kKillMaster || kind == kStopMaster) {
      Note(kind == kKillMaster ? "kill broker" : "stop broker", master_name, lasts);
      HoldDown(ctx, {master}, kind == kKillMaster, lasts);
    } else if (kind == kKillGroup) {
      Note("kill a group", Cluster::BrokerName(broker), lasts);
      HoldDown(ctx, cluster_.NodesOf(broker), /*kills=*/true, lasts);
    } else if (kind == kIsolateMaster) {
      Note("isolate a master", master_name, lasts);
      CutOff(ctx, {master}, /*from_name_servers=*/true, lasts);
    } else if (kind == kCutGroupFromOthers) {
      Note("cut a group from the others", Cluster::BrokerName(broker), lasts);
      CutOff(ctx, cluster_.NodesOf(broker), /*from_name_servers=*/false, lasts);
    } else {
      const int server = static_cast<int>(drawn) % cluster_.name_server_count();
      Note("kill NameServer", cluster_.name_server_machine(server).name(), lasts);
      cluster_.KillNameServer(server);
      static_cast<void>(ctx.SleepFor(lasts));
      cluster_.StartNameServer(server);
    }
  }
}

void GrowthFaults::HoldDown(Context& ctx, const std::vector<int>& nodes, bool kills,
                            nanoseconds lasts) {
  for (const int node : nodes) {
    ++holds_[node];
    if (kills) cluster_.KillBroker(node);
    if (!kills) cluster_.StopBroker(node);
  }
  static_cast<void>(ctx.SleepFor(lasts));
  for (const int node : nodes) --holds_[node];
}

void GrowthFaults::CutOff(Context& ctx, const std::vector<int>& nodes, bool from_name_servers,
                          nanoseconds lasts) {
  sim::Simulation::Machines inside;
  sim::Simulation::Machines outside;
  if (from_name_servers) outside = cluster_.controllers().machines();
  for (int i = 0; from_name_servers && i < cluster_.name_server_count(); ++i) {
    outside.push_back(&cluster_.name_server_machine(i));
  }
  for (int node = 0; node < cluster_.node_count(); ++node) {
    (std::ranges::count(nodes, node) > 0 ? inside : outside)
        .push_back(&cluster_.broker_machine(node));
  }
  sim_.Partition(inside, outside);
  static_cast<void>(ctx.SleepFor(lasts));
  sim_.EndPartition(inside, outside);
}

void GrowthFaults::Note(const char* kind, const std::string& target, nanoseconds lasts) {
  cluster_.oracle().CountFault(kind);
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: {}, {}, {:.3f} s", kind, target,
          static_cast<double>(lasts.count()) / 1e9);
}

}  // namespace rmq::simtest
