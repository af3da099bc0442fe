#include "harness/checkers/replica_comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "client/admin/admin.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"
#include "sim/disk.h"
#include "sim/machine.h"
#include "wire/admin_headers.h"

namespace rmq::simtest {
namespace {

using QueueName = std::pair<std::string, int32_t>;
using QueueUnits = wire::QueryConsumeQueueResponseBody;

constexpr int32_t kUnitsCompared = 200;  // at the end of each queue

// What one member shows.
struct MemberView {
  std::string name;
  std::map<std::string, wire::TopicConfig> topics;
  std::map<std::string, wire::SubscriptionGroupConfig> groups;
  Oracle::CommittedOffsets offsets;
  std::map<QueueName, QueueUnits> queues;
};

// The queues that have a file on `disk`, those of the broker's own topics too.
std::set<QueueName> QueuesToCompare(const sim::Disk& disk) {
  constexpr std::string_view kDirectory = "store/consumequeue";
  std::set<QueueName> queues;
  for (const std::string& path : disk.ListFiles()) {
    if (!path.starts_with(kDirectory)) continue;
    const size_t topic = kDirectory.size() + 1;
    const size_t slash = path.find('/', topic);
    queues.emplace(path.substr(topic, slash - topic), std::stoi(path.substr(slash + 1)));
  }
  return queues;
}

// A queue that the member does not have is an empty one.
Result<QueueUnits> FetchLastUnits(Context& ctx, client::ClientInstance& client,
                                  const BrokerAt& member, const QueueName& queue) {
  wire::QueryConsumeQueueRequestHeader header{.topic = queue.first, .queue_id = queue.second};
  const auto ask = [&] {
    return Ask<QueueUnits>(ctx, client, member, wire::RequestCode::kQueryConsumeQueue, header);
  };
  Result<QueueUnits> bounds = ask();
  if (!bounds.has_value() && bounds.error().message().contains("is not exist")) return QueueUnits{};
  if (!bounds.has_value()) return bounds;
  header.index = bounds->max_queue_index - kUnitsCompared;
  header.count = 2 * kUnitsCompared;  // A timer may roll meanwhile.
  return ask();
}

Result<MemberView> FetchView(Context& ctx, client::ClientInstance& client, Cluster& cluster,
                             int node, const std::set<QueueName>& queues) {
  const BrokerAt member = cluster.node_at(node);
  MemberView view{.name = cluster.broker_machine(node).name()};
  RMQ_TRY(auto topics, client::FetchAllTopicConfigs(ctx, client, member.address));
  view.topics = std::move(topics.topic_config_table);
  RMQ_TRY(auto groups, client::FetchAllGroups(ctx, client, member.address));
  view.groups = std::move(groups.subscription_group_table);
  RMQ_TRY(view.offsets, FetchCommitted(ctx, client, member));
  for (const QueueName& queue : queues) {
    RMQ_TRY(view.queues[queue], FetchLastUnits(ctx, client, member, queue));
  }
  return view;
}

// Each of these returns the first difference, or nothing.
template <typename Table>
std::string DifferenceOfTables(std::string_view kind, const Table& master, const Table& replica) {
  const auto [ours, theirs] = std::ranges::mismatch(master, replica);
  if (ours == master.end() && theirs == replica.end()) return {};
  const bool is_ours =
      theirs == replica.end() || (ours != master.end() && ours->first < theirs->first);
  return fmt::format("{} {}", kind, (is_ours ? ours : theirs)->first);
}

// A slave keeps what consumers have committed there (HA-43).
std::string DifferenceOfOffsets(const MemberView& master, const MemberView& replica,
                                bool takes_commits) {
  Oracle::CommittedOffsets all = master.offsets;
  all.insert(replica.offsets.begin(), replica.offsets.end());
  for (const auto& entry : all) {
    const auto offset_at = [&](const MemberView& member) {
      const auto found = member.offsets.find(entry.first);
      return found == member.offsets.end() ? -1 : found->second;
    };
    const int64_t ours = offset_at(master);
    const int64_t theirs = offset_at(replica);
    if (theirs == ours || (takes_commits && theirs > ours)) continue;
    return fmt::format("the offset of {} in {}: {} and {}", entry.first.first,
                       ToString(entry.first.second), ours, theirs);
  }
  return {};
}

// Retention works at each member by itself (ORACLE-52), and so does the cleaning of unused queues.
std::string DifferenceOfQueues(const MemberView& master, const MemberView& replica,
                               Cluster& cluster, int broker) {
  const Oracle& oracle = cluster.oracle();
  const std::string broker_name = Cluster::BrokerName(broker);
  const bool files_expire = oracle.messages_have_expired();
  // STORE-65: a member guesses too high an end for an unreadable queue whose messages have expired.
  const bool may_guess =
      files_expire && std::ranges::any_of(cluster.NodesOf(broker), [&](int node) {
        return cluster.ReadHasFailed(node) || cluster.DiskIsDamaged(node);
      });
  for (const auto& [queue, ours] : master.queues) {
    const QueueUnits& theirs = replica.queues.at(queue);
    const bool is_missing = ours.max_queue_index == 0 || theirs.max_queue_index == 0;
    if (is_missing &&
        oracle.WasCleaned(
            {.topic = queue.first, .broker_name = broker_name, .queue_id = queue.second})) {
      continue;
    }
    const QueueUnits& longer = ours.max_queue_index > theirs.max_queue_index ? ours : theirs;
    if (may_guess && longer.min_queue_index == longer.max_queue_index) continue;
    if (ours.max_queue_index != theirs.max_queue_index ||
        (ours.min_queue_index != theirs.min_queue_index && !files_expire)) {
      return fmt::format("the bounds of {}/{}: {} to {}, and {} to {}", queue.first, queue.second,
                         ours.min_queue_index, ours.max_queue_index, theirs.min_queue_index,
                         theirs.max_queue_index);
    }
    const auto [unit, other] = std::mismatch(ours.queue_data.rbegin(), ours.queue_data.rend(),
                                             theirs.queue_data.rbegin(), theirs.queue_data.rend());
    if (unit == ours.queue_data.rend() || other == theirs.queue_data.rend()) continue;
    return fmt::format("unit {} of {}/{}: {} and {}",
                       ours.max_queue_index - 1 - (unit - ours.queue_data.rbegin()), queue.first,
                       queue.second, wire::ToJson(*unit), wire::ToJson(*other));
  }
  return {};
}

Result<void> CompareMembers(Context& ctx, client::ClientInstance& client, Cluster& cluster,
                            int broker) {
  std::set<QueueName> queues;
  for (const int node : cluster.NodesOf(broker)) {
    queues.merge(QueuesToCompare(cluster.broker_machine(node).disk()));
  }
  RMQ_TRY(const Tenure tenure, ConfirmMaster(ctx, client, cluster, broker));
  RMQ_TRY(const MemberView master, FetchView(ctx, client, cluster, tenure.node, queues));
  for (const int node : cluster.NodesOf(broker)) {
    if (node == tenure.node) continue;
    RMQ_TRY(const MemberView replica, FetchView(ctx, client, cluster, node, queues));
    for (const std::string& difference :
         {DifferenceOfTables("topic", master.topics, replica.topics),
          DifferenceOfTables("group", master.groups, replica.groups),
          DifferenceOfOffsets(master, replica, !cluster.shape(broker).elects()),
          DifferenceOfQueues(master, replica, cluster, broker)}) {
      if (difference.empty()) continue;
      return Fail(ErrorCode::kCorruption, fmt::format("{} and its replica {} differ in {}",
                                                      master.name, replica.name, difference));
    }
  }
  return {};
}

}  // namespace

void CheckReplicasMatchMasters(Context& ctx, Cluster& cluster, Oracle& oracle,
                               nanoseconds at_most) {
  const auto client = MakeAdminClient(cluster, cluster.sim().runtime(), "comparer");
  for (int broker = 0; broker < cluster.broker_count(); ++broker) {
    if (cluster.group(broker) == nullptr) continue;
    const std::string fault = WaitUntilFine(ctx, at_most, [&] {
      const Result<void> compared = CompareMembers(ctx, *client, cluster, broker);
      return compared.has_value() ? std::string() : std::string(compared.error().message());
    });
    if (!fault.empty()) oracle.Report("I11", fault);
  }
  client->Close(ctx);
}

}  // namespace rmq::simtest
