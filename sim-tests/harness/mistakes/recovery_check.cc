#include "harness/mistakes/recovery_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/marks.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

constexpr seconds kAllIsRecovered{120};

int64_t CountOfLedger(const wire::Recoverable& item) {
  const auto count = item.message_counts.find(kLedgerName);
  return count == item.message_counts.end() ? 0 : count->second;
}

}  // namespace

Result<wire::RecoverableList> RecoveryCheck::List(Context& ctx, int node) {
  RMQ_TRY(auto list, Ask<wire::RecoverableList>(ctx, client_, cluster_.node_at(node),
                                                wire::RequestCode::kListRecoverable));
  // A clone that was thrown away may stay among the known replicas.
  for (const int member : cluster_.NodesOf(cluster_.BrokerOf(node))) {
    const std::string address = cluster_.broker_address(member);
    if (std::ranges::count(list.silent_members, address) == 0) continue;
    return Fail(ErrorCode::kUnavailable, "the list leaves out " + address);
  }
  return list;
}

Result<void> RecoveryCheck::Recover(Context& ctx, int node, const std::string& id) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kRecover);
  request.body = Bytes::Copy(
      wire::ToJson(wire::RecoveryOrder{.id = id, .allows_late = true, .includes_consumed = true}));
  return Tell(ctx, client_, cluster_.node_at(node), std::move(request));
}

bool RecoveryCheck::FindMasters(Context& ctx, std::span<Runbook> runbooks) {
  masters_.resize(runbooks.size());
  return std::ranges::all_of(runbooks, [&](Runbook& runbook) {
    const std::optional<int> master = runbook.Settle(ctx);
    if (master.has_value()) masters_.at(runbook.broker()) = *master;
    return master.has_value();
  });
}

void RecoveryCheck::Run(Context& ctx, std::span<Runbook> runbooks) {
  for (Runbook& runbook : runbooks) runbook.StartAll();
  if (!FindMasters(ctx, runbooks)) return;
  const auto check_reports = [&]() -> Result<void> {
    // A master may have handed over to the preferred leader.
    if (!FindMasters(ctx, runbooks)) return {};
    RMQ_TRY(const Ledger::Ids missing, FindMissing(ctx));
    for (const Runbook& runbook : runbooks) RMQ_TRY(CheckIsReported(ctx, runbook, missing));
    return {};
  };
  if (const Result<void> reported = WithRetries(ctx, check_reports); !reported.has_value()) {
    cluster_.oracle().Report("I1", std::string(reported.error().message()));
  }
  for (Runbook& runbook : runbooks) {
    if (!InterruptRecovery(ctx, runbook).has_value()) return;
  }
  runtime::Gate checks;
  ctx.executor().Spawn(checks, "checks", [this](Context& own) { ledger_.AnswerChecks(own); });
  const auto left = [&] {
    const Result<void> done = RecoverAndRead(ctx);
    if (done.has_value()) return std::string();
    FindMasters(ctx, runbooks);
    return std::string(done.error().message());
  };
  const std::string fault = WaitUntilFine(ctx, kAllIsRecovered, left, seconds(4));
  if (!fault.empty()) cluster_.oracle().Report("I1", fault);
  checks.Close(ctx);
}

// A replica may have forwarded a message to a broker that had taken its master's name.
Result<Ledger::Ids> RecoveryCheck::FindMissing(Context& ctx) {
  Ledger::Ids missing;
  for (const auto& [id, entry] : ledger_.owed()) missing.insert(id);
  for (const int master : masters_) {
    RMQ_TRY(const Ledger::Ids found, ledger_.Read(ctx, master));
    for (const MessageId& id : found) missing.erase(id);
    for (const MessageId& id : ledger_.HeldByClock(master)) missing.erase(id);
  }
  return missing;
}

// ORACLE-119. A message that waits is missing for a good reason, so only the others are counted.
Result<void> RecoveryCheck::CheckIsReported(Context& ctx, const Runbook& runbook,
                                            const Ledger::Ids& missing) {
  Ledger::Ids hidden;
  for (int member = 0; member < runbook.size(); ++member) {
    for (const MessageId& id : ledger_.IdsOn(runbook.machine(member))) {
      if (missing.contains(id) && !ledger_.owed().at(id).waits) hidden.insert(id);
    }
  }
  if (hidden.empty()) return {};
  RMQ_REACHED("swarm: a mistake has taken acknowledged messages out of their queues");
  const int broker = runbook.broker();
  RMQ_TRY(const auto list, List(ctx, masters_.at(broker)));
  int64_t listed = 0;
  bool is_purged = false;
  // RECOVER-2. The ledger has one send in flight at each site of a replica group.
  const int64_t in_flight = runbook.shape().has_sites() ? 2 : 1;
  for (const wire::Recoverable& item : list.items) {
    listed += CountOfLedger(item);
    if (item.kind != wire::kChangedOffsetsKind && item.topic == kLedgerName) listed += in_flight;
    is_purged |= item.kind == wire::kPurgedTopicKind && item.topic == kLedgerName;
  }
  if (listed < std::ssize(hidden)) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("{} lists {} messages as recoverable, and lacks {}",
                            Cluster::BrokerName(broker), listed, Describe(hidden)));
  }
  std::erase_if(hidden, [&](const MessageId& id) { return ledger_.owed().at(id).may_be_unmarked; });
  if (hidden.empty() || is_purged || interrupted_deletions_.contains(broker) ||
      auditor_.HasReportedLoss(broker, began_))
    return {};
  return Fail(ErrorCode::kCorruption, fmt::format("{} has raised no alarm, and lacks {}",
                                                  Cluster::BrokerName(broker), Describe(hidden)));
}

