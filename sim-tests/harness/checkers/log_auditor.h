// LogAuditor reads what the servers of a run log, and watches the marks (base/marks.h) at which a
// broker repairs its store. Each error, drop and repair must have a cause that the run gave that
// broker: ORACLE-57, ORACLE-80.
//
// It also tells the Oracle which records expire, and which queues are cleaned. It
// passes lines and marks on. It is made before the Simulation, and outlives it.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/marks.h"
#include "harness/checkers/causes.h"
#include "sim/sim_runtime.h"

namespace rmq::simtest {

class LogAuditor final : public sim::LogSink, public MarkWatcher {
 public:
  // `next` gets the lines from `next_level` on. It may be null.
  LogAuditor(Oracle& oracle, sim::LogSink* next,
             runtime::LogLevel next_level = runtime::LogLevel::kWarn);
  ~LogAuditor() override { mark_watcher = next_watcher_; }
  LogAuditor(const LogAuditor&) = delete;
  LogAuditor& operator=(const LogAuditor&) = delete;

  // Null: nothing is judged.
  void Watch(Cluster* cluster) { cluster_ = cluster; }
  // Whether a member of `broker` has logged a cut of acknowledged records.
  [[nodiscard]] bool HasReportedLoss(int broker, Tick since) const;

  void Write(Tick at, std::string_view process, runtime::LogLevel level, std::string_view area,
             std::string_view line) override;
  void Reached(const Mark& mark, int64_t value) override;

 private:
  void NoteEvent(int node, std::string_view line);
  void NoteHolds(int node);
  [[nodiscard]] bool HasCause(int node, runtime::LogLevel level, std::string_view line) const;
  // For a process that is no broker of the cluster.
  [[nodiscard]] bool HasCauseAtOther(std::string_view process, runtime::LogLevel level,
                                     std::string_view line) const;
  [[nodiscard]] bool DropHasCause(int node, std::string_view line) const;

  Oracle& oracle_;
  sim::LogSink* const next_;
  const runtime::LogLevel next_level_;
  MarkWatcher* const next_watcher_;
  std::vector<Cause> causes_of_marks_;  // for each of AllMarks(); kNone: the mark is no repair
  Cluster* cluster_ = nullptr;
  std::map<int, Tick> loss_reported_at_;  // by broker, the last time
};

}  // namespace rmq::simtest
