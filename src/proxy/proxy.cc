#include "proxy/proxy.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "base/marks.h"
#include "config/protected_start.h"
#include "proxy/monitor.h"
#include "proxy/reporter.h"
#include "proxy/thread.h"
#include "proxy/worker.h"
#include "runtime/preamble_listener.h"
#include "tls/tls_network.h"

namespace rmq::proxy {
namespace {

constexpr int64_t kMostDefaultWorkers = 8;
constexpr seconds kCensusTimeout{5};

void AwaitStop(Context& ctx, runtime::Runtime& runtime) {
  Context serving = ctx.WithCancellation(runtime.stop());
  static_cast<void>(serving.SleepUntil(kNever));
}

// Accepts connections, and deals them out to the workers. The first one shares its executor.
class Proxy {
 public:
  Proxy(runtime::Runtime& runtime, const WorkerOptions& options,
        Certificate::NoteExpiry note_expiry)
      : runtime_(runtime),
        options_(options),
        note_expiry_(std::move(note_expiry)),
        certificate_(runtime, options.config, std::bind_front(&Proxy::NoteExpiry, this)),
        first_worker_(runtime, options),
        monitor_(runtime, *options.budget, std::bind_front(&Proxy::CountAll, this)),
        reporter_(runtime, options.config, options.name_servers,
                  std::bind_front(&Proxy::CountAll, this)) {}

  // Returns the endpoint of the gRPC port. Stop it in any case.
  Result<Endpoint> Start(Context& ctx, metrics::Options metrics) {
    const ProxyConfig& config = options_.config;
    const Result<IpAddress> ip = IpAddress::Parse(config.bind_address);
    if (!ip.has_value()) return Fail(WithContext(ip.error(), "bindAddress"));
    const auto balancers = access::ParseAddressList(config.trusted_balancers);
    if (!balancers.has_value()) return Fail(WithContext(balancers.error(), "trustedBalancers"));
    preambles_.is_trusted_balancer = *balancers;
    RMQ_TRY(certificate_.Load(ctx));
    RMQ_TRY(Listen(ctx, "grpcServerPort", *ip, config.grpc_port));
    if (config.remoting_port != kNoPort) {
      RMQ_TRY(Listen(ctx, "remotingListenPort", *ip, config.remoting_port));
    }
    const int64_t count =
        config.worker_count > 0
            ? config.worker_count
            : std::min<int64_t>(runtime_.processor_count() / 2, kMostDefaultWorkers);
    for (int64_t number = 1; number < count; ++number) RMQ_TRY(StartWorker(ctx, number));
    for (const auto& listener : listeners_) {
      runtime_.executor().Spawn(gate_, "proxy accept",
                                [this, &listener](Context& own) { Accept(own, *listener); });
    }
    runtime_.executor().Spawn(gate_, "proxy certificate", runtime::StackClass::kLarge,
                              [this](Context& own) { certificate_.Watch(own); });
    const Endpoint grpc = listeners_.front()->local();
    runtime_.executor().Spawn(gate_, "proxy reports", runtime::StackClass::kLarge,
                              [this, grpc](Context& own) {
                                reporter_.Run(own, grpc, std::bind_front(&Proxy::NoteLookup, this));
                              });
    monitor_.Start(ctx, config, std::move(metrics));
    return grpc;
  }

  // PROXY-33: it fails its probes from now on, and serves for a while.
  void AnnounceStop(Context& ctx) {
    SetReadiness({.state = "stops"});
    is_stopping_ = true;
    const seconds delay(options_.config.shutdown_delay_seconds);
    if (delay == seconds(0)) return;
    RMQ_LOG(runtime_.log(), kInfo, "proxy", "not ready; stops in {} s", delay.count());
    static_cast<void>(ctx.SleepFor(delay));
  }

