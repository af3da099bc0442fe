// UserCommand is the program that `rmq-sim serve` runs against its cluster, and the signals that
// end a run. While it exists, the process's stop signals come through a descriptor.
#pragma once

#include <sys/types.h>

#include <csignal>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "serve/owned_descriptor.h"

namespace rmq::simtest {

class UserCommand {
 public:
  using Variables = std::vector<std::pair<std::string, std::string>>;

  // `words` may be empty: then only a signal ends the run.
  explicit UserCommand(std::vector<std::string> words);
  UserCommand(const UserCommand&) = delete;
  UserCommand& operator=(const UserCommand&) = delete;

  // No shell reads the words. A program that can't be started says so, and exits with 127. It gets
  // SIGTERM if this process dies.
  void Start(const Variables& environment);
  // Becomes readable when RunShouldEnd has news.
  [[nodiscard]] int signals() const { return signals_.get(); }
  // Whether the command has ended, or a stop signal has come.
  bool RunShouldEnd();
  // Stops the command if it still runs, at last with SIGKILL. Stop signals act as usual again.
  void End();

  // As a shell's: 128 + n after the signal n. 0 without a command. REQUIRES: End was called.
  [[nodiscard]] int exit_code() const { return exit_code_; }

 private:
  bool HasExited(int wait_options);

  std::vector<std::string> words_;
  sigset_t former_mask_{};
  OwnedDescriptor signals_;
  std::optional<pid_t> child_;
  int stop_signal_ = 0;
  int exit_code_ = 0;
};

}  // namespace rmq::simtest
