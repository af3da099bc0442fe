// mqfiltersrv: the Filter Server.

#include <fmt/format.h>

#include "apps/daemon.h"
#include "broker/config/broker_config.h"
#include "filtersrv/filter_server.h"

namespace {

using rmq::apps::Flag;
using rmq::apps::FlagValues;

constexpr Flag kFlags[] = {
    {.short_name = "b",
     .long_name = "connectWhichBroker",
     .takes_value = true,
     .help = "The broker whose messages are filtered (default: 127.0.0.1:10911)"},
    {.short_name = "c",
     .long_name = "configFile",
     .takes_value = true,
     .help = "A properties file, which may be the broker's"},
    {.short_name = "n",
     .long_name = "namesrvAddr",
     .takes_value = true,
     .help = "Accepted for compatibility, without effect"},
    {.short_name = "p",
     .long_name = "printConfigItem",
     .help = "Print the settings with their explanations, and exit"},
};

std::vector<std::string> KeysOfBrokers() {
  rmq::broker::BrokerConfig config;
  rmq::config::ConfigSchema schema;
  rmq::broker::AddBrokerKeys(schema, config);
  std::vector<std::string> names;
  for (const rmq::config::ConfigKey& key : schema.keys()) names.push_back(key.name);
  return names;
}

rmq::Result<void> Run(rmq::Context& ctx, rmq::runtime::Runtime& runtime, const FlagValues& flags,
                      rmq::config::Launch launch) {
  rmq::filtersrv::FilterServerOptions options;
  options.config_file = flags.Get("configFile");
  options.keys_of_brokers = KeysOfBrokers();
  options.launch = std::move(launch);
  if (flags.Has("connectWhichBroker")) {
    options.overrides.emplace_back("connectWhichBroker", flags.Get("connectWhichBroker"));
  }
  if (flags.Has("printConfigItem")) {
    RMQ_TRY(const std::string text,
            rmq::filtersrv::DescribeFilterServerConfig(ctx, runtime, options));
    rmq::apps::Print(text);
    return {};
  }
  // Scripts wait for this line.
  options.started = [](const std::string& address) {
    rmq::apps::PrintStartLine(fmt::format("The Filter Server boot success, {}", address));
  };
  return rmq::filtersrv::RunFilterServer(ctx, runtime, std::move(options));
}

}  // namespace

int main(int argc, char** argv) {
  return rmq::apps::RunDaemon("mqfiltersrv", kFlags, argc, argv, Run);
}
