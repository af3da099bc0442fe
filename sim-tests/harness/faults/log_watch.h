// LogWatch knows how far each broker is with its CommitLog, so that a fault can come at a moment
// that the system makes: in front of a write, between a write and its sync. Such a moment is met
// again when the program has changed and everything happens at another time (REPLAY-6).
//
// It listens where the trace of a run goes, and passes everything on. Make it before the brokers
// start; no process may take a step after its end.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>

#include "runtime/mutex.h"
#include "sim/machine.h"
#include "sim/scheduler.h"
#include "sim/trace_sink.h"

namespace rmq::simtest {

enum class LogMoment : uint8_t {
  kWriting,  // the write has been asked for, and nothing of it is in the file
  kWritten,  // but not synced
  kSynced,
};

class LogWatch final : public sim::TraceSink {
 public:
  explicit LogWatch(sim::Scheduler& scheduler);
  ~LogWatch() override;
  LogWatch(const LogWatch&) = delete;
  LogWatch& operator=(const LogWatch&) = delete;

  // Waits until the nth write from now on, 1 being the next, is that far.
  Result<void> Await(Context& ctx, const sim::Machine& broker, LogMoment moment, uint64_t nth);

  void ProcessChanged(Tick at, std::string_view process, std::string_view what) override;
  uint64_t FileOperationBegan(Tick at, std::string_view process, std::string_view what,
                              uint64_t bytes) override;
  void FileOperationEnded(Tick at, uint64_t number, bool failed) override;
  void BytesWritten(Tick at, std::string_view process, std::string_view to_machine, uint64_t pipe,
                    Slice bytes) override;
  void BytesRead(Tick at, std::string_view process, uint64_t pipe, size_t count) override;

  // The sink that it passes everything on to; may be null.
  sim::TraceSink* next() const { return next_; }

 private:
  // How many writes are how far: by LogMoment.
  using Progress = std::array<uint64_t, 3>;
  struct Step {
    Progress* log = nullptr;
    LogMoment moment = LogMoment::kWritten;
    uint64_t writes = 0;
  };
  void Take(const Step& step);

  sim::Scheduler& scheduler_;
  sim::TraceSink* const next_;                         // or null
  std::map<std::string, Progress, std::less<>> logs_;  // by machine
  std::map<uint64_t, Step> under_way_;                 // what the end of an operation means
  uint64_t operations_ = 0;
  runtime::Condition changed_;
};

}  // namespace rmq::simtest