// Each call repeats the requests of the last one, which must change nothing.
Result<void> RecoveryCheck::RecoverAll(Context& ctx, int node) {
  RMQ_TRY(const auto list, List(ctx, node));
  // Saved records that are recovered while their topic is deleted come back with that topic.
  int64_t saved_count = 0;
  for (const wire::Recoverable& item : list.items) {
    if (item.kind == wire::kSavedRecordsKind) saved_count += CountOfLedger(item);
  }
  Result<void> all;
  for (const wire::Recoverable& item : list.items) {
    const bool has_messages = item.kind == wire::kSavedRecordsKind ||
                              (item.kind != wire::kChangedOffsetsKind && item.topic == kLedgerName);
    if (!has_messages) continue;
    // ORACLE-118. The list leaves out the messages that were on their way into the log, and those
    // that have become due while the topic was deleted.
    constexpr int64_t kMostInFlight = 10;
    const int64_t unlisted =
        kMostInFlight +
        (item.kind == wire::kDeletedTopicKind ? ledger_.waiting_count() + saved_count : 0);
    if (item.kind != wire::kSavedRecordsKind &&
        item.delivered_count > CountOfLedger(item) + unlisted) {
      cluster_.oracle().Report(
          "I9", "a recovery has delivered more than it has listed: " + wire::ToJson(item));
    }
    RMQ_LOG(cluster_.sim().runtime().log(), kInfo, "swarm", "the operator recovers {}",
            wire::ToJson(item));
    Result<void> begun = Recover(ctx, node, item.id);
    if (!begun.has_value()) all = std::move(begun);
  }
  return all;
}

Result<void> RecoveryCheck::InterruptRecovery(Context& ctx, Runbook& runbook) {
  sim::Draws& draws = cluster_.sim().draws();
  const uint64_t scale = draws.Draw("mistake: recovery is interrupted", runbook.broker(), 24);
  if (scale == 0 || scale > 12) return {};
  RMQ_REACHED("swarm: a master is killed after the begin of a recovery");
  int& master = masters_.at(runbook.broker());
  (void)RecoverAll(ctx, master);
  RMQ_TRY(ctx.SleepFor(microseconds(100) * (int64_t{1} << scale)));
  cluster_.KillBroker(master);
  const std::optional<int> next = runbook.Settle(ctx);
  if (!next.has_value()) return Fail(ErrorCode::kUnavailable, "no master follows");
  master = *next;
  return {};
}

// ORACLE-118. Saved records need their topic, and a restore may have undone its creation.
Result<void> RecoveryCheck::RecoverAndRead(Context& ctx) {
  std::string refusals;
  for (const int master : masters_) {
    const Result<void> begun = RecoverAll(ctx, master);
    if (!begun.has_value()) refusals += "\n" + begun.error().ToString();
  }
  RMQ_TRY(ctx.SleepFor(seconds(1)));
  RMQ_TRY(const Ledger::Ids missing, FindMissing(ctx));
  if (missing.empty()) return {};
  for (const int master : masters_) RMQ_TRY(ledger_.CreateTopic(ctx, master));
  return Fail(ErrorCode::kCorruption,
              fmt::format("no recovery brings back {}{}", Describe(missing), refusals));
}

std::string RecoveryCheck::Describe(const Ledger::Ids& ids) const {
  const MessageId& first = *ids.begin();
  std::vector<std::string> holders;
  for (int node = 0; node < cluster_.node_count(); ++node) {
    sim::Machine& machine = cluster_.broker_machine(node);
    if (ledger_.IdsOn(machine).contains(first)) holders.push_back(machine.name());
  }
  return fmt::format("{} acknowledged messages, such as '{}' on the disks of [{}]", ids.size(),
                     first, fmt::join(holders, " "));
}

}  // namespace rmq::simtest
