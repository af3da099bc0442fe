#include "apps/mqadmin/mqadmin.h"

#include <algorithm>

#include "apps/mqadmin/session.h"
#include "apps/mqadmin/times.h"
#include "apps/program.h"
#include "base/text.h"
#include "base/version.h"
#include "config/plain_acl.h"
#include "runtime/replace_file.h"
#include "tls/tls_network.h"

namespace rmq::mqadmin {
namespace {

constexpr int32_t kDefaultTimeoutMs = 5000;
constexpr int kDiffers = 3;  // an exit code

// Apache's subcommands that we lack, with the reason.
constexpr std::pair<std::string_view, std::string_view> kLackingCommands[] = {
    {"resetMasterFlushOffset", "our slaves keep no such offset"},
    {"updateStaticTopic remappingStaticTopic", "our brokers have no static topics"},
    {"addBroker removeBroker", "our brokers run in no container"},
    {"getColdDataFlowCtrInfo updateColdDataFlowCtrGroupConfig removeColdDataFlowCtrGroupConfig "
     "setCommitLogReadAheadMode",
     "our brokers do not throttle readers of old messages, and do not map files into memory"},
    {"exportMetadataInRocksDB rocksDBConfigToJson checkRocksdbCqWriteProgress switchTimerEngine "
     "dumpCompactionLog",
     "our store has no such files"},
    {"exportPopRecord", "our brokers keep no POP records in RocksDB"},
    {"startMonitoring exportMetrics", "use statsAll, brokerStatus or the brokers' metrics"}};

std::vector<Subject> AllSubjects() {
  return {BrokerSubject(),   NameServerSubject(), ControllerSubject(), CatalogSubject(),
          TopicSubject(),    GroupSubject(),      LiteSubject(),       ClientSubject(),
          ProgressSubject(), OffsetSubject(),     RecoverySubject(),   QuerySubject(),
          ReadingSubject(),  SendingSubject(),    DeadLetterSubject(), ExportSubject(),
          AccessSubject(),   ScalingSubject(),    SiteSubject(),       ClusterFileSubject()};
}

// Apache's takes a name in any case.
Result<Subcommand> FindSubcommand(const std::vector<Subject>& subjects, std::string_view name) {
  std::vector<std::string> known = {"help", "completion"};
  for (const Subject& subject : subjects) {
    for (const Subcommand& subcommand : subject.subcommands) {
      if (SameIgnoringCase(subcommand.name, name)) return subcommand;
      known.emplace_back(subcommand.name);
    }
  }
  for (const auto& [names, reason] : kLackingCommands) {
    for (const std::string& lacking : SplitList(names, ' ')) {
      if (!SameIgnoringCase(lacking, name)) continue;
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("Apache's {} is not in this mqadmin: {}", lacking, reason));
    }
  }
  if (name.starts_with('-')) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("the subcommand comes before {}; 'mqadmin help' lists them", name));
  }
  const std::string hint = DidYouMean(name, known);
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("there is no subcommand {}{}", name,
                          hint.empty() ? "; 'mqadmin help' lists them" : hint));
}

std::string Overview(const std::vector<Subject>& subjects) {
  std::string text = "usage: mqadmin SUBCOMMAND [-n NAMESERVERS] [--json] [FLAGS]\n";
  for (const Subject& subject : subjects) {
    text += fmt::format("\n{}\n", subject.title);
    for (const Subcommand& subcommand : subject.subcommands) {
      text += fmt::format("   {:<24} {}\n", subcommand.name, subcommand.summary);
    }
  }
  return text +
         "\n"
         "'mqadmin help SUBCOMMAND' shows the flags of a subcommand. 'mqadmin completion bash' (or "
         "zsh)\n"
         "prints a completion script, and 'mqadmin --version' prints the version.\n"
         "Exit codes: 0 done, 1 failed in whole or in part, 2 wrong usage.\n";
}

std::string HelpOf(const Subcommand& subcommand) {
  constexpr std::string_view kPlaceholders[] = {
      "",   " NAME", " TEXT",      " PATH",      " true|false", " N",
      " N", " TIME", " HOST:PORT", " HOST:PORT", " TEXT"};
  std::string needed;
  std::string lines;
  bool in_either = false;
  for (const Option& option : AllOptions(subcommand)) {
    const std::string_view value = kPlaceholders[option.takes];
    if (option.need == kEither) in_either = !in_either;
    if (option.need == kEither) needed += in_either ? " (" : " | ";
    if (option.need == kRequired) needed += ' ';
    if (option.need != kOptional) needed += fmt::format("{}{}", FlagName(option), value);
    if (option.need == kEither && !in_either) needed += ')';
    const std::string names =
        fmt::format("{}--{}{}", option.short_name.empty() ? "   " : FlagName(option) + ",",
                    option.long_name, value);
    lines += fmt::format(" {:<40} {}\n", names, option.help);
  }
  if (lines.contains(" TIME ")) {
    lines +=
        "TIME is the word now, milliseconds since 1970, or the local time "
        "yyyy-MM-dd#HH:mm:ss:SSS.\n";
  }
  return fmt::format("usage: mqadmin {}{} [FLAGS]\n{}.\n\n{}", subcommand.name, needed,
                     subcommand.summary, lines);
}

