#include "proxy/worker.h"

#include <utility>

namespace rmq::proxy {
namespace {

constexpr milliseconds kLookWhetherIdle{10};

}  // namespace

Worker::Worker(runtime::Runtime& runtime, const WorkerOptions& options)
    : runtime_(runtime),
      config_(options.config),
      max_frame_size_(wire::FrameSizeFor(static_cast<int32_t>(config_.max_body_bytes))),
      brokers_(runtime, options.name_servers, max_frame_size_, config_),
      gatekeeper_(runtime, config_, brokers_),
      catalog_(runtime, brokers_, config_),
      clients_(runtime.clock()),
      leases_(runtime, brokers_, clients_, milliseconds(config_.default_invisible_ms)),
      status_(runtime.executor(), clients_),
      registrar_(runtime, brokers_, gatekeeper_, clients_, status_, max_frame_size_),
      traces_(runtime.clock(), brokers_, config_.trace),
      calls_(runtime.executor(), *options.calls_under_way),
      parts_{runtime, config_, brokers_, catalog_,    clients_,
             leases_, status_, traces_,  gatekeeper_, calls_},
      service_(parts_),
      limiter_(runtime.executor(),
               {.total = static_cast<size_t>(config_.max_connections),
                .per_address = static_cast<size_t>(config_.max_connections_per_address),
                .shared = options.counts}),
      relay_(runtime, config_, brokers_, gatekeeper_, limiter_, options.budget),
      ports_(runtime, config_, service_, health_, relay_, limiter_, options.budget),
      refusals_(runtime.log(), "proxy") {
  clients_.WhenLeaving([this](Client& client) {
    registrar_.Unregister(client);
    leases_.holders().Forget(client);
  });
  clients_.WhenSubscribed([this](Client& client) { registrar_.Register(client); });
  runtime::Executor& executor = runtime_.executor();
  executor.Spawn(gate_, "proxy routes", [this](Context& own) { brokers_.routes().Run(own); });
  executor.Spawn(gate_, "proxy probes", [this](Context& own) { brokers_.Probe(own); });
  executor.Spawn(gate_, "proxy leases", [this](Context& own) { leases_.Run(own); });
  executor.Spawn(gate_, "proxy heartbeats", [this](Context& own) { registrar_.Run(own); });
  if (gatekeeper_.is_on()) {
    executor.Spawn(gate_, "proxy streams", [this](Context& own) { service_.RecheckStreams(own); });
  }
  executor.Spawn(gate_, "proxy traces", [this](Context& own) { traces_.Run(own); });
}

void Worker::Adopt(uint16_t port, std::unique_ptr<runtime::Stream> stream, TlsOffer tls) {
  const Result<void> joined = stream->Join(runtime_.executor());
  if (!joined.has_value()) return refusals_.Note(port, joined.error().message());
  if (!ports_.Admit(std::move(stream), std::move(tls))) refusals_.NoteNoRoom(port);
}

Census Worker::Count() const {
  Census census{.calls = service_.call_times(),
                .grpc_connections = static_cast<int64_t>(ports_.grpc_connection_count()),
                .remoting_connections = static_cast<int64_t>(relay_.connection_count())};
  census.AddCalls(relay_.call_times());
  census.AddClients(clients_);
  return census;
}

void Worker::Stop(Context& ctx) {
  health_.Stop();
  ports_.Drain();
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
  calls_.Close(ctx);
  gate_.Close(ctx);
  brokers_.Close(ctx);
}

}  // namespace rmq::proxy
