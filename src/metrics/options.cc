#include "metrics/options.h"

#include <array>
#include <optional>

#include "base/text.h"
#include "config/address_faults.h"

namespace rmq::metrics {
namespace {

std::optional<ExporterType> ParseType(std::string_view text) {
  constexpr std::array<std::string_view, 4> kNames = {"DISABLE", "OTLP_GRPC", "PROM", "LOG"};
  if (text.empty()) return ExporterType::kDisable;
  for (size_t i = 0; i < kNames.size(); ++i) {
    if (SameIgnoringCase(text, kNames[i]) || text == std::to_string(i)) {
      return static_cast<ExporterType>(i);
    }
  }
  return std::nullopt;
}

std::string FaultOfType(std::string_view text) {
  return ParseType(text).has_value() ? "" : "must be PROM or DISABLE";
}

std::string FaultOfHost(std::string_view text) {
  const bool fine = text.empty() || config::IsHostName(text) || IpAddress::Parse(text).has_value();
  return fine ? "" : "neither an IP address nor the name of a host";
}

}  // namespace

void AddKeys(config::ConfigSchema& schema, Options& options) {
  constexpr auto kAtStart = config::ConfigEffect::kAtStart;
  schema.BeginSection("Metrics");
  schema.Add("metricsExporterType", options.type, kAtStart,
             "PROM opens an HTTP port for Prometheus and health probes. DISABLE, OTLP_GRPC and LOG "
             "export nothing.",
             {.fault = FaultOfType});
  schema.Add("metricsPromExporterHost", options.host, kAtStart,
             {"The local address of the metrics port.", "", "bindAddress"}, {.fault = FaultOfHost});
  schema.Add("metricsPromExporterPort", options.port, kAtStart,
             "The HTTP port for metrics and health probes.", {.min = 0, .max = 65'535});
  schema.Add("metricsLabel", options.labels, kAtStart,
             "Labels that are added to all metrics, as in zone:a,team:shop.");
}

ExporterType TypeOf(const Options& options) {
  return ParseType(options.type).value();
}

}  // namespace rmq::metrics
