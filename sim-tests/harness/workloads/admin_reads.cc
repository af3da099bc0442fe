#include "harness/workloads/admin_reads.h"

#include <fmt/format.h>

#include <functional>
#include <vector>

#include "client/admin/admin.h"
#include "harness/occasions.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kMeanTimeToAdminRead{300};

template <typename T>
Result<void> OutcomeOf(const Result<T>& answer) {
  return answer.has_value() ? Result<void>() : Fail(answer.error());
}

// The broker passes these two calls on to a member of the group.
Result<void> AskAMember(Context& ctx, client::ClientInstance& client, const std::string& broker,
                        const std::string& group, const MessageQueue& queue) {
  RMQ_TRY(const auto members, client::FetchConsumerConnections(ctx, client, broker, group));
  if (members.connection_set.empty()) return {};
  const std::string& member = members.connection_set.begin()->client_id;
  RMQ_TRY(client::FetchConsumerRunningInfo(ctx, client, broker, group, member));
  RMQ_TRY(const auto slice, client::ReadQueueSlice(ctx, client, broker, queue, QueueOffset{0}, 1));
  if (slice.messages.empty()) return {};
  return OutcomeOf(client::ConsumeDirectly(ctx, client, broker, group, member, *slice.messages[0]));
}

}  // namespace

void MakeAdminReads(Context& ctx, Cluster& cluster, client::ClientInstance& client,
                    const std::string& topic, const std::string& group) {
  std::string broker;
  MessageQueue queue{.topic = topic};
  const std::string name_server = cluster.name_server_address(0);
  const std::vector<std::function<Result<void>()>> calls = {
      [&] { return OutcomeOf(FetchClusterInfo(ctx, client)); },
      [&] { return OutcomeOf(FetchTopicList(ctx, client)); },
      [&] { return OutcomeOf(FetchTopicRoute(ctx, client, topic)); },
      [&] { return OutcomeOf(LookUpTopicRoute(ctx, client, topic)); },
      [&] { return OutcomeOf(FetchNameServerConfig(ctx, client, name_server)); },
      [&] { return OutcomeOf(FetchBrokerConfig(ctx, client, broker)); },
      [&] { return OutcomeOf(FetchBrokerRuntimeInfo(ctx, client, broker)); },
      [&] { return OutcomeOf(FetchHaStatus(ctx, client, broker)); },
      [&] { return OutcomeOf(FetchBrokerStatsData(ctx, client, broker, "TOPIC_PUT_NUMS", topic)); },
      [&] { return OutcomeOf(FetchAllProducers(ctx, client, broker)); },
      [&] { return OutcomeOf(FetchProducerConnections(ctx, client, broker, "producers")); },
      [&] { return OutcomeOf(FetchTopicConfig(ctx, client, broker, topic)); },
      [&] { return OutcomeOf(FetchTopicStats(ctx, client, broker, topic)); },
      [&] { return OutcomeOf(FetchGroupsOfTopic(ctx, client, broker, topic)); },
      [&] { return OutcomeOf(FetchGroupConfig(ctx, client, broker, group)); },
      [&] { return OutcomeOf(FetchConsumeStats(ctx, client, broker, group)); },
      [&] { return OutcomeOf(FetchBrokerConsumeStats(ctx, client, broker)); },
      [&] { return OutcomeOf(FetchConsumerOffset(ctx, client, broker, group, queue)); },
      [&] { return OutcomeOf(PreviewReset(ctx, client, broker, group, topic, WallTime{})); },
      [&] { return OutcomeOf(FetchMinOffset(ctx, client, broker, queue)); },
      [&] { return OutcomeOf(FetchMaxOffset(ctx, client, broker, queue)); },
      [&] { return OutcomeOf(FetchOffsetByTime(ctx, client, broker, queue, WallTime{})); },
      [&] { return AskAMember(ctx, client, broker, group, queue); },
  };
  sim::Draws& draws = cluster.sim().draws();
  while (ctx.SleepFor(DrawPause(draws, "admin read: pause", sim::kNoObject, kMeanTimeToAdminRead))
             .has_value()) {
    const BrokerAt node = cluster.node_at(
        static_cast<int>(draws.Draw("admin read: node", sim::kNoObject, cluster.node_count())));
    const uint64_t call = draws.Draw("admin read: call", sim::kNoObject, calls.size());
    if (!DrawHappens(draws, "admin read: happens")) continue;
    broker = node.address;
    queue.broker_name = node.name;
    const Result<void> answered = calls[call]();
    if (answered.has_value() || answered.error().code() != ErrorCode::kCorruption) continue;
    cluster.oracle().Report("I20", fmt::format("an operator can't read an answer of {}: {}",
                                               node.name, answered.error().message()));
  }
}

}  // namespace rmq::simtest
