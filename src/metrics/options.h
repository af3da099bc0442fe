// The keys that say whether and where a daemon answers Prometheus and health probes.
#pragma once

#include <cstdint>
#include <string>

#include "config/schema.h"

namespace rmq::metrics {

struct Options {
  std::string type = "DISABLE";  // metricsExporterType
  std::string host;              // metricsPromExporterHost; empty: the daemon's bindAddress
  int32_t port = 5557;           // metricsPromExporterPort
  std::string labels;            // metricsLabel: "zone:a,team:shop"
};

void AddKeys(config::ConfigSchema& schema, Options& options);

enum class ExporterType { kDisable, kOtlpGrpc, kProm, kLog };  // with Apache's numbers

// REQUIRES: `options` were set through the schema.
ExporterType TypeOf(const Options& options);

}  // namespace rmq::metrics
