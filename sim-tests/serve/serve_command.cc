#include "serve/serve_command.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <set>

#include "base/text.h"
#include "replay/commands.h"
#include "replay/trial.h"
#include "serve/live_clients.h"
#include "serve/recorded_commands.h"
#include "serve/served_run.h"

namespace rmq::simtest {
namespace {

constexpr int kWrongCommand = 2;
constexpr int kEndedByLimit = 3;
constexpr seconds kNoticeableLag{1};

struct ServeOptions {
  ServedSetup setup;
  ServeLimits limits;
  std::string record;
  std::optional<std::string> json;
  std::optional<std::string> certificate;
  std::optional<std::vector<std::string>> command;
};

std::vector<FaultKind> TakeFaults(Arguments& arguments) {
  const auto names = RandomFaultNames();
  const std::string list = arguments.Take("faults").value_or("default");
  std::set<FaultKind> kinds;
  std::string_view rest = list;
  do {
    const std::string_view name = TakePart(rest, ',');
    for (size_t i = 0; i < names.size(); ++i) {
      const auto kind = static_cast<FaultKind>(i);
      const bool is_default = kind != FaultKind::kFillDisk && kind != FaultKind::kPowerCut;
      if (name == NameOf(kind) || name == "all" || (name == "default" && is_default)) {
        kinds.insert(kind);
      }
    }
    if (std::ranges::count(names, name) == 0 && name != "all" && name != "default" &&
        name != "none") {
      arguments.Refuse("faults", fmt::format("{}: no such kind; there are default, all, none, {}",
                                             name, fmt::join(names, ", ")));
    }
  } while (!rest.empty());
  return {kinds.begin(), kinds.end()};
}

uint64_t TakeBetween(Arguments& arguments, const std::string& name, uint64_t otherwise,
                     uint64_t most) {
  const uint64_t number = arguments.TakeNumber(name, otherwise);
  if (number < 1 || number > most) arguments.Refuse(name, fmt::format("{}: 1 to {}", number, most));
  return number;
}

ServedSetup TakeSetup(Arguments& arguments) {
  ServedSetup setup;
  setup.seed = static_cast<int64_t>(arguments.TakeNumber("seed", 1));
  setup.groups = static_cast<int32_t>(TakeBetween(arguments, "groups", 1, kMostGroups));
  constexpr auto kModes = JsonNames(Replication{});
  const std::string mode = arguments.Take("replication").value_or("dledger");
  if (const auto* const named = std::ranges::find(kModes, mode); named != kModes.end()) {
    setup.replication = static_cast<Replication>(named - kModes.begin());
  } else {
    arguments.Refuse("replication", fmt::format("{}: there are {}", mode, fmt::join(kModes, ", ")));
  }
  setup.faults = TakeFaults(arguments);
  setup.fault_interval_ms = arguments.TakeSeconds("fault-interval", "10") / milliseconds(1);
  if (setup.fault_interval_ms < 100) arguments.Refuse("fault-interval", "is 0.1 s at least");
  for (const std::string& line : arguments.TakeAll("broker-key")) {
    std::string_view value = line;
    const std::string key(TakePart(value, '='));
    if (key.empty() || !line.contains('=')) arguments.Refuse("broker-key", line + ": KEY=VALUE");
    setup.broker_keys[key] = value;
  }
  if (const Result<void> checked = CheckBrokerKeys(setup); !checked.has_value()) {
    constexpr std::string_view kSource = "the command line: ";
    std::string_view why = checked.error().message();
    if (why.starts_with(kSource)) why.remove_prefix(kSource.size());
    arguments.Refuse("broker-key", why);
  }
  return setup;
}

ServeOptions TakeOptions(Arguments& arguments) {
  constexpr uint64_t kMostMib = 1 << 20;
  ServeOptions options{.setup = TakeSetup(arguments)};
  for (const auto& [name, bytes] : {std::pair("max-memory", &options.limits.memory_bytes),
                                    std::pair("max-recording", &options.limits.recording_bytes)}) {
    *bytes = TakeBetween(arguments, name, *bytes >> 20U, kMostMib) << 20U;
  }
  const auto take_path = [&](const std::string& name) {
    auto path = arguments.Take(name);
    if (path == "") arguments.Refuse(name, "needs a file");
    return path;
  };
  options.record = take_path("record").value_or(
      fmt::format("served-{}.run", static_cast<uint64_t>(options.setup.seed)));
  options.json = take_path("json");
  options.certificate = take_path("certificate");
  options.command = arguments.TakeCommand();
  if (options.command.has_value() && options.command->empty()) {
    arguments.Refuse("", "needs a command behind it");
  }
  return options;
}

UserCommand::Variables VariablesOf(const ServedSetup& setup) {
  return {{"NAMESRV_ADDR", fmt::format("127.0.0.1:{}", setup.name_server_port)},
          {"ROCKETMQ_ENDPOINTS", fmt::format("127.0.0.1:{}", setup.grpc_port)},
          {"RMQ_SIM_URL", fmt::format("http://127.0.0.1:{}", setup.control_port)}};
}

void Announce(const ServeOptions& options) {
  const ServedSetup& setup = options.setup;
  fmt::print(stderr,
             "rmq-sim: seed {} serves: NameServer 127.0.0.1:{}, gRPC 127.0.0.1:{}, faults "
             "http://127.0.0.1:{}\n",
             static_cast<uint64_t>(setup.seed), setup.name_server_port, setup.grpc_port,
             setup.control_port);
  if (options.command.has_value()) return;
  for (const auto& [name, value] : VariablesOf(setup)) fmt::print("{}={}\n", name, value);
  std::fflush(stdout);
}

// For the handler of a server's death, which takes the whole process along.
struct LiveRun {
  sim::Simulation* sim = nullptr;
  RecordingWriter* recording = nullptr;
  std::string last_words;
};
LiveRun g_live_run;  // NOLINT

void FinishRecordingAndExit(int signal) {
  g_live_run.recording->Finish(EndingOf(*g_live_run.sim, signal));
  const std::string& words = g_live_run.last_words;
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, words.data(), words.size());
  ::_exit(1);
}

int Conclude(const ServeOptions& options, const ServedReport& report, const LiveClients& clients,
             const RecordingWriter& recording, int command_code) {
  fmt::print(stderr, "\n{}", report.ToText());
  if (clients.connection_count() == 0) fmt::print(stderr, "no client has connected\n");
  if (clients.longest_lag() > kNoticeableLag) {
    fmt::print(stderr, "the simulation fell behind the clients by up to {:.1f} s\n",
               InSeconds(clients.longest_lag()));
  }
  Result<void> saved;
  if (recording.error() == 0) {
    fmt::print(stderr, "recorded: {} replay {}\n", program_invocation_name, options.record);
  } else {
    saved =
        Fail(ErrorCode::kIoError, fmt::format("{}: the recording is cut off: {}", options.record,
                                              std::strerror(recording.error())));
  }
  if (options.json.has_value()) {
    Results results;
    report.PutInto(results);
    results.Put("longestLagSeconds", InSeconds(clients.longest_lag()));
    if (Result<void> json = WriteWhole(*options.json, results.Finish()); !json.has_value()) {
      saved = std::move(json);
    }
  }
  if (!saved.has_value()) fmt::print(stderr, "rmq-sim: {}\n", saved.error().message());
  if (!clients.reached_limit().empty()) {
    fmt::print(stderr, "rmq-sim: the run was ended early: {}\n", clients.reached_limit());
    return kEndedByLimit;
  }
  if (command_code != 0) return command_code;
  return !report.run.ok() ? 1 : saved.has_value() ? 0 : kWrongCommand;
}

}  // namespace

