// ClientProcessor: heartbeats (34), leaving (35), member lists (38), subscription checks (46,
// 302) and the locks of orderly consumption (41, 42). Rules: spec/wire/broker.md.
#pragma once

#include <string_view>

#include "broker/cluster/filter_servers.h"
#include "broker/cluster/table_changes.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/consume/cursor_starts.h"
#include "broker/consume/selectors.h"
#include "broker/guard/guard.h"
#include "broker/tables/metadata.h"
#include "remoting/dispatcher.h"

namespace rmq::broker {

class ClientProcessor {
 public:
  ClientProcessor(const LocalBroker& self, Metadata& metadata, TableChanges& changes,
                  Replication& replication, FilterServers& filter_servers, CursorStarts& starts,
                  Guard& guard, remoting::Dispatcher& dispatcher)
      : self_(self),
        metadata_(metadata),
        changes_(changes),
        replication_(replication),
        filter_servers_(filter_servers),
        starts_(starts),
        guard_(guard),
        dispatcher_(dispatcher) {}

  Answer Heartbeat(Request& request);
  Answer Unregister(Request& request);
  Answer ListConsumers(Request& request);
  Answer CheckConfig(Request& request);
  Answer LockQueues(Request& request);
  Answer UnlockQueues(Request& request);
  Answer CheckCondition(Request& request);  // FILTERSRV-7

 private:
  Answer CheckSelector(const Request& request, std::string_view type, std::string_view expression);
  bool RegisterConsumer(const ClientChannel& channel, const wire::ConsumerData& consumer,
                        const wire::HeartbeatData& heartbeat, bool& subscriptions_changed);

  const LocalBroker& self_;
  Metadata& metadata_;
  TableChanges& changes_;
  Replication& replication_;
  FilterServers& filter_servers_;
  CursorStarts& starts_;
  Guard& guard_;
  remoting::Dispatcher& dispatcher_;
  Selectors selectors_;
};

}  // namespace rmq::broker
