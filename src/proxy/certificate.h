// Certificate keeps what the proxy's TLS serves with: the configured files, read again when they
// change, or else a key and a certificate of its own making (PROXY-2). One executor.
#pragma once

#include <optional>

#include "proxy/proxy_config.h"
#include "runtime/runtime.h"
#include "tls/endpoint_context.h"

namespace rmq::proxy {

class Certificate {
 public:
  Certificate(runtime::Runtime& runtime, const ProxyConfig& config)
      : runtime_(runtime), config_(config) {}

  // kInvalidArgument: the settings of TLS are wrong, or their files can't be used.
  Result<void> Load(Context& ctx);
  // Takes changed files until `ctx` ends. A pair that can't be used leaves the old one in place.
  void Watch(Context& ctx);

  // Empty: TLS is disabled.
  [[nodiscard]] const std::optional<tls::EndpointContext>& context() const { return context_; }

 private:
  [[nodiscard]] bool uses_files() const;
  Result<void> TakeFiles(Context& ctx);

  runtime::Runtime& runtime_;
  const ProxyConfig& config_;
  tls::Identity identity_;
  std::optional<tls::EndpointContext> context_;
};

}  // namespace rmq::proxy
