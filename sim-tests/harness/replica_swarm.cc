#include "harness/replica_swarm.h"

#include <fmt/format.h>

#include <array>

#include "harness/cluster/broker_view.h"
#include "harness/faults/replica_storm.h"
#include "harness/retry.h"
#include "harness/workloads/replica_traffic.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

constexpr seconds kGroupConverges{120};
constexpr seconds kSendsRevive{20};
constexpr seconds kTrafficDrains{200};

GroupOptions DrawGroup(sim::Draws& draws, ClusterOptions servers) {
  constexpr std::array<std::pair<GroupMode, int>, 8> kGroups = {{{GroupMode::kDLedger, 3},
                                                                 {GroupMode::kDLedger, 3},
                                                                 {GroupMode::kDLedger, 3},
                                                                 {GroupMode::kDLedger, 4},
                                                                 {GroupMode::kDLedger, 5},
                                                                 {GroupMode::kSyncMaster, 2},
                                                                 {GroupMode::kSyncMaster, 2},
                                                                 {GroupMode::kAsyncMaster, 2}}};
  const auto [mode, size] = kGroups[draws.Draw("replicas: group", sim::kNoObject, kGroups.size())];
  GroupOptions options{.mode = mode,
                       .size = size,
                       .sync_flush = servers.sync_flush,
                       .keys = std::move(servers.broker_keys),
                       .disk = servers.disk};
  const int log_file = 16'384 << (2 * draws.Draw("replicas: log file", sim::kNoObject, 3));
  options.keys.insert(options.keys.end(), {{"mappedFileSizeCommitLog", fmt::to_string(log_file)},
                                           {"transactionCheckInterval", "2000"},
                                           {"transactionCheckMax", "1000"}});
  if (draws.Draw("replicas: preferred leader", sim::kNoObject, 4) == 1 &&
      mode == GroupMode::kDLedger) {
    options.keys.emplace_back("preferredLeaderId", "n1");
  }
  return options;
}

// One group from its first start to its last stop.
class ReplicaRun {
 public:
  ReplicaRun(Cluster& name_servers, Oracle& oracle, GroupOptions options,
             client::ClientInstance& client)
      : sim_(name_servers.sim()),
        oracle_(oracle),
        client_(client),
        group_(name_servers, oracle, options),
        storm_(name_servers, group_, oracle, client),
        traffic_(name_servers, oracle,
                 {.keeps_acked = options.mode != GroupMode::kAsyncMaster,
                  .shows_only_confirmed = options.mode == GroupMode::kDLedger}) {}

  void Run(Context& ctx, SwarmReport& report) {
    runtime::Gate watching;
    ctx.executor().Spawn(watching, "watch", [this](Context& own) { storm_.Watch(own); });
    // The group forms in good weather.
    const sim::NetworkOptions weather = sim_.network().options();
    sim_.network().SetOptions({});
    const bool formed = Settle(ctx) && MakeTopic(ctx);
    if (formed) {
      sim_.network().SetOptions(weather);
      traffic_.Start();
      storm_.Run(ctx, seconds(20 + sim_.draws().Draw("replicas: storm", sim::kNoObject, 40)));
      sim_.Heal();
      sim_.network().SetOptions({});
    }
    if (formed && Settle(ctx)) Verify(ctx);
    watching.Close(ctx);
    traffic_.Kill();
    if (oracle_.violations().empty()) StopAndCompare(ctx);
    for (int i = 0; i < group_.size(); ++i) group_.Kill(i);
    report.faults = storm_.counts();
    for (const auto& [kind, count] : report.faults) report.fault_count += count;
    report.sent = traffic_.sent();
    report.acked = traffic_.acked();
    report.delivered = traffic_.delivered();
  }

 private:
  template <typename Holds>
  bool Expect(Context& ctx, nanoseconds within, std::string what, Holds holds) {
    const std::string fault = WaitUntilFine(ctx, within, [&] { return holds() ? "" : what; });
    if (!fault.empty()) oracle_.Report("I15", fault);
    return fault.empty();
  }

  bool Settle(Context& ctx) {
    return Expect(ctx, kGroupConverges, "the members do not come to follow one master", [&] {
      storm_.StartMissing();
      return storm_.settled() && EndsAreKnown(ctx, /*equal=*/false);
    });
  }

