#include "harness/cluster/proxies.h"

#include "proxy/proxy.h"
#include "runtime/secure_network.h"

namespace rmq::simtest {

proxy::ProxyConfig SimulatedProxyConfig(std::string name_servers) {
  return {.name_servers = std::move(name_servers),
          .cluster = "sim",
          .tls_mode = std::string(proxy::kTlsDisabled),
          .min_invisible_ms = 0};
}

FleetOptions Proxies(proxy::ProxyConfig config) {
  return {.machine = "proxy",
          .program = "proxy",
          .count = 2,
          .port = static_cast<uint16_t>(config.grpc_port),
          .draws = StableHash("proxies"),
          .run = [config](Context& ctx, runtime::Runtime& runtime, size_t) {
            proxy::ProxyConfig own = config;
            if (runtime::SecureNetwork::Of(runtime.network()) != nullptr) {
              own.tls_mode = proxy::kTlsEnforcing;
            }
            return proxy::RunProxy(ctx, runtime, {.config = std::move(own)});
          }};
}

}  // namespace rmq::simtest
