// TraceRelay listens where the trace of a run goes, and passes everything on to the sink that was
// there before. Make it before the processes start; no process may take a step after its end.
#pragma once

#include "sim/scheduler.h"
#include "sim/trace_sink.h"

namespace rmq::simtest {

class TraceRelay : public sim::TraceSink {
 public:
  explicit TraceRelay(sim::Scheduler& scheduler) : scheduler_(scheduler), next_(scheduler.trace()) {
    scheduler_.TraceTo(this);
  }
  ~TraceRelay() override { scheduler_.TraceTo(next_); }
  TraceRelay(const TraceRelay&) = delete;
  TraceRelay& operator=(const TraceRelay&) = delete;

  void ProcessChanged(Tick at, std::string_view process, std::string_view what) override {
    if (next_ != nullptr) next_->ProcessChanged(at, process, what);
  }
  bool wants_file_operations() const override {
    return next_ != nullptr && next_->wants_file_operations();
  }
  uint64_t FileOperationBegan(Tick at, std::string_view process, std::string_view what,
                              uint64_t bytes) override {
    return next_ == nullptr ? ++operations_ : next_->FileOperationBegan(at, process, what, bytes);
  }
  void FileOperationEnded(Tick at, uint64_t number, bool failed) override {
    if (next_ != nullptr) next_->FileOperationEnded(at, number, failed);
  }
  void BytesWritten(Tick at, std::string_view process, std::string_view to_machine, uint64_t pipe,
                    Slice bytes) override {
    if (next_ != nullptr) next_->BytesWritten(at, process, to_machine, pipe, bytes);
  }
  void BytesRead(Tick at, std::string_view process, uint64_t pipe, size_t count) override {
    if (next_ != nullptr) next_->BytesRead(at, process, pipe, count);
  }

  // May be null.
  sim::TraceSink* next() const { return next_; }

 private:
  sim::Scheduler& scheduler_;
  sim::TraceSink* const next_;
  uint64_t operations_ = 0;
};

// "broker-a" of "broker-a/broker".
inline std::string_view MachineOf(std::string_view process) {
  return process.substr(0, process.find('/'));
}

}  // namespace rmq::simtest
