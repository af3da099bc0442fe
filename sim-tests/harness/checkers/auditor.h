// Auditor checks what servers say of themselves: that it stays as it is while nothing happens, that
// two of them say the same, and that nothing is left of what has gone. It reports to the Oracle.
//
// Called on fibers of the test process. All but the last two functions need a calm world.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "harness/cluster/broker_view.h"
#include "harness/cluster/filter_fleet.h"
#include "wire/route_data.h"

namespace rmq::simtest {

class Auditor {
 public:
  Auditor(Cluster& cluster, Oracle& oracle);

  // On all brokers, with four queues.
  void MakeTopics(Context& ctx, const std::vector<std::string>& topics);
  // ORACLE-42: sends one message after the other while another topic is deleted.
  void SendAlone(Context& ctx);
  // ORACLE-41. Returns after `duration`.
  void WatchQuiet(Context& ctx, nanoseconds duration, const std::vector<std::string>& groups);
  // ORACLE-43.
  void CheckViews(Context& ctx);
  void CheckFilterServers(Context& ctx, const FilterFleet& filters);
  // ORACLE-44: no timer and no transaction; nothing for clients; nothing of brokers.
  void CheckNothingWaits(Context& ctx, int broker, bool has_far_timer);
  void CheckBrokersAreUnused(Context& ctx, nanoseconds at_most);
  void CheckNameServersAreEmpty(Context& ctx, nanoseconds at_most);

 private:
  using Client = client::ClientInstance;
  using Connections = std::map<std::string, std::set<std::string>>;  // by member and broker

  // An error of `check` is a violation of `invariant`, if it lasts for `patience`.
  void Demand(Context& ctx, const char* invariant, nanoseconds patience,
              const std::function<Result<void>(Client&)>& check);
  Result<Connections> ConnectionsOf(Context& ctx, Client& client,
                                    const std::vector<std::string>& groups);
  Result<void> ShowBrokers(Context& ctx, Client& client, int count);
  std::vector<BrokerAt> Masters() const;
  std::vector<BrokerAt> Nodes() const;
  Result<void> RowsAreZero(Context& ctx, Client& client, const std::vector<BrokerAt>& brokers,
                           std::string_view prefix);
  Result<void> ChangeAndCompare(Context& ctx, Client& client, uint64_t number);
  Result<void> TopicIs(Context& ctx, Client& client, const BrokerAt& broker,
                       const std::string& topic, int queues);

  Cluster& cluster_;
  Oracle& oracle_;
  std::vector<BrokerAt> name_servers_;
};

}  // namespace rmq::simtest
