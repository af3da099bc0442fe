// LagMeter says how far each consumer group is behind in each topic, in messages and in time.
//
//   committed ── in flight ──► pulled ── ready ──► end of the queue        lag = in flight + ready
//
// A time is the age of the oldest such message, and has to be read from the store. The meter
// remembers it until the next scrape: a group that stands still costs no read. Only a master uses
// it. One executor. Rules: METRICS-7, METRICS-9, METRICS-33.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "broker/common/local_broker.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/metadata.h"
#include "metrics/page.h"
#include "store/message_store.h"

namespace rmq::broker {

class LagMeter {
 public:
  LagMeter(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
           TrafficStats& traffic)
      : self_(self), store_(store), metadata_(metadata), traffic_(traffic) {}

  // Times that can't be read before `reading` ends are left out. Fails with `ctx` alone.
  Result<void> Measure(Context& ctx, Context& reading, metrics::Page& page);

 private:
  // Messages at the ends of a topic's queues.
  struct Waiting {
    int64_t count = 0;
    std::vector<std::pair<int32_t, QueueOffset>> firsts;  // of the queues that have any
  };
  struct Place {
    CommitLogOffset at;
    std::optional<WallTime> stored;
  };
  using Places = std::map<std::tuple<std::string, int32_t, QueueOffset>, Place>;

  Result<void> MeasureDifferences(Context& ctx, metrics::Page& page);
  // Not committed, and not pulled.
  std::pair<Waiting, Waiting> WaitingFor(const std::string& group,
                                         const wire::TopicConfig& topic) const;
  std::optional<int64_t> AgeMs(Context& reading, const std::string& topic, const Waiting& waiting);
  Place* Locate(Context& reading, const std::string& topic, int32_t queue_id, QueueOffset offset);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  TrafficStats& traffic_;
  Places places_;  // that this scrape has needed
  Places places_before_;
  wire::DataVersion topics_version_;  // A topic that is made anew has other messages.
};

}  // namespace rmq::broker
