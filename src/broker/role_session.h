// RoleSession is the broker at work in one role: the
// service, its registration and the fibers beside them. A master's session also runs the background
// services. BrokerCore outlasts it. One executor.
#pragma once

#include <functional>
#include <string>

#include "broker/broker_core.h"
#include "broker/broker_service.h"
#include "broker/cluster/peers.h"
#include "broker/cluster/registration.h"
#include "broker/common/local_broker.h"
#include "broker/frontend.h"

namespace rmq::broker {

class RoleSession {
 public:
  // The references outlive it. `address` and `host_name`: as in LocalBroker.
  RoleSession(BrokerCore& core, Frontend& frontend, NameServerLink& link, const ha::Role& role,
              IpAddress address, std::string host_name);

  // Serves until `serving` ends, and leaves cleanly. `ready` is called when requests are served.
  // It closes the link, unless a DLedger member changes its role.
  // Call it once, and destroy the session only when no callback of a put can come any more.
  Result<void> Serve(Context& ctx, Context& serving, const std::function<void()>& ready);

  const LocalBroker& self() const { return self_; }
  BrokerService& service() { return service_; }
  store::Pin OldestNeeded() const;

 private:
  void StartBackground(runtime::Gate& background);
  void HandOverOffsets(Context& ctx);
  void FinishRequests(Context& ctx);

  BrokerCore& core_;
  Frontend& frontend_;
  runtime::Gate requests_;
  LocalBroker self_;
  NameServerLink& link_;
  Peers peers_;
  BrokerService service_;
};

}  // namespace rmq::broker
