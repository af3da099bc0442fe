// The controller that a NameServer runs with enableControllerInNamesrv. The two share one file, one
// table of settings and one port for metrics. apps/ implements it.
#pragma once

#include <string_view>

#include "base/result.h"
#include "config/port_keys.h"
#include "config/settings.h"
#include "metrics/page.h"
#include "runtime/runtime.h"

namespace rmq::namesrv {

class EmbeddedController {
 public:
  virtual ~EmbeddedController() = default;
  // Called once, before the file is read.
  virtual void AddKeys(config::ConfigSchema& schema) = 0;
  // kInvalidArgument names the key that would stop Start.
  virtual Result<void> CheckKeys() = 0;
  // The arguments live until Close has returned.
  virtual Result<void> Start(Context& ctx, runtime::Runtime& runtime, config::Settings& settings,
                             const config::PortConfig& port, std::string_view home) = 0;
  // These two do nothing unless it has started.
  virtual void Measure(metrics::Page& page) = 0;
  virtual void Close(Context& ctx) = 0;
};

}  // namespace rmq::namesrv
