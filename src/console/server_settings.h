// Reads and changes the settings of brokers and NameServers. Rules CONSOLE-10 and CONSOLE-117.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/admin.h"
#include "console/call.h"
#include "wire/config_description.h"

namespace rmq::console {

struct Configured {
  std::string name;
  std::string address;
  std::string why;                      // It is known not to respond, unless this is empty.
  const BrokerState* broker = nullptr;  // Null for a NameServer.

  static Configured Of(const BrokerState& broker) {
    return {.name = broker.name, .address = broker.address, .why = broker.why, .broker = &broker};
  }
};

struct ServerConfig {
  bool described = false;  // Otherwise the keys have only names and values.
  std::string file;
  std::map<std::string, wire::KeyDescription> keys;
};

Result<ServerConfig> FetchServerConfig(Context& ctx, const Call& call, const Configured& server);

// Hides a secret, because viewers read the settings and the audit keeps them.
std::string_view ShownValue(std::string_view key, std::string_view value);

// Whether all members of a replica group must have the same value (SHARED-1).
bool IsSharedKey(std::string_view key);

struct ServerUpdate {
  Configured server;
  client::TextMap values;
};

// The named servers get all `values`, and the other members of their replica groups the shared
// ones.
std::vector<ServerUpdate> UpdatesFor(const State& state, const std::vector<Configured>& named,
                                     const client::TextMap& values);

struct AppliedUpdates {
  std::vector<Outcome> outcomes;  // One for each update.
  // By address, the values that undo the updates. A master's shared keys stand for its replicas'.
  Json before = Json::Object({});
};

// Changes the masters first. If one fails, its replicas are left as they are for a shared key.
AppliedUpdates ApplyUpdates(Call& call, const std::vector<ServerUpdate>& updates);

}  // namespace rmq::console
