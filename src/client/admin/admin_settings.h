// Reads and changes the settings of any kind of server. Errors: see admin.h.
#pragma once

#include <cstdint>
#include <string>

#include "client/admin/admin_cluster.h"
#include "wire/request_code.h"

namespace rmq::client {

enum class ServerKind : uint8_t { kBroker, kNameServer, kController };

// The request that reads the settings.
wire::RequestCode GetConfigCodeOf(ServerKind kind);

Result<TextMap> FetchSettings(Context& ctx, ClientInstance& client, ServerKind kind,
                              const std::string& address);
// Returns the server's remark.
Result<std::string> ChangeSettings(Context& ctx, ClientInstance& client, ServerKind kind,
                                   const std::string& address, const TextMap& changes);

}  // namespace rmq::client
