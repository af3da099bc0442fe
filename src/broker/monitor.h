// Monitor is the broker as Prometheus and health probes see it. It lives longer than the store and
// all shifts, so that it answers while the broker recovers or waits for a role. One executor.
// Rules: spec/metrics.md.
#pragma once

#include <memory>

#include "broker/admin/lag_meter.h"
#include "broker/shift.h"
#include "metrics/exporter.h"

namespace rmq::broker {

class Monitor final : private metrics::Source {
 public:
  // Both outlive it.
  Monitor(runtime::Runtime& runtime, const BrokerConfig& config)
      : log_(runtime.log()), config_(config), exporter_(runtime, *this) {}

  // A port that can't be had is logged: the broker serves without (METRICS-5).
  void Start(Context& ctx);
  void Close(Context& ctx) { exporter_.Close(ctx); }

  void StoreIsRecovered() { recovered_ = true; }
  // `shift` serves requests, and lives until EndOfShift. Its gate is closed before that.
  void Watch(Shift& shift);
  void EndOfShift();

 private:
  metrics::Readiness CheckReadiness() override;
  Result<void> Measure(Context& ctx, metrics::Page& page) override;
  Result<void> MeasureShift(Context& ctx, metrics::Page& page);
  bool serves() const { return shift_ != nullptr && !shift_->parts().gate.closed(); }

  runtime::Log& log_;
  const BrokerConfig& config_;
  metrics::Exporter exporter_;
  bool recovered_ = false;
  Shift* shift_ = nullptr;
  std::unique_ptr<LagMeter> lag_;  // of the shift
};

}  // namespace rmq::broker
