#include "broker/config/access_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>

#include "base/text.h"
#include "base/trim.h"
#include "config/access_keys.h"
#include "runtime/replace_file.h"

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

template <auto kParse>
std::string FaultOfList(std::string_view list) {
  const auto parsed = kParse(list);
  return parsed.has_value() ? "" : parsed.error().message();
}

// ACCESS-15.
Result<void> ReadPlainAcl(Context& ctx, runtime::Runtime& runtime, const std::string& directory,
                          AccessConfig& config) {
  const std::string path =
      config.plain_acl_path.empty() ? directory + "/plain_acl.yml" : config.plain_acl_path;
  RMQ_TRY(const std::string text, runtime::ReadWholeFile(ctx, runtime.files(), path));
  RMQ_TRY(config::PlainAcl acl, config::ParsePlainAcl(path, text));
  for (const std::string& warning : acl.warnings)
    RMQ_LOG(runtime.log(), kWarn, "broker", "{}", warning);
  config.plain_accounts = std::move(acl.accounts);
  const auto admin = std::ranges::find_if(config.plain_accounts, &config::PlainAccount::is_admin);
  if (admin != config.plain_accounts.end()) config.inner_user = admin->credentials;
  return {};
}

std::string FaultOfSendRateLimits(std::string_view list) {
  const Result<RatesByName> rates = ParseRateLimits(list);
  if (!rates.has_value()) return rates.error().message();
  const auto is_of_group = [](const auto& rate) { return rate.first.starts_with("Group:"); };
  return std::ranges::any_of(*rates, is_of_group) ? "a Group has limits in pullRateLimits alone"
                                                  : "";
}

}  // namespace

Result<RatesByName> ParseRateLimits(std::string_view list) {
  constexpr std::array<std::string_view, 3> kTypes = {"User", "Topic", "Group"};
  RatesByName rates;
  while (!list.empty()) {
    const std::string_view part = Trim(TakePart(list, ",;"), " \t");
    if (part.empty()) continue;
    std::string_view rest = part;
    const std::string_view type = Trim(TakePart(rest, ':'), " \t");
    const std::string_view name = Trim(TakePart(rest, '='), " \t");
    const std::string_view digits = Trim(rest, " \t");
    const auto* const known = std::ranges::find_if(
        kTypes, [&](std::string_view each) { return SameIgnoringCase(each, type); });
    int32_t rate = 0;
    const char* const end = digits.data() + digits.size();
    if (std::from_chars(digits.data(), end, rate).ptr != end || rate < 1 || name.empty() ||
        (name != "*" && name.contains('*')) || known == kTypes.end()) {
      return Fail(
          ErrorCode::kInvalidArgument,
          fmt::format("'{}' is not like Topic:orders=1000, User:alice=200 or User:*=200", part));
    }
    rates[fmt::format("{}:{}", *known, name)] = rate;
  }
  return rates;
}

void AddAccessKeys(config::ConfigSchema& schema, AccessConfig& config) {
  constexpr auto kAtStart = config::ConfigEffect::kAtStart;
  config::AddAccessKeys(schema, config);
  schema.BeginSection("Access control at the broker");
  schema.Add("haAdmittedAddresses", config.ha_admitted_text, kAtStart,
             "Addresses or networks from which Apache's brokers may replicate without proving the "
             "inner user's secret.",
             {.fault = FaultOfList<access::Network::ParseList>, .locked = true});
  schema.Add("maxConnectionsPerAddress", config.max_connections_per_address, kAtStart,
             {"The most connections from one IP address at each port.", "", "no limit"},
             {.min = 1});
  schema.Add("sendRateLimits", config.send_rate_limits, config::ConfigEffect::kLive,
             "The most send requests per second for single users or topics. Further ones get "
             "SYSTEM_BUSY. docs/security.md has the format.",
             {.fault = FaultOfSendRateLimits});
  schema.Add("pullRateLimits", config.pull_rate_limits, config::ConfigEffect::kLive,
             "The most pulls and pops per second for single users, topics or groups. Further ones "
             "are refused. docs/security.md has the format.",
             {.fault = FaultOfList<ParseRateLimits>});
  schema.Add("aclEnable", config.acl_enable, kAtStart,
             "Reads users and rights from plain_acl.yml (ACL 1.0), and turns on authentication and "
             "authorization.",
             {.locked = true});
  schema.Add("migrateAuthFromV1Enabled", config.migrate_from_v1, kAtStart,
             "Reads users and rights from plain_acl.yml without turning on any check.",
             {.locked = true});
  schema.Add(
      "plainAclPath", config.plain_acl_path, kAtStart,
      {"The path of plain_acl.yml.", "", "in $ROCKETMQ_HOME/conf, else beside the broker's file"},
      {.is_path = true, .locked = true});
  schema.MarkCritical({"haAdmittedAddresses", "aclEnable", "migrateAuthFromV1Enabled"});
  for (const ProviderKey& key : kProviderKeys) {
    schema.AddIgnored(key.name, config::ConfigType::kString, "", {.locked = true});
  }
}

Result<void> ResolveAccessKeys(Context& ctx, runtime::Runtime& runtime,
                               const config::ConfigSchema& schema,
                               const std::string& conf_directory, AccessConfig& config) {
  for (const ProviderKey& provider : kProviderKeys) {
    const config::ConfigKey& key = *schema.Find(provider.name);
    if (key.text.empty() || key.text == provider.apache_class) continue;
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{}: {}={}: this broker loads no Java class; leave the key out",
                            key.place, key.name, key.text));
  }
  RMQ_TRY(config.ha_admitted_addresses, access::Network::ParseList(config.ha_admitted_text));
  if (config.acl_enable || config.migrate_from_v1) {
    const Result<void> read = ReadPlainAcl(ctx, runtime, conf_directory, config);
    const config::ConfigKey& key =
        *schema.Find(config.acl_enable ? "aclEnable" : "migrateAuthFromV1Enabled");
    if (!read.has_value()) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("{}: {}=true: {}", key.place, key.name, read.error().message()));
    }
  }
  if (config.acl_enable) config.authentication_enabled = config.authorization_enabled = true;
  return config::ResolveAccessKeys(schema, config);
}

}  // namespace rmq::broker
