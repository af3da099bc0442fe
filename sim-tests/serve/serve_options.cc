#include "serve/serve_options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>

#include "apps/mqadmin/cluster_file/parse.h"
#include "base/parse_integer.h"
#include "base/text.h"
#include "real/read_stream.h"
#include "serve/served_run.h"
#include "wire/name_rules.h"
#include "wire/saved_text.h"

namespace rmq::simtest {
namespace {

constexpr int32_t kMostDeclaredQueues = 1024;
constexpr size_t kLargestClusterFile = 1 << 20;  // It becomes a part of the served run.

std::vector<FaultKind> TakeFaults(Arguments& arguments, bool has_application) {
  const auto names = RandomFaultNames();
  const std::string list = arguments.Take("faults").value_or("default");
  std::set<FaultKind> kinds;
  std::string_view rest = list;
  do {
    const std::string_view name = TakePart(rest, ',');
    for (size_t i = 0; i < names.size(); ++i) {
      const auto kind = static_cast<FaultKind>(i);
      const bool is_default = kind != FaultKind::kFillDisk && kind != FaultKind::kPowerCut &&
                              kind != FaultKind::kKillApplication;
      if (kind == FaultKind::kKillApplication && !has_application) {
        if (name == NameOf(kind))
          arguments.Refuse("faults", "kill-application: needs --application");
        continue;
      }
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

ServedSetup TakeSetup(Arguments& arguments, bool has_application) {
  ServedSetup setup{.has_application = has_application};
  setup.seed = static_cast<int64_t>(arguments.TakeNumber("seed", 1));
  setup.groups = static_cast<int32_t>(TakeBetween(arguments, "groups", 1, kMostGroups));
  constexpr auto kModes = JsonNames(Replication{});
  const std::string mode = arguments.Take("replication").value_or("dledger");
  if (const auto* const named = std::ranges::find(kModes, mode); named != kModes.end()) {
    setup.replication = static_cast<Replication>(named - kModes.begin());
  } else {
    arguments.Refuse("replication", fmt::format("{}: there are {}", mode, fmt::join(kModes, ", ")));
  }
  setup.faults = TakeFaults(arguments, has_application);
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

void TakeTopics(Arguments& arguments, ServedSetup& setup) {
  static const std::map<std::string_view, std::string_view> kTypes = {
      {"normal", "NORMAL"}, {"fifo", "FIFO"}, {"delay", "DELAY"}, {"transaction", "TRANSACTION"}};
  for (const std::string& text : arguments.TakeAll("topic")) {
    const auto refuse = [&](std::string_view why) {
      arguments.Refuse("topic", fmt::format("{}: {}", text, why));
    };
    std::string_view rest = text;
    DeclaredTopic& topic = setup.topics.emplace_back(std::string(TakePart(rest, ':')));
    if (const Result<void> valid = wire::ValidateTopic(topic.name); !valid.has_value()) {
      refuse(valid.error().message());
    }
    const std::string_view type = TakePart(rest, ':');
    if (const auto known = kTypes.find(type.empty() ? "normal" : type); known != kTypes.end()) {
      topic.type = known->second;
    } else {
      refuse("the types are normal, fifo, delay and transaction");
    }
    if (rest.empty()) continue;
    topic.queues = ParseInteger<int32_t>(rest).value_or(0);
    if (topic.queues < 1 || topic.queues > kMostDeclaredQueues) {
      refuse(fmt::format("a topic has 1 to {} queues", kMostDeclaredQueues));
    }
  }
}

void TakeConsumerGroups(Arguments& arguments, ServedSetup& setup) {
  for (const std::string& text : arguments.TakeAll("consumer-group")) {
    std::string_view kind = text;
    const std::string name(TakePart(kind, ':'));
    if (const Result<void> valid = wire::ValidateGroup(name); !valid.has_value()) {
      arguments.Refuse("consumer-group", fmt::format("{}: {}", text, valid.error().message()));
    }
    if (!kind.empty() && kind != "fifo") {
      arguments.Refuse("consumer-group", text + ": NAME or NAME:fifo");
    }
    setup.consumer_groups.push_back({name, kind == "fifo"});
  }
}

// Leaves empty lines in place of the list `users`, so that errors still name the right line.
std::string WithoutUsers(std::string_view yaml) {
  std::string kept;
  for (bool is_of_users = false; !yaml.empty();) {
    const std::string_view line = TakePart(yaml, '\n');
    if (line.find_first_not_of(" \t\r#-") == 0) is_of_users = line.starts_with("users:");
    kept.append(is_of_users ? "" : line).push_back('\n');
  }
  return kept;
}

// The cluster has no access control, and a broker without it refuses to make users.
Result<void> LoadClusterFile(const std::string& path, ServedSetup& setup) {
  if (path.empty()) return Fail(ErrorCode::kInvalidArgument, "needs a file");
  setup.cluster_file_path = path;
  RMQ_TRY(const std::string saved, real::ReadStream(path, kLargestClusterFile));
  RMQ_TRY(mqadmin::cluster_file::ParseClusterFile(path, saved));
  std::string storage;
  setup.cluster_file = WithoutUsers(wire::SavedText(saved, storage));
  RMQ_TRY(const auto file, mqadmin::cluster_file::ParseClusterFile(path, setup.cluster_file));
  if (!file.users.has_value()) return {};
  return Fail(ErrorCode::kInvalidArgument,
              path + ": remove `users`, which this cluster can't have");
}

void TakeAddresses(Arguments& arguments, ServeOptions& options) {
  std::string& host = options.setup.host;
  options.listen = arguments.Take("listen").value_or(host);
  host = arguments.Take("advertise").value_or(options.listen == "0.0.0.0" ? host : options.listen);
  const auto is_of_host = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_';
  };
  constexpr size_t kLongestHost = 64;  // that a certificate can name
  if (host.empty() || host.size() > kLongestHost || !std::ranges::all_of(host, is_of_host)) {
    arguments.Refuse(host == options.listen ? "listen" : "advertise",
                     host + (host == options.listen ? ": an IPv4 address, such as 0.0.0.0"
                                                    : ": an IPv4 address or a host name"));
  }
}

std::set<std::string, std::less<>> TakeFailOn(Arguments& arguments) {
  const MessageReport report;
  std::vector<std::string_view> known;
  for (const FindingList* list : report.lists()) known.push_back(list->name);
  std::set<std::string, std::less<>> names;
  for (const std::string& list : arguments.TakeAll("fail-on")) {
    std::string_view rest = list;
    do {
      const std::string_view name = TakePart(rest, ',');
      if (std::ranges::count(known, name) == 0) {
        arguments.Refuse(
            "fail-on", fmt::format("{}: no such list; there are {}", name, fmt::join(known, ", ")));
      }
      names.emplace(name);
    } while (!rest.empty());
  }
  return names;
}

}  // namespace

ServeOptions TakeServeOptions(Arguments& arguments) {
  constexpr uint64_t kMostMib = 1 << 20;
  ServeOptions options{.application = arguments.Take("application")};
  if (options.application == "") arguments.Refuse("application", "needs a command");
  options.setup = TakeSetup(arguments, options.application.has_value());
  TakeTopics(arguments, options.setup);
  TakeConsumerGroups(arguments, options.setup);
  if (const auto path = arguments.Take("cluster-file")) {
    const Result<void> loaded = LoadClusterFile(*path, options.setup);
    if (!loaded.has_value()) arguments.Refuse("cluster-file", loaded.error().message());
  }
  TakeAddresses(arguments, options);
  options.fail_on = TakeFailOn(arguments);
  for (const auto& [name, bytes] : {std::pair("max-memory", &options.limits.memory_bytes),
                                    std::pair("max-file", &options.limits.recording_bytes)}) {
    *bytes = TakeBetween(arguments, name, *bytes >> 20U, kMostMib) << 20U;
  }
  options.record = arguments.TakePath("save").value_or(
      fmt::format("served-{}.run", static_cast<uint64_t>(options.setup.seed)));
  options.json = arguments.TakePath("json");
  options.certificate = arguments.TakePath("certificate");
  options.command = arguments.TakeCommand();
  if (options.command.has_value() && options.command->empty()) {
    arguments.Refuse("", "needs a command behind it");
  }
  return options;
}

}  // namespace rmq::simtest
