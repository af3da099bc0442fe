#include "explore/explorer.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <set>

#include "base/assert.h"
#include "base/hash.h"

namespace rmq::simtest {
namespace {

// A mark is rare if fewer than one seed in so many comes by.
constexpr uint64_t kRare = 16;
constexpr uint64_t kSeedsToLearn = 100;  // what is rare
// Copies that go on from one place, and from all places behind one seed.
constexpr uint64_t kMostAtOnce = 128;
constexpr uint64_t kMostOfASeed = 2000;
constexpr uint64_t kMostScripts = 100;
constexpr size_t kLongestCause = 400;

// A cell is all runs that have come by the same rare marks. Two that share a counter do no harm.
constexpr size_t kCells = size_t{1} << 20;

class Explorer final : public MarkWatcher {
 public:
  Explorer(const World& world, const ExploreOptions& options);
  ~Explorer();
  Explored Run();

 private:
  // What all processes see.
  struct Shared {
    std::atomic<uint64_t> seeds;
    std::atomic<uint64_t> branches;
    std::atomic<uint64_t> failed;
    std::array<std::atomic<uint32_t>, kCells> runs_in_cell;
    // The cause of each saved failure, ended by a 0.
    std::array<std::array<char, kLongestCause + 1>, kMostScripts> causes;
  };

  void RunSeeds(uint64_t job);
  SwarmReport RunAndSplit(const SwarmOptions& options);
  void Reached(const Mark& mark, int64_t value) override;
  void Split(uint64_t copies);
  bool GoesOnAsCopy(uint64_t number);
  bool Done() const;

  void Save(RunRecord record);
  [[noreturn]] void EndBranch(const SwarmReport& report);
  static void SaveLastWords(int signal);
  std::string FileOf(uint64_t failure) const;

  const World& world_;
  const ExploreOptions options_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  Shared* shared_ = nullptr;
  MarkCounts by_seeds_;
  MarkCounts by_all_;

