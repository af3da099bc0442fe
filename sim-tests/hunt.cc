#include "hunt.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <vector>

#include "cpu_time.h"
#include "explore/excuse_tally.h"
#include "explore/mark_counts.h"
#include "replay/commands.h"
#include "replay/outcome.h"
#include "replay/run_record.h"

namespace rmq::simtest {
namespace {

// What a worker tells over its pipe: that it begins a seed, then how that went.
struct Line {
  uint64_t seed = 0;
  bool done = false;
  bool red = false;
  bool idle = false;  // without acked messages, or without faults
  uint64_t acked = 0;
  uint64_t excused = 0;
  uint64_t events = 0;
  uint64_t faults = 0;
  int64_t cpu_us = 0;
  ExcuseCounts excuses{};
  MarkSet marks;
  char cause[200] = {};  // of a red one; ends with 0. A pipe takes up to 4096 bytes as a whole.
};

void Tell(int pipe, const Line& line) {
  if (::write(pipe, &line, sizeof line) != sizeof line) ::_exit(0);
}

void RunAndTell(int pipe, const HuntOptions& hunt, MarkCounts& marks, uint64_t seed) {
  marks.BeginRun();
  Tell(pipe, {.seed = seed});
  const int64_t began = CpuMicroseconds();
  const SwarmReport report = hunt.world({.seed = seed, .policy = hunt.policy});
  if (!report.ok()) {
    fmt::print("seed {}: {}\n{}", seed, VerdictInWords(report),
               DescribeViolations(report.violations));
    if (hunt.can_shrink) PrintShrinkCommand(seed);
  }
  std::fflush(stdout);
  Line line{.seed = seed,
            .done = true,
            .red = !report.ok(),
            .idle = IsSwarmSeed(seed) && (report.acked == 0 || report.fault_count == 0),
            .acked = report.acked,
            .excused = report.excused,
            .events = report.run.steps,
            .faults = static_cast<uint64_t>(report.fault_count),
            .cpu_us = CpuMicroseconds() - began,
            .excuses = report.excuses,
            .marks = marks.reached()};
  if (line.red) CauseOf(report.violations.front()).copy(line.cause, sizeof line.cause - 1);
  Tell(pipe, line);
}

// Ends the process where --first and --step pass all such seeds by.
uint64_t NextSeedWithTraits(const HuntOptions& options, uint64_t seed) {
  constexpr int kMostTries = 10'000;
  for (int i = 0; i < kMostTries; ++i, seed += options.step) {
    if (std::ranges::includes(TraitsOfSeed(seed), options.traits)) return seed;
  }
  fmt::print(stderr, "--with: none of {} seeds has all of these traits\n", kMostTries);
  ::_exit(2);
}

class Hunter {
 public:
  explicit Hunter(const HuntOptions& options)
      : options_(options),
        round_(options.has_all_worlds ? SeedsInARound() : 1),
        seed_count_(std::min(options.seeds, UINT64_MAX / round_) * round_),
        jobs_(static_cast<uint64_t>(std::max(options.jobs, 1))) {}

  bool Run(Results& results) {
    static_cast<void>(SeedOf(0));  // Before there are workers: it may end the process.
    for (uint64_t job = 0; job < jobs_; ++job) workers_.push_back(StartWorker(job));
    while (Wait()) PrintProgress();
    if (options_.marks) PrintMarks();
    for (const MarkCover::Run& run : cover_.Choose())
      fmt::print("cover: {} adds {} marks\n", run.seed, run.marks.count());
    PrintSums();
    PutSums(results);
    const bool all = finished_ == seed_count_ || (TimeIsUp() && finished_ > 0);
    return red_ == 0 && !TooManyIdle() && all;
  }

 private:
  struct Worker {
    pid_t pid = 0;
    int pipe = -1;
    uint64_t next = 0;     // the index of its next seed
    bool running = false;  // a seed has begun and not ended
  };

  uint64_t SeedOf(uint64_t index) const {
    if (options_.has_all_worlds) {
      return SeedOfRound(options_.first + index / round_ * options_.step, index % round_);
    }
    if (options_.traits.empty()) return options_.first + index * options_.step;
    while (chosen_.size() <= index) {
      chosen_.push_back(NextSeedWithTraits(
          options_, chosen_.empty() ? options_.first : chosen_.back() + options_.step));
    }
    return chosen_[index];
  }

