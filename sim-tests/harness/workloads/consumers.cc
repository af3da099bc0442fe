#include "harness/workloads/consumers.h"

#include <fmt/format.h>

#include "client/admin/admin.h"
#include "client/admin/group_tables.h"
#include "harness/checkers/queue_reader.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"
#include "harness/workloads/pop_channel.h"
#include "wire/scaling.h"

namespace rmq::simtest {
namespace {

// A proxy forgets a silent client after 120 s, and so does a broker.
constexpr seconds kGrpcClientsAreGone{270};

}  // namespace

Result<void> Consumers::SetUp(Context& ctx, client::ClientInstance& admin, int broker) {
  const BrokerAt master = cluster_.broker_at(broker);
  for (const GroupPlan& group : scene_.plan.groups) {
    RMQ_TRY(client::CreateGroup(ctx, admin, master.address, group.Config()));
    if (!group.uses_grpc || group.kind == GroupKind::kLite) continue;
    // Through a proxy, a consumer group without an offset may begin at the last message (POP-4).
    // A commit would not do: a fault in the next 100 ms takes it back (META-10).
    wire::OffsetSeeds offsets;
    for (const std::string& topic : group.topics) {
      offsets.seeds.push_back({.topic = topic, .group = group.name, .queue_count = 1});
    }
    RMQ_TRY(Tell(ctx, admin, master,
                 client::RequestWithJson(wire::RequestCode::kSeedConsumerOffsets, offsets)));
  }
  return {};
}

void Consumers::Run(Context& ctx, runtime::Runtime& runtime, const Program& self) {
  const GroupPlan& group = *self.group;
  const auto client =
      client::ClientInstance::Create(runtime, scene_.ClientOptions(group.name)).value();
  Member member(scene_, self, *client);
  if (group.pops()) {
    member.RunPopper(ctx);
  } else if (group.kind == GroupKind::kPull) {
    member.RunPullConsumer(ctx);
  } else if (group.kind >= GroupKind::kPolling) {
    member.RunLitePullConsumer(ctx);
  } else {
    member.RunPushConsumer(ctx, in_hand_[group.name]);
  }
  client->Close(ctx);
}

void Consumers::Await(
    Context& ctx, const char* checker, nanoseconds at_most,
    const std::function<std::string(client::ClientInstance&, const GroupPlan&, int)>& fault) {
  for (const GroupPlan& group : scene_.plan.groups) {
    if (!group.pops()) continue;
    WithClient(ctx, cluster_.sim(), cluster_.name_server_list(), "pop-checker", [&](auto& client) {
      for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
        const std::string text =
            WaitUntilFine(ctx, at_most, [&] { return fault(client, group, broker); }, seconds(3));
        if (text.empty()) continue;
        scene_.oracle.Report(
            checker, fmt::format("{} at {}: {}", group.name, Cluster::BrokerName(broker), text));
      }
    });
  }
}

// ORACLE-64.
void Consumers::CheckAreDone(Context& ctx, nanoseconds at_most) {
  Await(ctx, "I6", at_most, [&](auto& client, const GroupPlan& group, int broker) -> std::string {
    const auto stats =
        client::FetchConsumeStats(ctx, client, cluster_.broker_at(broker).address, group.name);
    if (!stats.has_value()) return stats.error().ToString();
    for (const auto& [queue, offsets] : stats->offset_table) {
      if (offsets.consumer_offset == offsets.broker_offset) continue;
      return fmt::format("it stays at {} of {} in {}", offsets.consumer_offset,
                         offsets.broker_offset, ToString(queue));
    }
    if (broker == 0 && group.max_reconsume >= 0) {
      CompareDeadLetters(ctx, client, group.name, scene_.oracle);
    }
    return {};
  });
}

// ORACLE-66.
void Consumers::CheckHaveLeft(Context& ctx) {
  Await(ctx, "I16", kGrpcClientsAreGone, [&](auto& client, const GroupPlan& group, int broker) {
    const auto members = client::FetchConsumerConnections(
        ctx, client, cluster_.broker_at(broker).address, group.name);
    return members.has_value() && !members->connection_set.empty() ? "a member that is gone stays"
                                                                   : "";
  });
}

// ORACLE-61. LeaseRule judges what comes.
void Consumers::CheckStayDone(Context& ctx) {
  Await(ctx, "I15", minutes(1), [&](auto& client, const GroupPlan& group, int broker) {
    const Program program{.group = &group};
    Member member(scene_, program, client);
    const auto channel = MakeRemotingChannel(member, "pop-checker");
    Result<void> outcome;
    for (const std::string& planned : group.topics) {
      const TopicPlan& topic = scene_.plan.topic(planned);
      if (group.kind == GroupKind::kLite && !group.has_wildcard) {
        outcome = channel->Subscribe(ctx, broker, LiteTopicsOf(topic, /*left_out=*/0));
      }
      for (const std::string& name : NamesToRead(group, topic)) {
        const auto popped = channel->Pop(ctx, broker, {.topic = name, .invisible_time = 1});
        if (!popped.has_value()) outcome = Fail(popped.error());
      }
    }
    return outcome.has_value() ? std::string() : outcome.error().ToString();
  });
}

}  // namespace rmq::simtest
