// The metrics of the tables, the store and the traffic, under Apache's names (docs/monitoring.md).
// They are taken in a fiber of the role session, and fail with their Context alone.
#pragma once

#include "broker/common/local_broker.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/metadata.h"
#include "metrics/page.h"
#include "store/message_store.h"

namespace rmq::broker {

bool IsOfSystem(const Topics& topics, std::string_view topic, std::string_view group);

class Measures {
 public:
  Measures(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
           TrafficStats& traffic)
      : self_(self), store_(store), metadata_(metadata), traffic_(traffic) {}

  void MeasureTables(metrics::Page& page);
  // What can't be read before `ctx` ends is left out.
  void MeasureStore(Context& ctx, metrics::Page& page);
  Result<void> MeasureClients(Context& ctx, metrics::Page& page);
  Result<void> MeasureMessages(Context& ctx, metrics::Page& page);
  Result<void> MeasureDeadLetters(Context& ctx, metrics::Page& page);
  Result<void> MeasureLateAcks(Context& ctx, metrics::Page& page);

 private:
  template <typename Visit>
  Result<void> ForEachReader(Context& ctx, const Visit& visit);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  TrafficStats& traffic_;
};

}  // namespace rmq::broker
