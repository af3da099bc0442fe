// exportCluster, compareCluster and applyCluster. Rules: spec/client/cluster-file.md.
#include <algorithm>

#include "apps/mqadmin/cluster_file/apply.h"
#include "apps/mqadmin/cluster_file/export.h"
#include "apps/mqadmin/cluster_file/parse.h"
#include "apps/mqadmin/cluster_file/passwords.h"
#include "base/text.h"
#include "config/yaml.h"
#include "runtime/file_path.h"
#include "runtime/replace_file.h"

namespace rmq::mqadmin::cluster_file {
namespace {

constexpr size_t kMostNotesOfExport = 20;

struct KindWord {
  std::string_view word;
  bool Kinds::* member;
};
constexpr KindWord kKindWords[] = {
    {"topics", &Kinds::topics},     {"consumerGroups", &Kinds::groups},
    {"users", &Kinds::users},       {"limits", &Kinds::limits},
    {"policies", &Kinds::policies}, {"attributes", &Kinds::attributes}};
constexpr size_t kSectionCount = 4;  // the first of them

Result<Kinds> KindsOfFlag(const Arguments& args, std::string_view flag, std::string_view fallback,
                          std::span<const KindWord> known) {
  Kinds kinds;
  for (const std::string& word : SplitList(args.Text(flag, fallback), ',')) {
    bool is_known = false;
    std::string choices;
    for (const KindWord& kind : known) {
      choices += fmt::format("{}, ", kind.word);
      if (!SameIgnoringCase(word, kind.word) && !SameIgnoringCase(word, "all")) continue;
      kinds.*kind.member = is_known = true;
    }
    if (is_known) continue;
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("--{} takes a list of {}or all, not '{}'", flag, choices, word));
  }
  return kinds;
}

Result<ClusterPlan> PlanCluster(const Planner& planner, const ClusterState& cluster) {
  ClusterPlan plan;
  for (const BrokerState& broker : cluster.brokers) {
    RMQ_TRY(Changes changes, planner.ForBroker(broker));
    plan.push_back({broker.name, std::move(changes)});
  }
  for (const auto& [server, confs] : cluster.order_confs) {
    plan.push_back({server, planner.ForNameServer(confs)});
  }
  return plan;
}

struct Reading {
  Brokers masters;
  ClusterState cluster;
};

// A part of a cluster must not pass for the whole: a topic of the missing part would look new.
Result<Reading> ReadWholeCluster(Context& ctx, Session& s, const Tables& tables,
                                 std::string_view otherwise) {
  Reading reading;
  RMQ_TRY(reading.masters, s.OfCluster(ctx, s.args.Text("c"), Roles::kMasters, IfVanished::kFail));
  if (!s.out.failed()) reading.cluster = FetchCluster(ctx, s, reading.masters, tables);
  if (!s.out.failed()) return reading;
  return Fail(ErrorCode::kUnavailable,
              fmt::format("{}, because a part of the cluster could not be read", otherwise));
}

Result<ClusterFile> ReadClusterFile(Context& ctx, Session& s) {
  RMQ_TRY(const std::string text, s.ReadText(ctx, s.args.Text("f"), config::kLargestYamlFile));
  RMQ_TRY(ClusterFile file, ParseClusterFile(s.args.Text("f"), text));
  if (!s.args.Has("ignorePasswords")) {
    RMQ_TRY(ReadPasswords(ctx, s, s.args.Text("passwordDir"), file));
  }
  return file;
}

std::string Counted(size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count == 0 ? "no" : fmt::to_string(count), noun,
                     count == 1 ? "" : "s");
}

// Says where `text` is not what the cluster has.
Result<void> NoteInexactExport(Session& s, const std::string& text, const ClusterState& cluster) {
  RMQ_TRY(const ClusterFile file, ParseClusterFile(s.args.Text("f", "stdout"), text));
  RMQ_TRY(const Planner planner, Planner::Create(file, cluster, {}));
  RMQ_TRY(const ClusterPlan plan, PlanCluster(planner, cluster));
  const std::vector<Difference> differences = DifferencesOf(plan);
  for (size_t at = 0; at < std::min(differences.size(), kMostNotesOfExport); ++at) {
    s.out.Note("the servers differ from each other; this file means: " + LineOf(differences[at]));
  }
  if (differences.size() > kMostNotesOfExport) {
    s.out.Note(fmt::format("compareCluster lists all {} differences", differences.size()));
  }
  return {};
}

Result<void> WriteWhole(Context& ctx, Session& s, const std::string& path, std::string_view text) {
  RMQ_TRY(const auto directory,
          s.runtime().files().OpenDirectory(ctx, runtime::DirectoryOf(path), /*create=*/true));
  return runtime::ReplaceFile(ctx, *directory, runtime::NameOf(path), text,
                              runtime::OldFile::kGoes);
}

