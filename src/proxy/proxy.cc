#include "proxy/proxy.h"

#include "proxy/ports.h"
#include "proxy/registrar.h"

namespace rmq::proxy {
namespace {

constexpr milliseconds kLookWhetherIdle{10};

class Proxy {
 public:
  Proxy(runtime::Runtime& runtime, const ProxyConfig& config, std::vector<std::string> name_servers,
        std::shared_ptr<http2::Budget> budget)
      : runtime_(runtime),
        config_(config),
        max_frame_size_(wire::FrameSizeFor(static_cast<int32_t>(config.max_body_bytes))),
        brokers_(runtime, std::move(name_servers), max_frame_size_, config.inner_user),
        gatekeeper_(config, brokers_),
        catalog_(runtime, brokers_, config.cluster),
        clients_(runtime.clock()),
        leases_(runtime, brokers_, clients_, milliseconds(config.default_invisible_ms)),
        registrar_(runtime, brokers_, clients_, max_frame_size_),
        traces_(runtime.clock(), brokers_, config.trace),
        parts_{runtime, config, brokers_, catalog_, clients_, leases_, traces_, gatekeeper_},
        service_(parts_),
        limiter_(runtime.executor(),
                 {.total = static_cast<size_t>(config.max_connections),
                  .per_address = static_cast<size_t>(config.max_connections_per_address)}),
        relay_(runtime, config, brokers_, gatekeeper_, limiter_, budget),
        certificate_(runtime, config),
        ports_(runtime, config, certificate_, service_, relay_, limiter_, budget) {
    clients_.WhenLeaving([this](Client& client) { registrar_.Unregister(client); });
  }

  // Returns the endpoint of the gRPC port. Stop it in any case.
  Result<Endpoint> Start(Context& ctx) {
    const Result<IpAddress> ip = IpAddress::Parse(config_.bind_address);
    if (!ip.has_value()) return Fail(WithContext(ip.error(), "bindAddress"));
    RMQ_TRY(certificate_.Load(ctx));
    RMQ_TRY(const Endpoint grpc, Listen(ctx, "grpcServerPort", *ip, config_.grpc_port));
    if (config_.remoting_port != kNoPort) {
      RMQ_TRY(Listen(ctx, "remotingListenPort", *ip, config_.remoting_port));
    }
    runtime::Executor& executor = runtime_.executor();
    executor.Spawn(gate_, "proxy routes", [this](Context& own) { brokers_.routes().Run(own); });
    executor.Spawn(gate_, "proxy probes", [this](Context& own) { brokers_.Probe(own); });
    executor.Spawn(gate_, "proxy leases", [this](Context& own) { leases_.Run(own); });
    executor.Spawn(gate_, "proxy heartbeats", [this](Context& own) { registrar_.Run(own); });
    if (gatekeeper_.is_on()) {
      executor.Spawn(gate_, "proxy streams",
                     [this](Context& own) { service_.RecheckStreams(own); });
    }
    executor.Spawn(gate_, "proxy traces", [this](Context& own) { traces_.Run(own); });
    executor.Spawn(gate_, "proxy certificate", runtime::StackClass::kLarge,
                   [this](Context& own) { certificate_.Watch(own); });
    return grpc;
  }

  void Stop(Context& ctx) {
    ports_.Drain(ctx);
    service_.Stop();
    Context grace = ctx.WithTimeout(seconds(config_.shutdown_seconds));
    while (!(service_.is_idle() && relay_.is_idle() && ports_.is_idle()) &&
           grace.SleepFor(kLookWhetherIdle).has_value()) {
    }
    gate_.Cancel();
    registrar_.Close(ctx);
    ports_.Close();
    relay_.Close(ctx);
    // From here on every request to a broker fails at once, which ends the fibers that wait.
    brokers_.Close(ctx);
    catalog_.Close(ctx);
    service_.Close(ctx);
    gate_.Close(ctx);
    brokers_.Close(ctx);
  }

 private:
  Result<Endpoint> Listen(Context& ctx, std::string_view key, const IpAddress& ip, int64_t port) {
    Result<Endpoint> local = ports_.Listen(ctx, {ip, static_cast<uint16_t>(port)});
    if (!local.has_value()) return Fail(WithContext(local.error(), key));
    RMQ_LOG(runtime_.log(), kInfo, "proxy", "{}: listening on {}", key, local->ToString());
    return local;
  }

  runtime::Runtime& runtime_;
  const ProxyConfig& config_;
  const uint32_t max_frame_size_;
  Brokers brokers_;
  Gatekeeper gatekeeper_;
  Catalog catalog_;
  Clients clients_;
  LeaseKeeper leases_;
  Registrar registrar_;
  Traces traces_;
  const Parts parts_;
  Service service_;
  runtime::ConnectionLimiter limiter_;  // of both ports
  Relay relay_;
  Certificate certificate_;
  Ports ports_;
  runtime::Gate gate_;
};

}  // namespace

Result<void> RunProxy(Context& ctx, runtime::Runtime& runtime, ProxyOptions options) {
  auto name_servers = client::NameServers::Parse(options.config.name_servers);
  if (!name_servers.has_value()) return Fail(WithContext(name_servers.error(), "namesrvAddr"));
  RMQ_TRY(CheckAccessKeys(options.config));
  const auto budget = std::make_shared<http2::Budget>(
      http2::Budget{.limit = static_cast<size_t>(options.config.max_buffered_bytes)});
  auto proxy = std::make_unique<Proxy>(runtime, options.config, *std::move(name_servers), budget);
  const Result<Endpoint> grpc = proxy->Start(ctx);
  if (grpc.has_value()) {
    if (options.started) options.started(*grpc);
    Context serving = ctx.WithCancellation(runtime.stop());
    static_cast<void>(serving.SleepUntil(kNever));
  }
  Context stopping = ctx.WithoutEnd();
  proxy->Stop(stopping);
  proxy.reset();
  RMQ_ASSERT(budget->used == 0);  // A proxy that miscounts would refuse everybody in the end.
  if (!grpc.has_value()) return Fail(grpc.error());
  RMQ_LOG(runtime.log(), kInfo, "proxy", "stopped");
  return {};
}

}  // namespace rmq::proxy
