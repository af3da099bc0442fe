#include "console/incidents.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <initializer_list>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <utility>

#include "base/assert.h"
#include "console/findings.h"

namespace rmq::console {
namespace {

constexpr size_t kMostHostsNamed = 8;

bool HasCode(const Alarm& alarm, std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, alarm.finding.code) != codes.end();
}

// A server outside the home has only a warning, and does not count (CONSOLE-114).
bool IsDeadServer(const Alarm& alarm) {
  return alarm.finding.level == Level::kError &&
         HasCode(alarm, {"nameserver_down", "controller_down", "broker_down", "proxy_down"});
}

// The order on the overview: what has stopped working, which servers are down, and the rest.
int UrgencyOf(const Alarm& alarm) {
  if (HasCode(alarm, {"servers_down"})) return 0;
  if (HasCode(alarm, {"no_controller_majority", "no_master"})) return 1;
  return IsDeadServer(alarm) ? 2 : 3;
}

// Sums up the `down_count` servers that are down. Hosts on which nothing responds point to a lost
// machine or site.
Alarm SummaryOfDeadServers(const State& state, size_t down_count) {
  std::map<std::string_view, bool> host_responds;
  size_t server_count = 0;
  const auto add = [&](std::string_view address, bool responds) {
    host_responds[address.substr(0, address.rfind(':'))] |= responds;
    ++server_count;
  };
  for (const NameServerState& server : state.name_servers) {
    add(server.address, server.why.empty() || server.refuses_console);
  }
  for (const ControllerState& controller : state.controllers) {
    if (!controller.is_unknown) add(controller.address, controller.up());
  }
  for (const BrokerState& broker : state.brokers) add(broker.address, broker.runs());
  for (const ProxyState& proxy : state.proxies) {
    if (proxy.status == ProxyState::Status::kStopped) continue;
    add(proxy.report->address, proxy.status != ProxyState::Status::kDown);
  }
  std::vector<std::string_view> silent;
  for (const auto& [host, responds] : host_responds) {
    if (!responds) silent.push_back(host);
  }
  if (silent.size() > kMostHostsNamed) {
    silent.resize(kMostHostsNamed);
    silent.emplace_back("…");
  }
  Finding finding{"servers_down", Level::kError};
  if (silent.empty()) {
    finding.text = fmt::format("{} of {} servers are down.", down_count, server_count);
    finding.remedy =
        "Other servers on their hosts respond, so look at these processes and their logs.";
  } else {
    finding.text = fmt::format("{} of {} servers are down. No server responds on these hosts: {}.",
                               down_count, server_count, fmt::join(silent, ", "));
    finding.remedy = "Check first what these hosts share, such as a site, a rack or a network.";
  }
  return {std::move(finding), "cluster", ""};
}

// Finds the alarm that directly explains another one. It borrows the state and the alarms.
class CauseFinder {
 public:
  using Index = std::optional<size_t>;

  CauseFinder(const State& state, const std::vector<Alarm>& alarms) : state_(state) {
    for (size_t i = 0; i < alarms.size(); ++i) {
      const Alarm& alarm = alarms[i];
      const std::string_view code = alarm.finding.code;
      if (alarm.kind == "group" || alarm.kind == "topic" || IsOutageOfFarLearner(alarm)) continue;
      first_.try_emplace({code, ""}, i);
      first_.try_emplace({code, alarm.name}, i);
      if (alarm.kind == "broker") first_.try_emplace({code, state.FindBroker(alarm.name)->name}, i);
    }
  }

  // Empty if no other alarm explains it. Following the causes never leads in a circle.
  [[nodiscard]] Index CauseOf(const Alarm& alarm) const {
    if (IsDeadServer(alarm)) return Find("servers_down");
    if (HasCode(alarm, {"console_refused"})) {  // One wrong user explains all refusals.
      const Index first = Find("console_refused");
      return first == Find("console_refused", alarm.name) ? std::nullopt : first;
    }
    if (HasCode(alarm, {"no_controller_majority"})) return Find("controller_down");
    if (HasCode(alarm, {"proxy_failing"})) return AnyOutage();
    if (alarm.kind == "broker") return CauseAtBroker(alarm, *state_.FindBroker(alarm.name));
    // An outage also slows down a consumer that reads from other brokers, too.
    if (HasCode(alarm, {"too_slow"})) {
      for (const QueueLag& queue : state_.FindGroup(alarm.name)->queues) {
        if (const Index cause = OutageOf(queue.broker->name)) return cause;
      }
    }
    return std::nullopt;
  }

 private:
  // Such an alarm explains nothing at the home.
  [[nodiscard]] bool IsOutageOfFarLearner(const Alarm& alarm) const {
    return HasCode(alarm, {"broker_down", "broker_waiting"}) &&
           state_.FindBroker(alarm.name)->is_far;
  }

  // `subject` is an address or the name of a replica group. Without one, any subject fits.
  [[nodiscard]] Index Find(std::string_view code, std::string_view subject = {}) const {
    const auto found = first_.find({code, subject});
    return found == first_.end() ? std::nullopt : Index(found->second);
  }

