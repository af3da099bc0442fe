#include "serve/child_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace rmq::simtest {
namespace {

constexpr int kNotStarted = 127;
constexpr int kEndedBySignal = 128;
constexpr int kLookEveryMs = 20;

}  // namespace

void ChildProcess::Start(const Variables& environment) {
  if (place_ == Place::kBackground) ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  std::fflush(nullptr);
  const pid_t child = ::fork();
  if (child == 0) BecomeProgram(environment);
  if (child < 0) {
    fmt::print(stderr, "rmq-sim: {} can't be started: {}\n", words_.front(), std::strerror(errno));
    exit_code_ = kNotStarted;
    return;
  }
  // The child does the same, and either may come first.
  if (place_ == Place::kBackground) ::setpgid(child, child);
  pid_ = child;
}

void ChildProcess::BecomeProgram(const Variables& environment) {
  ::prctl(PR_SET_PDEATHSIG, SIGTERM);
  ::sigprocmask(SIG_SETMASK, &mask_, nullptr);
  if (place_ == Place::kBackground) {
    ::setpgid(0, 0);
    ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    ::dup2(STDERR_FILENO, STDOUT_FILENO);
  }
  for (const auto& [name, value] : environment) ::setenv(name.c_str(), value.c_str(), 1);
  std::vector<char*> pointers;
  for (std::string& word : words_) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  ::execvp(pointers.front(), pointers.data());
  fmt::print(stderr, "rmq-sim: {} can't be started: {}\n", words_.front(), std::strerror(errno));
  ::_exit(kNotStarted);
}

// A shell may end before the programs that it has started. They are this process's children then.
bool ChildProcess::Runs() {
  while (pid_.has_value()) {
    int status = 0;
    const pid_t ended = ::waitpid(target(), &status, WNOHANG);
    if (ended == 0) return true;
    if (ended == *pid_) {
      exit_code_ = WIFSIGNALED(status) ? kEndedBySignal + WTERMSIG(status) : WEXITSTATUS(status);
    }
    if (ended < 0) pid_.reset();
  }
  return false;
}

void ChildProcess::Signal(int signal) const {
  if (pid_.has_value()) ::kill(target(), signal);
}

void ChildProcess::AwaitEnd(int grace_ms) {
  for (int waited_ms = 0; Runs(); waited_ms += kLookEveryMs) {
    if (waited_ms >= grace_ms) Signal(SIGKILL);
    ::poll(nullptr, 0, kLookEveryMs);
  }
}

}  // namespace rmq::simtest
