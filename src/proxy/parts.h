// What the calls of the gRPC service work with. It belongs to the proxy's executor.
#pragma once

#include "http2/session.h"
#include "proxy/brokers.h"
#include "proxy/calls.h"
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
  CallsUnderWay& calls;
};

struct Caller {
  http2::CallPtr call;
  ClientPtr client;
  access::Principal principal = access::Principal::Anonymous();  // of this call
};

}  // namespace rmq::proxy
