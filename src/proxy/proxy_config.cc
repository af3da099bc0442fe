#include "proxy/proxy_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "access/options.h"
#include "base/text.h"
#include "base/trim.h"
#include "config/protections.h"
#include "config/spelling.h"
#include "wire/json.h"
#include "wire/json_cursor.h"
#include "wire/pop_headers.h"
#include "wire/proxy_report.h"
#include "wire/saved_text.h"

namespace rmq::proxy {
namespace {

struct ProxyKey {
  std::string_view name;
  std::variant<std::string ProxyConfig::*, int64_t ProxyConfig::*, bool ProxyConfig::*> member;
  wire::KeyHelp help;
  int64_t min = 1;
  int64_t max = INT32_MAX;
};

// The `min` of a limit for which 0 or less stands for `max`, as in Apache's proxy.
constexpr int64_t kZeroIsMax = INT64_MIN;

constexpr ProxyKey kProxyKeys[] = {
    {"namesrvAddr", &ProxyConfig::name_servers,
     "The NameServers, as host:port;host:port. Also set by -n and NAMESRV_ADDR."},
    {"rocketMQClusterName", &ProxyConfig::cluster,
     "The cluster whose brokers check users for the proxy. Error messages name it too. A proxy "
     "inside a broker's process uses that broker's cluster."},
    {"proxyName",
     &ProxyConfig::name,
     {"The proxy's name in the Console, and the value of the label node_id in its metrics.", "",
      "the host's name"}},
    {"proxyClusterName",
     &ProxyConfig::own_cluster,
     {"The value of the label cluster in the proxy's metrics.", "", "rocketMQClusterName"}},
    {"proxyMode", &ProxyConfig::mode,
     "In cluster mode the proxy runs alone, and in local mode it runs a broker in its own process. "
     "Also set by -pm."},
    {"brokerConfigPath", &ProxyConfig::broker_config_path,
     "The broker's configuration file in local mode. Also set by -bc."},
    {"bindAddress", &ProxyConfig::bind_address,
     "The local address that the proxy listens on. 0.0.0.0 means all addresses."},
    {"grpcServerPort", &ProxyConfig::grpc_port,
     "The port for gRPC clients. It also serves remoting clients. 0 takes any free port.", 0,
     UINT16_MAX},
    {"remotingListenPort", &ProxyConfig::remoting_port,
     "The port for remoting clients. It also serves gRPC clients. -1 closes it.", kNoPort,
     UINT16_MAX},
    {"remotingAccessAddr",
     &ProxyConfig::remoting_access_address,
     {"The host, or host:port, that remoting clients are told to connect to.", "",
      "localServeAddr"}},
    {"localServeAddr",
     &ProxyConfig::local_serve_address,
     {"Used in place of remotingAccessAddr if that key is empty.", "",
      "the address at which the connection has arrived"}},
    {"trustedBalancers", &ProxyConfig::trusted_balancers,
     "The addresses or networks of the load balancers that are trusted to pass on the client's "
     "address with the PROXY protocol."},
    {"trustedNetworks",
     &ProxyConfig::trusted_networks,
     {"The addresses or networks whose machines may use a proxy that has no access control. Also "
      "set by ROCKETMQ_TRUSTED_NETWORKS.",
      "", "only this machine"}},
    {"maxConnections", &ProxyConfig::max_connections,
     "The most client connections, at both ports together. Further ones are closed. 0 means no "
     "limit.",
     kZeroIsMax},
    {"maxConnectionsPerAddress",
     &ProxyConfig::max_connections_per_address,
     {"The most connections from one IP address, at both ports together.", "", "no limit"},
     kZeroIsMax},
    {"maxBufferedBytes",
     &ProxyConfig::max_buffered_bytes,
     {"The most memory for the requests of calls in progress. Beyond it, calls are refused. "
      "Responses that gRPC clients have not read get half as much in addition.",
      "bytes"},
     1 << 20,
     INT64_MAX},
    {"grpcWorkerLoopNum", &ProxyConfig::worker_count,
     "The number of threads that serve clients. All connections from one IP address are served by "
     "the same thread. 0 means half of the processors, at most 8.",
     0, 256},
    {"shutdownDelaySeconds",
     &ProxyConfig::shutdown_delay_seconds,
     {"How long the proxy keeps serving after a stop signal. Its readiness probes fail during that "
      "time, so that load balancers can stop sending clients to it.",
      "s"},
     0,
     3600},
    {"grpcShutdownTimeSeconds",
     &ProxyConfig::shutdown_seconds,
     {"How long a stopping proxy waits for calls in progress.", "s"},
     0},
    {"metricsExporterType", &ProxyConfig::metrics_type,
     "PROM opens an HTTP port for Prometheus and health probes. DISABLE, OTLP_GRPC and LOG export "
     "nothing."},
    {"metricsPromExporterHost",
     &ProxyConfig::metrics_host,
     {"The local address of the metrics port.", "", "bindAddress"}},
    {"metricsPromExporterPort", &ProxyConfig::metrics_port,
     "The HTTP port for metrics and health probes. A broker has the same default, so change it for "
     "a proxy on a broker's machine.",
     0, UINT16_MAX},
    {"metricsLabel", &ProxyConfig::metrics_labels,
     "Labels that are added to all metrics, as in zone:a,team:shop."},
    {"tlsMode", &ProxyConfig::tls_mode,
     "The proxy accepts plain text and TLS (permissive), only TLS (enforcing) or only plain text "
     "(disabled)."},
    {"tlsTestModeEnable", &ProxyConfig::tls_test_mode,
     "Uses a self-signed certificate even if tlsCertPath is set."},
    {"tlsCertPath", &ProxyConfig::tls_certificate_path,
     "The PEM file with the proxy's certificate and its chain."},
    {"tlsKeyPath", &ProxyConfig::tls_key_path, "The PEM file with the certificate's private key."},
    {"tlsKeyPassword", &ProxyConfig::tls_key_password,
     "The password of the private key, if that is encrypted."},
    {"tlsCertWatchIntervalMs",
     &ProxyConfig::tls_watch_interval_ms,
     {"How often the proxy checks whether certificate and key have been replaced.", "ms"},
     100},
    {"maxMessageSize",
     &ProxyConfig::max_body_bytes,
     {"The largest message body that the proxy accepts. 0 means the maximum, 256 MiB.", "bytes"},
     kZeroIsMax,
     256 << 20},
    {"maxUserPropertySize",
     &ProxyConfig::max_property_bytes,
     {"The largest size of a message's properties, tag and keys together.", "bytes"},
     0},
    {"userPropertyMaxNum", &ProxyConfig::max_property_count,
     "The most user properties of a message.", 0},
    {"maxMessageGroupSize",
     &ProxyConfig::max_message_group_bytes,
     {"The longest name of a message group, which orders FIFO messages. 0 means no limit.",
      "bytes"},
     kZeroIsMax},
    {"maxLiteTopicSize",
     &ProxyConfig::max_lite_topic_bytes,
     {"The longest name of a lite topic.", "bytes"}},
    {"maxDelayTimeMills",
     &ProxyConfig::max_delay_ms,
     {"The longest delay of a timed message. 0 leaves the limit to the broker.", "ms"},
     kZeroIsMax,
     INT64_MAX},
    {"maxTransactionRecoverySecond",
     &ProxyConfig::max_transaction_recovery_seconds,
     {"The longest time that a producer may set until the first check of its transaction. 0 means "
      "no limit.",
      "s"},
     kZeroIsMax},
    {"enableMessageBodyEmptyCheck", &ProxyConfig::refuse_empty_bodies,
     "Refuses a message with an empty body."},
    {"enableTopicMessageTypeCheck", &ProxyConfig::check_message_type,
     "Refuses a message whose type differs from the message.type of its topic."},
    {"autoCreateTopicEnable", &ProxyConfig::auto_create_topics,
     "Creates a missing topic, of the type NORMAL, when a gRPC producer first sends to it. The "
     "brokers need autoCreateTopicEnable too."},
    {"grpcClientProducerMaxAttempts", &ProxyConfig::producer_attempts,
     "How many attempts gRPC producers are told to make for each send."},
    {"defaultInvisibleTimeMills",
     &ProxyConfig::default_invisible_ms,
     {"How long the messages of a push consumer that has gone silent stay invisible to other "
      "consumers.",
      "ms"},
     1000,
     wire::kMaxInvisibleTimeMs},
    {"minInvisibleTimeMillsForRecv",
     &ProxyConfig::min_invisible_ms,
     {"The shortest invisible time that a simple consumer may ask for.", "ms"},
     0,
     wire::kMaxInvisibleTimeMs},
    {"maxInvisibleTimeMills",
     &ProxyConfig::max_invisible_ms,
     {"The longest invisible time that a consumer may ask for. 0 means the maximum, 12 hours.",
      "ms"},
     kZeroIsMax,
     INT64_MAX},
    {"grpcClientConsumerMaxLongPollingTimeoutMillis",
     &ProxyConfig::max_poll_ms,
     {"The longest time that a receive call waits for messages.", "ms"},
     1,
     60'000},
    {"grpcClientConsumerLongPollingBatchSize", &ProxyConfig::receive_batch_size,
     "How many messages push consumers are told to ask for in one call.", 1, wire::kMaxPopCount},
    {"traceOn", &ProxyConfig::trace,
     "Writes message traces for the sends, deliveries and acks of gRPC clients."},
    {"authenticationEnabled", &ProxyConfig::authentication_enabled,
     "Requires signed calls even if the brokers do not require them. It needs "
     "innerClientAuthenticationCredentials."},
    {"authorizationEnabled", &ProxyConfig::authorization_enabled,
     "Checks calls against the user's policies even if the brokers do not require that. It needs "
     "authenticationEnabled."},
    {"routeAuthenticationEnabled", &ProxyConfig::route_authentication_enabled,
     "Requires remoting clients to sign their requests for routes. gRPC clients always do."},
};

constexpr std::string_view kInnerUserKey = "innerClientAuthenticationCredentials";

// A misspelling of one of these stops the start (CONFIG-19).
constexpr std::string_view kCriticalProxyKeys[] = {"authenticationEnabled",
                                                   "authorizationEnabled",
                                                   "routeAuthenticationEnabled",
                                                   kInnerUserKey,
                                                   "bindAddress",
                                                   "brokerConfigPath",
                                                   "maxConnectionsPerAddress",
                                                   "tlsMode",
                                                   "tlsCertPath",
                                                   "tlsKeyPath",
                                                   "trustedBalancers",
                                                   "trustedNetworks"};

// CONFIG-19.
Result<void> CheckKeyWithoutEffect(std::string_view name, std::string_view value) {
  const auto refuse = [&](std::string_view advice) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{}: it would have no effect here; {}", name, advice));
  };
  if (name.size() > config::kLongestKeyName) return {};
  for (const std::string_view key : kCriticalProxyKeys) {
    if (config::SpellingDistance(name, key) > config::kMostSpellingMistakes) continue;
    return refuse(fmt::format("write {} or remove the key", key));
  }
  if (name.starts_with("auth") && name.ends_with("Provider") && !value.empty() &&
      !value.starts_with("org.apache.rocketmq.")) {
    return refuse("this proxy loads no Java class, so leave the key out");
  }
  const config::Protection* protection = config::ProtectionMeantBy(name, value);
  if (protection != nullptr) return refuse(protection->advice);
  return {};
}

Result<void> SetKey(const ProxyKey& key, const wire::JsonValue& value, ProxyConfig& config) {
  const auto refuse = [&](std::string_view wanted) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}: not {}", key.name, wanted));
  };
  using Type = wire::JsonValue::Type;
  const std::string_view trimmed = Trim(value.text(), kLineBlanks);
  // An empty value is none. An empty switch is more likely a script's variable that is not set.
  if (value.type() == Type::kString && trimmed.empty() &&
      !std::holds_alternative<bool ProxyConfig::*>(key.member)) {
    return {};
  }
  if (const auto* text = std::get_if<std::string ProxyConfig::*>(&key.member)) {
    if (value.type() != Type::kString && value.type() != Type::kNumber) return refuse("a string");
    config.*(*text) = *text == &ProxyConfig::tls_key_password ? value.text() : trimmed;
  } else if (const auto* flag = std::get_if<bool ProxyConfig::*>(&key.member)) {
    if (!value.AsBool().has_value()) return refuse("true or false");
    config.*(*flag) = *value.AsBool();
  } else {
    const std::optional<int64_t> number = value.AsInt();
    if (!number.has_value() || *number < key.min || *number > key.max) {
      return refuse(
          fmt::format("a number from {} to {}", key.min == kZeroIsMax ? 0 : key.min, key.max));
    }
    config.*std::get<int64_t ProxyConfig::*>(key.member) =
        key.min == kZeroIsMax && *number <= 0 ? key.max : *number;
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
    if (value.is_null()) continue;
    const std::string_view written = name.text();
    const auto is_named = [&](std::string_view key) {
      return wire::SamePropertyName(written, key);
    };
    if (is_named(kInnerUserKey)) {
      if (value.type() != wire::JsonValue::Type::kString) {
        return Fail(
            ErrorCode::kInvalidArgument,
            fmt::format(
                R"({}: not a string like "{{\"accessKey\":\"NAME\",\"secretKey\":\"SECRET\"}}")",
                kInnerUserKey));
      }
      Result<access::Credentials> user = access::ParseInnerUser(value.text());
      if (!user.has_value()) return Fail(WithContext(user.error(), kInnerUserKey));
      config.inner_user = *std::move(user);
      continue;
    }
    const auto* key = std::ranges::find_if(kProxyKeys, is_named, &ProxyKey::name);
    if (key == std::end(kProxyKeys)) {
      RMQ_TRY(CheckKeyWithoutEffect(written, value.text()));
      ignored.emplace_back(written);
    } else {
      RMQ_TRY(SetKey(*key, value, config));
    }
  }
  if (config.name.size() > wire::kLongestProxyName) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("proxyName: longer than {} bytes", wire::kLongestProxyName));
  }
  if (config.max_invisible_ms > wire::kMaxInvisibleTimeMs) {
    config.max_invisible_ms = wire::kMaxInvisibleTimeMs;
    ignored.emplace_back("maxInvisibleTimeMills beyond 12 hours");
  }
  return ignored;
}

std::vector<wire::KeyDescription> DescribeProxyKeys() {
  const ProxyConfig defaults;
  std::vector<wire::KeyDescription> keys;
  const auto add = [&](std::string_view name, std::string_view type, std::string default_value,
                       const wire::KeyHelp& help) {
    keys.push_back({.name = std::string(name),
                    .type = std::string(type),
                    .default_value = std::move(default_value),
                    .effect = "start"});
    keys.back().Explain(help);
  };
  for (const ProxyKey& key : kProxyKeys) {
    constexpr std::string_view kTypes[] = {"string", "long", "bool"};  // as in ProxyKey::member
    const auto text_of = [&](auto member) { return fmt::format("{}", defaults.*member); };
    add(key.name, kTypes[key.member.index()], std::visit(text_of, key.member), key.help);
  }
  add(kInnerUserKey, "string", "",
      "A Super user of the brokers, as a string that holds "
      "{\"accessKey\":\"NAME\",\"secretKey\":\"SECRET\"}. The proxy signs as this user when it "
      "asks a broker to check a client's call.");
  return keys;
}

}  // namespace rmq::proxy
