#include "serve/user_command.h"

#include <fmt/format.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <cstdio>

#include "serve/setup.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kGrace{5000};

}  // namespace

UserCommand::UserCommand(std::vector<std::string> words,
                         const std::optional<std::string>& application) {
  std::signal(SIGCHLD, SIG_DFL);  // Where it is ignored, a child leaves no exit code.
  sigset_t watched;
  ::sigemptyset(&watched);
  for (const int signal : {SIGINT, SIGTERM, SIGCHLD}) ::sigaddset(&watched, signal);
  struct sigaction hang_up{};
  ::sigaction(SIGHUP, nullptr, &hang_up);
  if (hang_up.sa_handler != SIG_IGN) ::sigaddset(&watched, SIGHUP);
  signals_ = OwnedDescriptor(::signalfd(-1, &watched, SFD_NONBLOCK | SFD_CLOEXEC));
  ::sigprocmask(SIG_BLOCK, &watched, &former_mask_);
  if (!words.empty()) {
    command_.emplace(std::move(words), ChildProcess::Place::kForeground, former_mask_);
  }
  if (application.has_value()) {
    application_.emplace(std::vector<std::string>{"/bin/sh", "-c", *application},
                         ChildProcess::Place::kBackground, former_mask_);
  }
}

void UserCommand::Start(Variables environment) {
  environment_ = std::move(environment);
  if (application_.has_value()) {
    application_->Start(environment_);
    state_ = State::kRuns;
  }
  if (command_.has_value()) command_->Start(environment_);
  has_started_ = true;
  has_news_ = true;  // A start that has failed sends no signal.
}

bool UserCommand::RunShouldEnd() {
  has_news_ = false;
  signalfd_siginfo info{};
  while (::read(signals_.get(), &info, sizeof info) == sizeof info) {
    ends_ |= info.ssi_signo != SIGCHLD;
  }
  ends_ |= has_started_ && command_.has_value() && !command_->Runs();
  if (state_ != State::kAbsent) TendApplication();
  return ends_ && state_ == State::kAbsent;
}

// The cluster still serves while the application shuts down, so that its last commits arrive.
void UserCommand::TendApplication() {
  const bool runs = application_->Runs();
  const bool is_due = due_.has_value() && Clock::now() >= *due_;
  if (state_ == State::kKilled && !ends_) {
    if (runs || !is_due) return;
    application_->Start(environment_);
    state_ = State::kRuns;
    due_.reset();
  } else if (!runs) {
    if (state_ == State::kRuns && !ends_) {
      fmt::print(stderr, "rmq-sim: the application has ended by itself, with exit code {}\n",
                 application_->exit_code());
    }
    state_ = State::kAbsent;
    due_.reset();
  } else if (state_ == State::kRuns && ends_) {
    application_->Signal(SIGTERM);
    state_ = State::kStops;
    due_ = Clock::now() + kGrace;
  } else if (is_due) {
    application_->Signal(SIGKILL);
  }
}

void UserCommand::KillApplication() {
  if (state_ != State::kRuns) return;
  application_->Signal(SIGKILL);
  state_ = State::kKilled;
  due_ = Clock::now() + kApplicationRestartPause;
}

void UserCommand::End() {
  for (std::optional<ChildProcess>* const child : {&command_, &application_}) {
    if (!child->has_value()) continue;
    (*child)->Signal(SIGTERM);
    (*child)->AwaitEnd(static_cast<int>(kGrace.count()));
  }
  ends_ = true;
  static_cast<void>(RunShouldEnd());  // Takes the signals that wait, which would end the process.
  ::sigprocmask(SIG_SETMASK, &former_mask_, nullptr);
}

}  // namespace rmq::simtest
