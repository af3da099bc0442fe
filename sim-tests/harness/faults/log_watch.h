// LogWatch knows how far each broker is with its CommitLog, so that a fault can come at a moment
// that the system makes: in front of a write, between a write and its sync. Such a moment is met
// again when the program has changed and everything happens at another time (REPLAY-6).
//
// It also counts the operations on other files, for faults inside an election or a checkpoint.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "harness/trace_relay.h"
#include "runtime/mutex.h"
#include "sim/machine.h"

namespace rmq::simtest {

enum class LogMoment : uint8_t {
  kWriting,  // the write has been asked for, and nothing of it is in the file
  kWritten,  // but not synced
  kSynced,
};

class LogWatch final : public TraceRelay {
 public:
  using TraceRelay::TraceRelay;

  // Waits until the nth write from now on, 1 being the next, is that far.
  Result<void> Await(Context& ctx, const sim::Machine& broker, LogMoment moment, uint64_t nth);
  // Waits for the begin of the nth file operation whose text contains `part`, on any machine whose
  // name begins with `prefix`. Returns that machine's name.
  Result<std::string> AwaitOperation(Context& ctx, std::string prefix, std::string_view part,
                                     uint64_t nth);
  // Nobody waits any more.
  void Close() { closed_ = true; }

  bool wants_file_operations() const override {
    return !closed_ || TraceRelay::wants_file_operations();
  }
  uint64_t FileOperationBegan(Tick at, std::string_view process, std::string_view what,
                              uint64_t bytes) override;
  void FileOperationEnded(Tick at, uint64_t number, bool failed) override;

 private:
  // How many writes are how far: by LogMoment.
  using Progress = std::array<uint64_t, 3>;
  struct Step {
    Progress* log = nullptr;
    LogMoment moment = LogMoment::kWritten;
    uint64_t writes = 0;
  };
  struct Countdown {
    std::string prefix;
    std::string_view part;
    uint64_t left = 0;
    std::string machine;  // of the last operation that was counted
  };
  void Take(const Step& step);

  std::map<std::string, Progress, std::less<>> logs_;  // by machine
  std::map<uint64_t, Step> under_way_;                 // what the end of an operation means
  std::vector<std::shared_ptr<Countdown>> countdowns_;
  bool closed_ = false;
  runtime::Condition changed_;
};

}  // namespace rmq::simtest