  // One member is the master and each other follows.
  bool EndsAreKnown(Context& ctx, bool equal) {
    int masters = 0;
    std::set<int64_t> ends;
    for (int i = 0; i < group_.size(); ++i) {
      Context timed = ctx.WithTimeout(seconds(5));
      const auto status = group_.Status(timed, client_, i);
      if (!status.has_value() || group_.WasToldToStop(i)) return false;
      const auto& follows = status->ha_client_runtime_info;
      if (!status->master && follows->master_addr.empty()) return false;
      masters += status->master ? 1 : 0;
      ends.insert(status->master ? status->master_commit_log_max_offset : follows->max_offset);
    }
    return masters == 1 && (!equal || ends.size() == 1);
  }

  bool MakeTopic(Context& ctx) {
    return Expect(ctx, kGroupConverges, "no topic can be made", [&] {
      const std::optional<int> master = group_.FindMaster(ctx, client_);
      return master.has_value() && SetTopicVersion(ctx, client_, group_.broker_at(*master),
                                                   ReplicaTraffic::kTopic, ReplicaTraffic::kQueues)
                                       .has_value();
    });
  }

  void Verify(Context& ctx) {
    const Tick settled = sim_.Now();
    Expect(ctx, kSendsRevive, "no send is acknowledged in a healed group", [&] {
      storm_.StartMissing();
      return traffic_.last_ack() > settled;
    });
    traffic_.StopSending();
    // What is under way, waits for its time or for a check comes meanwhile: twice, if it does.
    static_cast<void>(ctx.SleepFor(seconds(20)));
    traffic_.Check(ctx, kTrafficDrains);
    CheckWhatWasMade(ctx);
    storm_.UndoRot();
  }

  void CheckWhatWasMade(Context& ctx) {
    const std::string fault = WaitUntilFine(ctx, seconds(30), [&]() -> std::string {
      if (storm_.made().empty()) return {};
      const std::optional<int> master = group_.FindMaster(ctx, client_);
      if (!master.has_value()) return "there is no master";
      for (const auto fetch : {FetchTopicVersions, FetchGroupVersions}) {
        const auto held = fetch(ctx, client_, group_.broker_at(*master));
        if (!held.has_value()) return held.error().ToString();
        for (const std::string& name : storm_.made()) {
          if (!held->contains(name)) return fmt::format("the topic or group {} is gone", name);
        }
      }
      return {};
    });
    if (!fault.empty()) oracle_.Report("I14", fault);
  }

  // I11, I3.
  void StopAndCompare(Context& ctx) {
    const std::string fault = WaitUntilFine(ctx, seconds(30), [&]() -> std::string {
      if (!EndsAreKnown(ctx, /*equal=*/true)) return "at their ends";
      const std::string first = group_.LogOf(0);
      for (int i = 1; i < group_.size(); ++i) {
        const std::string other = group_.LogOf(i);
        if (other == first) continue;
        const auto at = std::ranges::mismatch(first, other).in1 - first.begin();
        return fmt::format("at byte {} of n0 and n{}", at, i);
      }
      return {};
    });
    if (!fault.empty()) return oracle_.Report("I11", "the members' logs differ " + fault);
    for (int i = 0; i < group_.size(); ++i) group_.Stop(i);
    for (int i = 0; i < group_.size(); ++i) {
      if (Expect(ctx, kGroupConverges, "a member does not stop", [&] { return !group_.Runs(i); })) {
        group_.CheckDerivedState(i, storm_.half_deleted());
      }
    }
  }

  sim::Simulation& sim_;
  Oracle& oracle_;
  client::ClientInstance& client_;
  ReplicaGroup group_;
  ReplicaStorm storm_;
  ReplicaTraffic traffic_;
};

}  // namespace

bool DrawsDLedger(sim::Draws& draws) {
  return DrawGroup(draws, {}).mode == GroupMode::kDLedger;
}

void RunReplicaPhases(Context& ctx, sim::Simulation& sim, Oracle& oracle, ClusterOptions servers,
                      SwarmReport& report) {
  Cluster name_servers(sim, oracle, {.brokers = 0});
  name_servers.StartAll();
  const GroupOptions options = DrawGroup(sim.draws(), std::move(servers));
  WithClient(ctx, sim, name_servers.name_server_list(), "operator",
             [&](client::ClientInstance& client) {
               ReplicaRun(name_servers, oracle, options, client).Run(ctx, report);
             });
  name_servers.StopAll(ctx, kGroupConverges);
}

}  // namespace rmq::simtest
