#include "harness/faults/site_faults.h"

#include "base/marks.h"
#include "harness/checkers/site_witness.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/sites.h"
#include "harness/occasions.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

// These three are means.
constexpr seconds kBetweenLinkFaults{8};
constexpr seconds kLinkFaultLasts{6};
constexpr seconds kBetweenSwitches{3};
constexpr seconds kSwitchTimeout{10};
// What was sent over a slow link is still on its way for so long.
constexpr seconds kSlowLinkDrains{10};

void CutSiteLink(Context& ctx, Cluster& cluster, client::ClientInstance& client,
                 nanoseconds lasts) {
  const sim::Simulation::Machines near = MachinesAt(cluster, kFirstHome);
  const sim::Simulation::Machines far = MachinesAt(cluster, kSecondSite);
  cluster.sim().Partition(near, far);
  Context cut = ctx.WithTimeout(lasts);
  runtime::TaskGroup watchers(cut);
  for (int broker = 0; broker < cluster.broker_count(); ++broker) {
    if (!cluster.shape(broker).has_sites()) continue;
    watchers.Spawn("watch home",
                   [&, broker](Context& own) { WatchHomeOfCutSite(own, cluster, client, broker); });
  }
  watchers.Wait();
  cluster.sim().EndPartition(near, far);
}

void SlowSiteLink(Context& ctx, Cluster& cluster, nanoseconds lasts, milliseconds latency) {
  lasts = std::min(lasts, ctx.deadline() - ctx.Now());
  // The network counts no slowness as a fault.
  for (sim::Machine* machine : MachinesAt(cluster, kSecondSite)) {
    machine->NoteFault(cluster.sim().Now() + lasts + kSlowLinkDrains);
  }
  ChangeSiteLink(cluster, {.latency = latency, .bytes_per_second = 100'000});
  (void)ctx.SleepFor(lasts);
  ChangeSiteLink(cluster, cluster.options().site_link);
}

void DisturbSiteLink(Context& ctx, Cluster& cluster, client::ClientInstance& client,
                     const CountFault& count) {
  sim::Draws& draws = cluster.sim().draws();
  while (ctx.SleepFor(DrawPause(draws, "link: pause", sim::kNoObject, kBetweenLinkFaults))
             .has_value()) {
    const nanoseconds lasts = DrawPause(draws, "link: lasts", sim::kNoObject, kLinkFaultLasts);
    const milliseconds latency(Pick(draws, "link: slow latency", {0, 0, 0, 100, 400}));
    if (!DrawHappens(draws, "link: happens")) continue;
    if (latency == milliseconds(0)) {
      count("cut the link between the sites");
      CutSiteLink(ctx, cluster, client, lasts);
    } else {
      count("slow the link between the sites");
      SlowSiteLink(ctx, cluster, lasts, latency);
    }
  }
}

// An interrupted switch is repeated or turned back by the next one.
void SwitchSites(Context& ctx, Cluster& cluster, client::ClientInstance& client, int broker,
                 const CountFault& count) {
  sim::Draws& draws = cluster.sim().draws();
  BrokerGroup& group = *cluster.group(broker);
  std::string_view site = kSecondSite;
  while (ctx.SleepFor(DrawPause(draws, "switch: pause", broker, kBetweenSwitches)).has_value()) {
    const milliseconds interrupted_after(
        Pick(draws, "switch: interrupted", broker, {0, 0, 0, 150, 400, 1000}));
    const bool turns_back = draws.Chance("switch: turns back", broker, 1, 4);
    if (!DrawHappens(draws, "switch: happens", broker) || !group.AllowSwitch()) continue;
    count("switch the site");
    Context command = ctx.WithTimeout(
        interrupted_after > milliseconds(0) ? interrupted_after : milliseconds(2 * kSwitchTimeout));
    const bool is_done =
        MoveToSite(command, client, MoveOf(broker, site), kSwitchTimeout).has_value();
    RMQ_SOMETIMES("swarm: a switch to the second site succeeds under faults",
                  is_done && site == kSecondSite);
    if (is_done || turns_back) site = OtherSite(site);
  }
}

}  // namespace

void DisturbSites(Context& ctx, Cluster& cluster, const CountFault& count) {
  WithClient(ctx, cluster.sim(), cluster.name_server_list(), "sites", [&](auto& client) {
    runtime::TaskGroup operators(ctx);
    for (int broker = 0; broker < cluster.broker_count(); ++broker) {
      if (!cluster.shape(broker).switches) continue;
      operators.Spawn("switch sites", [&, broker](Context& own) {
        SwitchSites(own, cluster, client, broker, count);
      });
    }
    DisturbSiteLink(ctx, cluster, client, count);
    operators.Wait();
  });
}

}  // namespace rmq::simtest
