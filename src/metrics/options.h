// The keys that say whether and where a daemon answers Prometheus and health probes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/process_usage.h"
#include "config/schema.h"

namespace rmq::metrics {

struct Options {
  std::string type = "DISABLE";  // metricsExporterType
  std::string host;              // metricsPromExporterHost; empty: the daemon's bindAddress
  int32_t port = 5557;           // metricsPromExporterPort
  std::string labels;            // metricsLabel: "zone:a,team:shop"
  // No key: see config::Launch. Empty: there are no process_* metrics.
  std::function<std::optional<ProcessUsage>()> read_process_usage;
};

void AddKeys(config::ConfigSchema& schema, Options& options);

enum class ExporterType { kDisable, kOtlpGrpc, kProm, kLog };  // with Apache's numbers

// REQUIRES: `options` were set through the schema.
ExporterType TypeOf(const Options& options);

}  // namespace rmq::metrics