  // Takes the seeds of the indexes `from`, from + jobs, …
  Worker StartWorker(uint64_t from) {
    int ends[2];
    if (::pipe(ends) != 0) std::abort();
    std::fflush(stdout);
    const pid_t pid = ::fork();
    if (pid == 0) {
      for (const Worker& other : workers_) ::close(other.pipe);
      ::close(ends[0]);
      for (uint64_t i = from; i < seed_count_ && !TimeIsUp(); i += jobs_) {
        RunAndTell(ends[1], options_, marks_, SeedOf(i));
      }
      ::_exit(0);
    }
    ::close(ends[1]);
    return {.pid = pid, .pipe = ends[0], .next = from};
  }

  // False: nobody works any more.
  bool Wait() {
    std::vector<pollfd> polled;
    for (const Worker& worker : workers_) {
      polled.push_back({.fd = worker.pipe, .events = POLLIN, .revents = 0});
    }
    ::poll(polled.data(), polled.size(), /*milliseconds=*/1000);
    for (size_t i = 0; i < workers_.size(); ++i) {
      if (polled[i].revents == 0) continue;
      Line line;
      if (::read(workers_[i].pipe, &line, sizeof line) == sizeof line) {
        Heard(workers_[i], line);
      } else {
        Ended(workers_[i]);
      }
    }
    if (options_.stop_at_first && red_ > 0) StopAll();
    std::erase_if(workers_, [](const Worker& worker) { return worker.pipe < 0; });
    return !workers_.empty();
  }

  double Seconds() const {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count();
  }

  // A seed's only fault may meet a broker that is down already. Where that is no exception, green
  // seeds prove little.
  bool TooManyIdle() const { return idle_ > 1 + finished_ / round_ / 100; }

  bool TimeIsUp() const { return options_.minutes > 0 && Seconds() >= 60.0 * options_.minutes; }

  // Where nobody looks on, a line a minute.
  void PrintProgress() {
    const bool watched = ::isatty(STDERR_FILENO) != 0;
    if (Seconds() < next_progress_) return;
    next_progress_ = Seconds() + (watched ? 1 : 60);
    if (finished_ == 0) return;
    fmt::print(stderr, "{}{} seeds, {} red, {:.0f} s{}", watched ? "\r\033[K" : "", finished_, red_,
               Seconds(), watched ? "" : "\n");
  }

  void Heard(Worker& worker, const Line& line) {
    worker.running = !line.done;
    if (!line.done) return;
    worker.next += jobs_;
    ++finished_;
    acked_ += line.acked;
    events_ += line.events;
    faults_ += line.faults;
    cpu_us_ += line.cpu_us;
    cpu_us_by_world_[WorldOfSeed(line.seed).name].push_back(line.cpu_us);
    if (options_.cover && !line.red)
      cover_.Add({.seed = line.seed, .cost = line.events, .marks = line.marks});
    if (IsSwarmSeed(line.seed)) excuses_.Add(line.excuses, line.acked, line.excused);
    if (line.idle) {
      fmt::print("seed {} had {} messages acknowledged and {} faults\n", line.seed, line.acked,
                 line.faults);
      ++idle_;
    }
    if (line.red) FoundBy(line.seed, line.cause);
  }

