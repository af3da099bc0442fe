#include "proxy/certificate.h"

#include "tls/tls_network.h"

namespace rmq::proxy {
namespace {

tls::EndpointSettings WithKeysOfProxy(tls::EndpointSettings server, const ProxyConfig& config) {
  server.policy.h2 = true;
  if (config.tls_test_mode) {
    server.certificate = server.key = {};
  } else if (!config.tls_certificate_path.empty() || !config.tls_key_path.empty()) {
    server.certificate = {"tlsCertPath", config.tls_certificate_path};
    server.key = {"tlsKeyPath", config.tls_key_path};
    server.key_password = config.tls_key_password;
  }
  return server;
}

}  // namespace

Result<void> Certificate::Load(Context& ctx) {
  const tls::TlsNetwork* network = tls::TlsNetwork::Of(runtime_.network());
  const tls::Settings settings = network == nullptr ? tls::Settings() : network->settings();
  if (config_.tls_mode == kTlsPermissive) {
    mode_ = settings.remoting_mode;
  } else if (config_.tls_mode == kTlsEnforcing) {
    mode_ = tls::Mode::kEnforcing;
  } else if (config_.tls_mode != kTlsDisabled) {
    return Fail(ErrorCode::kInvalidArgument, "tlsMode: not disabled, permissive or enforcing");
  }
  if (mode_ == tls::Mode::kDisabled) return {};
  credentials_.emplace(runtime_, WithKeysOfProxy(settings.server, config_));
  RMQ_TRY(credentials_->Get(ctx));
  RMQ_LOG(runtime_.log(), kInfo, "proxy", "TLS serves with {}", credentials_->Describe());
  return {};
}

void Certificate::Watch(Context& ctx) {
  if (!credentials_.has_value() || !credentials_->has_files()) return;
  for (;;) {
    if (note_expiry_) note_expiry_(credentials_->expiry());
    if (!ctx.SleepFor(milliseconds(config_.tls_watch_interval_ms)).has_value()) return;
    credentials_->Refresh(ctx);
  }
}

}  // namespace rmq::proxy
