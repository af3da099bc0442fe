// ReplicaWatch compares the replicas that follow a master with those that it should have, and logs
// each one that comes or goes (HA-71). It also measures the lag of far replicas (SITE-4). One fiber
// runs it; any fiber of that executor may ask it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ha/mode.h"

namespace rmq::ha {

class ReplicaWatch {
 public:
  struct Missing {
    RosterEntry member;
    nanoseconds away_for{};  // as far as this master knows
  };

  // Both outlive it.
  ReplicaWatch(Node& node, const Mode& mode) : node_(node), mode_(mode) {}

  // Runs until `ctx` ends.
  void Run(Context& ctx);
  // Empty unless the node is the master.
  [[nodiscard]] std::vector<Missing> FindMissing(Tick now) const;
  // A sentence for each shared setting in which a replica differs from this master.
  [[nodiscard]] std::vector<std::string> FindDifferences() const;
  // Empty unless the node is the master and `member` is a learner at another site.
  [[nodiscard]] std::optional<wire::FarReplica> DescribeFar(const RosterEntry& member) const;

 private:
  struct Seen {
    Tick last_present;  // or when this master began to expect it
    bool present = false;
    Tick next_warning;
    milliseconds lag{};  // of a far replica
  };

  void MeasureLag(Context& ctx, const RosterEntry& member);
  void Review(Tick now);
  void LogDifferences(Tick now);
  void PruneRoster(const Roster& expected);

  Node& node_;
  const Mode& mode_;
  std::map<std::string, Seen> seen_;         // by id
  std::map<std::string, Tick> differences_;  // Since when each has lasted.
};

}  // namespace rmq::ha
