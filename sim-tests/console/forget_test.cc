// When the Console stops showing a broker that is down.
#include "console/desk.h"
#include "console/model.h"
#include "harness/cluster/broker_view.h"
#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr int64_t kAnHourLaterMs = 3'600'000;

Answer ForgetBroker(Desk& desk, const BrokerAt& broker) {
  return desk.Call("DELETE", "brokers/" + broker.address);
}

std::vector<std::string> BrokersUp(Desk& desk) {
  return desk.Get("brokers").Each("items", "up");
}

// CONSOLE-18, CONSOLE-51.
SIM_TEST(Forgetting, AForgottenBrokerIsAuditedAndReturnsWithItsTopics) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  const BrokerAt broker = s.cluster().broker_at(1);
  s.cluster().KillBroker(1);
  s.SleepFor(seconds(5));

  EXPECT_EQ(ForgetBroker(desk, broker)["ok"], "true");

  EXPECT_THAT(BrokersUp(desk), ElementsAre("true"));
  EXPECT_THAT(desk.Get("overview").Each("alarms", "code"), IsEmpty());
  EXPECT_EQ(ForgetBroker(desk, broker).status(), 404);
  const Answer audit = desk.Get("audit");
  EXPECT_THAT(audit.Each("items", "action"), ElementsAre("broker.forget"));
  EXPECT_EQ(audit["items.0.subject"], broker.address);
  EXPECT_EQ(audit["items.0.before.name"], "broker-b");

  s.StartBroker(1);
  desk.Watch(seconds(10));
  EXPECT_THAT(desk.Get("topics/orders").Each("brokers"), ElementsAre("broker-a", "broker-b"));
}

// CONSOLE-51.
SIM_TEST(Forgetting, ABrokerThatAnswersIsRefused) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);

  const Answer refusal = ForgetBroker(desk, s.cluster().broker_at(0));

  EXPECT_EQ(refusal.status(), 409);
  EXPECT_EQ(refusal["error.remedy"], "Stop it first.");
  EXPECT_THAT(desk.Get("audit").Each("items", "ok"), ElementsAre("false"));
}

// CONSOLE-51. Each request to the broker lasts 3 s, so one is under way at most times.
SIM_TEST(Forgetting, AFrozenBrokerIsRefusedUntilTheNameServersDropIt) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const BrokerAt broker = s.cluster().broker_at(0);
  sim.Pause(s.cluster().broker(0), hours(1));
  desk.Watch(seconds(10));
  EXPECT_THAT(ForgetBroker(desk, broker)["error.cause"], HasSubstr("a NameServer lists"));

  s.SleepFor(minutes(3));
  EXPECT_EQ(ForgetBroker(desk, broker)["ok"], "true");
  desk.Watch(seconds(10));
  EXPECT_THAT(BrokersUp(desk), IsEmpty());
}

// CONSOLE-51.
SIM_TEST(Forgetting, ASlaveIsRefusedUntilItsMasterHasRetiredIt) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  s.Begin();
  Desk desk(ctx, s.name_servers());
  s.group().Kill(1);
  s.SleepFor(seconds(5));

  const Answer refusal = ForgetBroker(desk, s.group().broker_at(1));
  EXPECT_EQ(refusal.status(), 409);
  EXPECT_THAT(refusal["error.remedy"],
              testing::AllOf(HasSubstr("retiredReplicaIds"), HasSubstr("dLegerPeers")));

  UpdateBrokerConfig(ctx, s.client(), s.group().broker_at(0), "retiredReplicaIds=2").value();
  s.SleepFor(seconds(1));
  EXPECT_EQ(ForgetBroker(desk, s.group().broker_at(1))["ok"], "true");
  desk.Watch(seconds(10));
  EXPECT_THAT(BrokersUp(desk), ElementsAre("true"));
}

// CONSOLE-52.
SIM_TEST(Forgetting, AFormerLeaderGoesByItselfOnlyAfterItsRemovalFromThePeers) {
  ReplicaScenario s(ctx, sim, {});
  const int old = s.Begin();
  Desk desk(ctx, s.name_servers());
  s.group().Kill(old);
  const int leader = s.AwaitMaster(1);
  ASSERT_GE(leader, 0);
  s.SleepFor(minutes(16));
  EXPECT_EQ(BrokersUp(desk).size(), 3);

  UpdateBrokerConfig(ctx, s.client(), s.group().broker_at(leader),
                     "dLegerPeers=" + s.group().Peers({(old + 1) % 3, (old + 2) % 3}))
      .value();
  desk.Watch(seconds(20));
  EXPECT_THAT(BrokersUp(desk), ElementsAre("true", "true"));
}

