#include "proxy/monitor.h"

#include <fmt/format.h>

#include "base/text.h"

namespace rmq::proxy {
namespace {

using metrics::Labels;

// "SendMessage" is send_message.
std::string SnakeCase(std::string_view camel) {
  std::string words;
  for (const char c : camel) {
    if (c >= 'A' && c <= 'Z' && !words.empty()) words += '_';
    words += c;
  }
  return LowerCase(words);
}

void MeasureCalls(const CallTimes& calls, metrics::Page& page) {
  metrics::Family& latency =
      page.Distribution("rocketmq_rpc_latency_milliseconds",
                        "The time from the arrival of a request to its response.");
  for (const auto& [kind, times] : calls) {
    latency.Add(
        times,
        Labels({{"is_long_polling", metrics::TrueOrFalse(kind.is_long_poll)},
                {"protocol_type", kind.is_grpc ? "grpc" : "remoting"},
                {"request_code", kind.is_grpc ? SnakeCase(kind.request) : LowerCase(kind.request)},
                {"response_code", LowerCase(kind.answer)},
                {"result", kind.result}}),
        /*divisor=*/1000);
  }
}

void MeasureClients(const Census& census, metrics::Page& page) {
  metrics::Family& connections =
      page.Gauge("rocketmq_proxy_connections", "Open connections of clients.");
  connections.Add(census.grpc_connections, Labels({{"protocol_type", "grpc"}}));
  connections.Add(census.remoting_connections, Labels({{"protocol_type", "remoting"}}));
  metrics::Family& clients = page.Gauge("rocketmq_proxy_clients", "gRPC clients of the proxy.");
  for (const auto& [kind, count] : census.clients) {
    clients.Add(count, Labels({{"client_type", kind.type},
                               {"consumer_group", kind.group},
                               {"language", LowerCase(kind.language)}}));
  }
}

}  // namespace

Result<metrics::Options> MetricsOptionsOf(const ProxyConfig& config) {
  metrics::Options options;
  config::ConfigSchema schema;
  metrics::AddKeys(schema, options);
  const auto set = [&](std::string_view key, const std::string& value) {
    return schema.Set(key, value, config::ConfigOrigin::kFile, "the proxy's settings");
  };
  RMQ_TRY(set("metricsExporterType", config.metrics_type));
  RMQ_TRY(set("metricsPromExporterHost", config.metrics_host));
  RMQ_TRY(set("metricsPromExporterPort", fmt::to_string(config.metrics_port)));
  RMQ_TRY(set("metricsLabel", config.metrics_labels));
  return options;
}

void Monitor::Start(Context& ctx, const ProxyConfig& config, metrics::Options options) {
  // Apache's proxy has this label on all its series.
  options.labels = fmt::format("proxy_mode:{},{}", LowerCase(config.mode), options.labels);
  const Result<void> started = exporter_.Start(
      ctx, options, config.bind_address,
      {.has_access_control = config.authentication_enabled, .networks = config.trusted_networks},
      {.cluster = config.own_cluster.empty() ? config.cluster : config.own_cluster,
       .type = "proxy",
       .id = config.name});
  if (started.has_value()) return;
  RMQ_LOG(log_, kError, "metrics", "the proxy has no metrics and no HTTP probes: {}",
          started.error().ToString());
}

Result<void> Monitor::Measure(Context& ctx, metrics::Page& page) {
  RMQ_TRY(const Census census, take_census_(ctx));
  page.Gauge("rocketmq_proxy_up", "1 while the proxy runs.").Add(1);
  page.Gauge("rocketmq_proxy_buffered_bytes", "Memory for the requests of calls in progress.")
      .Add(static_cast<int64_t>(budget_.used));
  page.Gauge("rocketmq_proxy_max_buffered_bytes", "Beyond this much, calls are refused.")
      .Add(static_cast<int64_t>(budget_.limit));
  page.Gauge("rocketmq_proxy_unread_bytes", "Memory for responses that gRPC clients have not read.")
      .Add(static_cast<int64_t>(budget_.unread));
  MeasureClients(census, page);
  MeasureCalls(census.calls, page);
  return {};
}

}  // namespace rmq::proxy
