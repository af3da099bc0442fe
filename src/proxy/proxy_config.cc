#include "proxy/proxy_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "access/options.h"
#include "base/text.h"
#include "wire/json.h"
#include "wire/pop_headers.h"
#include "wire/saved_text.h"

namespace rmq::proxy {
namespace {

struct ProxyKey {
  std::string_view name;
  std::variant<std::string ProxyConfig::*, int64_t ProxyConfig::*, bool ProxyConfig::*> member;
  int64_t min = 1;
  int64_t max = INT32_MAX;
};

constexpr ProxyKey kProxyKeys[] = {
    {"namesrvAddr", &ProxyConfig::name_servers},
    {"rocketMQClusterName", &ProxyConfig::cluster},
    {"proxyMode", &ProxyConfig::mode},
    {"brokerConfigPath", &ProxyConfig::broker_config_path},
    {"bindAddress", &ProxyConfig::bind_address},
    {"grpcServerPort", &ProxyConfig::grpc_port, 0, UINT16_MAX},
    {"remotingListenPort", &ProxyConfig::remoting_port, kNoPort, UINT16_MAX},
    {"remotingAccessAddr", &ProxyConfig::remoting_access_address},
    {"maxConnections", &ProxyConfig::max_connections},
    {"maxConnectionsPerAddress", &ProxyConfig::max_connections_per_address},
    {"maxBufferedBytes", &ProxyConfig::max_buffered_bytes, 1 << 20, INT64_MAX},
    {"grpcShutdownTimeSeconds", &ProxyConfig::shutdown_seconds, 0},
    {"tlsMode", &ProxyConfig::tls_mode},
    {"tlsTestModeEnable", &ProxyConfig::tls_test_mode},
    {"tlsCertPath", &ProxyConfig::tls_certificate_path},
    {"tlsKeyPath", &ProxyConfig::tls_key_path},
    {"tlsKeyPassword", &ProxyConfig::tls_key_password},
    {"tlsCertWatchIntervalMs", &ProxyConfig::tls_watch_interval_ms, 100},
    {"maxMessageSize", &ProxyConfig::max_body_bytes, 1, 256 << 20},
    {"maxUserPropertySize", &ProxyConfig::max_property_bytes},
    {"userPropertyMaxNum", &ProxyConfig::max_property_count},
    {"maxMessageGroupSize", &ProxyConfig::max_message_group_bytes},
    {"maxDelayTimeMills", &ProxyConfig::max_delay_ms, 1, INT64_MAX},
    {"maxTransactionRecoverySecond", &ProxyConfig::max_transaction_recovery_seconds},
    {"enableMessageBodyEmptyCheck", &ProxyConfig::refuse_empty_bodies},
    {"enableTopicMessageTypeCheck", &ProxyConfig::check_message_type},
    {"grpcClientProducerMaxAttempts", &ProxyConfig::producer_attempts},
    {"defaultInvisibleTimeMills", &ProxyConfig::default_invisible_ms, 1000,
     wire::kMaxInvisibleTimeMs},
    {"minInvisibleTimeMillsForRecv", &ProxyConfig::min_invisible_ms, 0, wire::kMaxInvisibleTimeMs},
    {"grpcClientConsumerMaxLongPollingTimeoutMillis", &ProxyConfig::max_poll_ms, 1, 60'000},
    {"grpcClientConsumerLongPollingBatchSize", &ProxyConfig::receive_batch_size, 1,
     wire::kMaxPopCount},
    {"traceOn", &ProxyConfig::trace},
    {"authenticationEnabled", &ProxyConfig::authentication_enabled},
    {"authorizationEnabled", &ProxyConfig::authorization_enabled},
    {"routeAuthenticationEnabled", &ProxyConfig::route_authentication_enabled},
};

constexpr std::string_view kInnerUserKey = "innerClientAuthenticationCredentials";

Result<void> SetKey(const ProxyKey& key, const wire::JsonValue& value, ProxyConfig& config) {
  const auto refuse = [&](std::string_view wanted) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}: not {}", key.name, wanted));
  };
  if (const auto* text = std::get_if<std::string ProxyConfig::*>(&key.member)) {
    if (value.type() != wire::JsonValue::Type::kString) return refuse("a string");
    config.*(*text) = value.text();
  } else if (const auto* flag = std::get_if<bool ProxyConfig::*>(&key.member)) {
    if (!value.AsBool().has_value()) return refuse("true or false");
    config.*(*flag) = *value.AsBool();
  } else {
    const std::optional<int64_t> number = value.AsInt();
    if (!number.has_value() || *number < key.min || *number > key.max) {
      return refuse(fmt::format("a number from {} to {}", key.min, key.max));
    }
    config.*std::get<int64_t ProxyConfig::*>(key.member) = *number;
  }
  return {};
}

}  // namespace

Result<std::vector<std::string>> ReadProxyConfig(std::string_view json, ProxyConfig& config) {
  std::string converted;
  const Result<wire::JsonDocument> document = wire::ParseJson(wire::SavedText(json, converted));
  if (!document.has_value()) return Fail(ErrorCode::kInvalidArgument, document.error().message());
  if (document->root().type() != wire::JsonValue::Type::kObject) {
    return Fail(ErrorCode::kInvalidArgument, "not a JSON object");
  }
  std::vector<std::string> ignored;
  for (const auto& [name, value] : document->root().members()) {
    const auto is_named = [&](std::string_view key) { return SameIgnoringCase(key, name.text()); };
    if (is_named("enableACL") && value.AsBool() != false) {
      return Fail(
          ErrorCode::kInvalidArgument,
          fmt::format(
              "{}: the proxy reads no plain_acl.yml; set aclEnable at the brokers, and {} here",
              name.text(), kInnerUserKey));
    }
    if (is_named(kInnerUserKey) && !value.is_null()) {
      if (value.type() != wire::JsonValue::Type::kString) {
        return Fail(ErrorCode::kInvalidArgument,
                    fmt::format("{}: not a string that holds JSON", kInnerUserKey));
      }
      Result<access::Credentials> user = access::ParseInnerUser(value.text());
      if (!user.has_value()) return Fail(WithContext(user.error(), kInnerUserKey));
      config.inner_user = *std::move(user);
      continue;
    }
    const auto* key = std::ranges::find_if(kProxyKeys, is_named, &ProxyKey::name);
    if (key == std::end(kProxyKeys)) {
      ignored.emplace_back(name.text());
    } else if (!value.is_null()) {
      RMQ_TRY(SetKey(*key, value, config));
    }
  }
  return ignored;
}

}  // namespace rmq::proxy
