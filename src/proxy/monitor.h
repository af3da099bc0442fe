// Monitor is the proxy as Prometheus and HTTP probes see it. It belongs to the executor that
// accepts connections. Rules: METRICS-22, METRICS-23.
#pragma once

#include <string>
#include <utility>

#include "metrics/exporter.h"
#include "proxy/census.h"
#include "proxy/proxy_config.h"

namespace rmq::proxy {

// Checks the keys metrics… as a broker does. kInvalidArgument names the key.
Result<metrics::Options> MetricsOptionsOf(const ProxyConfig& config);

class Monitor final : private metrics::Source {
 public:
  // `runtime` and `budget` outlive it.
  Monitor(runtime::Runtime& runtime, const http2::Budget& budget, TakeCensus take_census)
      : log_(runtime.log()),
        budget_(budget),
        take_census_(std::move(take_census)),
        exporter_(runtime, *this) {}

  // A port that can't be had is logged: the proxy serves without (METRICS-5).
  void Start(Context& ctx, const ProxyConfig& config, metrics::Options options);
  void Close(Context& ctx) { exporter_.Close(ctx); }

  void set_readiness(metrics::Readiness readiness) { readiness_ = std::move(readiness); }

 private:
  metrics::Readiness CheckReadiness() override { return readiness_; }
  Result<void> Measure(Context& ctx, metrics::Page& page) override;

  runtime::Log& log_;
  const http2::Budget& budget_;
  const TakeCensus take_census_;
  metrics::Readiness readiness_{.state = "waits for a NameServer"};
  metrics::Exporter exporter_;
};

}  // namespace rmq::proxy
