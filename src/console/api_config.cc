#include <fmt/format.h>

#include "base/trim.h"
#include "console/handlers.h"
#include "console/server_settings.h"
#include "console/setting_rules.h"

namespace rmq::console {
namespace {

constexpr size_t kMostServersNamed = 1000;

// Only servers of the cluster are asked, whatever address a request names.
Checked<std::vector<Configured>> ConfiguredServers(
    const Call& call, const std::optional<std::vector<std::string>>& addresses) {
  std::vector<Configured> all;
  if (call.names[0] == "brokers") {
    for (const BrokerState& one : call.state->brokers) all.push_back(Configured::Of(one));
  } else if (call.names[0] == "nameservers") {
    for (const auto& one : call.state->name_servers)
      all.push_back({"NameServer", one.address, one.why});
  } else {
    return Refuse(404, fmt::format("there is no configuration of {}", call.names[0]),
                  "Take config/brokers or config/nameservers.");
  }
  if (!addresses.has_value()) return all;
  std::vector<Configured> named;
  for (const std::string& address : *addresses) {
    const auto found = std::ranges::find(all, address, &Configured::address);
    if (found == all.end()) {
      return Refuse(404, fmt::format("{} is none of the cluster's {}", address, call.names[0]),
                    "Take an address from the overview.");
    }
    if (std::ranges::count(named, address, &Configured::address) == 0) named.push_back(*found);
  }
  return named;
}

// CONSOLE-120.
bool Drifts(const std::string& name, const std::vector<ServerConfig>& configs) {
  if (IsPerServerKey(name)) return false;
  const std::string scope_key(ScopeOfKey(name));
  std::map<std::string_view, std::string_view> value_by_scope;
  return std::ranges::any_of(configs, [&](const ServerConfig& config) {
    const auto key = config.keys.find(name);
    if (key == config.keys.end()) return false;
    const auto found = config.keys.find(scope_key);
    const std::string_view scope =
        found == config.keys.end() ? std::string_view() : found->second.value;
    return value_by_scope.try_emplace(scope, key->second.value).first->second != key->second.value;
  });
}

Json KeyRow(const std::string& name, const std::vector<ServerConfig>& configs) {
  const wire::KeyDescription* described = nullptr;
  Json values = Json::Array();
  for (const ServerConfig& config : configs) {
    const auto found = config.keys.find(name);
    if (found == config.keys.end()) {
      values.Push(Json());
      continue;
    }
    const wire::KeyDescription& key = found->second;
    // During an upgrade only some servers explain their keys.
    if (config.described && (described == nullptr || described->meaning.empty())) described = &key;
    values.Push(
        Json::Object({{"value", ShownValue(name, key.value)},
                      {"running", config.described ? Json(ShownValue(name, key.running)) : Json()},
                      {"origin", Json::TextOrNull(key.origin)}}));
  }
  const wire::KeyDescription none;
  const wire::KeyDescription& key = described == nullptr ? none : *described;
  return Json::Object({{"name", name},
                       {"meaning", Json::TextOrNull(key.meaning)},
                       {"unit", Json::TextOrNull(key.unit)},
                       {"unsupported", Json::TextOrNull(key.unsupported)},
                       {"type", Json::TextOrNull(key.type)},
                       {"defaultNote", Json::TextOrNull(key.default_note)},
                       {"default", described == nullptr ? Json() : Json(key.default_value)},
                       {"min", key.min.has_value() ? Json::Offset(*key.min) : Json()},
                       {"max", key.max.has_value() ? Json::Offset(*key.max) : Json()},
                       {"oneOf", key.one_of.empty() ? Json() : Json::Array(key.one_of)},
                       {"effect", Json::TextOrNull(key.effect)},
                       {"important", key.important},
                       {"locked", key.locked},
                       {"drift", Drifts(name, configs)},
                       {"perServer", IsPerServerKey(name)},
                       {"shared", IsSharedKey(name)},
                       {"values", values}});
}

struct ConfigRequest {
  client::TextMap changes;
  std::vector<ServerUpdate> updates;
};

// CONSOLE-49.
Checked<ConfigRequest> ReadConfigRequest(Call& call) {
  const client::TextMap changes = call.input.TextsByName("set");
  const auto addresses = call.input.Texts("servers", kMostServersNamed);
  if (changes.empty()) call.input.Refuse("set", "must name a key");
  for (const auto& [name, value] : changes) {
    if (value == "(hidden)") call.input.Refuse(name, "needs its real value");
  }
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const std::vector<Configured> servers, ConfiguredServers(call, addresses));
  if (servers.empty()) return Refuse(504, "no broker is known", "Check that brokers run.");
  for (const auto& [name, value] : changes) {
    if (servers.size() == 1 || !IsPerServerKey(name)) continue;
    return Refuse(400, fmt::format("{} is set for one server at a time", name),
                  "Choose one server. In the API, name its address in `servers`.");
  }
  return ConfigRequest{changes, UpdatesFor(*call.state, servers, changes)};
}

// Servers that are known not to answer are not asked.
std::vector<Result<ServerConfig>> FetchServerConfigs(Call& call,
                                                     const std::vector<Configured>& servers) {
  return client::AskEach(call.ctx, servers, [&](Context& ctx, const Configured& server) {
    if (!server.why.empty()) return Result<ServerConfig>(Fail(ErrorCode::kUnavailable, server.why));
    return FetchServerConfig(ctx, call, server);
  });
}

}  // namespace

