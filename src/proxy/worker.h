// A Worker serves the connections that it is given, from TLS to the requests to brokers. It has its
// own table of clients, routes and connections to brokers (PROXY-23). One executor.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "proxy/ports.h"
#include "proxy/registrar.h"
#include "runtime/acceptor.h"

namespace rmq::proxy {

// What the workers of a proxy share. Any thread.
struct WorkerOptions {
  ProxyConfig config;
  std::vector<std::string> name_servers;
  std::shared_ptr<http2::Budget> budget = std::make_shared<http2::Budget>();
  std::shared_ptr<runtime::ConnectionCounts> counts = std::make_shared<runtime::ConnectionCounts>();
  std::shared_ptr<std::atomic<size_t>> calls_under_way = std::make_shared<std::atomic<size_t>>();
};

class Worker {
 public:
  // It serves at once. `options` outlive it.
  Worker(runtime::Runtime& runtime, const WorkerOptions& options);

  // `stream` has left its executor. It is dropped if there is no room. REQUIRES: before Stop.
  void Adopt(uint16_t port, std::unique_ptr<runtime::Stream> stream, TlsOffer tls);
  [[nodiscard]] Census Count() const;
  // What the health service says until Stop.
  void SetServing(bool serving) { health_.SetServing(serving); }
  // PROXY-7. To be called before the destructor.
  void Stop(Context& ctx);

 private:
  runtime::Runtime& runtime_;
  const ProxyConfig& config_;
  const uint32_t max_frame_size_;
  Brokers brokers_;
  Gatekeeper gatekeeper_;
  Catalog catalog_;
  Clients clients_;
  LeaseKeeper leases_;
  ConsumerStatus status_;
  Registrar registrar_;
  Traces traces_;
  CallsUnderWay calls_;
  const Parts parts_;
  Service service_;
  Health health_;
  runtime::ConnectionLimiter limiter_;  // of both ports
  Relay relay_;
  Ports ports_;
  runtime::RefusalCounter refusals_;
  runtime::Gate gate_;
};

}  // namespace rmq::proxy
