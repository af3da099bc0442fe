// A ChildProcess is a program of the user's that `rmq-sim serve` starts.
#pragma once

#include <sys/types.h>

#include <csignal>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rmq::simtest {

using Variables = std::vector<std::pair<std::string, std::string>>;

class ChildProcess {
 public:
  // A background process leads a process group of its own, which gets its signals. It has no input,
  // and its output goes to stderr.
  enum class Place : uint8_t { kForeground, kBackground };

  // `mask` has the signals that are blocked in the child.
  ChildProcess(std::vector<std::string> words, Place place, const sigset_t& mask)
      : words_(std::move(words)), place_(place), mask_(mask) {}
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  // No shell reads the words. A program that can't be started says so, and exits with 127. It gets
  // SIGTERM if this process dies. REQUIRES: it does not run.
  void Start(const Variables& environment);
  // A background process runs while its process group has a member. Does not wait.
  bool Runs();
  void Signal(int signal) const;
  // Returns when it has ended. It gets SIGKILL after `grace_ms`.
  void AwaitEnd(int grace_ms);

  // As a shell's: 128 + n after the signal n. 0 until it has ended.
  [[nodiscard]] int exit_code() const { return exit_code_; }

 private:
  [[noreturn]] void BecomeProgram(const Variables& environment);
  // For kill and waitpid. REQUIRES: it runs.
  [[nodiscard]] pid_t target() const {
    return place_ == Place::kBackground ? -pid_.value() : pid_.value();
  }

  std::vector<std::string> words_;
  const Place place_;
  const sigset_t mask_;
  std::optional<pid_t> pid_;
  int exit_code_ = 0;
};

}  // namespace rmq::simtest
