#include "replay/commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "base/hash.h"
#include "base/text.h"
#include "explain/recorder.h"
#include "explain/timeline_files.h"
#include "harness/checkers/invariants.h"
#include "replay/no_return.h"
#include "replay/outcome.h"
#include "replay/trial.h"
#include "rigs/worlds.h"

namespace rmq::simtest {
namespace {

constexpr size_t kReadable = 100;  // lines

// "p0/1#17" and "broker-a/t0/3" in a line.
std::set<std::string_view> NamesIn(std::string_view line) {
  constexpr std::string_view kBetween = " '\",;()";
  std::set<std::string_view> names;
  while (!line.empty()) {
    const std::string_view word = TakePart(line, kBetween);
    if (word.find_first_of("/#") != word.npos) names.insert(word);
  }
  return names;
}

// Keeps what clients and faults do, and what is said of the messages and queues that the first
// violation names, so that it can be read as a story. It ends there.
class Story final : public sim::LogSink {
 public:
  void Write(Tick at, std::string_view process, runtime::LogLevel level, std::string_view area,
             std::string_view line) override {
    if (ended_) return;
    ended_ = area == "oracle";
    const bool always =
        ended_ || area == "rig" || (area == "swarm" && level >= runtime::LogLevel::kInfo);
    // The oracle begins its line with the id of the invariant.
    const size_t id_size = ended_ ? std::min(line.find(':'), line.size()) : 0;
    const std::string text =
        (ended_ ? CheckerInWords(line.substr(0, id_size)) : "").append(line.substr(id_size));
    lines_.push_back(
        {always, text,
         fmt::format("{:>10.3f} s  {}: {}\n", static_cast<double>(at.ns) / 1e9, process, text)});
  }
  void Print() const {
    const std::vector<std::string> told = Told();
    if (told.size() > kReadable) {
      fmt::print("the story has {} lines: shrink the run, or see all with --log info\n",
                 told.size());
      return;
    }
    for (const std::string& line : told) fmt::print("{}", line);
  }
  std::string AsComment() const {
    const std::vector<std::string> told = Told();
    return told.size() > kReadable ? "" : fmt::format("#{}", fmt::join(told, "#"));
  }

 private:
  struct Line {
    bool always;
    std::string text;
    std::string whole;
  };

  std::vector<std::string> Told() const {
    const std::set<std::string_view> names =
        ended_ ? NamesIn(lines_.back().text) : std::set<std::string_view>();
    const auto is_named = [&](std::string_view name) { return names.contains(name); };
    std::vector<std::string> always;
    std::vector<std::string> all;
    for (const Line& line : lines_) {
      if (line.always) always.push_back(line.whole);
      if (line.always || std::ranges::any_of(NamesIn(line.text), is_named)) {
        all.push_back(line.whole);
      }
    }
    return all.size() > kReadable ? always : all;
  }

  std::vector<Line> lines_;
  bool ended_ = false;
};

// "knob: flush interval 2": what was chosen once for the run, or how often something was drawn.
// Prints nothing for a run that has not been shrunk, which has a hundred such lines.
void PrintDeviations(const sim::DrawRecord& draws) {
  constexpr size_t kMostSites = 30;
  std::map<std::string, std::vector<uint64_t>> values;
  for (const sim::Deviation& deviation : draws.deviations) {
    const std::string& site = draws.site_names.at(deviation.site);
    if (site.starts_with("send:") || site.starts_with("fault:")) continue;
    values[site].push_back(deviation.value);
  }
  if (values.empty() || values.size() > kMostSites) return;
  fmt::print("draws that are not 0:\n");
  for (const auto& [site, drawn] : values) {
    if (drawn.size() == 1) {
      fmt::print("  {} = {}\n", site, drawn.front());
    } else {
      fmt::print("  {}: {} times not 0\n", site, drawn.size());
    }
  }
}

void CompareHashes(const RunRecord& record, const SwarmReport& report) {
  if (!record.hash.has_value()) return;
  if (*record.hash == report.run.hash) {
    fmt::print("the same run as the recorded one\n");
  } else {
    fmt::print("another run than the recorded one, which had the hash {}{}\n",
               record.hash->ToString(),
               record.build == BuildId() ? "" : "; it was recorded by another build");
  }
}

// Where a run was at each event of its trace.
class Times {
 public:
  void Add(Tick now, const sim::TraceEvent& event) {
    if (event.number % kStep == 0) times_.push_back(now);
  }
  Tick Of(uint64_t event) const { return times_.at(std::min(event / kStep, times_.size() - 1)); }
  // The first event at that time, nearly.
  uint64_t EventAt(Tick time) const {
    return kStep * static_cast<uint64_t>(std::ranges::lower_bound(times_, time) - times_.begin());
  }

