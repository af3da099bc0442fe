#include "broker/config/access_config.h"

#include <fmt/format.h>

#include <array>

#include "config/access_keys.h"

namespace rmq::broker {
namespace {

struct ProviderKey {
  std::string_view name;
  std::string_view apache_class;  // The broker does what this class does.
};

constexpr auto kProviderKeys = std::to_array<ProviderKey>({
    {"authenticationProvider",
     "org.apache.rocketmq.auth.authentication.provider.DefaultAuthenticationProvider"},
    {"authenticationMetadataProvider",
     "org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider"},
    {"authorizationProvider",
     "org.apache.rocketmq.auth.authorization.provider.DefaultAuthorizationProvider"},
    {"authorizationMetadataProvider",
     "org.apache.rocketmq.auth.authorization.provider.LocalAuthorizationMetadataProvider"},
});

std::string FaultOfNetworks(std::string_view list) {
  const auto networks = access::Network::ParseList(list);
  return networks.has_value() ? "" : networks.error().message();
}

}  // namespace

void AddAccessKeys(config::ConfigSchema& schema, AccessConfig& config) {
  constexpr auto kAtStart = config::ConfigEffect::kAtStart;
  config::AddAccessKeys(schema, config);
  schema.Add("haAdmittedAddresses", config.ha_admitted_text, kAtStart,
             {.fault = FaultOfNetworks, .locked = true});
  schema.Add("aclEnable", config.acl_enable, kAtStart, {.locked = true});
  schema.Add("migrateAuthFromV1Enabled", config.migrate_from_v1, kAtStart, {.locked = true});
  schema.Add("plainAclPath", config.plain_acl_path, kAtStart, {.is_path = true, .locked = true});
  schema.MarkCritical({"haAdmittedAddresses", "aclEnable", "migrateAuthFromV1Enabled"});
  for (const ProviderKey& key : kProviderKeys) {
    schema.AddIgnored(key.name, config::ConfigType::kString, key.apache_class, {.locked = true});
  }
}

Result<void> ResolveAccessKeys(const config::ConfigSchema& schema, AccessConfig& config) {
  for (const ProviderKey& provider : kProviderKeys) {
    const config::ConfigKey& key = *schema.Find(provider.name);
    if (key.text.empty() || key.text == provider.apache_class) continue;
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{}: {}={}: this broker loads no Java class; leave the key out",
                            key.place, key.name, key.text));
  }
  RMQ_TRY(config.ha_admitted_addresses, access::Network::ParseList(config.ha_admitted_text));
  RMQ_TRY(config::ResolveAccessKeys(schema, config));
  if (config.acl_enable) config.authentication_enabled = config.authorization_enabled = true;
  return {};
}

}  // namespace rmq::broker
