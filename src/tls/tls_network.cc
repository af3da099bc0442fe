#include "tls/tls_network.h"

#include <algorithm>
#include <utility>

#include "base/same_machine.h"
#include "runtime/dial.h"
#include "runtime/forwarding_runtime.h"
#include "tls/tls_stream.h"

namespace rmq::tls {
namespace {

using runtime::Protocol;

class TlsListener final : public runtime::Listener {
 public:
  TlsListener(Handshakes& handshakes, Mode mode, std::unique_ptr<runtime::Listener> plain)
      : handshakes_(handshakes), mode_(mode), plain_(std::move(plain)) {}

  Result<std::unique_ptr<runtime::Stream>> Accept(Context& ctx) override {
    RMQ_TRY(auto stream, plain_->Accept(ctx));
    return std::make_unique<AcceptedStream>(handshakes_, mode_, std::move(stream));
  }
  [[nodiscard]] Endpoint local() const override { return plain_->local(); }

 private:
  Handshakes& handshakes_;
  const Mode mode_;
  const std::unique_ptr<runtime::Listener> plain_;
};

class RuntimeWithNetwork final : public runtime::ForwardingRuntime {
 public:
  RuntimeWithNetwork(runtime::Runtime& world, runtime::Network& network)
      : ForwardingRuntime(world), network_(network) {}
  runtime::Network& network() override { return network_; }

