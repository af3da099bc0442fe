#include "apps/proxy_thread.h"

#include <utility>

#include "proxy/proxy.h"

namespace rmq::apps {

Result<Endpoint> ProxyThread::Start(Context& ctx, proxy::ProxyConfig config) {
  auto run = [this, config = std::move(config)](Context& own, runtime::Runtime& runtime,
                                                const proxy::Thread::Started& started) {
    const auto note_start = [&](const Endpoint& grpc) {
      grpc_ = grpc;
      started();
    };
    return proxy::RunProxy(own, runtime, {.config = config, .started = note_start});
  };
  RMQ_TRY(thread_.Start(ctx, std::move(run)));
  return grpc_;
}

void ProxyThread::Stop(Context& ctx) {
  thread_.RequestStop();
  thread_.Join(ctx);
}

}  // namespace rmq::apps