  void Ended(Worker& worker) {
    int status = 0;
    ::waitpid(worker.pid, &status, 0);
    ::close(worker.pipe);
    worker.pipe = -1;
    if (!worker.running) return;
    const uint64_t seed = SeedOf(worker.next);
    fmt::print("seed {}: crash: the process ended with {} {}\n", seed,
               WIFSIGNALED(status) ? "signal" : "code",
               WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
    if (options_.can_shrink) PrintShrinkCommand(seed);
    ++finished_;
    FoundBy(seed, "crash");
    if (!options_.stop_at_first) worker = StartWorker(worker.next + jobs_);
  }

  void FoundBy(uint64_t seed, const std::string& cause) {
    if (red_++ == 0) first_red_ = seed;
    seeds_by_cause_[cause].push_back(seed);
    if (!options_.scripts.empty()) {
      SaveSeed(seed, fmt::format("{}/seed-{}.script", options_.scripts, seed));
    }
  }

  void StopAll() {
    for (Worker& worker : workers_) {
      if (worker.pipe < 0) continue;
      ::kill(worker.pid, SIGKILL);
      ::waitpid(worker.pid, nullptr, 0);
      ::close(worker.pipe);
      worker.pipe = -1;
    }
  }

  void PrintMarks() const {
    const std::vector<MarkCounts::Count> counts = marks_.Counts();
    const auto missed = std::ranges::count(counts, 0U, &MarkCounts::Count::runs);
    fmt::print("{} marks, {} of them reached by no seed\n", counts.size(), missed);
    for (const MarkCounts::Count& mark : counts) {
      fmt::print("{:>8}  {}", mark.runs, mark.name);
      if (mark.most > 1) fmt::print(": at most {}", mark.most);
      fmt::print("\n");
    }
  }

  void PrintSums() const {
    rusage usage{};
    ::getrusage(RUSAGE_CHILDREN, &usage);
    const double cpu = static_cast<double>(std::max<int64_t>(cpu_us_, 1)) / 1e6;
    fmt::print("{} seeds from {}: {} with a violation, {} without acked messages or faults\n",
               finished_, options_.first, red_, idle_);
    for (auto [world, times] : cpu_us_by_world_) {
      std::ranges::sort(times);
      fmt::print("{}: {} seeds, {} ms of CPU in the median\n", world, times.size(),
                 times[times.size() / 2] / 1000);
    }
    fmt::print("in all: {} acknowledged messages, {} faults, {} events\n", acked_, faults_,
               events_);
    fmt::print("per CPU second: {:.0f} events, {:.0f} acknowledged messages\n",
               static_cast<double>(events_) / cpu, static_cast<double>(acked_) / cpu);
    fmt::print("{:.0f} seeds per hour and core; peak memory {} MB\n",
               static_cast<double>(finished_) * 3600 / cpu, usage.ru_maxrss / 1024);
    fmt::print("{}", excuses_.ToString());
    for (const auto& [cause, seeds] : seeds_by_cause_) {
      fmt::print("{} seeds, the first is {}: {}\n", seeds.size(), std::ranges::min(seeds),
                 CauseInWords(cause));
    }
    if (red_ > 0) fmt::print("found by seed {}\n", first_red_);
    if (TooManyIdle()) fmt::print("FAILED: too many seeds without acked messages or faults\n");
    fmt::print("{} passed, {} failed\n", finished_ - red_, red_);
  }

  void PutSums(Results& results) const {
    results.Put("first", options_.first);
    results.Put("seeds", finished_);
    results.Put("red", red_);
    results.Put("idle", idle_);
    results.Put("acked", acked_);
    results.Put("faults", faults_);
    results.Put("events", events_);
    excuses_.PutInto(results);
    results.Put("cpuMicroseconds", cpu_us_);
    results.PutEach("causes", seeds_by_cause_, [&](const auto& found) {
      results.Put("cause", found.first);
      results.Put("seeds", found.second);
    });
    PutMarks(marks_.Counts(), results);
  }

  const HuntOptions options_;
  const uint64_t round_;
  const uint64_t seed_count_;
  const uint64_t jobs_;
  mutable std::vector<uint64_t> chosen_;  // the first seeds that have the traits
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  double next_progress_ = 0;
  MarkCounts marks_;
  MarkCover cover_;
  std::vector<Worker> workers_;
  uint64_t finished_ = 0;
  uint64_t red_ = 0;
  uint64_t first_red_ = 0;
  std::map<std::string, std::vector<uint64_t>> seeds_by_cause_;
  std::map<std::string_view, std::vector<int64_t>> cpu_us_by_world_;  // of each seed
  uint64_t idle_ = 0;
  uint64_t acked_ = 0;
  uint64_t events_ = 0;
  uint64_t faults_ = 0;
  int64_t cpu_us_ = 0;
  ExcuseTally excuses_;
};

}  // namespace

void PrintShrinkCommand(uint64_t seed) {
  fmt::print("next: {} shrink --seed {}\n", program_invocation_name, seed);
}

void ListSeeds(const HuntOptions& options) {
  uint64_t seed = options.first;
  for (uint64_t i = 0; i < options.seeds; ++i, seed += options.step) {
    if (!options.traits.empty()) seed = NextSeedWithTraits(options, seed);
    for (uint64_t place = 0; options.has_all_worlds && place + 1 < SeedsInARound(); ++place) {
      fmt::print("{}\n", SeedOfRound(seed, place));
    }
    fmt::print("{}\n", seed);
  }
}

bool Hunt(const HuntOptions& options, Results& results) {
  return Hunter(options).Run(results);
}

}  // namespace rmq::simtest
