// Stats holds all that a broker counts. The counts outlast a change of role. One executor.
#pragma once

#include "broker/stats/broker_stats.h"
#include "broker/stats/dropped_messages.h"
#include "broker/stats/traffic_stats.h"

namespace rmq::broker {

struct Stats {
  explicit Stats(runtime::Runtime& runtime)
      : broker(runtime.clock().Now(), runtime.clock().WallNow()), dropped(runtime) {}

  BrokerStats broker;
  TrafficStats traffic;
  DroppedMessages dropped;
};

}  // namespace rmq::broker
