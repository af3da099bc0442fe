// OffsetProber commits and resets the offsets of groups that have no members, and reads them back.
// An answered reset stays (ORACLE-16). A DLedger group keeps an offset that has been committed for
// a second (ORACLE-49). SWARM-23.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "harness/checkers/change_ledger.h"
#include "harness/cluster/broker_view.h"
#include "harness/workloads/bystander.h"

namespace rmq::simtest {

class OffsetProber {
 public:
  OffsetProber(Cluster& cluster, Oracle& oracle);

  void Start();
  void Kill() { person_.Kill(); }
  // Looks at every master. REQUIRES: a healed cluster.
  void CheckAll(Context& ctx);

 private:
  struct Probed {
    bool is_set_up = false;     // The topic and the committing group exist.
    int reset_group_count = 1;  // Only the newest one is reset.
    // The offsets that the master has shown in the last rounds of `tenure`, the oldest first.
    std::optional<Tenure> tenure;
    std::deque<int64_t> shown;
    int64_t durable = -1;
    Tick last_look;
  };

  void Work(Context& ctx, client::ClientInstance& client, int broker);
  Result<void> RunRound(Context& ctx, client::ClientInstance& client, int broker, uint64_t reset);
  Result<void> Reset(Context& ctx, client::ClientInstance& client, int broker, int64_t offset);
  Result<Tenure> Look(Context& ctx, client::ClientInstance& client, int broker);

  Cluster& cluster_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  ChangeLedger ledger_;
  Bystander person_;
  std::vector<Probed> probed_;  // by broker
};

}  // namespace rmq::simtest
