// The configuration of a name server: the keys of Apache's NamesrvConfig and NettyServerConfig.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "config/port_keys.h"
#include "config/schema.h"
#include "metrics/options.h"
#include "namesrv/route_table.h"

namespace rmq::namesrv {

struct NameServerConfig : config::PortConfig {
  // `home` is what "~" stands for in the defaults.
  explicit NameServerConfig(std::string_view home);

  int32_t listen_port = 9876;
  std::string kv_config_path;
  std::string config_store_path;
  std::string black_list = "configBlackList;configStorePath;kvConfigPath";

  int64_t scan_interval_ms = 5000;
  config::Follower scans;  // told when that changes
  RouteOptions routes;
  int32_t vanished_reserved_hours = 24;
  bool notify_min_broker_id_changed = false;
  bool order_message_enable = false;
  bool return_order_topic_config_to_broker = true;
  bool enable_all_topic_list = true;
  bool enable_topic_list = true;
  bool need_wait_for_service = false;
  int32_t wait_seconds_for_service = 45;
  bool enable_controller = false;
  metrics::Options metrics{.port = 5558};  // A broker on the same machine has 5557.
};

// The table of all keys, bound to `config`. Without `has_controller` the program can't run one.
void DescribeKeys(NameServerConfig& config, config::ConfigSchema& schema, bool has_controller);

}  // namespace rmq::namesrv
