// mqproxy: the proxy for gRPC clients, alone or with a broker in its process.

#include "access/refusal_log.h"
#include "apps/broker_launch.h"
#include "apps/daemon.h"
#include "base/text.h"
#include "proxy/proxy.h"

namespace {

using rmq::apps::Flag;
using rmq::apps::FlagValues;

constexpr Flag kFlags[] = {
    {.short_name = "bc",
     .long_name = "brokerConfigPath",
     .takes_value = true,
     .help = "The broker's properties file, in local mode"},
    {.short_name = "n",
     .long_name = "namesrvAddr",
     .takes_value = true,
     .help = "The NameServers, as host:port;host:port (default: NAMESRV_ADDR)"},
    rmq::apps::kProxyConfigFlag,
    {.short_name = "pm",
     .long_name = "proxyMode",
     .takes_value = true,
     .help = "cluster (default), or local: with a broker in this process"},
};

rmq::Result<void> Run(rmq::Context& ctx, rmq::runtime::Runtime& runtime, const FlagValues& flags,
                      rmq::config::Launch launch) {
  RMQ_TRY(rmq::proxy::ProxyConfig config,
          rmq::apps::LoadProxyConfig(ctx, runtime, flags.Get("proxyConfigPath")));
  if (flags.Has("namesrvAddr")) config.name_servers = flags.Get("namesrvAddr");
  if (flags.Has("proxyMode")) config.mode = flags.Get("proxyMode");
  if (flags.Has("brokerConfigPath")) config.broker_config_path = flags.Get("brokerConfigPath");
  if (rmq::SameIgnoringCase(config.mode, "local")) {
    auto options =
        rmq::apps::BrokerOptionsFrom(flags, config.broker_config_path, std::move(launch));
    if (!config.name_servers.empty()) options.environment_name_servers = config.name_servers;
    return rmq::apps::RunBrokerWithProxy(ctx, runtime, std::move(options), std::move(config));
  }
  if (!rmq::SameIgnoringCase(config.mode, "cluster")) {
    return rmq::Fail(rmq::ErrorCode::kInvalidArgument, "proxyMode: not cluster or local");
  }
  if (config.name_servers.empty()) config.name_servers = rmq::apps::Environment("NAMESRV_ADDR");
  if (config.name_servers.empty()) {
    return rmq::Fail(rmq::ErrorCode::kInvalidArgument, "name a NameServer with -n");
  }
  if (config.inner_user.empty()) {
    rmq::access::WarnIfOpen(runtime.log(), "proxy", config.bind_address);
  } else if (!config.authentication_enabled) {
    rmq::access::WarnIfLeftToBrokers(runtime.log(), "proxy", config.bind_address);
  }
  return rmq::proxy::RunProxy(
      ctx, runtime, {.config = std::move(config), .started = rmq::apps::PrintProxyStarted});
}

}  // namespace

int main(int argc, char** argv) {
  return rmq::apps::RunDaemon("mqproxy", kFlags, argc, argv, Run,
                              {.reads_config_file = false, .runs_broker = true});
}
