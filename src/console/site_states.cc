#include "console/site_states.h"

#include <span>
#include <tuple>

#include "wire/site_lags.h"

namespace rmq::console {
namespace {

// The member that knows best where the home is. Null if no member has reported a zone.
const BrokerState* FindBestInformed(std::span<const BrokerState> members) {
  const BrokerState* best = nullptr;
  std::tuple<int64_t, bool, bool, int64_t> best_rank;
  for (const BrokerState& member : members) {
    if (!member.ha.has_value() || !member.ha->site.has_value()) continue;
    const std::tuple rank(member.ha->generation.value_or(0), member.runs(), member.ha->master,
                          member.term);
    if (best != nullptr && rank <= best_rank) continue;
    best = &member;
    best_rank = rank;
  }
  return best;
}

// A master also knows the members that the Console has never reached.
void AddReportOfMaster(const wire::HaRuntimeInfo& master, BrokerState& member) {
  const auto add = [&](const auto& replica) {
    if (replica.addr != member.address) return;
    member.is_learner |= replica.learner.value_or(false);
    if (!replica.far.has_value()) return;
    member.is_far = true;
    if (member.site.empty()) member.site = replica.far->site;
  };
  std::ranges::for_each(master.ha_connection_info, add);
  if (master.missing_replicas.has_value()) std::ranges::for_each(*master.missing_replicas, add);
}

void AddSitesOfGroup(std::span<BrokerState> members, State& state) {
  const BrokerState* informed = FindBestInformed(members);
  if (informed == nullptr || !informed->ha.has_value()) return;
  const wire::HaRuntimeInfo& status = *informed->ha;
  SitesState sites{.name = informed->name,
                   .home = status.home.value_or(""),
                   .generation = status.generation.value_or(0),
                   .members = members};
  if (informed->up() && status.master) {
    sites.master = informed;
    sites.lags_ms = wire::LagsOfSites(status);
  }
  for (BrokerState& member : members) {
    if (member.ha.has_value()) member.site = member.ha->site.value_or("");
    member.is_far = !sites.home.empty() && !member.site.empty() && member.site != sites.home;
    if (sites.master != nullptr) AddReportOfMaster(status, member);
    member.is_learner |= member.is_far;
  }
  state.sites.push_back(std::move(sites));
}

}  // namespace

void AddSites(State& state) {
  for (auto first = state.brokers.begin(); first != state.brokers.end();) {
    const auto end = std::find_if(first, state.brokers.end(), [&](const BrokerState& broker) {
      return broker.name != first->name;
    });
    AddSitesOfGroup({first, end}, state);
    first = end;
  }
}

}  // namespace rmq::console
