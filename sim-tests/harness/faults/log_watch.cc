#include "harness/faults/log_watch.h"

#include <algorithm>

namespace rmq::simtest {
namespace {

size_t At(LogMoment moment) {
  return static_cast<size_t>(moment);
}

}  // namespace

Result<void> LogWatch::Await(Context& ctx, const sim::Machine& broker, LogMoment moment,
                             uint64_t nth) {
  const Progress& log = logs_[broker.name()];
  const uint64_t goal = log[At(LogMoment::kWriting)] + nth;
  while (log[At(moment)] < goal) RMQ_TRY(changed_.Wait(ctx));
  return {};
}

Result<std::string> LogWatch::AwaitOperation(Context& ctx, std::string prefix,
                                             std::string_view part, uint64_t nth) {
  const auto countdown = std::make_shared<Countdown>(std::move(prefix), part, nth);
  countdowns_.push_back(countdown);
  while (countdown->left > 0) RMQ_TRY(changed_.Wait(ctx));
  return countdown->machine;
}

void LogWatch::Take(const Step& step) {
  uint64_t& writes = (*step.log)[At(step.moment)];
  writes = std::max(writes, step.writes);
  changed_.NotifyAll();
}

uint64_t LogWatch::FileOperationBegan(Tick at, std::string_view process, std::string_view what,
                                      uint64_t bytes) {
  const uint64_t number = TraceRelay::FileOperationBegan(at, process, what, bytes);
  for (const auto& countdown : countdowns_) {
    if (countdown->left == 0 || !process.starts_with(countdown->prefix) ||
        !what.contains(countdown->part)) {
      continue;
    }
    countdown->machine = MachineOf(process);
    if (--countdown->left == 0) changed_.NotifyAll();
  }
  if (!what.contains("/commitlog/") || what.contains("/extracts")) return number;
  Progress& log = logs_[std::string(MachineOf(process))];
  if (what.contains(": write at ")) {
    const uint64_t writes = log[At(LogMoment::kWriting)] + 1;
    Take({&log, LogMoment::kWriting, writes});
    under_way_[number] = {&log, LogMoment::kWritten, writes};
  } else if (what.ends_with(": sync")) {
    under_way_[number] = {&log, LogMoment::kSynced, log[At(LogMoment::kWritten)]};
  }
  return number;
}

void LogWatch::FileOperationEnded(Tick at, uint64_t number, bool failed) {
  TraceRelay::FileOperationEnded(at, number, failed);
  const auto step = under_way_.extract(number);
  if (!step.empty() && !failed) Take(step.mapped());
}

}  // namespace rmq::simtest
