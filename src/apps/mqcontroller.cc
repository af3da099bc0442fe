// mqcontroller: the controller of brokers in controller mode.

#include <array>
#include <string>
#include <utility>

#include "apps/daemon.h"
#include "controller/controller.h"

namespace {

using rmq::apps::Flag;

constexpr auto kFlags = std::to_array<Flag>({
    {.short_name = "c",
     .long_name = "configFile",
     .takes_value = true,
     .help = "The controller's properties file"},
    {.short_name = "n",
     .long_name = "namesrvAddr",
     .takes_value = true,
     .help = "Accepted for compatibility, without effect"},
    {.short_name = "p",
     .long_name = "printConfigItem",
     .help = "Print the settings with their explanations, and exit"},
});

rmq::Result<void> Run(rmq::Context& ctx, rmq::runtime::Runtime& runtime,
                      const rmq::apps::FlagValues& flags, rmq::config::Launch launch) {
  rmq::controller::ControllerOptions options;
  options.config_file = flags.Get("configFile");
  options.home = rmq::apps::HomeDirectory();
  options.working_directory = rmq::apps::WorkingDirectory();
  options.launch = std::move(launch);
  if (flags.Has("printConfigItem")) {
    RMQ_TRY(const std::string text,
            rmq::controller::DescribeControllerConfig(ctx, runtime, options));
    rmq::apps::Print(text);
    return {};
  }
  // Scripts wait for this line.
  options.started = [](rmq::Endpoint) {
    rmq::apps::PrintStartLine("The Controller Server boot success. serializeType=JSON");
  };
  return rmq::controller::RunController(ctx, runtime, options);
}

}  // namespace

int main(int argc, char** argv) {
  return rmq::apps::RunDaemon("mqcontroller", kFlags, argc, argv, Run);
}
