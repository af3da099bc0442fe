// LocalBroker says who this broker is during one role session: its configuration, its role and its
// addresses. It leads to no table, store or service: a processor gets those one by one.
#pragma once

#include <fmt/format.h>

#include <string>

#include "base/endpoint.h"
#include "broker/config/broker_config.h"
#include "ha/role_sessions.h"
#include "remoting/memory_budget.h"
#include "runtime/gate.h"
#include "runtime/runtime.h"

namespace rmq::broker {

struct LocalBroker {
  runtime::Runtime& runtime;
  const BrokerConfig& config;
  runtime::Gate& requests;  // owns the fibers of requests; closed when the session ends
  remoting::MemoryBudget& memory;
  ha::Role role;
  Endpoint store_host;    // brokerIP1 and the listening port: part of message ids
  std::string host_name;  // brokerIP1 if it is a name

  [[nodiscard]] WallTime now() const { return runtime.clock().WallNow(); }
  // What NameServers and clients are told (BROKER-66).
  [[nodiscard]] std::string address() const {
    return host_name.empty() ? store_host.ToString()
                             : fmt::format("{}:{}", host_name, store_host.port);
  }
};

}  // namespace rmq::broker
