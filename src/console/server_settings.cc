#include "console/server_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include "client/admin/admin_call.h"
#include "wire/properties_text.h"
#include "wire/shared_settings.h"

namespace rmq::console {
namespace {

// An update on its way to its server.
struct PendingUpdate {
  const ServerUpdate* update = nullptr;
  // Set for a replica that gets a shared key, if its master responds.
  const PendingUpdate* master = nullptr;
  Result<ServerConfig> before;
  Outcome outcome;
};

void AppendNote(std::string& note, std::string_view more) {
  note += fmt::format("{}{}", note.empty() ? "" : "; ", more);
}

// CONSOLE-10. Servers pass over keys that they don't know, and Apache's over values that they can't
// read.
Result<std::string> SendUpdate(Context& ctx, const Call& call, const ServerUpdate& update,
                               const ServerConfig& before, Json& changes) {
  for (const auto& [name, value] : update.values) {
    if (before.keys.contains(name)) continue;
    return Fail(ErrorCode::kRejected, fmt::format("it has no key '{}'; nothing is changed", name));
  }
  const auto send =
      update.server.broker != nullptr ? client::UpdateBrokerConfig : client::UpdateNameServerConfig;
  RMQ_TRY(std::string note, send(ctx, *call.client, update.server.address, update.values));
  // A broker that changes its role may not respond for a moment.
  const Result<ServerConfig> after = FetchServerConfig(ctx, call, update.server);
  for (const auto& [name, value] : update.values) {
    const wire::KeyDescription& was = before.keys.at(name);
    const bool told = after.has_value() && after->keys.contains(name);
    changes.Push(
        Json::Object({{"key", name},
                      {"before", ShownValue(name, was.value)},
                      {"after", ShownValue(name, told ? after->keys.at(name).value : value)},
                      {"effect", Json::TextOrNull(was.effect)}}));
    if (was.origin != "flag") continue;
    AppendNote(note, fmt::format("the command line sets {} again at the next start", name));
  }
  if (!before.described) {
    AppendNote(note, "this server neither checks values nor says when they take effect");
  }
  return note;
}

// SHARED-3. A member that has never responded is one of ours if its replica group elects.
bool TakesUpdateFromLog(const PendingUpdate& replica) {
  const BrokerState& master = *replica.master->update->server.broker;
  const BrokerState& member = *replica.update->server.broker;
  return master.native && (member.native || master.elects()) &&
         std::ranges::all_of(replica.update->values | std::views::keys, IsSharedKey);
}

Result<std::string> ApplyUpdate(Context& ctx, const Call& call, PendingUpdate& pending) {
  const bool follows = pending.master != nullptr;
  if (follows && !pending.master->outcome.note.has_value()) {
    return Fail(ErrorCode::kRejected, "its master has not taken the change");
  }
  if (!pending.before.has_value()) {
    const bool is_away = pending.before.error().code() != ErrorCode::kRejected;
    if (!is_away || !follows || !TakesUpdateFromLog(pending)) return Fail(pending.before.error());
    return std::string("It gets the change from its master when it is back.");
  }
  Json changes = Json::Array();
  RMQ_TRY(std::string note, SendUpdate(ctx, call, *pending.update, *pending.before, changes));
  pending.outcome.changes = changes;
  const size_t remark = note.find(wire::kOnlyThisMemberRemark);
  if (follows && remark != std::string::npos) {
    const size_t first = remark == 0 ? 0 : note.rfind("; ", remark);
    note.erase(first, note.find("; ", remark) - first);
  }
  return note;
}

const PendingUpdate* FindMasterOf(const ServerUpdate& update, const State& state,
                                  const std::vector<PendingUpdate>& all) {
  const BrokerState* member = update.server.broker;
  if (member == nullptr || std::ranges::none_of(update.values | std::views::keys, IsSharedKey)) {
    return nullptr;
  }
  const BrokerState* master = state.FindSource(member->name);
  if (master == member || !master->up() || !master->master()) return nullptr;
  const auto found = std::ranges::find(
      all, master, [](const PendingUpdate& one) { return one.update->server.broker; });
  return found == all.end() ? nullptr : &*found;
}

// Empty if the server has not been changed.
client::TextMap FormerValuesOf(const PendingUpdate& pending) {
  client::TextMap values;
  if (!pending.outcome.note.has_value() || !pending.before.has_value()) return values;
  for (const auto& [name, value] : pending.update->values) {
    if (pending.master != nullptr && IsSharedKey(name)) continue;
    values[name] = ShownValue(name, pending.before->keys.at(name).value);
  }
  return values;
}

}  // namespace

Result<ServerConfig> FetchServerConfig(Context& ctx, const Call& call, const Configured& server) {
  wire::RemotingCommand request =
      wire::MakeRequest(server.broker != nullptr ? wire::RequestCode::kGetBrokerConfig
                                                 : wire::RequestCode::kGetNamesrvConfig);
  request.ext_fields.Set(wire::kDescribeField, true);
  RMQ_TRY(const auto answer, client::AskServer(ctx, *call.client, server.address,
                                               std::move(request), "read settings"));
  ServerConfig config{.described = answer.ext_fields.Find(wire::kDescribeField).has_value()};
  if (config.described) {
    RMQ_TRY(const auto description, wire::FromJson<wire::ConfigDescription>(answer.body));
    config.file = description.file;
    for (const wire::KeyDescription& key : description.keys) config.keys[key.name] = key;
  } else {
    RMQ_TRY(const auto properties, wire::ParseProperties(answer.body.text()));
    for (const wire::ConfigProperty& property : properties) {
      config.keys[property.key] = {.name = property.key, .value = property.value};
    }
  }
  return config;
}

std::string_view ShownValue(std::string_view key, std::string_view value) {
  constexpr std::string_view kSecrets[] = {"password", "secret", "credentials",
                                           "initAuthenticationUser", "ExporterHeader"};
  const bool secret = std::ranges::any_of(
      kSecrets, [&](std::string_view word) { return ContainsIgnoringCase(key, word); });
  return secret && !value.empty() ? "(hidden)" : value;
}

bool IsSharedKey(std::string_view key) {
  return std::ranges::contains(wire::kSharedBrokerKeys, key);
}

std::vector<ServerUpdate> UpdatesFor(const State& state, const std::vector<Configured>& named,
                                     const client::TextMap& values) {
  std::vector<ServerUpdate> updates;
  updates.reserve(named.size());
  for (const Configured& server : named) updates.push_back({.server = server, .values = values});
  client::TextMap shared = values;
  std::erase_if(shared, [](const auto& entry) { return !IsSharedKey(entry.first); });
  if (shared.empty()) return updates;
  for (const BrokerState& member : state.brokers) {
    if (std::ranges::contains(named, member.name, &Configured::name) &&
        !std::ranges::contains(named, &member, &Configured::broker)) {
      updates.push_back({.server = Configured::Of(member), .values = shared});
    }
  }
  return updates;
}

// All former values are read first, because a master passes its shared keys on at once.
AppliedUpdates ApplyUpdates(Call& call, const std::vector<ServerUpdate>& updates) {
  auto configs = client::AskEach(call.ctx, updates, [&](Context& ctx, const ServerUpdate& update) {
    return FetchServerConfig(ctx, call, update.server);
  });
  std::vector<PendingUpdate> all;
  for (size_t i = 0; i < updates.size(); ++i) {
    const Configured& server = updates[i].server;
    all.push_back(
        {.update = &updates[i],
         .before = std::move(configs[i]),
         .outcome = {.server = server.name, .address = server.address, .changes = Json::Array()}});
  }
  std::vector<PendingUpdate*> first;
  std::vector<PendingUpdate*> replicas;
  for (PendingUpdate& pending : all) {
    pending.master = FindMasterOf(*pending.update, *call.state, all);
    (pending.master == nullptr ? first : replicas).push_back(&pending);
  }
  for (const std::vector<PendingUpdate*>& turn : {first, replicas}) {
    auto notes = client::AskEach(call.ctx, turn, [&](Context& ctx, PendingUpdate* pending) {
      return ApplyUpdate(ctx, call, *pending);
    });
    for (size_t i = 0; i < turn.size(); ++i) turn[i]->outcome.note = std::move(notes[i]);
  }
  AppliedUpdates applied;
  for (const PendingUpdate& pending : all) {
    applied.outcomes.push_back(pending.outcome);
    const client::TextMap former = FormerValuesOf(pending);
    if (!former.empty()) applied.before.Set(pending.outcome.address, former);
  }
  return applied;
}

}  // namespace rmq::console
