// GrowthFaults keeps the groups of a growing cluster running, and brings faults over them that lose
// nothing acknowledged: single members, whole groups and NameServers stop, die or are cut off.
// SWARM-82.
//
// Called from fibers of the test process.
#pragma once

#include <set>
#include <vector>

#include "harness/cluster/cluster.h"

namespace rmq::simtest {

class GrowthFaults {
 public:
  explicit GrowthFaults(Cluster& cluster)
      : cluster_(cluster), sim_(cluster.sim()), holds_(cluster.node_count()) {}

  void AddGroup(int broker) { present_.insert(broker); }
  // It is stopped, and never started again.
  void RemoveGroup(int broker);
  [[nodiscard]] const std::set<int>& present() const { return present_; }

  // Until `ctx` ends: starts what has ended, unless a fault holds it down.
  void Supervise(Context& ctx);
  // Until `ctx` ends: one fault after the other. Each `stream` has draws of its own.
  void Strike(Context& ctx, uint64_t stream);

 private:
  void HoldDown(Context& ctx, const std::vector<int>& nodes, bool kills, nanoseconds lasts);
  void CutOff(Context& ctx, const std::vector<int>& nodes, bool from_name_servers,
              nanoseconds lasts);
  void Note(const char* kind, const std::string& target, nanoseconds lasts);

  Cluster& cluster_;
  sim::Simulation& sim_;
  std::set<int> present_;
  std::vector<int> holds_;  // by node: the faults that keep it down
};

}  // namespace rmq::simtest
