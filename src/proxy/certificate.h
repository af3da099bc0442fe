// Certificate keeps what the proxy's TLS serves with: the configured files, read again when they
// change, or else a key and a certificate of its own making (PROXY-2). The process's settings tls.*
// apply where the proxy's own keys are at their defaults (TLS-12). One executor.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "proxy/proxy_config.h"
#include "runtime/runtime.h"
#include "tls/credentials.h"

namespace rmq::proxy {

// What a new connection is offered. Any thread.
struct TlsOffer {
  std::optional<tls::EndpointContext> context;  // empty: TLS is disabled
  bool is_enforced = false;                     // Plain text is refused.
};

class Certificate {
 public:
  using NoteExpiry = std::function<void(std::optional<WallTime>)>;  // as in ProxyOptions

  Certificate(runtime::Runtime& runtime, const ProxyConfig& config, NoteExpiry note_expiry)
      : runtime_(runtime), config_(config), note_expiry_(std::move(note_expiry)) {}

  // kInvalidArgument: the settings of TLS are wrong, or their files can't be used.
  Result<void> Load(Context& ctx);
  // Takes changed files until `ctx` ends. A pair that can't be used leaves the old one in place.
  void Watch(Context& ctx);

  // REQUIRES: Load has succeeded.
  [[nodiscard]] TlsOffer Offer() const {
    if (!credentials_.has_value()) return {};
    return {credentials_->context(), mode_ == tls::Mode::kEnforcing};
  }

 private:
  runtime::Runtime& runtime_;
  const ProxyConfig& config_;
  const NoteExpiry note_expiry_;
  tls::Mode mode_ = tls::Mode::kDisabled;
  std::optional<tls::Credentials> credentials_;
};

}  // namespace rmq::proxy
