#include "controller/controller.h"

#include "config/access_keys.h"
#include "config/settings.h"
#include "controller/controller_service.h"
#include "controller/daemon_config.h"

namespace rmq::controller {
namespace {

Result<void> ReadConfig(Context& ctx, const ControllerOptions& options, DaemonConfig& config,
                        config::Settings& settings) {
  DescribeKeys(config, settings.schema());
  RMQ_TRY(settings.Read(ctx,
                        {.file = options.config_file,
                         .command_line = options.overrides,
                         .working_directory = options.working_directory},
                        options.launch));
  RMQ_TRY(config::ResolveAccessKeys(settings.schema(), config.port.access));
  config.metrics.read_process_usage = options.launch.read_process_usage;
  if (options.config_file.empty()) {
    settings.StoreIn(config.config_store_path);
    return {};
  }
  return settings.schema().Set("configStorePath", options.config_file, config::ConfigOrigin::kFlag,
                               "the command line");
}

}  // namespace

Result<void> RunController(Context& ctx, runtime::Runtime& runtime,
                           const ControllerOptions& options) {
  DaemonConfig config(options.home);
  config::Settings settings(runtime, "controller");
  RMQ_TRY(ReadConfig(ctx, options, config, settings));
  RMQ_TRY(const auto service,
          ControllerService::Start(ctx, runtime,
                                   {settings, config.port, config.controller, options.home}));
  if (options.started) options.started(service->local());

  Context serving = ctx.WithCancellation(runtime.stop());
  while (serving.SleepFor(hours(1)).has_value()) {
  }
  service->Close(ctx);
  RMQ_LOG(runtime.log(), kInfo, "controller", "stopped");
  return {};
}

Result<std::string> DescribeControllerConfig(Context& ctx, runtime::Runtime& runtime,
                                             const ControllerOptions& options) {
  DaemonConfig config(options.home);
  config::Settings settings(runtime, "controller");
  RMQ_TRY(ReadConfig(ctx, options, config, settings));
  return settings.schema().FileText(config::ConfigSchema::Keys::kAll);
}

}  // namespace rmq::controller
