// The keys of Apache's ControllerConfig and JraftConfig, and what follows from them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/result.h"
#include "config/schema.h"

namespace rmq::controller {

// What mqcontroller and a controller inside a NameServer both read.
struct ControllerConfig {
  std::string type = "DLedger";
  std::string dledger_group;
  std::string dledger_peers;
  std::string dledger_self_id;
  std::string jraft_group = "jRaft-Controller";
  std::string jraft_self_id = "localhost:9880";
  std::string jraft_ids = "localhost:9880,localhost:9881,localhost:9882";
  std::string jraft_addresses = "localhost:9770,localhost:9771,localhost:9772";
  std::string store_path;  // empty: see StorePathOf
  bool allows_unclean = false;
};

// Adds the keys of `config` in a section of their own.
void AddControllerKeys(config::ConfigSchema& schema, ControllerConfig& config);

// The controllers of one installation, and this one among them.
struct Peers {
  std::string group;
  std::map<std::string, std::string> addresses;  // by id
  std::string self;                              // a key of `addresses`
  uint16_t port = 0;                             // of `self`
};

// CONTROLLER-30. kInvalidArgument names the key that is wrong.
Result<Peers> PeersOf(const ControllerConfig& config);

// controllerStorePath, or Apache's default below `home`.
std::string StorePathOf(const ControllerConfig& config, std::string_view home);

}  // namespace rmq::controller