// What `help` and `completion` print.
Result<std::string> AboutItself(const std::vector<Subject>& subjects,
                                const std::vector<std::string>& words) {
  const std::string about = words.size() > 1 ? words[1] : "";
  if (words[0] == "completion") {
    if (about == "bash") return BashCompletion(subjects);
    if (about == "zsh") return ZshCompletion(subjects);
    return Fail(ErrorCode::kInvalidArgument, "completion takes bash or zsh");
  }
  if (about.empty() || about == "help" || about == "completion") return Overview(subjects);
  RMQ_TRY(const Subcommand subcommand, FindSubcommand(subjects, about));
  return HelpOf(subcommand);
}

Result<client::ClientOptions> ClientOptionsOf(const Shell& shell, const Arguments& arguments) {
  client::ClientOptions options{
      .name_servers = arguments.Text("n", Trimmed(shell.name_servers)),
      .instance_name = "mqadmin",
      .call_timeout = milliseconds(arguments.Count("timeout", kDefaultTimeoutMs))};
  if (options.call_timeout == milliseconds(0)) {
    return Fail(ErrorCode::kInvalidArgument, "--timeout takes 1 or more");
  }
  if (options.name_servers.empty()) return options;
  if (auto list = client::NameServers::Parse(options.name_servers); !list.has_value()) {
    return Fail(WithContext(std::move(list).error(), arguments.Has("n") ? "-n" : "NAMESRV_ADDR"));
  }
  return options;
}

// ACCESS-17.
Result<access::Credentials> CredentialsOf(Context& ctx, runtime::Runtime& runtime,
                                          const Shell& shell) {
  if (shell.credentials.name.empty() != shell.credentials.secret.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                "set both ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY, or neither");
  }
  if (!shell.credentials.empty() || shell.tools_file.empty()) return shell.credentials;
  const Result<std::string> text = runtime::ReadWholeFile(ctx, runtime.files(), shell.tools_file);
  if (text.has_value()) return config::ParseToolsFile(shell.tools_file, *text);
  if (text.error().code() == ErrorCode::kNotFound) return access::Credentials();
  return Fail(text.error());
}

// MQADMIN-9. On stderr, since stdout has Apache's lines.
void NoteTimes(Session& s, const Subcommand& subcommand) {
  for (const Option& option : subcommand.options) {
    if (option.takes != kTime) continue;
    const std::string text = s.args.Text(option.short_name);
    const WallTime time{s.args.Number(option.short_name, -1)};
    if (time.ms < 0 || text == "now") continue;
    s.out.Note(fmt::format("{} {} is {}", FlagName(option), text, DescribeTime(s.clock(), time)));
  }
}

Result<void> RunInSession(Context& ctx, runtime::Runtime& runtime, const Shell& shell,
                          const Subcommand& subcommand, const Arguments& arguments, Output& out) {
  RMQ_TRY(client::ClientOptions options, ClientOptionsOf(shell, arguments));
  RMQ_TRY(options.credentials, CredentialsOf(ctx, runtime, shell));
  // The subcommands for users carry passwords.
  if (!options.credentials.empty() || subcommand.name.ends_with("User")) {
    RMQ_TRY(tls::CheckSecretsMayBeSent(runtime.network()));
    runtime::TryTlsFirst(runtime.network(), runtime::TlsFirst::kEverywhere);
  }
  Session session(runtime, shell, arguments, out, std::move(options));
  if (!arguments.names_server_address()) RMQ_TRY(session.NeedNameServer());
  NoteTimes(session, subcommand);
  Result<void> ran = subcommand.run(ctx, session);
  session.Close(ctx);
  return ran;
}

int WrongUsage(const Shell& shell, std::string speaker, const Error& error) {
  Output(shell, std::move(speaker), /*json=*/false).Report(error);
  return apps::kWrongUsage;
}

}  // namespace

int RunMqadmin(Context& ctx, runtime::Runtime& runtime, const Shell& shell) {
  const std::vector<Subject> subjects = AllSubjects();
  const std::vector<std::string>& words = shell.arguments;
  if (words.empty()) {
    shell.out(Overview(subjects));
    return 0;
  }
  if (words[0] == "--version") {
    shell.out(fmt::format("mqadmin {}\n", kVersion));
    return 0;
  }
  if (words[0] == "help" || words[0] == "-h" || words[0] == "--help" || words[0] == "completion") {
    const Result<std::string> text = AboutItself(subjects, words);
    if (!text.has_value()) return WrongUsage(shell, "mqadmin", text.error());
    shell.out(*text);
    return 0;
  }
  const Result<Subcommand> subcommand = FindSubcommand(subjects, words[0]);
  if (!subcommand.has_value()) return WrongUsage(shell, "mqadmin", subcommand.error());
  const std::string speaker = fmt::format("mqadmin {}", subcommand->name);
  const auto arguments =
      Arguments::Parse(*subcommand, {words.begin() + 1, words.end()}, runtime.clock());
  if (!arguments.has_value()) return WrongUsage(shell, speaker, arguments.error());
  if (arguments->Has("h")) {
    shell.out(HelpOf(*subcommand));
    return 0;
  }
  Output out(shell, speaker, arguments->Has("json"));
  for (const std::string& word : arguments->ignored()) {
    out.Note(fmt::format("'{}' has no effect: the flag before it takes no value", word));
  }
  const Result<void> ran = RunInSession(ctx, runtime, shell, *subcommand, *arguments, out);
  if (!ran.has_value()) out.Report(ran.error());
  out.EndValue();
  if (!ran.has_value() && ran.error().code() == ErrorCode::kInvalidArgument)
    return apps::kWrongUsage;
  if (out.failed()) return apps::kFailed;
  return out.has_difference() ? kDiffers : 0;
}

}  // namespace rmq::mqadmin
