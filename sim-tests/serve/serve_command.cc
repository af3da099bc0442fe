#include "serve/serve_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "replay/commands.h"
#include "replay/trial.h"
#include "serve/live_clients.h"
#include "serve/recorded_commands.h"
#include "serve/serve_options.h"
#include "serve/served_run.h"

namespace rmq::simtest {
namespace {

constexpr int kWrongCommand = 2;
constexpr int kEndedByLimit = 3;
constexpr int kHasChosenFindings = 4;
constexpr seconds kNoticeableLag{1};

Variables VariablesOf(const ServedSetup& setup) {
  return {{"NAMESRV_ADDR", fmt::format("{}:{}", setup.host, setup.name_server_port)},
          {"ROCKETMQ_ENDPOINTS", fmt::format("{}:{}", setup.host, setup.grpc_port)},
          {"RMQ_SIM_URL", fmt::format("http://{}:{}", setup.host, setup.control_port)}};
}

void Announce(const ServeOptions& options) {
  const ServedSetup& setup = options.setup;
  fmt::print(stderr,
             "rmq-sim: seed {0} serves: NameServer {1}:{2}, gRPC {1}:{3}, faults http://{1}:{4}\n",
             static_cast<uint64_t>(setup.seed), setup.host, setup.name_server_port, setup.grpc_port,
             setup.control_port);
  if (!options.listen.starts_with("127.")) {
    fmt::print(stderr, "rmq-sim: the ports at {} have no access control\n", options.listen);
  }
  if (options.command.has_value()) return;
  for (const auto& [name, value] : VariablesOf(setup)) fmt::print("{}={}\n", name, value);
  std::fflush(stdout);
}

// Prints each list of --fail-on that has a finding.
bool HasChosenFindings(const ServeOptions& options, const ServedReport& report) {
  bool has_one = false;
  for (const FindingList* list : report.messages.lists()) {
    const auto earlier = report.before_resets.find(list->name);
    const size_t before = earlier == report.before_resets.end() ? 0 : earlier->second;
    if (!options.fail_on.contains(list->name) || before + list->findings.size() == 0) continue;
    has_one = true;
    fmt::print(stderr, "rmq-sim: FAILED: --fail-on {}: the report lists {}{}\n", list->name,
               list->findings.size(),
               before == 0 ? "" : fmt::format(", and listed {} before a reset", before));
  }
  return has_one;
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
        Fail(ErrorCode::kIoError, fmt::format("{}: the served run is cut off: {}", options.record,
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
  const bool has_findings = HasChosenFindings(options, report);
  if (command_code != 0) return command_code;
  if (!report.run.ok()) return 1;
  return has_findings ? kHasChosenFindings : saved.has_value() ? 0 : kWrongCommand;
}

}  // namespace

int Serve(Arguments& arguments) {
  ServeOptions options = TakeServeOptions(arguments);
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
  auto ports = ListenAtPorts(options.listen, options.setup);
  if (!ports.has_value()) return PrintRefusal(ports.error().message());
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  const auto whole_ms = std::chrono::floor<milliseconds>(wall);
  const auto now = LiveClients::Clock::now() - (wall - whole_ms);
  options.setup.start_ms = (whole_ms - kStartUp).count();
  auto recording = RecordingWriter::Create(options.record, options.setup);
  if (!recording.has_value()) return PrintRefusal(recording.error().message());

  UserCommand command(options.command.value_or(std::vector<std::string>()), options.application);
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
