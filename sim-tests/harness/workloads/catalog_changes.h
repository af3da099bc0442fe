// CatalogChanges is an operator who changes users, consumer groups and topics of a cluster with a
// catalog, while its groups come, go and fail. SWARM-81, ORACLE-95.
//
// Called from fibers of the test process.
#pragma once

#include <map>
#include <set>
#include <string>

#include "client/client_instance.h"
#include "harness/checkers/change_ledger.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {

class CatalogChanges {
 public:
  // Both outlive it. `client` signs as a Super user.
  CatalogChanges(Cluster& cluster, client::ClientInstance& client)
      : cluster_(cluster), client_(client), ledger_(cluster.oracle()) {}

  // Until `ctx` ends.
  void Run(Context& ctx);
  // Each answered change holds at each of these brokers. REQUIRES: a healed cluster.
  void CheckAll(Context& ctx, const std::set<int>& brokers);

 private:
  enum class Kind : uint8_t { kUser, kGroup, kTopic };
  struct Thing {
    Kind kind = Kind::kUser;
    std::string name;
    auto operator<=>(const Thing&) const = default;
  };

  // False: a request has got no answer, or a refusal.
  bool Change(Context& ctx, const Thing& thing, ChangeLedger::Value value, bool at_one_broker);
  Result<void> Write(Context& ctx, const std::string& address, const Thing& thing,
                     ChangeLedger::Value value);
  Result<ChangeLedger::Value> Read(Context& ctx, const std::string& address, const Thing& thing);
  static ChangeLedger::Item ItemOf(const Thing& thing, const std::string& broker_name);

  Cluster& cluster_;
  client::ClientInstance& client_;
  ChangeLedger ledger_;
  std::set<Thing> things_;
  std::set<Thing> users_that_exist_;
  int64_t last_value_ = 0;
};

}  // namespace rmq::simtest