 private:
  runtime::Network& network_;
};

// A server without a certificate makes its own, which no client can check.
EndpointSettings WithoutChecks(EndpointSettings client) {
  client.policy.checks_certificate = false;
  client.authorities = {};
  return client;
}

}  // namespace

TlsNetwork* TlsNetwork::Of(runtime::Network& network) {
  return dynamic_cast<TlsNetwork*>(&network);
}

TlsNetwork::TlsNetwork(runtime::Runtime& world, Settings settings, HandshakeLimits limits)
    : world_(world),
      settings_(std::move(settings)),
      server_(world, settings_.server),
      client_(world, settings_.client),
      trusting_client_(world, WithoutChecks(settings_.client)),
      webhook_(world, settings_.webhook),
      handshakes_(world, server_, limits) {}

Result<void> TlsNetwork::Start(Context& ctx, Role program) {
  for (const std::string& warning : std::exchange(settings_.warnings, {})) {
    RMQ_LOG(world_.log(), kWarn, "tls", "{}", warning);
  }
  const bool serves = program == Role::kServer && (settings_.remoting_mode != Mode::kDisabled ||
                                                   settings_.replication_mode != Mode::kDisabled ||
                                                   settings_.http_mode != Mode::kDisabled);
  // With the defaults nothing can be wrong, and OpenSSL is not started before the first handshake.
  const Policy& policy = settings_.server.policy;
  const bool is_configured =
      server_.has_files() || policy.client_auth != ClientAuth::kNone || !policy.ciphers.empty();
  if (serves && is_configured) RMQ_TRY(server_.Get(ctx));
  if (program == Role::kServer && webhook_.has_files()) RMQ_TRY(webhook_.Get(ctx));
  RMQ_TRY(PrepareDialing(ctx));
  if (!server_.has_files() && !client_.has_files() && !webhook_.has_files()) return {};
  world_.executor().Spawn(gate_, "tls files", [this](Context& own) {
    while (own.SleepFor(kRefreshInterval).has_value()) {
      for (Credentials* credentials : {&server_, &client_, &trusting_client_, &webhook_}) {
        credentials->Refresh(own);
      }
    }
  });
  return {};
}

void TlsNetwork::Close(Context& ctx) {
  gate_.Close(ctx);
  handshakes_.Close(ctx);
}

Result<void> TlsNetwork::PrepareDialing(Context& ctx) {
  if (settings_.use_tls) RMQ_TRY(client_.Get(ctx));
  return {};
}

void TlsNetwork::TryTlsFirst(runtime::TlsFirst where) {
  if (settings_.remoting_mode == Mode::kDisabled) return;
  settings_.tls_first = std::max(settings_.tls_first, where);
}

std::unique_ptr<runtime::Listener> TlsNetwork::SecureListener(
    Protocol protocol, std::unique_ptr<runtime::Listener> plain) {
  Mode mode = settings_.mode(protocol);
  if (mode == Mode::kDisabled) return plain;
  // METRICS-24: the HTTP server refuses each plain request that is no probe.
  if (protocol == Protocol::kHttp && settings_.plain_probes) mode = Mode::kPermissive;
  if (!std::exchange(told_of_certificate_, true)) {
    RMQ_LOG(world_.log(), kInfo, "tls", "TLS serves with {}", server_.Describe());
  }
  return std::make_unique<TlsListener>(handshakes_, mode, std::move(plain));
}

std::optional<WallTime> TlsNetwork::CertificateExpiry() const {
  std::optional<WallTime> earliest = proxy_expiry_;
  for (const Credentials* credentials : {&server_, &client_, &trusting_client_, &webhook_}) {
    const std::optional<WallTime> expiry = credentials->expiry();
    if (expiry.has_value()) earliest = std::min(*expiry, earliest.value_or(*expiry));
  }
  return earliest;
}

Credentials* TlsNetwork::CredentialsFor(Protocol protocol) {
  if (protocol == Protocol::kHttp) return &webhook_;
  const bool exempt =
      protocol == Protocol::kReplication && settings_.replication_mode == Mode::kDisabled;
  return settings_.use_tls && !exempt ? &client_ : nullptr;
}

Result<std::unique_ptr<runtime::Stream>> TlsNetwork::DialFor(Context& ctx, Protocol protocol,
                                                             std::string_view address) {
  Credentials* credentials = CredentialsFor(protocol);
  if (credentials == nullptr) {
    if (Enforces(protocol) && !std::exchange(warned_of_plain_calls_, true)) {
      RMQ_LOG(world_.log(), kWarn, "tls",
              "this process enforces TLS, but calls {} without it: write tls.enable=true", address);
    }
    // Apache's master would take the bytes of a handshake for a slave's acknowledgements (HA-32).
    if (protocol == Protocol::kRemoting && settings_.tls_first != runtime::TlsFirst::kNowhere) {
      return DialWithTlsFirst(ctx, address);
    }
    return runtime::Dial(ctx, world_.network(), address);
  }
  RMQ_TRY(HostPort server, HostPort::Parse(address));
  RMQ_TRY(const EndpointContext context, credentials->Get(ctx));
  RMQ_TRY(auto plain, runtime::Dial(ctx, world_.network(), address));
  return ShakeHands(ctx, context, std::move(plain),
                    {.now = world_.clock().WallNow(), .host = std::move(server.host)});
}

// TLS-35. A port without TLS ends the connection. One that is only slow does not get plain text.
Result<std::unique_ptr<runtime::Stream>> TlsNetwork::DialWithTlsFirst(Context& ctx,
                                                                      std::string_view address) {
  RMQ_TRY(HostPort server, HostPort::Parse(address));
  RMQ_TRY(auto plain, runtime::Dial(ctx, world_.network(), address));
  const Endpoint peer = plain->peer();
  if (settings_.tls_first == runtime::TlsFirst::kBeyondLoopback &&
      IsOnSameMachine(peer.ip, plain->local().ip)) {
    return plain;
  }
  RMQ_TRY(const EndpointContext context, trusting_client_.Get(ctx));
  auto secured = ShakeHands(ctx, context, std::move(plain),
                            {.now = world_.clock().WallNow(), .host = std::move(server.host)});
  if (secured.has_value() || secured.error().code() != ErrorCode::kConnectionReset) return secured;
  return world_.network().Connect(ctx, peer);
}

Result<void> CheckSecretsMayBeSent(runtime::Network& network) {
  const TlsNetwork* secure = TlsNetwork::Of(network);
  if (secure == nullptr || !secure->settings().hidden_file.has_value()) return {};
  return Fail(*secure->settings().hidden_file);
}

Result<void> RunWithTls(Context& ctx, runtime::Runtime& world, Role program, Settings settings,
                        UniqueFunction<Result<void>(runtime::Runtime&)> body) {
  const auto network = std::make_unique<TlsNetwork>(world, std::move(settings));
  RuntimeWithNetwork secured(world, *network);
  Result<void> ran = network->Start(ctx, program);
  if (ran.has_value()) ran = body(secured);
  network->Close(ctx);
  return ran;
}

}  // namespace rmq::tls
