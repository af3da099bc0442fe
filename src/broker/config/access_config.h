// The broker's keys of access control (ACCESS-10).
#pragma once

#include <string>
#include <vector>

#include "access/network.h"
#include "access/options.h"
#include "config/schema.h"

namespace rmq::broker {

struct AccessConfig : access::Options {
  // Slaves that may copy the log without proving the inner user's secret.
  std::vector<access::Network> ha_admitted_addresses;
  std::string ha_admitted_text;  // haAdmittedAddresses

  // The users of ACL 1.0 (ACCESS-15).
  bool acl_enable = false;
  bool migrate_from_v1 = false;
  std::string plain_acl_path;
};

void AddAccessKeys(config::ConfigSchema& schema, AccessConfig& config);
// Completes `config` once the keys are read. kInvalidArgument names the keys that don't fit.
Result<void> ResolveAccessKeys(const config::ConfigSchema& schema, AccessConfig& config);

}  // namespace rmq::broker
