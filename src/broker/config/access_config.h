// The broker's keys of access control (ACCESS-10).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "access/network.h"
#include "access/options.h"
#include "config/plain_acl.h"
#include "config/schema.h"
#include "runtime/runtime.h"

namespace rmq::broker {

struct AccessConfig : access::Options {
  // Slaves that may copy the log without proving the inner user's secret.
  std::vector<access::Network> ha_admitted_addresses;
  std::string ha_admitted_text;  // haAdmittedAddresses

  int32_t max_connections_per_address = INT32_MAX;
  std::string send_rate_limits;  // ACCESS-19
  std::string pull_rate_limits;  // ACCESS-23

  // The users of ACL 1.0 (ACCESS-15).
  bool acl_enable = false;
  bool migrate_from_v1 = false;
  std::string plain_acl_path;
  std::vector<config::PlainAccount> plain_accounts;
};

// Requests a second, by "Topic:name", "User:name" or "Group:name". The name * stands for each other
// one.
using RatesByName = std::map<std::string, int64_t, std::less<>>;
// Reads "Topic:orders=1000,User:*=200". kInvalidArgument names the part that is wrong.
Result<RatesByName> ParseRateLimits(std::string_view list);

void AddAccessKeys(config::ConfigSchema& schema, AccessConfig& config);
// Completes `config` once the keys are read. plain_acl.yml is looked for in `conf_directory`.
// kInvalidArgument names the keys that don't fit, or the line of that file.
Result<void> ResolveAccessKeys(Context& ctx, runtime::Runtime& runtime,
                               const config::ConfigSchema& schema,
                               const std::string& conf_directory, AccessConfig& config);

}  // namespace rmq::broker
