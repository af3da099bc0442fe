// rmq-sim: runs seeds of the swarm. help.cc describes its commands and exit codes.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "arguments.h"
#include "base/text.h"
#include "base/version.h"
#include "crashpoints/sweep.h"
#include "crashpoints/workloads.h"
#include "explore/explorer.h"
#include "harness/cluster/cluster.h"
#include "harness/swarm.h"
#include "help.h"
#include "hunt.h"
#include "load.h"
#include "replay/bisect.h"
#include "replay/commands.h"
#include "replay/outcome.h"
#include "replay/run_record.h"
#include "replay/twin.h"
#include "results.h"
#include "serve/recorded_commands.h"
#include "serve/recording_file.h"
#include "serve/serve_command.h"

namespace rmq::simtest {
namespace {

int Refuse(const Arguments& arguments) {
  return RefuseArguments(arguments.command(), arguments.wrong());
}

// A script has the policy that its seed drew, so that no other can be asked for.
std::optional<sim::PolicyKind> TakePolicy(Arguments& arguments, bool saves) {
  const auto name =
      arguments.TakeChoice("policy", {"fifo", "uniform", "starve", "priorities", "swaps"});
  if (!name.has_value()) return std::nullopt;
  if (saves) arguments.Complain("--policy can't go with --save: a script has its seed's policy");
  return sim::PolicyNamed(*name);
}

// The directory for the scripts of what fails, made if need be; empty if none was asked for.
std::string TakeScriptDirectory(Arguments& arguments) {
  const std::string directory = arguments.TakePath("save").value_or("");
  std::error_code error;
  if (!directory.empty()) std::filesystem::create_directories(directory, error);
  if (error) arguments.Refuse("save", fmt::format("{}: {}", directory, error.message()));
  return directory;
}

std::string NameOfShrunk(std::filesystem::path path) {
  const std::filesystem::path ending = path.extension();
  if (ending == ".script" || ending == ".recording") path.replace_extension();
  return path.string() + ".small.script";
}

std::string TakeRequiredFile(Arguments& arguments) {
  const auto file = arguments.Take(Arguments::kFile);
  if (!file.has_value()) arguments.Complain("it needs a script, a served run or a recording");
  return file.value_or("");
}

sim::KillMode TakeKillMode(Arguments& arguments) {
  const auto mode = arguments.TakeChoice("kill-mode", {"unwind", "abandon"});
  if (!mode.has_value()) return sim::KillMode::kDrawn;
  return *mode == "abandon" ? sim::KillMode::kAbandon : sim::KillMode::kUnwind;
}

int RunOne(Arguments& arguments, Results& results) {
  SwarmOptions options;
  StderrSink sink;
  options.seed = arguments.TakeNumber("seed", 1);
  TakeLog(arguments, sink, options);
  const auto script = arguments.TakePath("save");
  options.policy = TakePolicy(arguments, script.has_value());
  options.kill_mode = TakeKillMode(arguments);
  if (!arguments.wrong().empty()) return Refuse(arguments);
  if (script.has_value() && !SaveSeed(options.seed, *script)) return 2;
  const SwarmReport report = RunSeed(options);
  fmt::print("{}", DescribeOutcome(report));
  if (!report.ok()) PrintShrinkCommand(report.seed);
  report.PutInto(results);
  return report.ok() ? 0 : 1;
}

int ReplayFile(Arguments& arguments, Results& results) {
  SwarmOptions options;
  StderrSink sink;
  const std::string file = TakeRequiredFile(arguments);
  TakeLog(arguments, sink, options);
  const auto silent = arguments.TakeChoice("silent", {"zero", "seed"});
  if (silent == "seed") options.replay_mode = sim::ReplayMode::kOpen;
  if (!arguments.wrong().empty()) return Refuse(arguments);
  if (IsServedRecording(file)) return ReplayServed(file, options, results);
  return Replay(file, options, results);
}

int ExplainFile(Arguments& arguments) {
  const std::string file = TakeRequiredFile(arguments);
  const std::string page = arguments.TakePath("out").value_or(file + ".html");
  const std::string perfetto = arguments.TakePath("perfetto").value_or("");
  if (!arguments.wrong().empty()) return Refuse(arguments);
  if (IsServedRecording(file)) return ExplainServed(file, page, perfetto);
  return Explain(file, page, perfetto);
}

// `broker` is "broker-b", or with replicas "broker-b-1".
AddedFault TakeFault(Arguments& arguments, const std::string& broker) {
  const auto kind =
      arguments.TakeChoice("fault", {AddedFault::kNames.begin(), AddedFault::kNames.end()});
  if (!kind.has_value()) arguments.Refuse("fault", "is needed");
  const auto* const named = std::ranges::find(AddedFault::kNames, kind.value_or(""));
  AddedFault fault{.kind = static_cast<AddedFault::Kind>(named - AddedFault::kNames.begin()),
                   .broker = -1,
                   .at = Tick{} + arguments.TakeSeconds("at", ""),
                   .lasts = arguments.TakeSeconds("for", "3")};
  for (int i = 0; i < AddedFault::kMostTargets; ++i) {
    if (broker == fmt::format("{}-{}", Cluster::BrokerName(i % 2), i / 2)) fault.broker = i;
    if (i < 2 && broker == Cluster::BrokerName(i)) fault.broker = i;
  }
  if (fault.broker < 0)
    arguments.RefuseValue("on", broker, "a broker, such as broker-a or broker-b-1");
  return fault;
}

int RecordingOfRun(Arguments& arguments, bool forks) {
  constexpr uint64_t kMostOdds = 1000;
  RecordingOptions options{.path = arguments.Take(Arguments::kFile)};
  if (options.path.has_value() && arguments.Take("seed").has_value()) {
    arguments.Complain("it takes either a file or --seed N");
  }
  options.seed = arguments.TakeNumber("seed", 1);
  if (forks) {
    options.forked_broker = arguments.Take("on").value_or("");
    options.fork = TakeFault(arguments, options.forked_broker);
  }
  options.odds = static_cast<int>(std::min(arguments.TakeNumber("odds", 0), kMostOdds));
  options.out = arguments.TakePath("out").value_or(
      options.path.value_or(fmt::format("seed-{}", options.seed)) +
      (forks ? ".fork.recording" : ".recording"));
  if (!arguments.wrong().empty()) return Refuse(arguments);
  if (!forks && options.odds == 0 && IsServedRecording(options.path.value_or(""))) {
    return WriteServedRecording(*options.path, options.out);
  }
  return WriteRecording(options);
}

int BisectSeed(Arguments& arguments) {
  const uint64_t seed = arguments.TakeNumber("seed", 1);
  const auto other = arguments.TakePath("with");
  if (!other.has_value()) arguments.Complain("it needs --with PROGRAM");
  if (!arguments.wrong().empty()) return Refuse(arguments);
  return Bisect(other.value_or(""), seed);
}

// What Bisect asks of both programs.
int PrintTrace(Arguments& arguments, bool events) {
  const SwarmOptions options{.seed = arguments.TakeNumber("seed", 1),
                             .kill_mode = TakeKillMode(arguments)};
  const uint64_t chunk = arguments.TakeNumber("chunk", 0);
  if (!arguments.wrong().empty()) return Refuse(arguments);
  events ? PrintEvents(options, chunk) : PrintChunks(options);
  return 0;
}

int ShrinkFile(Arguments& arguments, Results& results) {
  ShrinkOptions options;
  const auto given = arguments.Take(Arguments::kFile);
  const uint64_t seed = arguments.TakeNumber("seed", 0);
  if (given.has_value() == (seed > 0)) arguments.Complain("it takes either a file or --seed N");
  const std::string file = given.value_or(fmt::format("seed-{}.script", seed));
  const std::string out = arguments.TakePath("out").value_or(NameOfShrunk(file));
  options.jobs = static_cast<int>(arguments.TakeNumber("jobs", 2));
  options.runs = static_cast<int>(arguments.TakeNumber("runs", options.runs));
  if (!arguments.wrong().empty()) return Refuse(arguments);
  if (seed > 0 && !SaveSeed(seed, file)) return 2;
  return ShrinkRecord(file, out, options, results);
}

int HuntIn(HuntOptions options, Arguments& arguments, Results& results) {
  options.minutes = static_cast<int>(arguments.TakeNumber("minutes", 0));
  options.seeds = arguments.TakeNumber("seeds", options.minutes > 0 ? INT64_MAX : options.seeds);
  options.first = arguments.TakeNumber("first", options.first);
  options.step = arguments.TakeNumber("step", options.step);
  options.jobs = static_cast<int>(arguments.TakeNumber("jobs", 2));
  options.stop_at_first = arguments.Take("stop-at-first").has_value();
  options.scripts = TakeScriptDirectory(arguments);
  const std::string with = arguments.Take("with").value_or("");
  for (std::string_view rest = with; !rest.empty();) {
    const std::string_view trait = TakePart(rest, ',');
    if (std::ranges::find(kSeedTraits, trait) == kSeedTraits.end()) {
      arguments.Refuse("with", fmt::format("{}: no such trait; there are {}", trait,
                                           fmt::join(kSeedTraits, ", ")));
    }
    options.traits.insert(trait);
  }
  const auto world =
      arguments.TakeChoice("world", {"all", "swarm", "tours", "broker", "replicas", "proxy"});
  if (world.value_or("swarm") != "swarm" && !(options.can_shrink && options.traits.empty())) {
    arguments.Refuse("world", "must be swarm with --with, and for twins");
  } else if (world.value_or("all") == "all") {
    options.has_all_worlds = options.can_shrink && options.traits.empty();
  } else if (IsSwarmSeed(options.first)) {
    options.first += std::ranges::find(kWorlds, *world, &NamedWorld::name)->first_seed;
  }
  options.has_all_worlds &= IsSwarmSeed(options.first);
  options.policy = TakePolicy(arguments, !options.scripts.empty());
  options.marks = arguments.Take("marks").has_value();
  options.cover = arguments.Take("cover").has_value();
  const bool only_lists = arguments.Take("list").has_value();
  if (only_lists && options.minutes > 0) arguments.Refuse("list", "needs --seeds, not --minutes");
  if (!arguments.wrong().empty()) return Refuse(arguments);
  if (!only_lists) return Hunt(options, results) ? 0 : 1;
  ListSeeds(options);
  return 0;
}

int HuntMany(Arguments& arguments, Results& results) {
  return HuntIn({}, arguments, results);
}

int CompareTwins(Arguments& arguments, Results& results) {
  if (arguments.Take("save")) arguments.Refuse("save", "is not for twins: a script holds one run");
  const auto run_twins = [](const SwarmOptions& options) {
    return RunTwins(RunSwarmSeed, options);
  };
  return HuntIn({.world = run_twins, .can_shrink = false}, arguments, results);
}

int ExploreSwarm(Arguments& arguments, Results& results) {
  ExploreOptions options;
  options.minutes = static_cast<int>(arguments.TakeNumber("minutes", 0));
  options.runs = arguments.TakeNumber("runs", options.minutes > 0 ? INT64_MAX : options.runs);
  options.first = arguments.TakeNumber("first", options.first);
  options.jobs = static_cast<int>(arguments.TakeNumber("jobs", 2));
  options.stop_at_first = arguments.Take("stop-at-first").has_value();
  options.scripts = TakeScriptDirectory(arguments);
  if (options.scripts.empty()) arguments.Complain("it needs --save DIR");
  if (!arguments.wrong().empty()) return Refuse(arguments);
  const Explored explored = Explore(RunSwarmSeed, options);
  Print(explored);
  Put(explored, results);
  return explored.failed == 0 ? 0 : 1;
}

int RunLoad(Arguments& arguments, Results& results) {
  LoadOptions options;
  const std::string load = arguments.TakeChoice("load", {"w1", "w2", "w3"}).value_or("w2");
  if (load == "w1") options.load = Load::kPaced;
  if (load == "w3") options.load = Load::kIdle;
  options.seed = arguments.TakeNumber("seed", options.seed);
  options.simulated_seconds = static_cast<int>(arguments.TakeNumber("seconds", 0));
  if (!arguments.wrong().empty()) return Refuse(arguments);
  return MeasureLoad(options, results) ? 0 : 1;
}

crashpoints::Selection TakeSelection(Arguments& arguments) {
  crashpoints::Selection selection;
  selection.draws = arguments.TakeNumber("draws", selection.draws);
  selection.every = std::max<uint64_t>(arguments.TakeNumber("every", 1), 1);
  if (const uint64_t at = arguments.TakeNumber("at", 0); at != 0) selection.at = at;
  using crashpoints::Side;
  for (const Side side : {Side::kBefore, Side::kDuring, Side::kAfter}) {
    if (arguments.Take(std::string(NameOf(side))).has_value()) selection.side = side;
  }
  if (const auto kind = arguments.TakeChoice("crash", {"kill", "power"})) {
    selection.kind =
        *kind == "kill" ? crashpoints::CrashKind::kKill : crashpoints::CrashKind::kPowerCut;
  }
  const uint64_t none = ~uint64_t{0};
  if (const uint64_t draw = arguments.TakeNumber("draw", none); draw != none) {
    selection.draw = draw;
    selection.draws = std::max(selection.draws, draw + 1);
  }
  return selection;
}

// One state, with what its processes log.
int ReplayCrash(const crashpoints::SweepOptions& options, sim::LogSink& sink, Results& results) {
  crashpoints::Tally all;
  for (const crashpoints::Workload& workload : options.workloads) {
    for (const auto personality : options.personalities) {
      const crashpoints::Tally tally =
          crashpoints::Enumerate(workload, personality, options.selection, nullptr, &sink);
      for (const crashpoints::Failure& failure : tally.failures) {
        fmt::print("{}: {}\n  {}\n", failure.kind, failure.text, failure.command);
      }
      fmt::print("{} states, {} failed\n", tally.states, tally.failed);
      all.Add(tally);
    }
  }
  all.PutInto(results);
  return all.failed == 0 ? 0 : 1;
}

int RunCrashPoints(Arguments& arguments, Results& results) {
  crashpoints::SweepOptions options;
  options.workloads = crashpoints::AllWorkloads();
  if (const auto name = arguments.Take("workload")) {
    std::erase_if(options.workloads, [&](const auto& workload) { return workload.name != *name; });
    if (options.workloads.empty())
      arguments.RefuseValue("workload", *name, "a name that --list prints");
  }
  using sim::DiskPersonality;
  options.personalities = {DiskPersonality::kStrict, DiskPersonality::kExt4, DiskPersonality::kXfs,
                           DiskPersonality::kLying};
  const auto name =
      arguments.TakeChoice("personality", {"strict", "ext4", "xfs", "lying", "honest"});
  if (name == "honest") {
    options.personalities.pop_back();
  } else if (name.has_value()) {
    options.personalities = {crashpoints::PersonalityOf(*name).value_or(DiskPersonality::kStrict)};
  }
  options.jobs = static_cast<int>(arguments.TakeNumber("jobs", 2));
  options.selection = TakeSelection(arguments);
  const bool list = arguments.Take("list").has_value();
  const auto log = arguments.TakeChoice("log", {"info", "debug"});
  if (!arguments.wrong().empty()) return Refuse(arguments);
  if (list) {
    for (const crashpoints::Workload& workload : options.workloads) {
      fmt::print("{:<28} {}\n", workload.name, workload.about);
    }
    return 0;
  }
  if (log.has_value()) {
    StderrSink sink;
    return ReplayCrash(options, sink, results);
  }
  return crashpoints::Sweep(options, results) ? 0 : 1;
}

using CommandWithResults = int (*)(Arguments&, Results&);
constexpr std::pair<std::string_view, CommandWithResults> kCommandsWithResults[] = {
    {"run", RunOne},           {"hunt", HuntMany},
    {"twin", CompareTwins},    {"replay", ReplayFile},
    {"shrink", ShrinkFile},    {"load", RunLoad},
    {"explore", ExploreSwarm}, {"crashpoints", RunCrashPoints}};

int RunWithResults(CommandWithResults command, Arguments& arguments) {
  const std::string json = arguments.TakePath("json").value_or("");
  Results results;
  const int code = command(arguments, results);
  if (code == 2 || json.empty()) return code;
  const Result<void> saved = WriteWhole(json, results.Finish());
  if (saved.has_value()) return code;
  fmt::print(stderr, "rmq-sim: {}\n", saved.error().message());
  return 2;
}

int Main(int argc, char** argv) {
  const std::string_view command = argc < 2 ? "" : argv[1];
  const auto asks_for_help = [](std::string_view word) { return word == "--help" || word == "-h"; };
  char** const own_end = std::find(argv + 1, argv + argc, std::string_view("--"));
  if (command == "help" || std::any_of(argv + 1, own_end, asks_for_help)) {
    const std::string_view subject = command == "help" && argc > 2 ? argv[2] : command;
    fmt::print("{}", HelpOf(subject).value_or(HelpOverview()));
    return 0;
  }
  if (command.empty()) {
    fmt::print(stderr, "{}", HelpOverview());
    return 2;
  }
  if (command == "--version") {
    fmt::print("rmq-sim {}\n", kVersion);
    return 0;
  }
  auto arguments = Arguments::Parse(argc, argv);
  if (!arguments.has_value()) return RefuseArguments(command, arguments.error().message());
  if (command == "serve") return Serve(*arguments);
  for (const auto& [name, run] : kCommandsWithResults) {
    if (command == name) return RunWithResults(run, *arguments);
  }
  if (command == "explain") return ExplainFile(*arguments);
  if (command == "recording" || command == "fork")
    return RecordingOfRun(*arguments, command == "fork");
  if (command == "bisect") return BisectSeed(*arguments);
  if (command == "chunks") return PrintTrace(*arguments, /*events=*/false);
  if (command == "events") return PrintTrace(*arguments, /*events=*/true);
  return RefuseArguments(command, fmt::format("unknown command {:?}", command));
}

}  // namespace
}  // namespace rmq::simtest

int main(int argc, char** argv) {
  return rmq::simtest::Main(argc, argv);
}
