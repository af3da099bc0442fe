// Peers is the broker as a client of the rest of its cluster: it asks NameServers for routes, and
// calls other brokers. One executor.
#pragma once

#include <string>

#include "broker/config/broker_config.h"
#include "remoting/client.h"
#include "wire/route_data.h"

namespace rmq::broker {

// kNotFound: `name_server` does not know the topic.
Result<wire::TopicRouteData> AskForRoute(Context& ctx, remoting::Client& client,
                                         std::string_view name_server, const std::string& topic);

class Peers {
 public:
  // Both outlive it.
  Peers(const BrokerConfig& config, remoting::Client& client) : config_(config), client_(client) {}

  // From the first NameServer that knows the topic; each has a second. kNotFound: none does.
  Result<wire::TopicRouteData> FetchRoute(Context& ctx, const std::string& topic);
  remoting::Client& client() { return client_; }

 private:
  const BrokerConfig& config_;
  remoting::Client& client_;
};

}  // namespace rmq::broker
