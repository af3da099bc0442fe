// FilterFleet is two Filter Servers for each broker of a Cluster: 0 and 1 belong to the first
// broker. SWARM-18.
#pragma once

#include <set>
#include <string>

#include "harness/cluster/cluster.h"
#include "harness/cluster/fleet.h"

namespace rmq::simtest {

class FilterFleet : public Fleet {
 public:
  // Starts all, with these keys.
  FilterFleet(Cluster& cluster, Oracle& oracle, KeyValues keys);

  // The addresses of those that run for a broker.
  std::set<std::string> Running(int node) const;

 private:
  Cluster& cluster_;
};

}  // namespace rmq::simtest
