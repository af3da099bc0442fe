#include "harness/cluster/sites.h"

#include <algorithm>

namespace rmq::simtest {

sim::Simulation::Machines MachinesAt(Cluster& cluster, std::string_view site) {
  sim::Simulation::Machines machines = cluster.ControllersAt(site).machines();
  for (int node = 0; node < cluster.node_count(); ++node) {
    if (cluster.SiteOf(node) == site) machines.push_back(&cluster.broker_machine(node));
  }
  return machines;
}

void ChangeSiteLink(Cluster& cluster, const sim::LinkChange& change) {
  for (sim::Machine* far : MachinesAt(cluster, kSecondSite)) {
    for (sim::Machine* near : MachinesAt(cluster, kFirstHome)) {
      cluster.sim().ChangeLink(*near, *far, change);
      cluster.sim().ChangeLink(*far, *near, change);
    }
  }
}

void SetWeather(Cluster& cluster, const sim::NetworkOptions& options) {
  cluster.sim().network().SetOptions(options);
  ChangeSiteLink(cluster, cluster.options().site_link);
}

Result<void> MoveToSite(Context& ctx, client::ClientInstance& client, const client::SiteMove& move,
                        nanoseconds patience) {
  RMQ_TRY(const std::vector<client::SiteStep> steps, client::PlanSiteMove(ctx, client, move));
  return client::ApplySiteMove(ctx, client, move, steps, ctx.Now() + patience).at(0);
}

client::SiteMove MoveOf(int broker, std::string_view site, bool is_forced) {
  return {.cluster = "sim",
          .broker_name = Cluster::BrokerName(broker),
          .site = std::string(site),
          .is_forced = is_forced};
}

bool ShowsAllInSync(const wire::HaRuntimeInfo& status, const GroupShape& shape) {
  if (!shape.has_sites()) return status.in_sync_slave_nums == shape.size - 1;
  // CONTROLLER-7: a learner never joins the in-sync set.
  const auto is_ready = [&](const wire::HaConnectionRuntimeInfo& replica) {
    return replica.in_sync || (shape.has_controllers() && replica.learner.value_or(false) &&
                               !replica.catching_up.value_or(false));
  };
  return !status.pending_change.has_value() &&
         std::ranges::count_if(status.ha_connection_info, is_ready) == shape.size - 1;
}

}  // namespace rmq::simtest
