// The end of the phase of mistakes: the operator recovers what the brokers list, and then each
// acknowledged message must be in a queue. ORACLE-118, ORACLE-119.
//
// Called from fibers of the test process.
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "harness/checkers/log_auditor.h"
#include "harness/mistakes/runbook.h"
#include "harness/workloads/workload.h"
#include "wire/recovery.h"

namespace rmq::simtest {

// The ids of the messages that `machine` has in its log or among its saved records.
std::set<MessageId> IdsOn(const Cluster& cluster, sim::Machine& machine);

class RecoveryCheck {
 public:
  // Only what `auditor` hears from now on counts as a report.
  RecoveryCheck(Workload& workload, client::ClientInstance& client, const LogAuditor& auditor)
      : workload_(workload),
        cluster_(workload.scene().cluster),
        client_(client),
        auditor_(auditor),
        began_(cluster_.sim().Now()) {}

  // False: a violation is reported. REQUIRES: the producers have stopped.
  bool Run(Context& ctx, std::span<Runbook> runbooks);

  // Fails unless the master on `node` has heard all its members.
  Result<wire::RecoverableList> List(Context& ctx, int node);
  Result<void> Recover(Context& ctx, int node, const std::string& id);

 private:
  using Messages = std::vector<Oracle::Owed>;

  // False: a replica group does not settle.
  bool FindMasters(Context& ctx, std::span<Runbook> runbooks);
  Result<Messages> FindMissing(Context& ctx);
  Messages OnDisksOf(const Runbook& runbook, Messages missing);
  Result<void> ForgetRemoved(Context& ctx, const Runbook& runbook, Messages& missing);
  Result<void> CheckIsReported(Context& ctx, const Runbook& runbook, const Messages& missing);
  Result<void> RecoverAll(Context& ctx, int node);
  Result<void> InterruptRecovery(Context& ctx, Runbook& runbook);
  Result<void> RecoverAndRead(Context& ctx);
  [[nodiscard]] std::string Describe(const Messages& messages) const;

  Workload& workload_;
  Cluster& cluster_;
  client::ClientInstance& client_;
  const LogAuditor& auditor_;
  const Tick began_;
  std::vector<int> masters_;  // nodes, by broker
};

}  // namespace rmq::simtest
