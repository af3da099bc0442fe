// The requests of consumers that leave it to a broker which queues they have, as Java's do with
// setClientRebalance(false). BROKER-98, POP-16.
#pragma once

#include "broker/catalog/catalog.h"
#include "broker/cluster/peers.h"
#include "broker/cluster/table_changes.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/tables/metadata.h"

namespace rmq::broker {

class Assignments {
 public:
  Assignments(const LocalBroker& self, Metadata& metadata, TableChanges& changes, Catalog& catalog,
              Peers& peers)
      : self_(self), metadata_(metadata), changes_(changes), catalog_(catalog), peers_(peers) {}

  Answer QueryAssignment(Context& ctx, Request& request);  // 400
  Answer SetRequestMode(Context& ctx, Request& request);   // 401
  Answer ListRequestModes(Request& request);               // 402

 private:
  [[nodiscard]] RequestMode ModeOf(const std::string& topic, const std::string& group) const;

  const LocalBroker& self_;
  Metadata& metadata_;
  TableChanges& changes_;
  Catalog& catalog_;
  Peers& peers_;
};

}  // namespace rmq::broker
