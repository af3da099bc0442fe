// FilterFleet is two Filter Servers for each broker of a Cluster, each on a machine of its own:
// 0 and 1 belong to the first broker. SWARM-18.
//
// Called from fibers of the test process.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "harness/cluster/cluster.h"

namespace rmq::simtest {

class FilterFleet {
 public:
  // Starts all, with these keys. One that ends with an error is I13.
  FilterFleet(Cluster& cluster, Oracle& oracle, KeyValues keys);
  FilterFleet(const FilterFleet&) = delete;
  FilterFleet& operator=(const FilterFleet&) = delete;

  void Start(size_t number);
  void Kill(size_t number) { sim_.Kill(*servers_[number].process); }
  // Kills them, stops them, cuts their power and starts them, until `ctx` ends. Some may stay down.
  void Disturb(Context& ctx);
  std::string address(size_t number) const;
  // The addresses of those that run for a broker.
  std::set<std::string> Running(int node) const;

 private:
  struct Server {
    sim::Machine* machine = nullptr;
    sim::Process* process = nullptr;
  };

  int NodeOf(size_t number) const;

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const KeyValues keys_;
  std::vector<Server> servers_;
};

}  // namespace rmq::simtest