  void Stop(Context& ctx) {
    gate_.Close(ctx);
    listeners_.clear();
    reporter_.ReportStop();
    workers_take_posts_ = false;
    for (const auto& other : other_workers_) other->thread.RequestStop();
    first_worker_.Stop(ctx);
    for (const auto& other : other_workers_) other->thread.Join(ctx);
    reporter_.Close(ctx);
    monitor_.Close(ctx);
  }

 private:
  struct WorkerThread {
    WorkerThread(runtime::Runtime& runtime, int64_t number)
        : thread(runtime, fmt::format("proxy-{}", number)) {}
    Thread thread;
    Worker* worker = nullptr;  // while it serves; belongs to the thread
  };

  Result<void> Listen(Context& ctx, std::string_view key, const IpAddress& ip, int64_t port) {
    auto listener = runtime_.network().Listen(ctx, {ip, static_cast<uint16_t>(port)});
    if (!listener.has_value()) return Fail(WithContext(listener.error(), key));
    listeners_.push_back(runtime::WithPreambles(*std::move(listener), runtime_.log(), preambles_));
    const Endpoint local = listeners_.back()->local();
    RMQ_LOG(runtime_.log(), kInfo, "proxy", "{}: listening on {}", key, local.ToString());
    return {};
  }

  Result<void> StartWorker(Context& ctx, int64_t number) {
    WorkerThread& other =
        *other_workers_.emplace_back(std::make_unique<WorkerThread>(runtime_, number));
    const auto serve = [this, &other](Context& own, runtime::Runtime& runtime,
                                      const Thread::Started& started) -> Result<void> {
      const auto worker = std::make_unique<Worker>(runtime, options_);
      other.worker = worker.get();
      started();
      AwaitStop(own, runtime);
      std::exchange(other.worker, nullptr)->Stop(own);
      return {};
    };
    return other.thread.Start(ctx, serve);
  }

  // METRICS-21.
  void NoteExpiry(std::optional<WallTime> expiry) {
    if (auto* network = tls::TlsNetwork::Of(runtime_.network())) network->set_proxy_expiry(expiry);
    if (note_expiry_) note_expiry_(expiry);
  }

  // METRICS-23.
  void NoteLookup(const Result<void>& lookup) {
    if (is_stopping_) return;
    if (lookup.has_value()) return SetReadiness({.ready = true, .state = "serves"});
    SetReadiness({.state = "waits for a NameServer: " + lookup.error().ToString()});
  }

  void SetReadiness(metrics::Readiness readiness) {
    const bool ready = readiness.ready;
    monitor_.set_readiness(std::move(readiness));
    first_worker_.SetServing(ready);
    for (const auto& other : other_workers_) {
      other->thread.executor().Post([&own = *other, ready] { own.worker->SetServing(ready); });
    }
  }

  // Workers that are stopping are not asked: the census is then empty.
  Result<Census> CountAll(Context& ctx) {
    if (!workers_take_posts_) return Census();
    struct Tally {
      Census sum;
      size_t awaited = 0;
      runtime::Condition grown;
    };
    const auto tally = std::make_shared<Tally>();
    tally->sum = first_worker_.Count();
    tally->awaited = other_workers_.size();
    for (const auto& other : other_workers_) {
      other->thread.executor().Post(
          [&own = *other, &owner = runtime_.executor(), tally = tally]() mutable {
            owner.Post([census = own.worker->Count(), tally = std::move(tally)] {
              tally->sum.Add(census);
              --tally->awaited;
              tally->grown.NotifyAll();
            });
          });
    }
    Context timed = ctx.WithTimeout(kCensusTimeout);
    while (tally->awaited > 0) RMQ_TRY(tally->grown.Wait(timed));
    return std::move(tally->sum);
  }

  void Accept(Context& ctx, runtime::Listener& listener) {
    const auto admit = [&](std::unique_ptr<runtime::Stream> stream) {
      HandOver(listener.local().port, std::move(stream));
      return true;
    };
    runtime::AcceptAll(ctx, listener, runtime_.log(), {.area = "proxy", .admit = admit});
  }

