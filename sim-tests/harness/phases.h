// The phases of a run, in their order: Storm, Heal, Verify, Calm if it is drawn, End. Rules
// SWARM-7, SWARM-8, SWARM-9, SWARM-10 and SWARM-11 of spec/sim/swarm.md.
//
// Called on the main fiber of the test process.
#pragma once

#include "harness/checkers/auditor.h"
#include "harness/checkers/finder.h"
#include "harness/checkers/inspector.h"
#include "harness/checkers/log_auditor.h"
#include "harness/cluster/cluster.h"
#include "harness/cluster/filter_fleet.h"
#include "harness/faults/fault_plan.h"
#include "harness/workloads/administration.h"
#include "harness/workloads/caller.h"
#include "harness/workloads/intruder.h"
#include "harness/workloads/operator.h"
#include "harness/workloads/stranger.h"
#include "harness/workloads/workload.h"
#include "runtime/gate.h"

namespace rmq::simtest {

// How the brokers end when everything is over.
enum class Outage {
  kNone,       // they are stopped cleanly
  kShort,      // all lose power
  kForgotten,  // all lose power, and one stays away until no NameServer may show it any more
};

class Phases {
 public:
  explicit Phases(Workload& workload);

  // TWIN-3: no check searches by keys or times, or counts the timers that wait.
  void IgnoreTimestamps() { checks_timestamps_ = false; }
  // Storm leaves out the operator and the stranger.
  void OnlyClients() { only_clients_ = true; }
  // Storm has Filter Servers with these keys, or requests and replies.
  void AddFilterServers(KeyValues keys) { filters_.emplace(cluster_, oracle_, std::move(keys)); }
  void AddCaller() { caller_.emplace(cluster_, oracle_); }
  // They fire in Storm, after the set-up, and in Mistakes.
  void AddBuggifySites() { buggifies_ = true; }
  void AddAdministration() { administration_.emplace(workload_.scene()); }

  // Everybody works, while faults come.
  void Storm(Context& ctx, FaultPlan& faults);
  // Everything is repaired, work goes on for a while, then producers and the operator stop.
  void Heal(Context& ctx);
  // Everything that was promised is there, arrives, and is committed.
  void Verify(Context& ctx);
  // A long quiet, then an ordinary day in which everything has a deadline. Only where no connection
  // is ever torn.
  void Calm(Context& ctx);
  // Consumers stop, brokers end, start, are looked at once more, and stop.
  void End(Context& ctx, Outage outage);
  // In place of Heal and all that follows: an operator makes mistakes while the clients go on.
  // `watching` is the gate of Cluster::WatchGroups, which ends here.
  void Mistakes(Context& ctx, runtime::Gate& watching, const LogAuditor& auditor);
  // In place of all other phases: clients try rare requests in a cluster without faults.
  void Tour(Context& ctx);
  // After End: a file of the first broker is damaged. It starts, and serves all that is left.
  void Accident(Context& ctx);

 private:
  void SetUp(Context& ctx);
  void CutPower(Context& ctx, Outage outage);
  void CheckMetadata(Context& ctx);

  Cluster& cluster_;
  Workload& workload_;
  Oracle& oracle_;
  Inspector inspector_;
  Finder finder_;
  Auditor auditor_;
  Operator operator_;
  Stranger stranger_;
  std::optional<Intruder> intruder_;  // if the cluster is closed
  std::optional<FilterFleet> filters_;
  std::optional<Caller> caller_;
  std::optional<Administration> administration_;
  bool checks_timestamps_ = true;
  bool only_clients_ = false;
  bool buggifies_ = false;
};

}  // namespace rmq::simtest
