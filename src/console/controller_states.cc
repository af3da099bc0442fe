#include "console/controller_states.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <set>
#include <string>
#include <utility>

namespace rmq::console {
namespace {

// Until a controller has responded to it, a broker lists only the names in its controllerAddr.
bool KnowsControllerIds(const BrokerState& broker) {
  return std::ranges::any_of(broker.Controllers(),
                             [](const wire::ControllerStatus& one) { return !one.id.empty(); });
}

// For each replica group, the addresses of the controllers of its home, or with `is_far` those of
// its other site. The master's list is preferred.
std::map<std::string_view, std::set<std::string>> ControllersByBrokerName(const State& state,
                                                                          bool is_far) {
  std::map<std::string_view, const BrokerState*> best;
  for (const BrokerState& broker : state.brokers) {
    if (broker.Controllers().empty() || broker.is_far != is_far) continue;
    const BrokerState*& chosen = best[broker.name];
    if (chosen == nullptr || (!KnowsControllerIds(*chosen) && KnowsControllerIds(broker))) {
      chosen = &broker;
    }
  }
  std::map<std::string_view, std::set<std::string>> addresses;
  for (const auto& [name, broker] : best) {
    for (const wire::ControllerStatus& one : broker->Controllers())
      addresses[name].insert(one.addr);
  }
  return addresses;
}

// Adds the controllers that only stopped brokers have reported. A member that runs at the same site
// has the newer list.
void AddUnknownControllers(std::set<std::string> shown, State& state) {
  for (const BrokerState& broker : state.brokers) {
    if (broker.runs() || !broker.ha.has_value() || !broker.ha->controllers.has_value()) continue;
    const auto knows_better = [&](const BrokerState& other) {
      return other.name == broker.name && other.site == broker.site && !other.Controllers().empty();
    };
    if (std::ranges::any_of(state.brokers, knows_better)) continue;
    for (const wire::ControllerStatus& one : *broker.ha->controllers) {
      if (one.id.empty() || !shown.insert(one.addr).second) continue;
      state.controllers.push_back({.address = one.addr,
                                   .id = one.id,
                                   .why = "none of its brokers runs",
                                   .is_unknown = true});
    }
  }
  std::ranges::sort(state.controllers, {}, &ControllerState::address);
}

}  // namespace

void AddControllers(State& state) {
  std::map<std::string, ControllerState> reported;
  for (const BrokerState& broker : state.brokers) {
    for (const wire::ControllerStatus& one : broker.Controllers()) {
      const ControllerState unreached{.address = one.addr,
                                      .why = one.error.empty() ? "it does not respond" : one.error};
      ControllerState& controller = reported.try_emplace(one.addr, unreached).first->second;
      if (one.reachable) controller.why.clear();
      if (!one.id.empty()) controller.id = one.id;
    }
  }
  std::map<std::set<std::string>, ControllerQuorum> quorums;
  std::set<std::string> in_use;
  for (const auto& [name, addresses] : ControllersByBrokerName(state, /*is_far=*/false)) {
    quorums[addresses].broker_names.emplace(name);
    in_use.insert(addresses.begin(), addresses.end());
  }
  for (const auto& [name, addresses] : ControllersByBrokerName(state, /*is_far=*/true)) {
    for (const std::string& address : addresses) {
      if (in_use.insert(address).second) reported.at(address).is_far = true;
    }
  }
  for (const std::string& address : in_use) state.controllers.push_back(reported.at(address));
  AddUnknownControllers(std::move(in_use), state);
  for (auto& [addresses, quorum] : quorums) {
    quorum.addresses = fmt::to_string(fmt::join(addresses, ";"));
    quorum.count = std::ssize(addresses);
    quorum.up_count = std::ranges::count_if(
        addresses, [&](const std::string& address) { return reported.at(address).up(); });
    state.quorums.push_back(std::move(quorum));
  }
}

}  // namespace rmq::console
