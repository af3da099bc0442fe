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
#include "harness/mistakes/ledger.h"
#include "harness/mistakes/runbook.h"
#include "wire/recovery.h"

namespace rmq::simtest {

class RecoveryCheck {
 public:
  // Only what `auditor` hears from now on counts as a report.
  RecoveryCheck(Cluster& cluster, client::ClientInstance& client, const LogAuditor& auditor,
                Ledger& ledger)
      : cluster_(cluster),
        client_(client),
        auditor_(auditor),
        ledger_(ledger),
        began_(cluster.sim().Now()) {}

  // REQUIRES: the Ledger sends no more.
  void Run(Context& ctx, std::span<Runbook> runbooks);

  // A deletion has got no response, so a kill may have come between its record and its log line.
  void NoteInterruptedDeletion(int broker) { interrupted_deletions_.insert(broker); }

  // Fails unless the master on `node` has heard all its members.
  Result<wire::RecoverableList> List(Context& ctx, int node);
  Result<void> Recover(Context& ctx, int node, const std::string& id);

 private:
  // False: a replica group does not settle.
  bool FindMasters(Context& ctx, std::span<Runbook> runbooks);
  Result<Ledger::Ids> FindMissing(Context& ctx);
  Result<void> CheckIsReported(Context& ctx, const Runbook& runbook, const Ledger::Ids& missing);
  Result<void> RecoverAll(Context& ctx, int node);
  Result<void> InterruptRecovery(Context& ctx, Runbook& runbook);
  Result<void> RecoverAndRead(Context& ctx);
  [[nodiscard]] std::string Describe(const Ledger::Ids& ids) const;

  Cluster& cluster_;
  client::ClientInstance& client_;
  const LogAuditor& auditor_;
  Ledger& ledger_;
  const Tick began_;
  std::vector<int> masters_;             // nodes, by broker
  std::set<int> interrupted_deletions_;  // brokers
};

}  // namespace rmq::simtest