 private:
  static constexpr uint64_t kStep = 16;
  std::vector<Tick> times_;
};

void TellPointOfNoReturn(const RunRecord& record, uint64_t events, const Times& times,
                         Timeline& timeline) {
  if (record.causes.empty()) return;
  const std::optional<uint64_t> event = PointOfNoReturn(RunSeed, record, events);
  if (!event.has_value()) return;
  const Tick at = times.Of(*event);
  constexpr std::string_view kText = "from here on the failure was inevitable";
  fmt::print("{:>10.6f} s  {}\n", static_cast<double>(at.ns) / 1e9, kText);
  timeline.Write(at, "test/test", runtime::LogLevel::kWarn, "replay", kText);
}

// Violations for which a run was recorded end it: what comes later explains nothing.
std::function<bool(const Violation&)> EndsWithTheFailureOf(const RunRecord& record) {
  return
      [&record](const Violation& violation) { return record.causes.contains(CauseOf(violation)); };
}

bool FailsAgain(const RunRecord& record, const SwarmReport& report) {
  return std::ranges::any_of(report.violations, EndsWithTheFailureOf(record));
}

std::string ComparedWith(const RunRecord& record, const SwarmReport& report) {
  if (record.causes.empty()) return "";
  if (FailsAgain(record, report)) return " (it still fails)";
  if (report.ok()) return " (it does not fail any more)";
  std::vector<std::string> causes;
  for (const std::string& cause : record.causes) causes.push_back(CauseInWords(cause));
  return fmt::format(" (the script's failure was another one: {})", fmt::join(causes, "; "));
}

// A run as Explain and WriteRecording show it.
struct Shown {
  RecordedRun run;
  RunRecord record;  // that replays it, with the causes that it shows
  RunFacts facts;
  Times times;
};

// Without `record` it is the run of `seed`.
Shown RunToShow(const std::optional<RunRecord>& record, uint64_t seed) {
  Shown shown{.record = record.value_or(RunRecord())};
  SwarmOptions options{.seed = record.has_value() ? record->draws.seed : seed};
  options.watch = [&](Tick now, const sim::TraceEvent& event) { shown.times.Add(now, event); };
  if (record.has_value()) {
    options.replay = &record->draws;
    options.ends_with = EndsWithTheFailureOf(*record);
  } else {
    options.record = &shown.record.draws;
  }
  shown.run = RunAndRecord(std::move(options));
  const SwarmReport& report = shown.run.report;
  if (!FailsAgain(shown.record, report)) {
    shown.record.causes.clear();
    for (const Violation& violation : report.violations) {
      shown.record.causes.insert(CauseOf(violation));
    }
  }
  shown.facts = {
      .title = shown.run.recording.title,
      .summary = fmt::format("{}; {}", VerdictInWords(report), report.Summary()),
      .has_replicas = shown.record.draws.site_names.contains(StableHash("cluster: replicas"))};
  return shown;
}

// From moments that are equally many events apart, up to the first violation.
std::vector<Odds> OddsOf(const Shown& shown, int runs) {
  constexpr uint64_t kSteps = 10;
  const uint64_t last = shown.times.EventAt(shown.run.timeline.findings().front().at);
  std::vector<Odds> all;
  for (uint64_t step = 0; step <= kSteps; ++step) {
    const uint64_t event = last * step / kSteps;
    all.push_back(
        {shown.times.Of(event), runs, CountFailuresAfter(RunSeed, shown.record, event, runs)});
    fmt::print("{:>10.3f} s  {} of {} runs that go on from here fail\n",
               static_cast<double>(all.back().at.ns) / 1e9, all.back().failed, runs);
  }
  return all;
}

// Empty if the run has the fault. A broker that is down can't crash, and a group of replicas loses
// no more than it promises to survive.
std::string WhyNotForked(const Timeline& timeline, const RecordingOptions& options) {
  constexpr milliseconds kSoon{50};
  std::string storm = "the run has no storm";
  for (const Timeline::Event& event : timeline.faults()) {
    if (event.area == "storm") {
      storm = fmt::format("at {:.3f} s {}", static_cast<double>(event.at.ns) / 1e9, event.text);
    }
    if (event.kind == Timeline::Kind::kFault && event.at >= options.fork->at &&
        event.at < options.fork->at + kSoon && event.text.contains(", " + options.forked_broker)) {
      return "";
    }
  }
  return fmt::format("{} can't have that fault at that time ({})", options.forked_broker, storm);
}

// With a log of its own a run ends with its failure; else it goes on, to be compared with the
// recorded one.
int ReplayAndTell(const std::string& path, SwarmOptions options, Story& story, Results& results) {
  const Result<RunRecord> record = RunRecord::Load(path);
  if (!record.has_value()) return PrintRefusal(record.error().message());
  std::fflush(stdout);  // The run may end the process.
  const bool is_logged = options.log_sink != nullptr;
  if (is_logged) {
    options.ends_with = EndsWithTheFailureOf(*record);
  } else {
    options.log_sink = &story;
    options.log_level = runtime::LogLevel::kDebug;
  }
  options.seed = record->draws.seed;
  options.replay = &record->draws;
  const SwarmReport report = RunSeed(options);
  fmt::print("{}", DescribeOutcome(report, ComparedWith(*record, report)));
  if (!is_logged) CompareHashes(*record, report);
  story.Print();
  PrintDeviations(record->draws);
  report.PutInto(results);
  return report.ok() ? 0 : 1;
}

}  // namespace

int PrintRefusal(std::string_view why) {
  fmt::print(stderr, "rmq-sim: {}\n", why);
  return 2;
}

bool SaveSeed(uint64_t seed, const std::string& path) {
  const RunRecord record = RunTrials(RunSeed, {{.seed = seed}}).front();
  const Result<void> saved = record.Save(path);
  if (!saved.has_value()) return PrintRefusal(saved.error().message()) == 0;
  fmt::print("saved the script {}\n", path);
  return true;
}

int Replay(const std::string& path, SwarmOptions options, Results& results) {
  Story story;
  return ReplayAndTell(path, std::move(options), story, results);
}

int Explain(const std::string& path, const std::string& page, const std::string& perfetto) {
  const Result<RunRecord> record = RunRecord::Load(path);
  if (!record.has_value()) return PrintRefusal(record.error().message());
  Shown shown = RunToShow(*record, 0);
  const SwarmReport& report = shown.run.report;
  Timeline& timeline = shown.run.timeline;
  fmt::print("{}", DescribeOutcome(report));
  if (!record->causes.empty() && !FailsAgain(*record, report)) {
    fmt::print(stderr,
               "rmq-sim: the run does not fail as its script says any more; no page is written\n");
    return 2;
  }
  TellPointOfNoReturn(shown.record, report.run.events, shown.times, timeline);
  return WritePages(timeline, shown.facts, page, perfetto);
}

int WritePages(const Timeline& timeline, const RunFacts& facts, const std::string& page,
               const std::string& perfetto) {
  Result<void> saved = WriteWhole(page, TimelineAsPage(timeline, facts));
  if (saved.has_value() && !perfetto.empty()) {
    saved = WriteWhole(perfetto, TimelineForPerfetto(timeline));
  }
  if (!saved.has_value()) return PrintRefusal(saved.error().message());
  fmt::print("{} events: open {}\n", timeline.events().size(), page);
  if (!perfetto.empty()) fmt::print("open {} in Perfetto\n", perfetto);
  return 0;
}

int WriteRecording(const RecordingOptions& options) {
  std::optional<RunRecord> record;
  if (options.path.has_value()) {
    Result<RunRecord> loaded = RunRecord::Load(*options.path);
    if (!loaded.has_value()) return PrintRefusal(loaded.error().message());
    record = *std::move(loaded);
  }
  if (options.fork.has_value()) {
    if (!record.has_value()) record = RunTrials(RunSeed, {{.seed = options.seed}}).front();
    record->causes.clear();
    options.fork->AddTo(record->draws);
  }
  Shown shown = RunToShow(record, options.seed);
  auto& [report, recording, timeline, has_brokers] = shown.run;
  fmt::print("{}", DescribeOutcome(report));
  const std::string wrong = !has_brokers               ? "no broker of this run can be looked into"
                            : options.fork.has_value() ? WhyNotForked(timeline, options)
                                                       : "";
  if (!wrong.empty()) {
    fmt::print(stderr, "rmq-sim: {}; nothing is written\n", wrong);
    return 2;
  }
  if (options.fork.has_value()) {
    recording.title += fmt::format(
        ", {} of {} at {} s", AddedFault::kNames.at(static_cast<size_t>(options.fork->kind)),
        options.forked_broker, static_cast<double>(options.fork->at.ns) / 1e9);
  } else {
    if (options.path.has_value()) recording.title = std::filesystem::path(*options.path).filename();
    TellPointOfNoReturn(shown.record, report.run.events, shown.times, timeline);
  }
  if (options.odds > 0 && !timeline.findings().empty())
    shown.facts.odds = OddsOf(shown, options.odds);
  shown.facts.title = recording.title;
  recording.script = shown.record.ToScript();
  recording.timeline = TimelineAsJson(timeline, shown.facts);
  const Result<void> saved = WriteWhole(options.out, recording.ToText());
  if (!saved.has_value()) return PrintRefusal(saved.error().message());
  fmt::print("{} moments, {} events: mqconsole --recording {} --simulator {}\n",
             recording.frames.size(), timeline.events().size(), options.out,
             program_invocation_name);
  if (options.fork.has_value() && !report.ok()) {
    fmt::print("next: {} shrink {}\n", program_invocation_name, options.out);
  }
  return 0;
}

int ShrinkRecord(const std::string& path, const std::string& out, const ShrinkOptions& options,
                 Results& results) {
  const Result<RunRecord> record = RunRecord::Load(path);
  if (!record.has_value()) return PrintRefusal(record.error().message());
  ShrinkOptions told = options;
  // Where nobody looks on, only what people count.
  const bool watched = ::isatty(STDERR_FILENO) != 0;
  told.progress = [watched, last = std::pair<size_t, size_t>()](const Size& left,
                                                                int runs) mutable {
    const auto now = std::pair(left.operations, left.faults);
    if (!watched && now == std::exchange(last, now)) return;
    fmt::print(stderr, "{}run {}: {}{}", watched ? "\r\033[K" : "", runs, left.ToString(),
               watched ? "" : "\n");
  };
  const Result<Shrunk> shrunk = Shrink(RunSeed, *record, told);
  if (!shrunk.has_value()) return PrintRefusal(shrunk.error().message());
  const std::string script = shrunk->record.ToScript();
  Result<void> saved = WriteWhole(out, script);
  if (!saved.has_value()) return PrintRefusal(saved.error().message());
  const Size left = SizeOf(shrunk->record.draws);
  fmt::print("\n{} runs, {} CPU s: from {} to {}\n", shrunk->runs, shrunk->cpu_seconds,
             SizeOf(record->draws).ToString(), left.ToString());
  results.Put("runs", shrunk->runs);
  results.Put("cpuSeconds", shrunk->cpu_seconds);
  results.Put("operationsLeft", left.operations);
  results.Put("faultsLeft", left.faults);
  results.Put("deviationsLeft", left.deviations);
  Story story;
  const int code = ReplayAndTell(out, {}, story, results);
  if (code == 2) return code;
  saved = WriteWhole(out, story.AsComment() + script);
  if (!saved.has_value()) return PrintRefusal(saved.error().message());
  fmt::print("next: {} explain {}\n", program_invocation_name, out);
  return 0;
}

}  // namespace rmq::simtest
