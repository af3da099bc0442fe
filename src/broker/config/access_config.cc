#include "broker/config/access_config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <span>

#include "config/access_keys.h"
#include "config/limit_lists.h"
#include "config/missing_file.h"
#include "runtime/file_path.h"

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

// ACCESS-33.
AclFiles::Places PlacesOfAclFiles(Context& ctx, runtime::FileSystem& files,
                                  const AccessSurroundings& surroundings,
                                  const std::string& named) {
  const auto beside = [](std::string_view file, std::string_view name) {
    return fmt::format("{}{}", file.substr(0, file.size() - runtime::NameOf(file).size()), name);
  };
  const std::string own = named.empty() ? beside(surroundings.config_file, "plain_acl.yml") : named;
  AclFiles::Places places{
      .main_file = own, .main_file_is_named = !named.empty(), .directory = beside(own, "acl")};
  if (surroundings.rocketmq_home.empty()) return places;
  places.directory = surroundings.rocketmq_home + "/conf/acl";
  const std::string of_home = surroundings.rocketmq_home + "/conf/plain_acl.yml";
  if (named.empty() &&
      (!config::IsMissing(ctx, files, of_home) || config::IsMissing(ctx, files, own))) {
    places.main_file = of_home;
  }
  return places;
}

// ACCESS-35. For a broker with ACL files whose keys name no inner user.
Result<void> ChooseInnerUser(runtime::Runtime& runtime, const AccessSurroundings& surroundings,
                             AccessConfig& config) {
  if (const config::PlainAccount* admin = config.acl_files.FirstAdmin()) {
    config.inner_user = admin->credentials;
    config.inner_user_origin = AccessConfig::InnerUserOrigin::kAclFile;
    return {};
  }
  if (!config.authentication_enabled) return {};
  constexpr std::string_view kAdvice =
      R"(give each server the line innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"A LONG SECRET"})";
  if (surroundings.has_replicas) {
    return Fail(
        ErrorCode::kInvalidArgument,
        fmt::format(
            "the ACL files have no admin user that replicas could sign their requests as; {}",
            kAdvice));
  }
  RMQ_LOG(runtime.log(), kWarn, "broker",
          "no ACL file has an admin, so no other server can sign for this broker; for a slave or a "
          "separate proxy, {}",
          kAdvice);
  config.inner_user = {.name = "rmq_sys_inner", .secret = surroundings.temporary_secret};
  config.inner_user_origin = AccessConfig::InnerUserOrigin::kTemporary;
  if (config.inner_user.secret.empty()) {
    std::array<uint8_t, 32> drawn{};
    runtime.random().Fill("broker: temporary inner secret",
                          std::as_writable_bytes(std::span(drawn)));
    config.inner_user.secret = fmt::format("{:02x}", fmt::join(drawn, ""));
  }
  return {};
}

// ACCESS-15, ACCESS-33.
Result<void> TurnOnAclFiles(Context& ctx, runtime::Runtime& runtime,
                            const config::ConfigSchema& schema,
                            const AccessSurroundings& surroundings, AccessConfig& config) {
  const config::ConfigKey& key =
      *schema.Find(config.acl_enable ? "aclEnable" : "migrateAuthFromV1Enabled");
  const bool keys_name_a_user = !config.inner_user_json.empty() || !config.first_user_json.empty();
  // Apache 5.5 ignores aclEnable, so a file that is written for its users may still have that key.
  const bool needs_files = !keys_name_a_user || !config.authentication_enabled;
  if (config.acl_enable) config.authentication_enabled = config.authorization_enabled = true;
  Result<void> read = config.acl_files.Load(
      ctx, runtime, PlacesOfAclFiles(ctx, runtime.files(), surroundings, config.plain_acl_path));
  if (read.has_value() && !keys_name_a_user) read = ChooseInnerUser(runtime, surroundings, config);
  if (read.has_value()) return {};
  const std::string why =
      fmt::format("{}: {}=true: {}", key.place, key.name, read.error().message());
  if (needs_files || read.error().code() != ErrorCode::kNotFound)
    return Fail(ErrorCode::kInvalidArgument, why);
  RMQ_LOG(runtime.log(), kWarn, "broker", "{}; going on without ACL files", why);
  return {};
}

template <const config::LimitKind& kKind>
Result<config::Limits> ParseLimitsOf(std::string_view list) {
  return config::ParseLimits(kKind, list);
}

}  // namespace

