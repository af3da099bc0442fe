// The two sites of a Cluster: their machines, the link between them, and the operator's command
// that moves replica groups from one to the other. SWARM-97.
//
// Called from fibers of the test process.
#pragma once

#include <string>
#include <string_view>

#include "client/admin/sites.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {

inline std::string_view OtherSite(std::string_view site) {
  return site == kFirstHome ? kSecondSite : kFirstHome;
}

// The members at that site, and its controllers.
sim::Simulation::Machines MachinesAt(Cluster& cluster, std::string_view site);

// Changes both directions between each two machines of different sites.
void ChangeSiteLink(Cluster& cluster, const sim::LinkChange& change);
// SimNetwork::SetOptions, which keeps the distance between the sites.
void SetWeather(Cluster& cluster, const sim::NetworkOptions& options);

// One run of switchSite, or of takeOverSite, for one replica group. It gives up after `patience`.
Result<void> MoveToSite(Context& ctx, client::ClientInstance& client, const client::SiteMove& move,
                        nanoseconds patience);
client::SiteMove MoveOf(int broker, std::string_view site, bool is_forced = false);

// Whether the status of a master shows that all other members follow it and have caught up.
bool ShowsAllInSync(const wire::HaRuntimeInfo& status, const GroupShape& shape);

}  // namespace rmq::simtest
