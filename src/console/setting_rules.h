// What the Console knows about the keys of servers beyond what they describe themselves: which keys
// belong to one server, and which changes are dangerous. Pure. Rules CONSOLE-49 and CONSOLE-50.
#pragma once

#include <string_view>

#include "console/state.h"

namespace rmq::console {

// Whether the key says who or where a server is, so that servers differ in it by design.
bool IsPerServerKey(std::string_view key);

// CONSOLE-120. Servers should agree on `key` only if they agree on the key that is returned, such
// as their zone. It is empty if all servers should agree.
std::string_view ScopeOfKey(std::string_view key);

struct SettingChange {
  std::string_view key;
  std::string_view before;
  std::string_view after;
};

// What will happen if `change` is applied; empty if it is harmless. `broker` is null for a
// NameServer.
std::string_view WarningFor(const SettingChange& change, const BrokerState* broker);

}  // namespace rmq::console
