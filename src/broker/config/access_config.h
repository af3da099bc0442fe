// The broker's keys of access control (ACCESS-10).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "access/network.h"
#include "access/options.h"
#include "broker/config/acl_files.h"
#include "config/schema.h"
#include "runtime/runtime.h"

namespace rmq::broker {

struct AccessConfig : access::Options {
  // Slaves that may copy the log without proving the inner user's secret.
  std::vector<access::Network> ha_admitted_addresses;
  std::string ha_admitted_text;  // haAdmittedAddresses

  int32_t max_connections_per_address = INT32_MAX;
  std::string send_rate_limits;       // ACCESS-19
  std::string pull_rate_limits;       // ACCESS-23
  std::string send_byte_rate_limits;  // ACCESS-59
  std::string stored_byte_limits;     // ACCESS-60

  // The users of ACL 1.0 (ACCESS-15).
  bool acl_enable = false;
  bool migrate_from_v1 = false;
  std::string plain_acl_path;
  AclFiles acl_files;

  enum class InnerUserOrigin : uint8_t {
    kKeys,
    kAclFile,    // its first admin at the start (ACCESS-34)
    kTemporary,  // ACCESS-35
  };
  InnerUserOrigin inner_user_origin = InnerUserOrigin::kKeys;
};

void AddAccessKeys(config::ConfigSchema& schema, AccessConfig& config);
// For a broker whose process has the NameServer too (ACCESS-37).
void AddRouteAuthenticationKey(config::ConfigSchema& schema, AccessConfig& config);

// What ResolveAccessKeys needs beside the keys.
struct AccessSurroundings {
  std::string rocketmq_home;     // may be empty
  std::string config_file;       // may be empty
  bool has_replicas = false;     // or a master
  std::string temporary_secret;  // empty: one is drawn if it is needed
};
// Completes `config` once the keys are read. kInvalidArgument names the keys that don't fit, or the
// line of an ACL file.
Result<void> ResolveAccessKeys(Context& ctx, runtime::Runtime& runtime,
                               const config::ConfigSchema& schema,
                               const AccessSurroundings& surroundings, AccessConfig& config);

}  // namespace rmq::broker
