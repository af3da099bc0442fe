// LogAuditor reads what the servers of a run log. Each error, and each warning that something was
// dropped or given up, must have a cause that the run gave it: ORACLE-57.
//
// It passes all lines on. It is made before the Simulation, and outlives it.
#pragma once

#include <string_view>

#include "harness/cluster/cluster.h"
#include "sim/sim_runtime.h"

namespace rmq::simtest {

class LogAuditor final : public sim::LogSink {
 public:
  // `next` may be null.
  LogAuditor(Oracle& oracle, sim::LogSink* next) : oracle_(oracle), next_(next) {}

  // Null: lines are only passed on.
  void Watch(Cluster* cluster) { cluster_ = cluster; }

  void Write(Tick at, std::string_view process, runtime::LogLevel level, std::string_view area,
             std::string_view line) override;

 private:
  bool HasCause(int node, runtime::LogLevel level, std::string_view line) const;

  Oracle& oracle_;
  sim::LogSink* const next_;
  Cluster* cluster_ = nullptr;
};

}  // namespace rmq::simtest