  static Index FirstOf(std::initializer_list<Index> causes) {
    for (const Index& cause : causes) {
      if (cause.has_value()) return cause;
    }
    return std::nullopt;
  }

  // Why a replica group accepts no messages. Empty if it does.
  [[nodiscard]] Index OutageOf(std::string_view name) const {
    const BrokerState* source = state_.FindSource(name);
    if (source == nullptr || (source->up() && source->master())) return std::nullopt;
    return FirstOf(
        {Find("no_master", name), Find("broker_down", name), Find("broker_waiting", name)});
  }

  [[nodiscard]] Index AnyOutage() const {
    for (const BrokerState* source : state_.Sources()) {
      if (const Index cause = OutageOf(source->name)) return cause;
    }
    return std::nullopt;
  }

  [[nodiscard]] Index CauseAtBroker(const Alarm& alarm, const BrokerState& broker) const {
    const ControllerQuorum* quorum = state_.FindQuorum(broker.name);
    const Index controllers =
        quorum == nullptr ? std::nullopt : Find("no_controller_majority", quorum->addresses);
    const Index dead_member = Find("broker_down", broker.name);
    const Index no_master = Find("no_master", broker.name);
    if (HasCode(alarm, {"no_master"})) return FirstOf({dead_member, controllers});
    const Index far_missing = Find("far_replica_missing", broker.name);
    if (HasCode(alarm, {"site_lagging"})) return far_missing;
    if (broker.is_far && HasCode(alarm, {"broker_down", "broker_waiting", "replication_waits"})) {
      return FirstOf({far_missing, no_master});
    }
    if (HasCode(alarm, {"replica_missing"})) {
      return FirstOf({dead_member, Find("broker_waiting", broker.name)});
    }
    if (HasCode(alarm, {"replication_waits", "broker_waiting"})) {
      return FirstOf({Find("disk_full", broker.address), no_master, dead_member, controllers});
    }
    if (HasCode(alarm, {"not_registered"})) return FirstOf({no_master, Find("nameserver_down")});
    const auto catalog_leader = broker.status.find("catalogKeeper");
    if (HasCode(alarm, {"catalog_unreachable"}) && catalog_leader != broker.status.end()) {
      return OutageOf(catalog_leader->second);
    }
    return std::nullopt;
  }

  const State& state_;
  // The position of the first alarm with a code and a subject.
  std::map<std::pair<std::string_view, std::string_view>, size_t> first_;
};

}  // namespace

std::vector<Alarm> AlarmsOf(const State& state) {
  std::vector<Alarm> alarms;
  const auto add = [&](const Findings& findings, std::string_view kind, std::string_view name) {
    for (const Finding& finding : findings) {
      // The broker has an alarm of its own.
      if (finding.level < Level::kWarning || finding.code == "broker_missing") continue;
      alarms.push_back({finding, kind, name});
    }
  };
  for (const NameServerState& server : state.name_servers)
    add(FindingsOf(server), "nameserver", server.address);
  for (const ControllerQuorum& quorum : state.quorums)
    add(FindingsOf(quorum), "controller", quorum.addresses);
  for (const ControllerState& controller : state.controllers) {
    add(FindingsOf(controller), "controller", controller.address);
  }
  for (const BrokerState& broker : state.brokers) add(broker.findings, "broker", broker.address);
  for (const ProxyState& proxy : state.proxies) add(proxy.findings, "proxy", proxy.report->id);
  for (const GroupState& group : state.groups) add(group.findings, "group", group.name);
  for (const TopicState& topic : state.topics) add(FindingsOf(topic), "topic", topic.name);
  std::ranges::stable_sort(alarms, std::greater<>(),
                           [](const Alarm& alarm) { return alarm.finding.level; });
  return alarms;
}

std::vector<Incident> IncidentsOf(const State& state) {
  std::vector<Alarm> alarms = AlarmsOf(state);
  const auto down_count = static_cast<size_t>(std::ranges::count_if(alarms, IsDeadServer));
  if (down_count > 1) alarms.push_back(SummaryOfDeadServers(state, down_count));
  std::ranges::stable_sort(alarms, {}, UrgencyOf);

  const CauseFinder finder(state, alarms);
  std::vector<Incident> incidents;
  std::map<size_t, size_t> incident_by_cause;
  // An incident takes the place of its most urgent alarm.
  for (size_t i = 0; i < alarms.size(); ++i) {
    size_t root = i;
    size_t steps = 0;
    while (const CauseFinder::Index cause = finder.CauseOf(alarms[root])) {
      root = *cause;
      ++steps;
      RMQ_ASSERT(steps < alarms.size());
    }
    const auto [entry, is_new] = incident_by_cause.try_emplace(root, incidents.size());
    if (is_new) incidents.push_back({alarms[root], {}});
    if (root != i) incidents[entry->second].consequences.push_back(alarms[i]);
  }
  return incidents;
}

}  // namespace rmq::console
