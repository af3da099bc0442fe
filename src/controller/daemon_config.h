// The configuration of mqcontroller: the controller's keys, and those that a NameServer would
// otherwise provide.
#pragma once

#include <string>
#include <string_view>

#include "config/port_keys.h"
#include "config/schema.h"
#include "controller/controller_config.h"
#include "metrics/options.h"

namespace rmq::controller {

struct DaemonConfig {
  // `home` is what "~" stands for in the defaults.
  explicit DaemonConfig(std::string_view home);

  ControllerConfig controller;
  config::PortConfig port;
  std::string config_store_path;
  std::string black_list = "configBlackList;configStorePath";
  metrics::Options metrics{.port = 5559};  // A broker has 5557, and a NameServer 5558.
};

// The table of all keys, bound to `config`.
void DescribeKeys(DaemonConfig& config, config::ConfigSchema& schema);

}  // namespace rmq::controller
