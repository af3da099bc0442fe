#include "replay/trial.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>

#include "base/assert.h"

namespace rmq::simtest {
namespace {

// A file without a name that a child writes and its parent reads.
class Paper {
 public:
  Paper() : file_(::memfd_create("trial", 0)) { RMQ_ASSERT(file_ >= 0); }
  int file() const { return file_; }

  void Write(std::string_view bytes) const {
    while (!bytes.empty()) {
      const ssize_t n = ::write(file_, bytes.data(), bytes.size());
      if (n <= 0) return;
      bytes.remove_prefix(static_cast<size_t>(n));
    }
  }
  std::string ReadAndClose() const {
    std::string bytes(static_cast<size_t>(::lseek(file_, 0, SEEK_END)), '\0');
    const ssize_t n = ::pread(file_, bytes.data(), bytes.size(), 0);
    bytes.resize(static_cast<size_t>(std::max<ssize_t>(n, 0)));
    ::close(file_);
    return bytes;
  }

 private:
  int file_;
};

struct Child {
  pid_t pid = 0;
  Paper result;
  Paper errors;
};

// --- in the child ---

// Of the one run of this process, for the handler of its death.
RunRecord g_record;               // NOLINT
const Paper* g_result = nullptr;  // NOLINT

// What it calls is not safe in a signal handler. At worst the process dies without a record.
void WriteLastWords(int signal) {
  g_result->Write(g_record.ToBytes());
  ::raise(signal);
}

[[noreturn]] void RunInChild(const World& world, const Trial& trial, const Child& self,
                             int cpu_seconds) {
  const rlimit limit{static_cast<rlim_t>(cpu_seconds), static_cast<rlim_t>(cpu_seconds)};
  ::setrlimit(RLIMIT_CPU, &limit);
  ::dup2(self.errors.file(), STDERR_FILENO);
  g_result = &self.result;
  CatchDeath(WriteLastWords);

  SwarmOptions options{.seed = trial.seed, .record = &g_record.draws};
  if (trial.replay.has_value()) options.replay = &*trial.replay;
  options.ends_with = [&](const Violation& violation) {
    const std::string cause = CauseOf(violation);
    const bool wanted = trial.until.contains(cause);
    g_record.causes.insert(cause);
    if (wanted || !g_record.violation.has_value()) g_record.violation = violation;
    return wanted;
  };
  const SwarmReport report = world(options);
  g_record.hash = report.run.hash;
  self.result.Write(g_record.ToBytes());
  ::_exit(0);
}

// --- in the parent ---

Child Start(const World& world, const Trial& trial, int cpu_seconds) {
  Child child;
  std::fflush(stdout);
  child.pid = ::fork();
  RMQ_ASSERT(child.pid >= 0);
  if (child.pid == 0) RunInChild(world, trial, child, cpu_seconds);
  return child;
}

// "signal 6: draws.cc:12: assertion failed: bound > 0"
std::string Epitaph(int signal, std::string_view errors) {
  const size_t at = errors.find("assertion failed");
  if (at == std::string_view::npos) return fmt::format("signal {}", signal);
  const size_t line = errors.rfind('\n', at) + 1;
  return fmt::format("signal {}: {}", signal, errors.substr(line, errors.find('\n', at) - line));
}

RunRecord Await(const Child& child, const Trial& trial) {
  int status = 0;
  ::waitpid(child.pid, &status, 0);
  const std::string errors = child.errors.ReadAndClose();
  RunRecord record = RunRecord::FromBytes(child.result.ReadAndClose()).value_or(RunRecord{});
  record.build = BuildId();
  record.draws.seed = trial.seed;
  const bool out_of_time = WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
  if (!WIFSIGNALED(status) && WEXITSTATUS(status) == 0) return record;
  record.violation = std::nullopt;
  if (out_of_time) return record;
  record.violation = {"crash", WIFSIGNALED(status)
                                   ? Epitaph(WTERMSIG(status), errors)
                                   : fmt::format("exit code {}", WEXITSTATUS(status))};
  record.causes.insert(CauseOf(*record.violation));
  return record;
}

}  // namespace

// The handler gets a stack of its own, because fibers have small ones.
void CatchDeath(void (*handler)(int signal)) {
  static std::array<std::byte, 1 << 20> memory;
  stack_t stack{};
  stack.ss_sp = memory.data();
  stack.ss_size = memory.size();
  ::sigaltstack(&stack, nullptr);
  struct sigaction action{};
  action.sa_handler = handler;
  action.sa_flags = static_cast<int>(SA_ONSTACK | SA_RESETHAND);
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL}) {
    ::sigaction(signal, &action, nullptr);
  }
}

std::vector<RunRecord> RunTrials(const World& world, const std::vector<Trial>& trials,
                                 int cpu_seconds) {
  std::vector<Child> children;
  for (const Trial& trial : trials) children.push_back(Start(world, trial, cpu_seconds));
  std::vector<RunRecord> records;
  for (size_t i = 0; i < trials.size(); ++i) records.push_back(Await(children[i], trials[i]));
  return records;
}

}  // namespace rmq::simtest