int Serve(Arguments& arguments) {
  ServeOptions options = TakeOptions(arguments);
  StderrSink sink;
  ServedRunOptions run = TellingOnStderr();
  TakeLog(arguments, sink, run.observers);
  if (!arguments.wrong().empty()) {
    return PrintRefusal(fmt::format("serve: {}; see `rmq-sim help`", arguments.wrong()));
  }
  // No file of an earlier run may pass for this one's.
  for (const auto& path : {options.json, options.certificate}) {
    const Result<void> emptied = path.has_value() ? WriteWhole(*path, "") : Result<void>();
    if (!emptied.has_value()) return PrintRefusal(emptied.error().message());
  }
  auto ports = ListenAtPorts(options.setup);
  if (!ports.has_value()) return PrintRefusal(ports.error().message());
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  const auto whole_ms = std::chrono::floor<milliseconds>(wall);
  const auto now = LiveClients::Clock::now() - (wall - whole_ms);
  options.setup.start_ms = (whole_ms - kStartUp).count();
  auto recording = RecordingWriter::Create(options.record, options.setup);
  if (!recording.has_value()) return PrintRefusal(recording.error().message());

  UserCommand command(options.command.value_or(std::vector<std::string>()));
  const auto ready = [&](std::string_view certificate) {
    if (options.certificate.has_value()) {
      const Result<void> written = WriteWhole(*options.certificate, certificate);
      if (!written.has_value()) fmt::print(stderr, "rmq-sim: {}\n", written.error().message());
    }
    Announce(options);
    command.Start(VariablesOf(options.setup));
  };
  LiveClients clients({*std::move(ports), *recording, command, options.limits, now, ready});
  run.begins = [&](sim::Simulation& sim) {
    g_live_run = {&sim, &*recording,
                  fmt::format("the checks of the servers: FAILED: a server has crashed\n"
                              "recorded: {} replay {}\n",
                              program_invocation_name, options.record)};
    CatchDeath(FinishRecordingAndExit);
  };
  const ServedReport report = RunServed(options.setup, clients, run);
  CatchDeath(SIG_DFL);
  command.End();
  recording->Finish({.hash = report.run.run.hash, .steps = report.run.run.steps});
  if (!report.was_ready) {
    return PrintRefusal("the cluster does not start: " + report.run.violations.at(0).text);
  }
  return Conclude(options, report, clients, *recording, command.exit_code());
}

}  // namespace rmq::simtest
