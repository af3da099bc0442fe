// What mqbroker and mqproxy share: each can run a broker with a proxy beside it (PROXY-1).
#pragma once

#include <string_view>

#include "apps/flags.h"
#include "broker/broker.h"
#include "proxy/proxy_config.h"

namespace rmq::apps {

inline constexpr Flag kProxyConfigFlag = {.short_name = "pc",
                                          .long_name = "proxyConfigPath",
                                          .takes_value = true,
                                          .help = "The proxy's settings: an rmq-proxy.json"};

// -n wins over broker.conf, and NAMESRV_ADDR counts where neither says anything.
broker::BrokerOptions BrokerOptionsFrom(const FlagValues& flags, std::string_view config_file,
                                        config::Launch launch);

// The defaults if `path` is empty. Keys without an effect are logged. kInvalidArgument.
Result<proxy::ProxyConfig> LoadProxyConfig(Context& ctx, runtime::Runtime& runtime,
                                           std::string_view path);

// Prints the line that scripts wait for.
void PrintProxyStarted(const Endpoint& grpc);

// The proxy starts after the broker, and stops before it. It takes the broker's cluster, and its
// NameServers unless it names others.
Result<void> RunBrokerWithProxy(Context& ctx, runtime::Runtime& runtime,
                                broker::BrokerOptions options, proxy::ProxyConfig config);

}  // namespace rmq::apps
