// ClientProcessor: heartbeats (34), leaving (35), member lists (38), subscription checks (46,
// 302) and the locks of orderly consumption (41, 42). Rules: spec/wire/broker.md.
#pragma once

#include <string_view>

#include "broker/broker_parts.h"
#include "broker/cluster/filter_servers.h"
#include "broker/consume/selectors.h"

namespace rmq::broker {

class ClientProcessor {
 public:
  ClientProcessor(BrokerParts& parts, FilterServers& filter_servers,
                  remoting::Dispatcher& dispatcher)
      : parts_(parts), filter_servers_(filter_servers), dispatcher_(dispatcher) {}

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

  BrokerParts& parts_;
  FilterServers& filter_servers_;
  remoting::Dispatcher& dispatcher_;
  Selectors selectors_;
};

}  // namespace rmq::broker