  // --- of the run of this process ---
  const sim::DrawRecord* draws_ = nullptr;
  uint64_t branch_ = 0;  // its number; 0: a plain seed
  uint64_t suffix_key_ = 0;
  uint64_t cell_ = 0;
  uint64_t copies_left_ = kMostOfASeed;
};

Explorer* g_explorer = nullptr;  // NOLINT: for the handler of a branch's death

Explorer::Explorer(const World& world, const ExploreOptions& options)
    : world_(world), options_(options) {
  void* const memory = ::mmap(nullptr, sizeof(Shared), PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  RMQ_ASSERT(memory != MAP_FAILED);
  shared_ = static_cast<Shared*>(memory);  // All zeros.
}

Explorer::~Explorer() {
  ::munmap(shared_, sizeof(Shared));
}

bool Explorer::Done() const {
  if (shared_->seeds + shared_->branches >= options_.runs) return true;
  if (options_.stop_at_first && shared_->failed > 0) return true;
  return options_.minutes > 0 &&
         std::chrono::steady_clock::now() - began_ >= std::chrono::minutes(options_.minutes);
}

Explored Explorer::Run() {
  std::fflush(stdout);
  for (uint64_t job = 0; job < static_cast<uint64_t>(options_.jobs); ++job) {
    if (::fork() != 0) continue;
    RunSeeds(job);
    ::_exit(0);
  }
  while (::wait(nullptr) > 0) continue;
  Explored explored{.seeds = shared_->seeds,
                    .branches = shared_->branches,
                    .failed = shared_->failed,
                    .by_seeds = by_seeds_.Counts(),
                    .by_all = by_all_.Counts(),
                    .files_by_cause = {}};
  for (uint64_t failure = 1; failure <= std::min(explored.failed, kMostScripts); ++failure) {
    const std::string cause = shared_->causes.at(failure - 1).data();
    if (!cause.empty()) explored.files_by_cause[cause].push_back(FileOf(failure));
  }
  return explored;
}

void Explorer::RunSeeds(uint64_t job) {
  const World splitting = [this](const SwarmOptions& options) { return RunAndSplit(options); };
  for (uint64_t i = job; !Done(); i += static_cast<uint64_t>(options_.jobs)) {
    ++shared_->seeds;
    RunRecord record = RunTrials(splitting, {{.seed = options_.first + i}}).front();
    if (record.violation.has_value()) Save(std::move(record));
  }
}

// In a process of its own: that of a seed, and then also in each of its copies.
SwarmReport Explorer::RunAndSplit(const SwarmOptions& options) {
  draws_ = options.record;
  ++shared_->runs_in_cell[cell_];
  SwarmOptions own = options;
  own.suffix_key = &suffix_key_;
  own.ends_with = [&](const Violation& violation) {
    copies_left_ = 0;  // All of them would fail.
    return options.ends_with(violation);
  };
  mark_watcher = this;
  SwarmReport report = world_(own);
  mark_watcher = nullptr;
  if (branch_ != 0) EndBranch(report);
  return report;
}

// EXPLORE-2. Called anywhere in the run, on the small stack of a fiber too.
void Explorer::Reached(const Mark& mark, int64_t value) {
  const bool rare = by_seeds_.RunsOf(mark) * kRare < shared_->seeds;
  const MarkCounts::News news = by_all_.Add(mark, value);
  if (branch_ == 0) by_seeds_.Add(mark, value);
  if (shared_->seeds < kSeedsToLearn) return;
  if (news == MarkCounts::News::kNone || (news == MarkCounts::News::kOfThisRun && !rare)) return;
  const uint64_t runs_before = shared_->runs_in_cell[cell_ % kCells];
  cell_ ^= MixBits(StableHash(mark.name) + static_cast<uint64_t>(value));
  const uint64_t runs_here = ++shared_->runs_in_cell[cell_ % kCells];
  if (runs_here >= runs_before) return;
  Split(std::min({runs_before - runs_here, kMostAtOnce, copies_left_}));
}

// One copy after another runs to its end, then this run goes on. What they may split further is
// shared out, so that the first one does not take it all.
void Explorer::Split(uint64_t copies) {
  copies_left_ = (copies_left_ - copies) / (copies + 1);
  shared_->runs_in_cell[cell_ % kCells] += static_cast<uint32_t>(copies);
  for (; copies > 0 && !Done(); --copies) {
    if (GoesOnAsCopy(++shared_->branches)) return;
  }
}

bool Explorer::GoesOnAsCopy(uint64_t number) {
  const pid_t pid = ::fork();
  if (pid != 0) {
    ::waitpid(pid, nullptr, 0);
    return false;
  }
  branch_ = number;
  suffix_key_ = MixBits(number);
  g_explorer = this;
  // On the stack that RunTrials has made for this.
  struct sigaction action{};
  action.sa_handler = SaveLastWords;
  action.sa_flags = static_cast<int>(SA_ONSTACK | SA_RESETHAND);
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL}) {
    ::sigaction(signal, &action, nullptr);
  }
  return true;
}

// --- what fails ---

std::string Explorer::FileOf(uint64_t failure) const {
  return fmt::format("{}/failure-{}.script", options_.scripts, failure);
}

void Explorer::Save(RunRecord record) {
  const uint64_t failure = ++shared_->failed;
  if (failure > kMostScripts) return;
  record.build = BuildId();
  const Result<void> saved = record.Save(FileOf(failure));
  if (!saved.has_value()) {
    fmt::print(stderr, "{}\n", saved.error().message());
  } else if (record.violation.has_value()) {
    auto& cause = shared_->causes.at(failure - 1);
    CauseOf(*record.violation).copy(cause.data(), kLongestCause);
  }
}

void Explorer::EndBranch(const SwarmReport& report) {
  if (!report.ok()) {
    RunRecord record{
        .violation = report.violations.front(), .hash = report.run.hash, .draws = *draws_};
    for (const Violation& violation : report.violations) record.causes.insert(CauseOf(violation));
    Save(std::move(record));
  }
  ::_exit(0);
}

// What it calls is not safe in general; the worst that can happen is a death without a script.
void Explorer::SaveLastWords(int signal) {
  const Violation death{"crash", fmt::format("signal {}", signal)};
  g_explorer->Save({.violation = death, .causes = {CauseOf(death)}, .draws = *g_explorer->draws_});
  ::raise(signal);
}

}  // namespace

Explored Explore(const World& world, const ExploreOptions& options) {
  return Explorer(world, options).Run();
}

void Print(const Explored& explored) {
  std::set<std::string_view> by_seeds;
  for (const MarkCounts::Count& mark : explored.by_seeds) {
    if (mark.runs > 0) by_seeds.insert(mark.name);
  }
  for (const MarkCounts::Count& mark : explored.by_all) {
    if (mark.runs == 0 || by_seeds.contains(mark.name)) continue;
    fmt::print("{:>8}  {}: by branches alone\n", mark.runs, mark.name);
  }
  for (const auto& [cause, files] : explored.files_by_cause) {
    fmt::print("{} runs: {}\nnext: {} shrink {}\n", files.size(), CauseInWords(cause),
               program_invocation_name, files.front());
  }
  fmt::print("{} seeds and {} branches, {} failed; {} marks reached, {} of them by seeds\n",
             explored.seeds, explored.branches, explored.failed,
             std::ranges::count_if(explored.by_all, [](const auto& mark) { return mark.runs > 0; }),
             by_seeds.size());
}

void Put(const Explored& explored, Results& results) {
  results.Put("seeds", explored.seeds);
  results.Put("branches", explored.branches);
  results.Put("failed", explored.failed);
  results.PutEach("causes", explored.files_by_cause, [&](const auto& found) {
    results.Put("cause", found.first);
    results.Put("records", found.second);
  });
  PutMarks(explored.by_all, results);
}

}  // namespace rmq::simtest
