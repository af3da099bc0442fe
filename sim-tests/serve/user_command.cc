#include "serve/user_command.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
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
constexpr int kGraceMs = 5000;

[[noreturn]] void BecomeCommand(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  ::execvp(pointers.front(), pointers.data());
  fmt::print(stderr, "rmq-sim: {} can't be started: {}\n", words.front(), std::strerror(errno));
  ::_exit(kNotStarted);
}

}  // namespace

UserCommand::UserCommand(std::vector<std::string> words) : words_(std::move(words)) {
  std::signal(SIGCHLD, SIG_DFL);  // Where it is ignored, a child leaves no exit code.
  sigset_t watched;
  ::sigemptyset(&watched);
  for (const int signal : {SIGINT, SIGTERM, SIGCHLD}) ::sigaddset(&watched, signal);
  struct sigaction hang_up{};
  ::sigaction(SIGHUP, nullptr, &hang_up);
  if (hang_up.sa_handler != SIG_IGN) ::sigaddset(&watched, SIGHUP);
  signals_ = OwnedDescriptor(::signalfd(-1, &watched, SFD_NONBLOCK | SFD_CLOEXEC));
  ::sigprocmask(SIG_BLOCK, &watched, &former_mask_);
}

void UserCommand::Start(const Variables& environment) {
  if (words_.empty()) return;
  std::fflush(nullptr);
  const pid_t child = ::fork();
  if (child == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGTERM);
    ::sigprocmask(SIG_SETMASK, &former_mask_, nullptr);
    for (const auto& [name, value] : environment) ::setenv(name.c_str(), value.c_str(), 1);
    BecomeCommand(words_);
  }
  if (child > 0) {
    child_ = child;
    return;
  }
  fmt::print(stderr, "rmq-sim: {} can't be started: {}\n", words_.front(), std::strerror(errno));
  exit_code_ = kNotStarted;
  ::raise(SIGTERM);
}

bool UserCommand::RunShouldEnd() {
  signalfd_siginfo info{};
  while (::read(signals_.get(), &info, sizeof info) == sizeof info) {
    if (info.ssi_signo != SIGCHLD) stop_signal_ = static_cast<int>(info.ssi_signo);
  }
  return HasExited(WNOHANG) || stop_signal_ != 0;
}

bool UserCommand::HasExited(int wait_options) {
  int status = 0;
  if (!child_.has_value() || ::waitpid(*child_, &status, wait_options) <= 0) return false;
  child_.reset();
  exit_code_ = WIFSIGNALED(status) ? kEndedBySignal + WTERMSIG(status) : WEXITSTATUS(status);
  return true;
}

void UserCommand::End() {
  if (child_.has_value()) ::kill(*child_, SIGTERM);
  for (int waited_ms = 0; child_.has_value() && !HasExited(WNOHANG); waited_ms += kLookEveryMs) {
    if (waited_ms >= kGraceMs) {
      ::kill(*child_, SIGKILL);
      HasExited(0);
      break;
    }
    ::poll(nullptr, 0, kLookEveryMs);
  }
  static_cast<void>(RunShouldEnd());  // Takes the signals that wait, which would end the process.
  ::sigprocmask(SIG_SETMASK, &former_mask_, nullptr);
}

}  // namespace rmq::simtest
