// mqbroker: the broker.

#include <fmt/format.h>

#include "apps/daemon.h"
#include "broker/broker.h"

namespace {

using rmq::Context;
using rmq::apps::Flag;
using rmq::apps::FlagValues;

constexpr Flag kFlags[] = {
    {.short_name = "c",
     .long_name = "configFile",
     .takes_value = true,
     .help = "Broker config properties file"},
    {.long_name = "enable-proxy", .help = "There is no gRPC proxy yet; other clients need none"},
    {.short_name = "m", .long_name = "printImportantConfig", .help = "Print important config item"},
    {.short_name = "n",
     .long_name = "namesrvAddr",
     .takes_value = true,
     .help = "Name server address list, eg: '192.168.0.1:9876;192.168.0.2:9876'"},
    {.short_name = "p", .long_name = "printConfigItem", .help = "Print all config item"},
};

// -n wins over broker.conf, and NAMESRV_ADDR counts where neither says anything.
rmq::broker::BrokerOptions OptionsFrom(const FlagValues& flags) {
  rmq::broker::BrokerOptions options;
  options.config_file = flags.Get("configFile");
  options.home = rmq::apps::HomeDirectory();
  options.default_name = rmq::apps::HostName();
  options.working_directory = rmq::apps::WorkingDirectory();
  options.environment_name_servers = rmq::apps::Environment("NAMESRV_ADDR");
  if (flags.Has("namesrvAddr")) {
    options.overrides.emplace_back("namesrvAddr", flags.Get("namesrvAddr"));
  }
  // Scripts wait for this line.
  options.started = [](const std::string& name, const std::string& address) {
    rmq::apps::PrintStartLine(
        fmt::format("The broker[{}, {}] boot success. serializeType=JSON", name, address));
  };
  return options;
}

rmq::Result<void> Run(Context& ctx, rmq::runtime::Runtime& runtime, const FlagValues& flags,
                      rmq::config::Launch launch) {
  if (flags.Has("enable-proxy")) {
    return rmq::Fail(rmq::ErrorCode::kInvalidArgument,
                     "--enable-proxy: there is no gRPC proxy yet; other clients need none");
  }
  rmq::broker::BrokerOptions options = OptionsFrom(flags);
  options.launch = std::move(launch);
  const bool important = flags.Has("printImportantConfig");
  if (important || flags.Has("printConfigItem")) {
    RMQ_TRY(const std::string text,
            rmq::broker::DescribeBrokerConfig(ctx, runtime, options, important));
    rmq::apps::Print(text);
    return {};
  }
  return rmq::broker::RunBroker(ctx, runtime, std::move(options));
}

}  // namespace

int main(int argc, char** argv) {
  return rmq::apps::RunDaemon("mqbroker", kFlags, argc, argv, Run, {.runs_broker = true});
}
