// Recordings are the runs that a Console shows in place of a cluster: those it was started with,
// and their forks. A request names one by its number, `run`. Runs are only added, so a reference to
// one holds. One executor. Rules CONSOLE-20 and CONSOLE-40.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "console/call.h"
#include "console/recording.h"

namespace rmq::console {

class Recordings {
 public:
  // Runs `rmq-sim` with these arguments.
  using Simulator = std::function<Result<void>(Context&, std::vector<std::string>)>;
  struct Run {
    std::string path;
    Playback playback;
  };

  // With an empty `simulator` nothing is forked.
  Recordings(runtime::FileSystem& files, Simulator simulator)
      : files_(files), simulator_(std::move(simulator)) {}

  // Adds the run of a file. kInvalidArgument names the file and what is wrong with it.
  Result<void> Open(Context& ctx, const std::string& path);
  // The run that `input` names, or the first. REQUIRES: one is open.
  Checked<Run*> Choose(Input& input);
  // Adds the fork that `input` asks for, and returns its number. One is made at a time.
  Checked<size_t> Fork(Context& ctx, Input& input);

  const std::deque<Run>& runs() const { return runs_; }
  bool can_fork() const { return static_cast<bool>(simulator_); }

 private:
  runtime::FileSystem& files_;
  const Simulator simulator_;
  std::deque<Run> runs_;
  bool forking_ = false;
};

// {title, begin, end}
Json HeadOf(const Recording& recording);

}  // namespace rmq::console
