#include "harness/faults/log_watch.h"

#include <algorithm>

namespace rmq::simtest {
namespace {

size_t At(LogMoment moment) {
  return static_cast<size_t>(moment);
}

}  // namespace

LogWatch::LogWatch(sim::Scheduler& scheduler) : scheduler_(scheduler), next_(scheduler.trace()) {
  scheduler_.TraceTo(this);
}

LogWatch::~LogWatch() {
  scheduler_.TraceTo(next_);
}

Result<void> LogWatch::Await(Context& ctx, const sim::Machine& broker, LogMoment moment,
                             uint64_t nth) {
  const Progress& log = logs_[broker.name()];
  const uint64_t goal = log[At(LogMoment::kWriting)] + nth;
  while (log[At(moment)] < goal) RMQ_TRY(changed_.Wait(ctx));
  return {};
}

void LogWatch::Take(const Step& step) {
  uint64_t& writes = (*step.log)[At(step.moment)];
  writes = std::max(writes, step.writes);
  changed_.NotifyAll();
}

uint64_t LogWatch::FileOperationBegan(Tick at, std::string_view process, std::string_view what,
                                      uint64_t bytes) {
  const uint64_t number =
      next_ == nullptr ? ++operations_ : next_->FileOperationBegan(at, process, what, bytes);
  if (!what.contains("/commitlog/")) return number;
  Progress& log = logs_[std::string(process.substr(0, process.find('/')))];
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
  if (next_ != nullptr) next_->FileOperationEnded(at, number, failed);
  const auto step = under_way_.extract(number);
  if (!step.empty() && !failed) Take(step.mapped());
}

void LogWatch::ProcessChanged(Tick at, std::string_view process, std::string_view what) {
  if (next_ != nullptr) next_->ProcessChanged(at, process, what);
}

void LogWatch::BytesWritten(Tick at, std::string_view process, std::string_view to_machine,
                            uint64_t pipe, Slice bytes) {
  if (next_ != nullptr) next_->BytesWritten(at, process, to_machine, pipe, bytes);
}

void LogWatch::BytesRead(Tick at, std::string_view process, uint64_t pipe, size_t count) {
  if (next_ != nullptr) next_->BytesRead(at, process, pipe, count);
}

}  // namespace rmq::simtest
