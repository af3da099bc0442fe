// What the calls of the gRPC service work with. It belongs to the proxy's executor.
#pragma once

#include <atomic>

#include "http2/session.h"
#include "proxy/brokers.h"
#include "proxy/catalog.h"
#include "proxy/clients.h"
#include "proxy/consumer_status.h"
#include "proxy/gatekeeper.h"
#include "proxy/lease_keeper.h"
#include "proxy/proxy_config.h"
#include "proxy/traces.h"

namespace rmq::proxy {

struct Parts {
  runtime::Runtime& runtime;
  const ProxyConfig& config;
  Brokers& brokers;
  Catalog& catalog;
  Clients& clients;
  LeaseKeeper& leases;
  ConsumerStatus& status;
  Traces& traces;
  Gatekeeper& gatekeeper;
  std::atomic<size_t>& calls_in_fibers;  // of all workers: a process has room for few stacks
};

struct Caller {
  http2::CallPtr call;
  ClientPtr client;
  access::Principal principal = access::Principal::Anonymous();  // of this call
};

}  // namespace rmq::proxy
