// Monitor is the broker as Prometheus and health probes see it. It lives longer than the store and
// all role sessions, so that it answers while the broker recovers or waits for a role. One
// executor. Rules: spec/metrics.md.
#pragma once

#include "broker/role_session.h"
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
  // `session` serves requests, and lives until EndOfSession. Its gate is closed before that.
  void Watch(RoleSession& session, const BrokerCore& core);
  void EndOfSession();

 private:
  metrics::Readiness CheckReadiness() override;
  Result<void> Measure(Context& ctx, metrics::Page& page) override;
  bool serves() const { return session_ != nullptr && !session_->self().requests.closed(); }

  runtime::Log& log_;
  const BrokerConfig& config_;
  metrics::Exporter exporter_;
  bool recovered_ = false;
  RoleSession* session_ = nullptr;
  const BrokerCore* core_ = nullptr;
};

}  // namespace rmq::broker
