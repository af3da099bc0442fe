// RepairAuditor watches the marks (base/marks.h) at which a broker repairs its store by itself.
// Each repair must have a cause that the run gave that broker: ORACLE-80.
//
// It passes all marks on to the watcher that was there before it. It is made before the
// Simulation, and outlives it.
#pragma once

#include <vector>

#include "base/marks.h"
#include "harness/checkers/causes.h"

namespace rmq::simtest {

class RepairAuditor final : public MarkWatcher {
 public:
  // Reports a repair of its table for which the program has no mark.
  explicit RepairAuditor(Oracle& oracle);
  ~RepairAuditor();
  RepairAuditor(const RepairAuditor&) = delete;
  RepairAuditor& operator=(const RepairAuditor&) = delete;

  // Null: marks are only passed on.
  void Watch(Cluster* cluster) { cluster_ = cluster; }

  void Reached(const Mark& mark, int64_t value) override;

 private:
  Oracle& oracle_;
  MarkWatcher* const next_;
  std::vector<Cause> causes_;  // for each of AllMarks(); kNone: the mark is no repair
  Cluster* cluster_ = nullptr;
};

}  // namespace rmq::simtest