void AddAccessKeys(config::ConfigSchema& schema, AccessConfig& config) {
  constexpr auto kAtStart = config::ConfigEffect::kAtStart;
  config::AddAccessKeys(schema, config);
  schema.BeginSection("Access control at the broker");
  schema.Add("haAdmittedAddresses", config.ha_admitted_text, kAtStart,
             "Addresses or networks of Apache's brokers. They may replicate with this broker, and "
             "tell it about consumer groups, without proving the inner user's secret.",
             {.fault = FaultOfList<access::Network::ParseList>, .locked = true});
  schema.Add("maxConnectionsPerAddress", config.max_connections_per_address, kAtStart,
             {"The most connections from one IP address at each port.", "", "no limit"},
             {.min = 1});
  schema.Add("sendRateLimits", config.send_rate_limits, config::ConfigEffect::kLive,
             "The most send requests per second for individual users or topics. Further ones get "
             "SYSTEM_BUSY. docs/security.md has the format.",
             {.fault = FaultOfList<ParseLimitsOf<config::kSendRateLimits>>});
  schema.Add("sendByteRateLimits", config.send_byte_rate_limits, config::ConfigEffect::kLive,
             "The most bytes of messages per second for individual users or topics. Further sends "
             "get SYSTEM_BUSY. docs/security.md has the format.",
             {.fault = FaultOfList<ParseLimitsOf<config::kSendByteRateLimits>>});
  schema.Add("storedByteLimits", config.stored_byte_limits, config::ConfigEffect::kLive,
             "The most bytes that individual users or topics may have stored within the retention "
             "time. Further sends get SYSTEM_BUSY. docs/security.md has the format.",
             {.fault = FaultOfList<ParseLimitsOf<config::kStoredByteLimits>>});
  schema.Add("pullRateLimits", config.pull_rate_limits, config::ConfigEffect::kLive,
             "The most pulls and pops per second for individual users, topics or consumer groups. "
             "Further ones are refused. docs/security.md has the format.",
             {.fault = FaultOfList<ParseLimitsOf<config::kPullRateLimits>>});
  schema.Add("aclEnable", config.acl_enable, kAtStart,
             "Reads users and permissions from plain_acl.yml and conf/acl (ACL 1.0), and turns on "
             "authentication and authorization.",
             {.locked = true});
  schema.Add(
      "migrateAuthFromV1Enabled", config.migrate_from_v1, kAtStart,
      "Reads users and permissions from plain_acl.yml and conf/acl without turning on any check.",
      {.locked = true});
  schema.Add(
      "plainAclPath", config.plain_acl_path, kAtStart,
      {"The path of plain_acl.yml.", "", "in $ROCKETMQ_HOME/conf, else beside the broker's file"},
      {.is_path = true, .locked = true});
  schema.MarkCritical({"haAdmittedAddresses", "aclEnable", "migrateAuthFromV1Enabled",
                       "plainAclPath", "sendRateLimits", "sendByteRateLimits", "storedByteLimits",
                       "pullRateLimits"});
  for (const ProviderKey& key : kProviderKeys) {
    schema.AddIgnored(key.name, config::ConfigType::kString, "", {.locked = true});
  }
}

void AddRouteAuthenticationKey(config::ConfigSchema& schema, AccessConfig& config) {
  schema.Add("routeAuthenticationEnabled", config.route_authentication_enabled,
             config::ConfigEffect::kAtStart,
             "Makes the NameServer and the proxy of mqstandalone require a signed request for "
             "reading routes and lists.",
             {.locked = true});
  schema.MarkCritical({"routeAuthenticationEnabled"});
}

Result<void> ResolveAccessKeys(Context& ctx, runtime::Runtime& runtime,
                               const config::ConfigSchema& schema,
                               const AccessSurroundings& surroundings, AccessConfig& config) {
  for (const ProviderKey& provider : kProviderKeys) {
    const config::ConfigKey& key = *schema.Find(provider.name);
    if (key.text.empty() || key.text == provider.apache_class) continue;
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{}: {}={}: this broker loads no Java class; leave the key out",
                            key.place, key.name, key.text));
  }
  RMQ_TRY(config.ha_admitted_addresses, access::Network::ParseList(config.ha_admitted_text));
  if (config.acl_enable || config.migrate_from_v1) {
    RMQ_TRY(TurnOnAclFiles(ctx, runtime, schema, surroundings, config));
  } else if (!config.plain_acl_path.empty()) {
    RMQ_LOG(runtime.log(), kWarn, "broker", "{}: {} is not read without aclEnable=true",
            schema.Find("plainAclPath")->place, config.plain_acl_path);
  }
  if (config.route_authentication_enabled && !config.authentication_enabled) {
    return Fail(ErrorCode::kInvalidArgument,
                "routeAuthenticationEnabled needs authenticationEnabled=true in the broker's file");
  }
  return config::ResolveAccessKeys(schema, config);
}

}  // namespace rmq::broker
