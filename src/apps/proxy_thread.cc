#include "apps/proxy_thread.h"

#include <utility>

#include "proxy/proxy.h"
#include "tls/tls_network.h"

namespace rmq::apps {

Result<Endpoint> ProxyThread::Start(Context& ctx, proxy::ProxyConfig config) {
  config.mode = "local";
  // METRICS-21: the broker's metrics count the proxy's certificates.
  const auto note_expiry =
      [owner = &world_.executor(),
       network = tls::TlsNetwork::Of(world_.network())](std::optional<WallTime> expiry) {
        if (network != nullptr)
          owner->Post([network, expiry] { network->set_proxy_expiry(expiry); });
      };
  auto run = [this, note_expiry, config = std::move(config)](
                 Context& own, runtime::Runtime& runtime, const proxy::Thread::Started& started) {
    const auto note_start = [&](const Endpoint& grpc) {
      grpc_ = grpc;
      started();
    };
    return proxy::RunProxy(own, runtime,
                           {.config = config, .started = note_start, .note_expiry = note_expiry});
  };
  RMQ_TRY(thread_.Start(ctx, std::move(run)));
  return grpc_;
}

void ProxyThread::Stop(Context& ctx) {
  thread_.RequestStop();
  thread_.Join(ctx);
}

}  // namespace rmq::apps