  // PROXY-23: the connections of a client should meet at one worker.
  void HandOver(uint16_t port, std::unique_ptr<runtime::Stream> stream) {
    const IpAddress address = stream->peer().ip;
    const size_t number = std::accumulate(address.bytes.begin(), address.bytes.end(), size_t{0}) %
                          (other_workers_.size() + 1);
    stream->Leave();
    if (number == 0) return first_worker_.Adopt(port, std::move(stream), certificate_.Offer());
    RMQ_REACHED("proxy: a connection moves to another thread");
    WorkerThread& other = *other_workers_[number - 1];
    other.thread.executor().Post(
        [&other, port, stream = std::move(stream), tls = certificate_.Offer()]() mutable {
          RMQ_ASSERT(other.worker != nullptr);  // The request to stop is the last post.
          other.worker->Adopt(port, std::move(stream), std::move(tls));
        });
  }

  runtime::Runtime& runtime_;
  const WorkerOptions& options_;
  const Certificate::NoteExpiry note_expiry_;
  Certificate certificate_;
  Worker first_worker_;
  Monitor monitor_;
  Reporter reporter_;
  std::vector<std::unique_ptr<WorkerThread>> other_workers_;
  runtime::PreambleOptions preambles_;
  std::vector<std::unique_ptr<runtime::Listener>> listeners_;
  bool is_stopping_ = false;
  bool workers_take_posts_ = true;
  runtime::Gate gate_;
};

// ACCESS-62.
Result<void> CheckTrust(Context& ctx, runtime::Runtime& runtime, const ProxyConfig& own) {
  const auto networks = access::ParseAddressList(own.trusted_networks);
  if (!networks.has_value()) return Fail(WithContext(networks.error(), "trustedNetworks"));
  const std::vector<config::GivenSetting> addresses = {
      {"namesrvAddr", own.name_servers},
      {"bindAddress", own.bind_address},
      {"remotingAccessAddr", own.remoting_access_address},
      {"localServeAddr", own.local_serve_address},
      {"trustedBalancers", own.trusted_balancers}};
  return config::CheckProtectedStart(ctx, runtime, "proxy", own.trust(), addresses);
}

}  // namespace

Result<void> RunProxy(Context& ctx, runtime::Runtime& runtime, ProxyOptions options) {
  auto name_servers = client::NameServers::Parse(options.config.name_servers);
  if (!name_servers.has_value()) return Fail(WithContext(name_servers.error(), "namesrvAddr"));
  RMQ_TRY(CheckAccessKeys(options.config));
  RMQ_TRY(CheckTrust(ctx, runtime, options.config));
  if (!options.config.inner_user.empty()) runtime::TryTlsFirst(runtime.network());
  RMQ_TRY(metrics::Options metrics, MetricsOptionsOf(options.config));
  metrics.read_process_usage = std::move(options.read_process_usage);
  if (options.config.name.empty())
    options.config.name = runtime.network().LocalAddress().ToString();
  const WorkerOptions shared{std::move(options.config), *std::move(name_servers)};
  shared.budget->limit = static_cast<size_t>(shared.config.max_buffered_bytes);
  auto proxy = std::make_unique<Proxy>(runtime, shared, std::move(options.note_expiry));
  const Result<Endpoint> grpc = proxy->Start(ctx, std::move(metrics));
  Context stopping = ctx.WithoutEnd();
  if (grpc.has_value()) {
    if (options.started) options.started(*grpc);
    AwaitStop(ctx, runtime);
    proxy->AnnounceStop(stopping);
  }
  proxy->Stop(stopping);
  proxy.reset();
  // A proxy that miscounts would refuse everybody in the end.
  RMQ_ASSERT(shared.budget->used == 0 && shared.budget->unread == 0 &&
             shared.counts->connections == 0 && *shared.calls_under_way == 0);
  if (!grpc.has_value()) return Fail(grpc.error());
  RMQ_LOG(runtime.log(), kInfo, "proxy", "stopped");
  return {};
}

}  // namespace rmq::proxy
