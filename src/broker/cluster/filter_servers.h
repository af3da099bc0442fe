// FilterServers keeps the list of the broker's Filter Servers, which routes show to consumers
// (BrokerParts::filter_servers). Java's consumers never pull elsewhere, so the broker names itself
// when it has to serve them. One executor. Rules: FILTERSRV-1 to FILTERSRV-3.
#pragma once

#include <map>
#include <string>

#include "broker/broker_parts.h"

namespace rmq::broker {

class FilterServers {
 public:
  explicit FilterServers(BrokerParts& parts) : parts_(parts) {}

  Answer Register(Request& request);  // REGISTER_FILTER_SERVER, 301
  void ConnectionClosed(const remoting::Connection& connection);
  // Forgets silent servers, and tells NameServers of a list that has changed.
  void Update();
  void UpdatePeriodically(Context& ctx);

 private:
  struct Server {
    uint64_t connection = 0;
    Tick heard;
  };
  bool BrokerHasToServe(Tick now) const;

  BrokerParts& parts_;
  std::map<std::string, Server> servers_;  // by address
};

}  // namespace rmq::broker
