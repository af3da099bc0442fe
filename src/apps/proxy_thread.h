// ProxyThread runs a proxy beside a broker in one process, on an executor of its own: handshakes
// and the encoding of gRPC take no time from the store.
//
// A fiber of the main executor starts it and stops it.
#pragma once

#include <optional>

#include "base/endpoint.h"
#include "proxy/proxy_config.h"
#include "runtime/forwarding_runtime.h"
#include "runtime/mutex.h"
#include "tls/settings.h"

namespace rmq::apps {

class ProxyThread {
 public:
  // One in a process.
  explicit ProxyThread(runtime::Runtime& world) : main_(world.executor()), own_(world) {}

  // Returns the endpoint of the gRPC port once it serves. Fails as RunProxy does; it may then be
  // started again.
  Result<Endpoint> Start(Context& ctx, proxy::ProxyConfig config);
  // Waits for its end, if it runs.
  void Stop(Context& ctx);

 private:
  class OwnRuntime final : public runtime::ForwardingRuntime {
   public:
    explicit OwnRuntime(runtime::Runtime& world)
        : ForwardingRuntime(world), executor_(world.AddExecutor("proxy")) {}
    runtime::Executor& executor() override { return executor_; }
    runtime::Cancellation& stop() override { return stop_; }

   private:
    runtime::Executor& executor_;
    runtime::Cancellation stop_;
  };

  void Run(Context& ctx, proxy::ProxyConfig config, const tls::Settings& settings);

  runtime::Executor& main_;
  std::optional<Endpoint> serves_at_;
  std::optional<Result<void>> ended_;
  runtime::Condition changed_;
  // These two belong to the proxy's executor.
  OwnRuntime own_;
  runtime::Gate gate_;
};

}  // namespace rmq::apps
