#include "harness/checkers/log_auditor.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ranges>

#include "base/text.h"
#include "broker/tables/cursor_records.h"
#include "harness/cluster/users.h"
#include "harness/trace_relay.h"
#include "runtime/log_event.h"
#include "sim/machine.h"
#include "store/files/file_name.h"
#include "wire/json_file.h"
#include "wire/light_queues.h"

namespace rmq::simtest {
namespace {

using enum Cause;

constexpr Cause kBadDisk = kFailedDisk | kDamage | kRot | kFailedRead;

constexpr std::string_view kEndOfSumOfDrops = "too many to log each\"";

struct CausesOfEvent {
  runtime::LogEvent event;
  Cause causes;
};
constexpr auto kCausesOfEvents = std::to_array<CausesOfEvent>({
    // Failed writes. The failed read of a start may meet a truncation, which can't go on.
    {"store.failed", kFailingDisk | kFailedRead},
    {"store.append-failed", kFailingDisk},
    {"store.disk-full", kFailingDisk},
    {"store.queues-not-written", kFailingDisk},
    {"broker.state-not-saved", kFailingDisk},
    {"timers.not-written", kFailingDisk},
    // Losses.
    {"store.file-lost", kDamage},
    {"store.log-bytes-lost", kDamage | kFailedRead},
    {"store.log-end-lost", kDamage},
    {"broker.metadata-records-lost", kDamage},
    // Queues and the index.
    {"store.topic-deletion-interrupted", kCrash | kFailedDisk},
    {"store.queue-differs-from-log", kPowerCut | kBadDisk},
    {"store.queues-not-loaded", kHolesInOldStore | kUnfinishedRebuild | kBadDisk},
    {"store.queues-rebuilt", kUnfinishedRebuild | kBadDisk},
    {"store.queue-entries-unreadable", kFailingDisk | kFailedRead},
    {"store.page-rewritten", kBadDisk},
    {"store.index-rebuilt", kBadDisk},
    // Timers.
    {"timers.file-missing", kReplicas | kCrash | kBadDisk},
    {"timers.ahead-of-log", kReplicas | kBadDisk},
    {"timers.rebuilt", kBadDisk},
    {"timers.log-corrupt", kFailingDisk | kRot},
    // State files.
    {"store.state-file-restored", kDamagedStateFile | kCrash},
    {"store.checksummed-copy-rewritten", kDamagedStateFile},
    {"store.state-file-edited", kDiskFaultInGroup},
    {"store.primary-file-repaired", kDamagedStateFile | kCrash},
    {"ha.replica-file-differs", kDamagedStateFile | kCrash},
    // Replicas.
    {"ha.master-fenced", kFailover},
    {"ha.elected-after-loss", kLossAtAMember | kFailedRead},
    {"ha.site-takes-over", kTakeover},
    {"ha.log-copied-anew", kRetention},
    // Alarms (ORACLE-117). Operators delete topics in each seed, which explains
    // broker.topic-deleted. HasCause judges ha.settings-differ by the key that it names.
    {"ha.acknowledged-records-cut", kShorterLeader | kTakeover | kMistake},
    {"ha.store-went-back", kLostData | kMistake},
    {"ha.controllers-went-back", kReplacedController | kMistake},
    {"ha.settings-differ", kMistake},
    // HA-24: for a while, a former master may take the id of a slave that no NameServer lists.
    {"cluster.duplicate-identity", kPromotion | kMistake},
    {"broker.store-renamed", kMistake},
    {"broker.rows-removed-by-edit", kDiskFaultInGroup},
});

struct CausesOfMark {
  std::string_view mark;
  Cause causes;
};
constexpr auto kCausesOfMarks = std::to_array<CausesOfMark>({
    // The log.
    {"store: start after a crash", kFirstStart | kCrash | kFailedDisk | kDamage | kRot},
    {"store: a crash tore the log in front of whole records", kPowerCut | kFailedDisk | kDamage},
    {"store: a power cut brought expired log files back", kCrash | kFailedDisk},
    {"store: a lost log file is replaced by zeros", kDamage},
    {"store: damage inside the log", kDamage},
    {"store: the place of a failed write is blanked", kFailingDisk},
    // Queues.
    {"store: a queue snapshot is damaged", kDamage | kRot},
    {"store: a queue snapshot disagrees with the checkpoint", kCrash | kBadDisk},
    // Only a rebuild guesses. It also reads the unsynced files that a power cut has torn.
    {"store: where a damaged queue ended is guessed", kFailingDisk | kFailedRead | kPowerCut},
    {"store: a wrong unit is found right in the log", kDamage | kRot},
    {"store: the scrubber finds a queue that differs from the log", kDamage},
    {"store: a page of a queue is corrupt", kBadDisk},
    // The index.
    {"store: damaged index files are made again", kCrash | kBadDisk},
    {"store: promised index files are missing", kInterruptedIndexCut | kBadDisk},
    {"store: an index file with a bad sector is made again", kFailingDisk},
    // Timers.
    {"timers: a damaged timer log is made again", kFailingDisk | kRot | kFailedRead},
    {"timers: a slot is newer than the checkpoint", kCrash | kFailedDisk},
    {"timers: waiting messages are counted by their units", kCrash | kBadDisk},
    // Tables. A crash between the two renames of a save leaves only backup and twin.
    {"store: a state file is repaired from its twin", kDamagedStateFile | kCrash},
    {"broker: a table is ahead of the log", kLostMessages | kDiskFaultInGroup},
    {"broker: a committed offset lies behind what survived", kLostMessages | kDiskFaultInGroup},
    // Replicas.
    {"ha: a log that differs from its master's is truncated",
     kLaterTerm | kFailover | kDiskFaultInGroup | kDamage},
    {"ha: a corrupt range of the log is fetched from a replica", kDamage | kFailedRead},
    {"ha: a master recovers its log from a slave",
     kFailover | kPowerCut | kFailedDisk | kReplacedStore | kDamage},
    {"ha: a replica copies the log anew", kRetention},
    {"store: a copy of a log begins behind offset 0", kRetention},
    {"store: a copy gets a queue whose messages have all expired", kRetention},
    {"store: a copied queue begins anew", kRetention},
    {"ha: an extract is copied from another member", kRetention},
    // A full disk may have refused the note of a deletion before the member restarted.
    {"store: a topic was deleted on one replica alone", kLaterTerm | kFailover | kFailedDisk},
});

bool IsEvent(std::string_view line, runtime::LogEvent event) {
  return runtime::EventIdOf(line) == event.id;
}

// A drop is logged as fields with stable names (BROKER-105). Empty: the line lacks this one.
std::string FieldOfDrop(std::string_view line, std::string_view prefix, char end) {
  const size_t at = line.find(prefix);
  if (at == std::string_view::npos) return {};
  line.remove_prefix(at + prefix.size());
  return std::string(TakePart(line, end));
}

}  // namespace

LogAuditor::LogAuditor(Oracle& oracle, sim::LogSink* next, runtime::LogLevel next_level)
    : oracle_(oracle),
      next_(next),
      next_level_(next_level),
      next_watcher_(mark_watcher.exchange(this)),
      causes_of_marks_(AllMarks().size()) {
  for (const auto& [mark, causes] : kCausesOfMarks) {
    bool is_known = false;
    for (size_t i = 0; i < causes_of_marks_.size(); ++i) {
      if (AllMarks()[i].name != mark) continue;
      causes_of_marks_[i] = causes;
      is_known = true;
    }
    if (!is_known) oracle.Report("I21", fmt::format("there is no mark: {}", mark));
  }
}

void LogAuditor::Reached(const Mark& mark, int64_t value) {
  if (next_watcher_ != nullptr) next_watcher_->Reached(mark, value);
  const Cause causes = causes_of_marks_[static_cast<size_t>(&mark - AllMarks().data())];
  if (causes == kNone || cluster_ == nullptr) return;
  const int node = RunningNode(*cluster_);
  if (node < 0 || WasGiven(causes, *cluster_, node)) return;
  oracle_.Report("I21", fmt::format("{} repairs without a cause: {}",
                                    cluster_->broker_machine(node).name(), mark.name));
}

void LogAuditor::Write(Tick at, std::string_view process, runtime::LogLevel level,
                       std::string_view area, std::string_view line) {
  if (next_ != nullptr && level >= next_level_) next_->Write(at, process, level, area, line);
  if (cluster_ == nullptr || area == "oracle") return;
  if (IsRefusalOfUser(line)) {
    return oracle_.Report("I19", fmt::format("{} demands too much: {}", MachineOf(process), line));
  }
  const int node = cluster_->NodeOn(MachineOf(process));
  if (node >= 0) NoteEvent(node, line);
  if (node >= 0 ? HasCause(node, level, line) : HasCauseAtOther(process, level, line)) return;
  oracle_.Report("I21", fmt::format("{} logs without a cause: {}", MachineOf(process), line));
}

bool LogAuditor::HasReportedLoss(int broker, Tick since) const {
  const auto last = loss_reported_at_.find(broker);
  return last != loss_reported_at_.end() && last->second >= since;
}

// ORACLE-26. A commit that a member has saved counts for the files that it deletes after this one.
void LogAuditor::NoteHolds(int node) {
  const std::string saved = cluster_->broker_machine(node)
                                .disk()
                                .ReadFile("store/config/consumerOffset.json")
                                .value_or("");
  const auto state = wire::FromJsonFile<broker::OffsetsState>(saved);
  if (!state.has_value()) return;
  broker::OffsetTable committed = state->offset_table;
  for (const auto& entries : {state->started, state->unlogged}) {
    for (const auto& entry : entries.value_or({})) committed[entry.key].erase(entry.queue_id);
  }
  for (const auto& [key, offsets] : committed) {
    if (!offsets.empty()) oracle_.NoteHold(Cluster::BrokerName(cluster_->BrokerOf(node)), key);
  }
}

void LogAuditor::NoteEvent(int node, std::string_view line) {
  const int broker = cluster_->BrokerOf(node);
  if (IsEvent(line, "store.failed")) {
    // The broker refuses all writes for so long before it exits.
    constexpr seconds kFailedStoreLingers{10};
    cluster_->broker_machine(node).NoteFault(cluster_->sim().Now() + kFailedStoreLingers);
    cluster_->ExpectEndOfBroker(node);
  }
  if (line.starts_with("dropped: reason=no_member_selects")) {
    oracle_.NoteUnselected(broker, FieldOfDrop(line, " id=\"", '"'));
  }
  if (IsEvent(line, "ha.elected-after-loss")) cluster_->NoteElectionAfterLoss(broker);
  if (IsEvent(line, "ha.acknowledged-records-cut")) {
    loss_reported_at_[broker] = cluster_->sim().Now();
  }
  // ORACLE-26. The line begins with the path of a file that is still on the disk.
  if (IsEvent(line, "store.log-file-removed") && oracle_.messages_expire()) {
    const std::string_view path = line.substr(0, line.find(' '));
    const auto begin = store::ParseOffsetFileName(path.substr(path.rfind('/') + 1));
    RMQ_ASSERT(begin.has_value());
    for (const LogOnDisk::Record& record : cluster_->LogOf(node).RecordsOfFile(*begin)) {
      oracle_.Expires(record.id, record.topic);
    }
    if (oracle_.keeps_unread()) NoteHolds(node);
  }
  // ORACLE-81. The line names the queue as "topic/id".
  if (IsEvent(line, "store.queue-removed")) {
    std::string_view queue = line.substr(line.rfind(' ', line.find('/')) + 1);
    const std::string topic(TakePart(queue, '/'));
    oracle_.NoteCleanedQueue({.topic = topic,
                              .broker_name = Cluster::BrokerName(broker),
                              .queue_id = std::stoi(std::string(queue))});
  }
}

bool LogAuditor::HasCause(int node, runtime::LogLevel level, std::string_view line) const {
  if (line.starts_with("dropped: reason=")) return DropHasCause(node, line);
  if (IsEvent(line, "ha.settings-differ") &&
      cluster_->NamesChangedSetting(cluster_->BrokerOf(node), line)) {
    return true;
  }
  const std::string_view id = runtime::EventIdOf(line);
  for (const auto& [event, causes] : kCausesOfEvents) {
    if (event.id == id) return WasGiven(causes, *cluster_, node);
  }
  return level < runtime::LogLevel::kError || WasGiven(kDamage | kMistake, *cluster_, node);
}

bool LogAuditor::HasCauseAtOther(std::string_view process, runtime::LogLevel level,
                                 std::string_view line) const {
  if (IsEvent(line, "cluster.duplicate-identity")) {
    return std::ranges::any_of(std::views::iota(0, cluster_->node_count()),
                               [&](int node) { return HasCause(node, level, line); });
  }
  return !process.starts_with("ns-") || level < runtime::LogLevel::kError;
}

bool LogAuditor::DropHasCause(int node, std::string_view line) const {
  const std::string reason = FieldOfDrop(line, " reason=", ' ');
  const std::string queue = FieldOfDrop(line, " topic=\"", '"');
  const std::string topic(wire::IsLiteQueue(queue) ? wire::ParentOfLiteQueue(queue) : queue);
  const std::string broker = Cluster::BrokerName(cluster_->BrokerOf(node));
  // The Oracle demands each message that all members of a consumer group select, whatever is
  // logged for the first three. A one-way send shares its refusals with all other sends.
  if (reason == "transaction_given_up" || reason == "dead_lettered" ||
      reason == "no_member_selects" || reason == "oneway_refused" ||
      oracle_.WasDropRequested(broker, reason)) {
    return true;
  }
  // The line that sums up suppressed ones follows a hundred that were judged, and has no topic.
  if (line.ends_with(kEndOfSumOfDrops)) return true;
  // ORACLE-118 demands each message all the same.
  if (WasGiven(kMistake | kTakeover, *cluster_, node)) return true;
  if (reason == "unreadable") return WasGiven(kLostMessages, *cluster_, node);
  // A transaction that is given up because its topic is gone counts as rolled back.
  if (reason == "commit_after_rollback") return oracle_.WasDeleted(broker, topic);
  if (reason == "undeliverable") {
    return oracle_.WasDeleted(broker, topic) || WasGiven(kDamage, *cluster_, node);
  }
  if (reason == "expired_unread") {
    return oracle_.HasReserveTime(broker, topic) || WasGiven(kRetention, *cluster_, node);
  }
  return reason == "purged_unread" && oracle_.WasPurged(broker, topic);
}

}  // namespace rmq::simtest
