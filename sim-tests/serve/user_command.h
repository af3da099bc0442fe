// UserCommand has the programs that `rmq-sim serve` runs against its cluster, and the signals that
// end a run. The command is the test, whose end ends the run. The application is what the test
// tests, and a fault may kill it (SERVE-24). While a UserCommand exists, the process's stop signals
// come through a descriptor.
#pragma once

#include <chrono>
#include <csignal>
#include <optional>
#include <string>
#include <vector>

#include "serve/child_process.h"
#include "serve/owned_descriptor.h"

namespace rmq::simtest {

class UserCommand {
 public:
  // `words` may be empty: then only a signal ends the run. A shell reads `application`.
  UserCommand(std::vector<std::string> words, const std::optional<std::string>& application);
  UserCommand(const UserCommand&) = delete;
  UserCommand& operator=(const UserCommand&) = delete;

  void Start(Variables environment);
  // Becomes readable when RunShouldEnd has news. It must also be called often while needs_care().
  [[nodiscard]] int signals() const { return signals_.get(); }
  [[nodiscard]] bool needs_care() const { return has_news_ || due_.has_value(); }
  // Whether the command has ended or a stop signal has come, and the application has then had the
  // time to shut down. It also starts a killed application again.
  bool RunShouldEnd();
  void KillApplication();
  // Stops what still runs, at last with SIGKILL. Stop signals act as usual again.
  void End();

  // The command's, or 0 without one. REQUIRES: End was called.
  [[nodiscard]] int exit_code() const { return command_.has_value() ? command_->exit_code() : 0; }

 private:
  using Clock = std::chrono::steady_clock;
  enum class State : uint8_t { kAbsent, kRuns, kKilled, kStops };

  void TendApplication();

  sigset_t former_mask_{};
  OwnedDescriptor signals_;
  Variables environment_;
  std::optional<ChildProcess> command_;
  std::optional<ChildProcess> application_;
  State state_ = State::kAbsent;          // of the application
  std::optional<Clock::time_point> due_;  // its restart, or the end of its time to shut down
  bool has_started_ = false;
  bool has_news_ = false;
  bool ends_ = false;
};

}  // namespace rmq::simtest
