#include "harness/mistakes/recovery_check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/marks.h"
#include "harness/checkers/queue_reader.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"
#include "runtime/gate.h"
#include "wire/message_properties.h"

namespace rmq::simtest {
namespace {

constexpr seconds kAllIsRecovered{120};

// Members save the mark of what was acknowledged every 100 ms, and disks take some time.
constexpr milliseconds kMarkIsSaved{500};

}  // namespace

// The first key of a message is its id.
std::set<MessageId> IdsOn(const Cluster& cluster, sim::Machine& machine) {
  const sim::Disk& disk = machine.disk();
  std::set<MessageId> ids;
  for (const LogOnDisk::Record& record : LogOnDisk(disk, cluster.LogOf(0).file_size()).Records()) {
    if (record.role.empty()) ids.insert(record.id);  // A retry is no copy of its message.
  }
  const std::string prefix = fmt::format("{}\1", wire::kPropertyKeys);
  for (const std::string& path : disk.ListFiles()) {
    if (!path.starts_with("store/saved/")) continue;
    const std::string text = disk.ReadFile(path).value_or("");
    for (size_t at = text.find(prefix); at != std::string::npos; at = text.find(prefix, at)) {
      at += prefix.size();
      ids.insert(text.substr(at, text.find_first_of(" \2", at) - at));
    }
  }
  return ids;
}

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

bool RecoveryCheck::Run(Context& ctx, std::span<Runbook> runbooks) {
  for (Runbook& runbook : runbooks) runbook.StartAll();
  if (!FindMasters(ctx, runbooks)) return false;
  const auto check_reports = [&]() -> Result<void> {
    // A master may have handed over to the preferred leader.
    if (!FindMasters(ctx, runbooks)) return {};
    RMQ_TRY(Messages missing, FindMissing(ctx));
    for (const Runbook& runbook : runbooks) RMQ_TRY(ForgetRemoved(ctx, runbook, missing));
    for (const Runbook& runbook : runbooks) RMQ_TRY(CheckIsReported(ctx, runbook, missing));
    return {};
  };
  if (const Result<void> reported = WithRetries(ctx, check_reports); !reported.has_value()) {
    cluster_.oracle().Report("I1", std::string(reported.error().message()));
  }
  for (Runbook& runbook : runbooks) {
    if (!InterruptRecovery(ctx, runbook).has_value()) return false;
  }
  runtime::Gate checks;
  ctx.executor().Spawn(checks, "checks",
                       [this](Context& own) { workload_.producers().AnswerChecks(own, client_); });
  const auto left = [&] {
    const Result<void> done = RecoverAndRead(ctx);
    if (done.has_value()) return std::string();
    FindMasters(ctx, runbooks);
    return std::string(done.error().message());
  };
  const std::string fault =
      WaitUntilFine(ctx, kAllIsRecovered + cluster_.LongestDelay(), left, seconds(10));
  if (!fault.empty()) cluster_.oracle().Report("I1", fault);
  checks.Close(ctx);
  return fault.empty();
}

// A replica may have forwarded a message to a broker that had taken its master's name.
Result<RecoveryCheck::Messages> RecoveryCheck::FindMissing(Context& ctx) {
  Oracle& oracle = cluster_.oracle();
  const Tick since = cluster_.sim().Now();
  const auto reader = client::PullConsumer::Create(client_, {.group = "inspector"}).value();
  const auto read_all = [&]() -> Result<void> {
    for (const int node : masters_) {
      const BrokerAt master = cluster_.node_at(node);
      RMQ_TRY(auto queue_counts, FetchTopicVersions(ctx, client_, master));
      for (const TopicPlan& topic : workload_.plan().topics) {
        for (int32_t id = 0; id < queue_counts[topic.name]; ++id) {
          const MessageQueue queue{topic.name, master.name, id};
          RMQ_TRY(const auto messages, ReadMessages(ctx, *reader, queue));
          for (const client::MessagePtr& message : messages) {
            oracle.Read(CheckSameMessage(*message, "pulled", oracle), queue,
                        message->queue_offset.value);
          }
        }
      }
    }
    return {};
  };
  const Result<void> read = read_all();
  reader->Close(ctx);
  RMQ_TRY(read);
  return oracle.UnreadSince(since);
}

// A message that waits is missing for a good reason, so only the others are counted.
RecoveryCheck::Messages RecoveryCheck::OnDisksOf(const Runbook& runbook, Messages missing) {
  std::set<MessageId> on_disks;
  for (int member = 0; member < runbook.size() && !missing.empty(); ++member) {
    on_disks.merge(IdsOn(cluster_, runbook.machine(member)));
  }
  std::erase_if(missing,
                [&](const Oracle::Owed& one) { return one.waits || !on_disks.contains(one.id); });
  return missing;
}

// ORACLE-119. Another replica group may have a copy from an attempt that was not acknowledged, and
// need not report that. The count of a removal leaves out the sends that were under way
// (RECOVER-2).
Result<void> RecoveryCheck::ForgetRemoved(Context& ctx, const Runbook& runbook, Messages& missing) {
  const Messages hidden = OnDisksOf(runbook, missing);
  if (hidden.empty()) return {};
  RMQ_REACHED("swarm: a mistake has taken acknowledged messages out of their queues");
  RMQ_TRY(const auto list, List(ctx, masters_.at(runbook.broker())));
  for (const wire::Recoverable& item : list.items) {
    if (item.kind == wire::kSavedRecordsKind || item.kind == wire::kChangedOffsetsKind) continue;
    std::erase_if(missing, [&](const Oracle::Owed& one) {
      return one.topic == item.topic && std::ranges::contains(hidden, one.id, &Oracle::Owed::id);
    });
  }
  return {};
}

// ORACLE-119.
Result<void> RecoveryCheck::CheckIsReported(Context& ctx, const Runbook& runbook,
                                            const Messages& missing) {
  Messages hidden = OnDisksOf(runbook, missing);
  if (hidden.empty()) return {};
  const int broker = runbook.broker();
  RMQ_TRY(const auto list, List(ctx, masters_.at(broker)));
  int64_t listed = 0;
  for (const wire::Recoverable& item : list.items) {
    if (item.kind != wire::kSavedRecordsKind) continue;
    for (const auto& [topic, count] : item.message_counts) listed += count;
  }
  if (listed < std::ssize(hidden)) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("{} lists {} messages as recoverable, and lacks {}",
                            Cluster::BrokerName(broker), listed, Describe(hidden)));
  }
  std::erase_if(hidden, [&](const Oracle::Owed& one) {
    return runbook.WasInterrupted({one.send.from, one.send.until + kMarkIsSaved});
  });
  if (hidden.empty() || auditor_.HasReportedLoss(broker, began_)) return {};
  return Fail(ErrorCode::kCorruption, fmt::format("{} has raised no alarm, and lacks {}",
                                                  Cluster::BrokerName(broker), Describe(hidden)));
}

// Each call repeats the requests of the last one, which must change nothing.
Result<void> RecoveryCheck::RecoverAll(Context& ctx, int node) {
  RMQ_TRY(const auto list, List(ctx, node));
  Result<void> all;
  for (const wire::Recoverable& item : list.items) {
    if (item.kind == wire::kChangedOffsetsKind) continue;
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
  RMQ_TRY(const Messages missing, FindMissing(ctx));
  if (missing.empty()) return {};
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    RMQ_TRY(workload_.SetUp(ctx, client_, broker));
  }
  return Fail(ErrorCode::kCorruption,
              fmt::format("no recovery brings back {}{}", Describe(missing), refusals));
}

std::string RecoveryCheck::Describe(const Messages& messages) const {
  const MessageId& first = messages.front().id;
  std::vector<std::string> holders;
  for (int node = 0; node < cluster_.node_count(); ++node) {
    sim::Machine& machine = cluster_.broker_machine(node);
    if (IdsOn(cluster_, machine).contains(first)) holders.push_back(machine.name());
  }
  return fmt::format("{} acknowledged messages, such as '{}' on the disks of [{}]", messages.size(),
                     first, fmt::join(holders, " "));
}

}  // namespace rmq::simtest
