#include "serve/recorded_commands.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <filesystem>

#include "explain/recorder.h"
#include "explain/timeline_files.h"
#include "harness/checkers/invariants.h"
#include "replay/commands.h"
#include "replay/outcome.h"
#include "replay/trial.h"
#include "serve/recording_file.h"

namespace rmq::simtest {
namespace {

constexpr int kViolationsToldAtOnce = 5;

Error RunsDifferently(const std::string& path, Tick since) {
  return {
      ErrorCode::kInvalidArgument,
      fmt::format("{}: this rmq-sim runs differently than the one that recorded it, at {:.3f} s "
                  "or before. Only the same build can replay a served run",
                  path, InSeconds(since - Tick{}))};
}

// For the handler of a server's death.
struct ReplayedRun {
  sim::Simulation* sim = nullptr;
  Ending recorded;
};
ReplayedRun g_replayed_run;  // NOLINT

void TellCrashAndExit(int signal) {
  const Ending ending = EndingOf(*g_replayed_run.sim, signal);
  const bool is_same =
      g_replayed_run.recorded.signal != 0 && ending.hash == g_replayed_run.recorded.hash;
  const std::string_view words =
      is_same ? "the checks of the servers: FAILED: a server has crashed\n"
                "the same run as the recorded one\n"
              : "a server has crashed, which it did not do here in the recorded run\n";
  [[maybe_unused]] const ssize_t written = ::write(STDOUT_FILENO, words.data(), words.size());
  ::_exit(1);
}

struct ShownRun {
  RecordedRun run;
  RunFacts facts;
};

Result<ShownRun> RunToShow(const std::string& path) {
  RMQ_TRY(const auto clients, RecordedClients::Open(path));
  const Ending ending = clients->ending();
  ServedReport report;
  const auto world = [&](const SwarmOptions& observers) {
    sim::Simulation* running = nullptr;
    ServedRunOptions options{.observers = observers};
    options.begins = [&](sim::Simulation& sim) { running = &sim; };
    options.observers.watch = [&](Tick now, const sim::TraceEvent& event) {
      observers.watch(now, event);
      const bool crash_is_next = ending.signal != 0 && event.kind == sim::TraceKind::kStep &&
                                 running->scheduler().steps() + 2 == ending.steps;
      if (!crash_is_next) return;
      running->runtime().log().Write(runtime::LogLevel::kError, "oracle",
                                     "I13: a server crashes in the next step");
      running->EndRun();
    };
    report = RunServed(clients->setup(), *clients, options);
    return report.run;
  };
  ShownRun shown{.run = RunAndRecord({}, world, MessageNaming::kById)};
  const sim::RunReport& run = report.run.run;
  if (ending.signal != 0 ? run.steps + 1 != ending.steps : run.hash != ending.hash) {
    return Fail(RunsDifferently(path, run.time));
  }
  if (ending.signal != 0) report.run.violations.push_back({"I13", "a server crashes"});
  fmt::print("{}", report.ToText());
  shown.run.recording.title = std::filesystem::path(path).filename();
  shown.facts = {.title = shown.run.recording.title,
                 .summary = fmt::format("{}; {}", VerdictInWords(report.run), report.run.Summary()),
                 .has_replicas = clients->setup().members() > 1,
                 .is_served = true};
  return shown;
}

}  // namespace

ServedRunOptions TellingOnStderr() {
  return {.on_fault = [](const Fault& fault) { fmt::print(stderr, "{}\n", FaultLine(fault)); },
          .on_violation =
              [told = 0](Tick at, const Violation& violation) mutable {
                if (++told > kViolationsToldAtOnce) return;
                fmt::print(stderr, "{:>10.3f} s  a server has broken {}: {}\n",
                           InSeconds(at - Tick{}), CheckerInWords(violation.checker),
                           violation.text);
              }};
}

int ReplayServed(const std::string& path, const SwarmOptions& observers, Results& results) {
  const auto clients = RecordedClients::Open(path);
  if (!clients.has_value()) return PrintRefusal(clients.error().message());
  const Ending ending = (*clients)->ending();
  ServedRunOptions options = TellingOnStderr();
  options.observers = observers;
  options.begins = [&](sim::Simulation& sim) {
    g_replayed_run = {&sim, ending};
    CatchDeath(TellCrashAndExit);
  };
  const ServedReport report = RunServed((*clients)->setup(), **clients, options);
  CatchDeath(SIG_DFL);
  if (report.run.run.hash != ending.hash) {
    return PrintRefusal(RunsDifferently(path, report.run.run.time).message());
  }
  fmt::print("{}the same run as the recorded one\n", report.ToText());
  report.PutInto(results);
  return report.run.ok() ? 0 : 1;
}

int ExplainServed(const std::string& path, const std::string& page, const std::string& perfetto) {
  const Result<ShownRun> shown = RunToShow(path);
  if (!shown.has_value()) return PrintRefusal(shown.error().message());
  return WritePages(shown->run.timeline, shown->facts, page, perfetto);
}

int WriteServedRecording(const std::string& path, const std::string& out) {
  Result<ShownRun> shown = RunToShow(path);
  if (!shown.has_value()) return PrintRefusal(shown.error().message());
  console::Recording& recording = shown->run.recording;
  recording.timeline = TimelineAsJson(shown->run.timeline, shown->facts);
  const Result<void> saved = WriteWhole(out, recording.ToText());
  if (!saved.has_value()) return PrintRefusal(saved.error().message());
  fmt::print("{} moments, {} events: mqconsole --recording {}\n", recording.frames.size(),
             shown->run.timeline.events().size(), out);
  return 0;
}

}  // namespace rmq::simtest
