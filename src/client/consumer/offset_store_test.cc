// Offsets as consumers save them, without the consumers.
#include "client/consumer/offset_store.h"

#include <gtest/gtest.h>

#include "client/fake_cluster_for_test.h"
#include "sim/sim_test.h"

namespace rmq::client::offset_store_test {
namespace {

using wire::RequestCode;
using wire::ResponseCode;

// A member of the group "billing", and two brokers with a queue each.
struct Member {
  Member(Context& context, sim::Simulation& sim) : ctx(context), cluster(sim) {
    for (FakeBroker* broker : {&a, &b}) broker->AddTopic("orders", 1);
    EXPECT_TRUE(cluster.Start(ctx));
    client =
        ClientInstance::Create(sim.runtime(), {.name_servers = cluster.name_server_list()}).value();
    EXPECT_TRUE(client->routes().Get(ctx, "orders").has_value());
    offsets = std::make_unique<RemoteOffsets>(*client, group);
  }
  ~Member() { client->Close(ctx); }

  void Save(int64_t offset) { offsets->Save(ctx, {{queue, QueueOffset{offset}}}); }
  std::optional<int64_t> Committed() { return a.Committed(group, "orders", 0); }

  Context& ctx;
  FakeCluster cluster;
  FakeBroker& a = cluster.AddBroker("broker-a");
  FakeBroker& b = cluster.AddBroker("broker-b");
  const MessageQueue queue = a.Queue("orders", 0);
  const std::string group = "billing";
  std::unique_ptr<ClientInstance> client;
  std::unique_ptr<RemoteOffsets> offsets;
};

SIM_TEST(RemoteOffsets, ABrokerThatDoesNotAnswerHoldsNoOthersOffsetsUp) {
  Member member(ctx, sim);
  member.a.SetJudge(Only({RequestCode::kUpdateConsumerOffset}, {.ignore = true}));
  member.offsets->Save(
      ctx, {{member.queue, QueueOffset{5}}, {member.b.Queue("orders", 0), QueueOffset{5}}});
  EXPECT_EQ(member.b.Committed("billing", "orders", 0), 5);
}

// Its topic was deleted and made again, and the queue came back to us.
SIM_TEST(RemoteOffsets, AQueueThatTheBrokerHasForgottenStartsFromAnyOffset) {
  Member member(ctx, sim);
  member.Save(100);
  member.a.SetJudge(
      Only({RequestCode::kQueryConsumerOffset}, {.refuse = ResponseCode::kQueryNotFound}));
  EXPECT_EQ(member.offsets->Load(ctx, member.queue).value(), std::nullopt);
  member.Save(5);
  EXPECT_EQ(member.Committed(), 5);
}

SIM_TEST(RemoteOffsets, AResetCountsThoughACommitWasUnderWay) {
  Member member(ctx, sim);
  member.a.SetJudge(Only({RequestCode::kUpdateConsumerOffset}, {.delay = seconds(1)}));
  runtime::TaskGroup commit(ctx);
  commit.Spawn("save",
               [&](Context& own) { member.offsets->Save(own, {{member.queue, QueueOffset{10}}}); });
  ASSERT_TRUE(ctx.SleepFor(milliseconds(500)).has_value());
  member.offsets->AllowBack(member.queue);
  commit.Wait();
  member.Save(3);
  EXPECT_EQ(member.Committed(), 3);
}

// CLIENT-60: the broker may have given the queue to others without a word to us.
SIM_TEST(RemoteOffsets, AfterAMinuteOfSilenceOthersMayHaveReadOn) {
  Member member(ctx, sim);
  member.Save(10);
  ASSERT_TRUE(ctx.SleepFor(seconds(61)).has_value());
  member.a.Commit("billing", "orders", 0, 50);
  member.Save(11);
  EXPECT_EQ(member.Committed(), 50);
}

// CLIENT-60.
SIM_TEST(RemoteOffsets, ABrokerThatTellsNoOffsetsMayTakeThem) {
  Member member(ctx, sim);
  member.Save(10);
  ASSERT_TRUE(ctx.SleepFor(seconds(61)).has_value());
  member.a.SetJudge(
      Only({RequestCode::kQueryConsumerOffset}, {.refuse = ResponseCode::kNoPermission}));
  member.Save(11);
  EXPECT_EQ(member.Committed(), 11);
}

SIM_TEST(RemoteOffsets, AreSavedAtASlaveWhileTheMasterIsAway) {
  Member member(ctx, sim);
  FakeBroker& slave = member.cluster.AddBroker("broker-a", /*id=*/1);
  slave.AddTopic("orders", 1);
  ASSERT_TRUE(member.cluster.Start(ctx));
  member.cluster.Kill(member.a);
  member.cluster.name_server().hidden().insert(member.a.address());
  ASSERT_TRUE(member.client->routes().Refresh(ctx, "orders").has_value());
  member.Save(7);
  EXPECT_EQ(slave.Committed("billing", "orders", 0), 7);
}

// CLIENT-45.
SIM_TEST(LocalOffsets, GoBackOnlyAfterAReset) {
  const MessageQueue queue{"orders", "broker-a", 0};
  auto offsets = LocalOffsets::Open(ctx, sim.runtime(), "/one").value();
  offsets->Save(ctx, {{queue, QueueOffset{7}}});
  offsets->Save(ctx, {{queue, QueueOffset{5}}});
  EXPECT_EQ(offsets->Load(ctx, queue).value(), QueueOffset{7});
}

}  // namespace
}  // namespace rmq::client::offset_store_test
