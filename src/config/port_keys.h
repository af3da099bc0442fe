// The keys of a remoting port that NameServer and controller share.
#pragma once

#include <cstdint>
#include <string>

#include "access/options.h"
#include "base/endpoint.h"
#include "base/result.h"
#include "config/schema.h"
#include "runtime/network.h"

namespace rmq::config {

struct PortConfig {
  std::string bind_address = "0.0.0.0";
  int32_t idle_seconds = 120;
  int32_t max_connections = 100'000;
  int32_t max_connections_per_address = INT32_MAX;
  access::Options access;
  bool route_authentication_enabled = false;
};

// Adds bindAddress and the limits of connections to the present section.
void AddPortKeys(ConfigSchema& schema, PortConfig& config);
// Adds the keys of Apache's NettyServerConfig and NettyClientConfig that have no effect here.
void AddIgnoredNettyKeys(ConfigSchema& schema);

// Resolves bindAddress. kInvalidArgument names it.
Result<Endpoint> BindEndpoint(Context& ctx, runtime::Network& network, const PortConfig& config,
                              uint16_t port);

}  // namespace rmq::config
