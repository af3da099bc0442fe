#include "harness/checkers/log_auditor.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "harness/cluster/broker_group.h"
#include "harness/cluster/users.h"
#include "harness/trace_relay.h"
#include "store/files/file_name.h"

namespace rmq::simtest {
namespace {

enum class Cause : uint8_t {
  kNone,  // that a run of the swarm gives
  kFailingDisk,
  kDamage,
  kDamagedStateFile,
  kRot,
  kInterruptedSave,
  kLossAtAMember,
  kLostMessages,
  kFailover,
  kRetention,
  kDeletedTopic,
  kCheckedElsewhere,  // for each message, by the Oracle or the Shop
  kRefusal,           // which a one-way send shares with all other sends
};

constexpr std::string_view kElectionAfterLoss = "a majority may have lost";

struct Rule {
  std::string_view text;
  Cause cause;
};
// The first rule counts whose text the line contains.
constexpr auto kRules = std::to_array<Rule>({
    {"reason=transaction_given_up", Cause::kCheckedElsewhere},
    {"reason=dead_lettered", Cause::kCheckedElsewhere},
    {"reason=oneway_refused", Cause::kRefusal},
    {"reason=expired_unread", Cause::kRetention},
    {"delivery was noted", Cause::kRetention},
    {"its half message is not at", Cause::kLostMessages},
    {"reason=unreadable", Cause::kDamage},
    {"its topic was deleted", Cause::kDeletedTopic},
    {"reason=undeliverable", Cause::kDamage},
    {"dropped: reason=", Cause::kNone},
    {"was promoted: this one is a slave", Cause::kFailover},
    {kElectionAfterLoss, Cause::kLossAtAMember},
    {"log is copied anew", Cause::kRetention},
    {"topics, groups or offsets may lack changes", Cause::kDamage},
    {"the end is copied again", Cause::kDamage},
    {"going on without", Cause::kDamage},
    {".damaged now", Cause::kDamagedStateFile},
    {".twin is corrupt", Cause::kDamagedStateFile},
    {"is taken as an edit", Cause::kInterruptedSave},
    {"is given up", Cause::kDamage},
    {"written again from the", Cause::kRot},
    {"indexed again from there", Cause::kRot},
    {"are damaged", Cause::kDamage},
    {"timers are made again", Cause::kFailingDisk},
    {"can't be stored", Cause::kFailingDisk},
    {"messages not stored", Cause::kFailingDisk},
    {"the store has failed", Cause::kFailingDisk},
    {"can't be written", Cause::kFailingDisk},
    {"persisting ", Cause::kFailingDisk},
    {"refused until there is space", Cause::kFailingDisk},
});

}  // namespace

void LogAuditor::Write(Tick at, std::string_view process, runtime::LogLevel level,
                       std::string_view area, std::string_view line) {
  if (next_ != nullptr && level >= next_level_) next_->Write(at, process, level, area, line);
  if (cluster_ == nullptr) return;
  if (oracle_.messages_expire() && area == "store" && line.contains("of the log removed")) {
    NoteExpiry(cluster_->NodeOn(MachineOf(process)), line);
  }
  if (level < runtime::LogLevel::kWarn || area == "oracle") return;
  if (IsRefusalOfUser(line)) {
    return oracle_.Report("I19", fmt::format("{} demands too much: {}", MachineOf(process), line));
  }
  const int node = cluster_->NodeOn(MachineOf(process));
  if (node >= 0 && line.starts_with("the store has failed")) cluster_->ExpectEndOfBroker(node);
  if (node >= 0 && line.starts_with(kElectionAfterLoss)) {
    cluster_->NoteElectionAfterLoss(cluster_->BrokerOf(node));
  }
  const bool is_name_server = process.starts_with("ns-");
  if (node >= 0 ? HasCause(node, level, line)
                : !is_name_server || level < runtime::LogLevel::kError) {
    return;
  }
  oracle_.Report("I21", fmt::format("{} logs without a cause: {}", MachineOf(process), line));
}

// ORACLE-26. The line begins with the path of a file that is still on the disk.
void LogAuditor::NoteExpiry(int node, std::string_view line) {
  const std::string_view path = line.substr(0, line.find(' '));
  const auto begin = store::ParseOffsetFileName(path.substr(path.rfind('/') + 1));
  RMQ_ASSERT(begin.has_value());
  for (const LogOnDisk::Record& record : cluster_->LogOf(node).RecordsOfFile(*begin)) {
    oracle_.Expires(record.id, record.topic);
  }
}

bool LogAuditor::HasCause(int node, runtime::LogLevel level, std::string_view line) const {
  const auto* const rule =
      std::ranges::find_if(kRules, [&](const Rule& one) { return line.contains(one.text); });
  if (rule == kRules.end()) {
    return level < runtime::LogLevel::kError || cluster_->DiskIsDamaged(node);
  }
  const int broker = cluster_->BrokerOf(node);
  switch (rule->cause) {
    case Cause::kNone:
      return false;
    case Cause::kFailingDisk:
      return level < runtime::LogLevel::kError || cluster_->DiskHasFailed(node) ||
             cluster_->DiskIsDamaged(node);
    case Cause::kDamage:
      return cluster_->DiskIsDamaged(node);
    case Cause::kDamagedStateFile:
      return cluster_->StateFileWasDamaged(node) || cluster_->DiskIsDamaged(node) ||
             cluster_->MayHaveLost(broker);
    case Cause::kRot:
      return cluster_->StateFileWasDamaged(node) || cluster_->DiskIsDamaged(node) ||
             cluster_->DiskHasFailed(node);
    case Cause::kInterruptedSave:
      return cluster_->MayHaveLost(broker);
    case Cause::kLossAtAMember:
      return cluster_->MayHaveLost(broker) || cluster_->has_corrupt_byte() ||
             oracle_.messages_have_expired() || !cluster_->group(broker)->was_ever_intact();
    case Cause::kLostMessages:
      return oracle_.WasCutSince(Cluster::BrokerName(broker), 0) || cluster_->DiskIsDamaged(node) ||
             oracle_.messages_have_expired();
    case Cause::kFailover:
      return oracle_.MayBeUndone(Cluster::BrokerName(broker), {Tick{}, kNever});
    case Cause::kRetention:
      return oracle_.messages_have_expired();
    case Cause::kDeletedTopic:
      return line.contains(R"(topic="admin-)");
    case Cause::kCheckedElsewhere:
    case Cause::kRefusal:
      return true;
  }
  return false;
}

}  // namespace rmq::simtest
