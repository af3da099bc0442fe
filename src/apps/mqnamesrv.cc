// mqnamesrv: the name server.

#include <fmt/format.h>

#include "apps/controller_in_namesrv.h"
#include "apps/daemon.h"
#include "namesrv/name_server.h"

namespace {

using rmq::Context;
using rmq::Endpoint;
using rmq::apps::Flag;
using rmq::apps::FlagValues;
using rmq::namesrv::NameServerOptions;

constexpr Flag kFlags[] = {
    {.short_name = "c",
     .long_name = "configFile",
     .takes_value = true,
     .help = "The NameServer's properties file"},
    {.short_name = "n",
     .long_name = "namesrvAddr",
     .takes_value = true,
     .help = "Accepted for compatibility, without effect"},
    {.short_name = "p",
     .long_name = "printConfigItem",
     .help = "Print the settings with their explanations, and exit"},
};

NameServerOptions OptionsFrom(const FlagValues& flags) {
  NameServerOptions options;
  options.config_file = flags.Get("configFile");
  options.home = rmq::apps::HomeDirectory();
  options.working_directory = rmq::apps::WorkingDirectory();
  options.controller = std::make_unique<rmq::apps::ControllerInNamesrv>();
  // Scripts wait for this line.
  options.started = [](Endpoint at) {
    rmq::apps::PrintStartLine(
        fmt::format("The Name Server boot success. serializeType=JSON, address {}", at.ToString()));
  };
  return options;
}

rmq::Result<void> Run(Context& ctx, rmq::runtime::Runtime& runtime, const FlagValues& flags,
                      rmq::config::Launch launch) {
  NameServerOptions options = OptionsFrom(flags);
  options.launch = std::move(launch);
  if (flags.Has("printConfigItem")) {
    RMQ_TRY(const std::string text, rmq::namesrv::DescribeNameServerConfig(ctx, runtime, options));
    rmq::apps::Print(text);
    return {};
  }
  return rmq::namesrv::RunNameServer(ctx, runtime, std::move(options));
}

}  // namespace

int main(int argc, char** argv) {
  return rmq::apps::RunDaemon("mqnamesrv", kFlags, argc, argv, Run);
}