Result<void> ExportCluster(Context& ctx, Session& s) {
  RMQ_TRY(const Kinds kinds,
          KindsOfFlag(s.args, "only", "all", std::span(kKindWords).first(kSectionCount)));
  const std::string path = s.args.Text("f", "-");
  // The export would take the device's place.
  if (runtime::DirectoryOf(path) == "/dev") {
    return Fail(ErrorCode::kInvalidArgument,
                "-f (--file) takes no device; leave it out for stdout");
  }
  const Tables tables{.topics = kinds.topics || kinds.groups,
                      .groups = kinds.groups,
                      .modes = kinds.groups,
                      .users = kinds.users,
                      .limits = kinds.limits};
  RMQ_TRY(const Reading reading, ReadWholeCluster(ctx, s, tables, "nothing is exported"));
  // Such characters occur between quotes alone, where Printable's escapes are those of YAML.
  std::string text;
  const std::string exported = ExportText(reading.cluster, kinds);
  for (std::string_view rest = exported; !rest.empty();) {
    text += Printable(TakePart(rest, '\n')) + "\n";
  }
  if (path == "-") {
    s.out.PrintLines(text);
    s.out.Whole(JsonObject({{"yaml", text}}));
  } else {
    RMQ_TRY(WriteWhole(ctx, s, path, text));
    s.out.Print("export {} success\n", path);
    s.out.Whole(JsonObject({{"path", path}}));
  }
  if (const Result<void> noted = NoteInexactExport(s, text, reading.cluster); !noted.has_value()) {
    s.out.Note("the file can't be applied as it is: " + noted.error().message());
  }
  return {};
}

Result<void> CompareCluster(Context& ctx, Session& s) {
  RMQ_TRY(const ClusterFile file, ReadClusterFile(ctx, s));
  RMQ_TRY(const Reading reading, ReadWholeCluster(ctx, s, TablesFor(file), "nothing is compared"));
  RMQ_TRY(const Planner planner, Planner::Create(file, reading.cluster, {}));
  RMQ_TRY(const ClusterPlan plan, PlanCluster(planner, reading.cluster));
  size_t count = 0;
  for (const Difference& difference : DifferencesOf(plan)) {
    if (difference.change->verb == Verb::kExtra && s.args.Has("ignoreExtra")) continue;
    PrintDifference(s.out, difference);
    ++count;
  }
  s.out.Print("{}\n", Counted(count, "difference"));
  if (count > 0) s.out.NoteDifference();
  return {};
}

Result<void> ApplyCluster(Context& ctx, Session& s) {
  RMQ_TRY(const Kinds prune, KindsOfFlag(s.args, "prune", "", kKindWords));
  RMQ_TRY(const ClusterFile file, ReadClusterFile(ctx, s));
  const Tables tables = TablesFor(file);
  RMQ_TRY(const Reading reading, ReadWholeCluster(ctx, s, tables, "nothing is changed"));
  RMQ_TRY(const Planner planner, Planner::Create(file, reading.cluster, prune));
  RMQ_TRY(const ClusterPlan plan, PlanCluster(planner, reading.cluster));
  for (const auto& [server, changes] : plan) {
    for (const Change& change : changes) {
      if (change.refusal.has_value()) return Fail(*change.refusal);
    }
  }
  const bool previews = s.args.Has("preview");
  RMQ_TRY(CheckAtBrokers(ctx, s, reading.masters, file.path, plan, previews));
  size_t count = 0;
  if (!previews) {
    RMQ_TRY(count, ApplyPlan(ctx, s, reading.masters, tables, planner, plan));
  }
  size_t extra_count = 0;
  for (const Difference& difference : DifferencesOf(plan)) {
    const bool is_extra = difference.change->verb == Verb::kExtra;
    if (!is_extra && !previews) continue;
    PrintDifference(s.out, difference);
    if (is_extra) {
      ++extra_count;
    } else {
      count += difference.servers.size();
    }
  }
  s.out.Print(
      "{} {}{}\n", Counted(count, "change"), previews ? "to make" : "made",
      extra_count == 0 ? "" : fmt::format("; {} left in place", Counted(extra_count, "extra")));
  return {};
}

}  // namespace
}  // namespace rmq::mqadmin::cluster_file

namespace rmq::mqadmin {

Subject ClusterFileSubject() {
  constexpr Option kCluster = {"c", "clusterName", kName, "the cluster", kRequired};
  constexpr Option kFile = {"f", "file", kPath, "the cluster file, or - for stdin", kRequired};
  constexpr Option kPasswords = {
      "", "passwordDir", kPath, "has a password file, named as the user, for each that names none"};
  return {
      "Topics, consumer groups and users from a file",
      {{"exportCluster",
        "Write topics, consumer groups, users and limits as YAML",
        cluster_file::ExportCluster,
        {kCluster,
         {"f", "file", kPath, "into this file (stdout)"},
         {"", "only", kName, "these of topics,consumerGroups,users,limits (all)"}}},
       {"compareCluster",
        "Show how a cluster differs from a file; exit code 3 if it does",
        cluster_file::CompareCluster,
        {kCluster,
         kFile,
         kPasswords,
         {"", "ignorePasswords", kNothing, "neither read nor compare passwords"},
         {"", "ignoreExtra", kNothing, "what the file lacks is no difference"}}},
       {"applyCluster",
        "Give a cluster what a file says",
        cluster_file::ApplyCluster,
        {kCluster,
         kFile,
         kPasswords,
         {"", "prune", kName,
          "delete what the file lacks of: topics,consumerGroups,users,limits,policies,attributes "
          "or all"},
         {"", "preview", kNothing, "show the changes, and make none"}}}}};
}

}  // namespace rmq::mqadmin