// CONSOLE-52.
SIM_TEST(Forgetting, ASlaveStaysWhileItsMasterIsDownToo) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  s.Begin();
  Desk desk(ctx, s.name_servers());
  s.group().Kill(0);
  s.group().Kill(1);
  s.SleepFor(minutes(20));
  EXPECT_THAT(BrokersUp(desk), ElementsAre("false", "false"));
}

// A model whose NameServer has listed a broker "a" with this id, which is down from `at` on.
void AddVanished(console::Model& model, const std::string& address, int64_t id, int64_t at) {
  using Nodes = std::vector<console::Registration>;
  model.Apply({.address = "ns", .name_server = true, .registered = Nodes{{"c", "a", id, address}}});
  model.Apply({.at = at, .address = address, .why = "down"});
  model.Apply({.address = "ns", .name_server = true, .registered = Nodes{}});
}

// The master of "a" answers. Only ours have a `version`.
void AddMaster(console::Model& model, std::string version, wire::HaRuntimeInfo ha) {
  wire::BrokerSurvey survey;
  survey.version = std::move(version);
  survey.cluster = "c";
  survey.name = "a";
  ha.master = true;
  model.Apply({.address = "10.0.0.1:10911", .survey = std::move(survey), .ha = std::move(ha)});
}

// CONSOLE-52.
TEST(ForgettingRules, OnlyASlaveOfAMasterOfOursGoesByItself) {
  console::Model model(10'000);
  AddVanished(model, "10.0.0.2:10911", /*id=*/1, /*at=*/0);
  AddVanished(model, "10.0.0.3:10911", /*id=*/0, /*at=*/0);
  AddMaster(model, "", {});
  EXPECT_THAT(model.BrokersToForget(kAnHourLaterMs), IsEmpty());

  AddMaster(model, "1", {});
  EXPECT_THAT(model.BrokersToForget(60'000), IsEmpty());
  EXPECT_THAT(model.BrokersToForget(kAnHourLaterMs), ElementsAre("10.0.0.2:10911"));
}

// CONSOLE-51, CONSOLE-52. The master sees the second slave under another IP address.
TEST(ForgettingRules, AMissingJavaSlaveStaysThoughItsMasterLacksItsAddress) {
  console::Model model(10'000);
  AddVanished(model, "10.0.0.2:10911", /*id=*/1, /*at=*/0);
  AddVanished(model, "10.0.0.3:10911", /*id=*/2, /*at=*/0);
  AddMaster(model, "1",
            {.missing_replicas = std::vector<wire::MissingReplica>{{.replica_id = "10.0.0.2"},
                                                                   {.replica_id = "10.9.9.3"}}});

  EXPECT_EQ(model.ReasonToKeep("10.0.0.2:10911"), console::KeepReason::kExpected);
  EXPECT_THAT(model.BrokersToForget(kAnHourLaterMs), IsEmpty());
}

// CONSOLE-51.
TEST(ForgettingRules, ASlaveThatOnlyItsMasterReachesStays) {
  console::Model model(10'000);
  AddVanished(model, "10.0.0.2:10911", /*id=*/1, /*at=*/0);
  AddMaster(model, "1", {.ha_connection_info = {{.addr = "10.0.0.2:10911"}}});

  EXPECT_EQ(model.ReasonToKeep("10.0.0.2:10911"), console::KeepReason::kExpected);
}

// CONSOLE-52.
TEST(ForgettingRules, BeyondTheLimitTheBrokersThatHaveBeenDownLongestGo) {
  console::Model model(10'000);
  for (int i = 0; i < 258; ++i) {
    AddVanished(model, fmt::format("10.0.0.2:{}", 20'000 - i), /*id=*/0, /*at=*/i);
  }
  EXPECT_THAT(model.BrokersToForget(1000), ElementsAre("10.0.0.2:20000", "10.0.0.2:19999"));
}

}  // namespace
}  // namespace rmq::simtest
