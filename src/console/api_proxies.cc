#include <fmt/format.h>

#include <array>

#include "console/handlers.h"

namespace rmq::console {
namespace {

std::string_view StatusName(const ProxyState& proxy) {
  constexpr std::array<std::string_view, 4> kNames = {"up", "stopped", "down", "unknown"};
  return kNames.at(static_cast<size_t>(proxy.status));
}

// The figures of a proxy that is not up would be old.
std::optional<int64_t> WhileUp(const ProxyState& proxy, int64_t count) {
  return proxy.up() ? std::optional(count) : std::nullopt;
}

std::optional<double> PerSecondOf(const ProxyState& proxy, int64_t count) {
  if (!proxy.up() || proxy.report->window_ms < 1000) return std::nullopt;
  return 1000.0 * static_cast<double>(count) / static_cast<double>(proxy.report->window_ms);
}

Json ProxyRow(const ProxyState& proxy) {
  const wire::ProxyReport& report = *proxy.report;
  const std::string_view why = proxy.up() ? "it has just started" : "it does not report";
  Unknown unknown;
  Json row = Json::Object({{"name", report.id},
                           {"address", report.address},
                           {"state", StatusName(proxy)},
                           {"seen", proxy.seen},
                           {"version", report.version},
                           {"started", report.started}});
  const auto count = [&](std::string_view name, int64_t value) {
    row.Set(name, unknown(name, WhileUp(proxy, value), why));
  };
  count("producers", report.producers);
  count("consumers", report.consumers);
  count("grpcConnections", report.grpc_connections);
  count("remotingConnections", report.remoting_connections);
  row.Set("callRate", unknown("callRate", PerSecondOf(proxy, report.calls), why));
  row.Set("failureRate", unknown("failureRate", PerSecondOf(proxy, report.failed_calls), why));
  return proxy.status == ProxyState::Status::kStopped ? row : unknown.Into(row);
}

}  // namespace

Listing ProxyListing(const State& state) {
  const auto& all = state.proxies;
  const auto by_count = [&all](int64_t wire::ProxyReport::* field) {
    return [&all, field](size_t i) { return Listing::Key(WhileUp(all[i], *all[i].report.*field)); };
  };
  const auto by_rate = [&all](int64_t wire::ProxyReport::* field) {
    return [&all, field](size_t i) {
      return Listing::Key(PerSecondOf(all[i], *all[i].report.*field));
    };
  };
  return {
      .count = all.size(),
      .searched = [&all](size_t i) { return all[i].report->id + " " + all[i].report->address; },
      .row = [&all](size_t i) { return ProxyRow(all[i]); },
      .sorts = {{"name",
                 [&all](size_t i) { return Listing::Key(std::string_view(all[i].report->id)); }},
                {"producers", by_count(&wire::ProxyReport::producers)},
                {"consumers", by_count(&wire::ProxyReport::consumers)},
                {"grpcConnections", by_count(&wire::ProxyReport::grpc_connections)},
                {"remotingConnections", by_count(&wire::ProxyReport::remoting_connections)},
                {"callRate", by_rate(&wire::ProxyReport::calls)},
                {"failureRate", by_rate(&wire::ProxyReport::failed_calls)}}};
}

Reply GetProxies(Call& call) {
  return ProxyListing(*call.state).Page(call);
}

Reply GetProxy(Call& call) {
  const std::vector<ProxyState>& all = call.state->proxies;
  const auto proxy =
      std::ranges::find(all, call.names[0], [](const ProxyState& one) { return one.report->id; });
  if (proxy == all.end()) {
    return Refuse(404, fmt::format("there is no proxy {}", call.names[0]),
                  "Look for it in the list of proxies.");
  }
  Json clients = Json::Array();
  for (const wire::ProxyClients& kind : proxy->report->clients) {
    clients.Push(Json::Object({{"type", kind.type},
                               {"group", Json::TextOrNull(kind.group)},
                               {"language", kind.language},
                               {"count", kind.count}}));
  }
  return WithState(
      *call.state,
      ProxyRow(*proxy).Set("clients", clients).Set("findings", ToJson(proxy->findings)));
}

}  // namespace rmq::console
