#include "harness/cluster/proxies.h"

#include "proxy/proxy.h"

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
            return proxy::RunProxy(ctx, runtime, {.config = config});
          }};
}

}  // namespace rmq::simtest
