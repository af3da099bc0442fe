// FilterServers keeps the list of the broker's Filter Servers, which routes show to consumers.
// Java's consumers never pull elsewhere, so the broker names itself
// when it has to serve them. One executor. Rules: FILTERSRV-1 to FILTERSRV-3.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/tables/client_table.h"
#include "broker/tables/cursors.h"
#include "broker/tables/rewinder.h"
#include "broker/tables/topics.h"

namespace rmq::broker {

class FilterServers {
 public:
  FilterServers(const LocalBroker& self, Topics& topics, ClientTable& clients,
                const Cursors& cursors, Rewinder& rewinder)
      : self_(self), topics_(topics), clients_(clients), cursors_(cursors), rewinder_(rewinder) {}

  Answer Register(Request& request);  // REGISTER_FILTER_SERVER, 301
  void ConnectionClosed(const remoting::Connection& connection);
  // Forgets silent servers, and tells NameServers of a list that has changed.
  void Update();
  void UpdatePeriodically(Context& ctx);
  // What NameServers are told.
  const std::vector<std::string>& listed() const { return listed_; }
  // Whether the broker refuses the pulls of Filter Servers from this topic.
  [[nodiscard]] bool MustNotServe(std::string_view topic) const;
  // Adds wire::kDifferingGroupsField to the response to such a pull, unless it would be empty.
  void NameDifferingGroups(std::string_view topic, wire::RemotingCommand& response) const;

 private:
  struct Server {
    uint64_t connection = 0;
    Tick heard;
  };
  bool BrokerHasToServe() const;

  const LocalBroker& self_;
  Topics& topics_;
  ClientTable& clients_;
  const Cursors& cursors_;
  Rewinder& rewinder_;
  std::map<std::string, Server> servers_;  // by address
  std::vector<std::string> listed_;
};

}  // namespace rmq::broker
