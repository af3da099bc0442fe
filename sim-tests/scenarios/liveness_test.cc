// Clients and brokers that lose nothing, and must not be late either.
#include "harness/cluster/broker_view.h"
#include "scenarios/member.h"
#include "scenarios/scenario.h"
#include "wire/client_bodies.h"
#include "wire/route_data.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

void SilenceAllOf(sim::Simulation& sim, const sim::Machine& machine) {
  while (sim.network().SilenceConnection(machine, 0) != nullptr) {
  }
}

bool GetsWithin(Scenario& town, const TestConsumer& member, const MessageId& id, seconds at_most) {
  return WaitUntil(town.ctx(), at_most, [&] { return member.Has(id); });
}

// CONN-16, SIM-NET-8: the consumer has nothing to commit, and its pulls would wait for 30 s.
SIM_TEST(Liveness, AnIdleConsumerNoticesASilentConnection) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  town.Begin();
  const TestConsumer member(
      town, {.group = "g", .rebalance_interval = minutes(5), .persist_interval = minutes(5)});
  town.SleepFor(seconds(5));
  ASSERT_TRUE(town.SendDelayed("late", 1));
  SilenceAllOf(sim, sim.test_machine());
  EXPECT_FALSE(GetsWithin(town, member, "late", seconds(2)));
  EXPECT_TRUE(GetsWithin(town, member, "late", seconds(8)));
}

// CONN-13: heartbeats and commits are such calls.
SIM_TEST_SEEDS(Liveness, ACallInATaskGroupNoticesASilentConnection, /*seeds=*/10) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  town.Begin();
  ASSERT_TRUE(town.Send("before"));
  town.SleepFor(seconds(5));
  SilenceAllOf(sim, sim.test_machine());
  EXPECT_FALSE(town.client().membership().Announce(ctx).has_value());
  EXPECT_TRUE(town.Send("after"));
}

// BROKER-102.
SIM_TEST(Liveness, ABrokerReturnsToANameServerThatHasLostPower) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  town.Begin();
  town.SleepFor(seconds(2));
  town.cluster().PowerCutNameServer(0);
  town.cluster().StartNameServer(0);
  town.SleepFor(seconds(6));
  EXPECT_TRUE(town.RouteIsRight(0));
}

// BROKER-102. A registration itself waits for 24 s.
SIM_TEST(Liveness, ARegistrationOnASilentConnectionIsRepeatedSoon) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  town.Begin();
  ASSERT_NE(sim.network().SilenceConnection(town.cluster().broker_machine(0), 0), nullptr);
  wire::TopicConfig topic;
  topic.topic_name = "new";
  client::CreateTopic(ctx, town.client(), town.cluster().broker_address(0), topic).value();
  town.SleepFor(seconds(6));
  EXPECT_TRUE(town.client().routes().Get(ctx, "new").has_value());
}

// CLIENT-12.
SIM_TEST(Liveness, AConsumerReturnsToARestartedBroker) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 2});
  town.Begin();
  const TestConsumer member(town, {.group = "g"});
  town.SleepFor(seconds(2));
  ASSERT_TRUE(town.StopBroker(0));
  town.SleepFor(seconds(5));
  ASSERT_TRUE(town.StartBroker(0));
  ASSERT_TRUE(town.Send("back"));
  EXPECT_TRUE(GetsWithin(town, member, "back", seconds(5)));
}

// CLIENT-40.
SIM_TEST(Liveness, AConsumerThatHasWaitedLongFindsItsTopicSoon) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  const TestConsumer member(town, {.group = "g"});
  town.SleepFor(seconds(53));
  town.Begin();
  ASSERT_TRUE(town.Send("first"));
  EXPECT_TRUE(GetsWithin(town, member, "first", seconds(5)));
}

// CLIENT-61.
SIM_TEST_SEEDS(Liveness, ANewMemberRepeatsNothing, /*seeds=*/10) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  town.Begin();
  const TestConsumer first(town, {.group = "g"});
  town.SleepFor(seconds(2));
  ASSERT_TRUE(town.Send("a", Scenario::Queue(0)));
  ASSERT_TRUE(town.Send("b", Scenario::Queue(1)));
  ASSERT_TRUE(GetsWithin(town, first, "b", seconds(1)));
  TestConsumer second(town, {.group = "g"});
  town.SleepFor(seconds(2));
  EXPECT_FALSE(second.consumer().Owned().empty());
  EXPECT_THAT(first.got(), ElementsAre("a", "b"));
  EXPECT_THAT(second.got(), IsEmpty());
}

// BROKER-103.
SIM_TEST(Liveness, ABrokerForgetsTheLocksOfTheDead) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  town.Begin();
  const BrokerAt broker = town.cluster().broker_at(0);
  wire::RemotingCommand lock = wire::MakeRequest(wire::RequestCode::kLockBatchMq);
  lock.body = Bytes::Copy(wire::ToJson(wire::LockBatchRequestBody{
      .client_id = "dead", .consumer_group = "g", .mq_set = {Scenario::Queue()}}));
  Tell(ctx, town.client(), broker, lock).value();
  const auto groups_with_locks = [&] {
    return Ask<wire::KVTable>(ctx, town.client(), broker, wire::RequestCode::kGetBrokerRuntimeInfo)
        .value()
        .table.at("inUse_groupsWithLocks");
  };
  town.SleepFor(seconds(59));
  EXPECT_EQ(groups_with_locks(), "1");
  town.SleepFor(seconds(12));
  EXPECT_EQ(groups_with_locks(), "0");
}

// SIM-DISK-22.
SIM_TEST(UnevenDisk, LetsLaterOperationsOvertakeASlowOne) {
  std::vector<int> ended;
  runtime::TaskGroup operations(ctx);
  for (const uint32_t one_in : {1, 0}) {
    sim.disk().SetFaults({.straggler_one_in = one_in});
    operations.Spawn("open", [&, one_in](Context& own) {
      sim.files().OpenDirectory(own, "/", /*create=*/false).value();
      ended.push_back(one_in == 1 ? 1 : 2);
    });
    (void)ctx.SleepFor(microseconds(500));
  }
  operations.Wait();
  EXPECT_THAT(ended, ElementsAre(2, 1));
}

}  // namespace
}  // namespace rmq::simtest
