// ProxyThread runs a proxy beside a broker in one process, on an executor of its own: handshakes
// and the encoding of gRPC take no time from the store.
//
// A fiber of the main executor starts it and stops it.
#pragma once

#include "base/endpoint.h"
#include "proxy/proxy_config.h"
#include "proxy/thread.h"

namespace rmq::apps {

class ProxyThread {
 public:
  // One in a process.
  explicit ProxyThread(runtime::Runtime& world) : world_(world), thread_(world, "proxy") {}

  // Returns the endpoint of the gRPC port once it serves. Fails as RunProxy does; it may then be
  // started again.
  Result<Endpoint> Start(Context& ctx, proxy::ProxyConfig config);
  // Waits for its end, if it runs.
  void Stop(Context& ctx);

 private:
  runtime::Runtime& world_;
  proxy::Thread thread_;
  Endpoint grpc_;  // The thread sets it while Start waits.
};

}  // namespace rmq::apps