Reply GetConfig(Call& call) {
  std::optional<std::vector<std::string>> addresses;
  if (const auto one = call.input.Text("server")) addresses.emplace(1, *one);
  RMQ_TRY(const std::vector<Configured> servers, ConfiguredServers(call, addresses));
  auto answers = FetchServerConfigs(call, servers);
  Missing missing;
  Json server_rows = Json::Array();
  std::vector<ServerConfig> configs;
  std::set<std::string> names;
  for (size_t i = 0; i < servers.size(); ++i) {
    if (!answers[i].has_value()) {
      missing.Add(servers[i].name, servers[i].address, answers[i].error().message());
      continue;
    }
    const ServerConfig& config = configs.emplace_back(*std::move(answers[i]));
    for (const auto& [name, key] : config.keys) names.insert(name);
    server_rows.Push(Json::Object({{"server", servers[i].name},
                                   {"address", servers[i].address},
                                   {"described", config.described},
                                   {"file", Json::TextOrNull(config.file)}}));
  }
  Json keys = Json::Array();
  for (const std::string& name : names) keys.Push(KeyRow(name, configs));
  return Json::Object({{"missing", missing.ToJson()}, {"servers", server_rows}, {"keys", keys}});
}

// CONSOLE-50.
Reply PostConfigPreview(Call& call) {
  RMQ_TRY(const ConfigRequest request, ReadConfigRequest(call));
  const auto servers =
      std::ranges::to<std::vector>(request.updates | std::views::transform(&ServerUpdate::server));
  const auto configs = FetchServerConfigs(call, servers);
  Missing missing;
  Json warnings = Json::Array();
  for (size_t i = 0; i < configs.size(); ++i) {
    const Configured& server = servers[i];
    if (!configs[i].has_value()) {
      missing.Add(server.name, server.address, configs[i].error().message());
      continue;
    }
    for (const auto& [name, value] : request.updates[i].values) {
      const auto key = configs[i]->keys.find(name);
      if (key == configs[i]->keys.end()) continue;
      const std::string_view text =
          WarningFor({name, key->second.value, Trim(value, kLineBlanks)}, server.broker);
      if (text.empty()) continue;
      warnings.Push(Json::Object(
          {{"server", server.name}, {"address", server.address}, {"key", name}, {"text", text}}));
    }
  }
  return Json::Object({{"missing", missing.ToJson()}, {"warnings", warnings}});
}

Reply PatchConfig(Call& call) {
  RMQ_TRY(const ConfigRequest request, ReadConfigRequest(call));
  Json after = Json::Object({});
  for (const auto& [name, value] : request.changes) after.Set(name, ShownValue(name, value));
  const AppliedUpdates applied = ApplyUpdates(call, request.updates);
  call.change = {.subject = call.names[0], .before = applied.before, .after = after};
  return call.Results(applied.outcomes);
}

}  // namespace rmq::console
