#include "proxy/certificate.h"

#include <fmt/format.h>

#include "runtime/replace_file.h"

namespace rmq::proxy {

bool Certificate::uses_files() const {
  return config_.tls_mode != kTlsDisabled && !config_.tls_test_mode &&
         !(config_.tls_certificate_path.empty() && config_.tls_key_path.empty());
}

Result<void> Certificate::Load(Context& ctx) {
  if (config_.tls_mode == kTlsDisabled) return {};
  if (config_.tls_mode != kTlsPermissive && config_.tls_mode != kTlsEnforcing) {
    return Fail(ErrorCode::kInvalidArgument, "tlsMode: not disabled, permissive or enforcing");
  }
  if (uses_files()) return TakeFiles(ctx);
  RMQ_TRY(identity_, tls::MakeIdentity("localhost", runtime_.clock().WallNow()));
  RMQ_TRY(context_, tls::EndpointContext::ForServer(identity_));
  RMQ_LOG(runtime_.log(), kInfo, "proxy", "TLS serves with a self-made certificate");
  return {};
}

Result<void> Certificate::TakeFiles(Context& ctx) {
  constexpr uint64_t kLargestFile = 1 << 20;
  const auto read = [&](std::string_view key, const std::string& path) -> Result<std::string> {
    if (path.empty()) return Fail(ErrorCode::kInvalidArgument, fmt::format("{} is not set", key));
    Result<std::string> text = runtime::ReadWholeFile(ctx, runtime_.files(), path, kLargestFile);
    if (text.has_value()) return text;
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}: {}", key, text.error().ToString()));
  };
  tls::Identity identity{.key_password = config_.tls_key_password};
  RMQ_TRY(identity.certificates, read("tlsCertPath", config_.tls_certificate_path));
  RMQ_TRY(identity.key, read("tlsKeyPath", config_.tls_key_path));
  if (context_.has_value() && identity == identity_) return {};
  Result<tls::EndpointContext> made = tls::EndpointContext::ForServer(identity);
  if (!made.has_value()) return Fail(WithContext(made.error(), config_.tls_certificate_path));
  identity_ = std::move(identity);
  context_ = *std::move(made);
  RMQ_LOG(runtime_.log(), kInfo, "proxy", "TLS serves with {}: {}", config_.tls_certificate_path,
          context_->description());
  return {};
}

void Certificate::Watch(Context& ctx) {
  std::string last_fault;
  while (uses_files() && ctx.SleepFor(milliseconds(config_.tls_watch_interval_ms)).has_value()) {
    const Result<void> taken = TakeFiles(ctx);
    const std::string fault = taken.has_value() ? "" : taken.error().message();
    if (std::exchange(last_fault, fault) != fault && !fault.empty() && ctx.Check().has_value()) {
      RMQ_LOG(runtime_.log(), kWarn, "proxy", "TLS keeps its old certificate: {}", fault);
    }
  }
}

}  // namespace rmq::proxy
