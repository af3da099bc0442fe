// The requests of consumers that leave it to a broker which queues they have, as Java's do with
// setClientRebalance(false). BROKER-98.
#pragma once

#include "broker/cluster/peers.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/tables/client_table.h"
#include "broker/tables/topics.h"

namespace rmq::broker {

class Assignments {
 public:
  Assignments(const LocalBroker& self, Topics& topics, ClientTable& clients, Peers& peers)
      : self_(self), topics_(topics), clients_(clients), peers_(peers) {}

  Answer QueryAssignment(Context& ctx, Request& request);  // 400
  Answer SetRequestMode(Request& request);                 // 401
  Answer ListRequestModes(Request& request);               // 402

 private:
  const LocalBroker& self_;
  Topics& topics_;
  ClientTable& clients_;
  Peers& peers_;
};

}  // namespace rmq::broker
