// What the Console shows of a master with slaves and of a DLedger group.
#include "client/admin/admin.h"
#include "console/desk.h"
#include "ha/replica_state.h"
#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

Answer ViewOfMember(Desk& desk, ReplicaScenario& s, int member) {
  return desk.Get("brokers/" + s.group().broker_at(member).address);
}

std::string StatusShown(const Answer& broker, std::string_view key) {
  const auto keys = broker.Each("status", "key");
  return broker[fmt::format("status.{}.value", std::ranges::find(keys, key) - keys.begin())];
}

Answer ChangePeers(Desk& desk, ReplicaScenario& s, int member, const std::string& peers) {
  return desk.Call("PATCH", "config/brokers",
                   fmt::format(R"({{"set": {{"dLegerPeers": "{}"}}, "servers": ["{}"]}})", peers,
                               s.group().broker_at(member).address));
}

// CONSOLE-24.
SIM_TEST(ReplicaView, ASlaveThatIsCutOffFromItsMasterFallsBehind) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  s.SendMany(s.Begin(), "m", 3);
  Desk desk(ctx, s.name_servers());
  desk.Watch(seconds(5));
  EXPECT_THAT(desk.Get("brokers").Each("items", "role"), ElementsAre("master", "slave"));
  EXPECT_THAT(desk.Get("brokers").Each("items", "behindBytes"), ElementsAre("null", "0"));
  const Answer before = ViewOfMember(desk, s, 0);
  EXPECT_EQ(before["replication.mode"], "ASYNC_MASTER");
  EXPECT_EQ(before["replication.term"], "null");
  EXPECT_THAT(before.Each("replication.replicas", "offset"),
              ElementsAre(before["replication.logEnd"]));
  EXPECT_THAT(ViewOfMember(desk, s, 1)["replication.master"],
              HasSubstr(s.group().machine(0).ip().ToString()));

  s.Isolate(1);
  s.SendMany(0, "late", 3);
  desk.Watch(seconds(5));

  EXPECT_EQ(
      ViewOfMember(desk, s, 1).Number("behindBytes"),
      ViewOfMember(desk, s, 0).Number("replication.logEnd") - before.Number("replication.logEnd"));
  EXPECT_EQ(desk.Get("topics/orders")["messages"], "6");
}

// CONSOLE-4.
SIM_TEST(ReplicaView, AReplicaThatDiedBeforeTheConsoleStartedIsShownAndStays) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 2});
  s.Begin();
  s.SleepFor(seconds(1));
  s.group().Kill(1);
  s.SleepFor(seconds(1));
  Desk desk(ctx, s.name_servers());
  for (const minutes pause : {minutes(0), minutes(20)}) {
    s.SleepFor(pause);
    desk.Watch(seconds(5));
    EXPECT_THAT(desk.Get("brokers").Each("items", "up"), ElementsAre("true", "false"));
    EXPECT_THAT(ViewOfMember(desk, s, 0).Each("findings", "code"),
                ElementsAre("replica_missing", "replication_waits"));
  }
}

// CONSOLE-4.
SIM_TEST(ReplicaView, ASlaveStandsInForItsMasterButTakesNoChange) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 2});
  s.SendMany(s.Begin(), "m", 3);
  Desk desk(ctx, s.name_servers());
  desk.Watch(seconds(15));

  s.group().Kill(0);
  desk.Watch(seconds(10));

  EXPECT_THAT(desk.Get("overview").Each("alarms", "code"),
              testing::IsSupersetOf({"broker_down", "no_master"}));
  EXPECT_EQ(desk.Get("topics/orders/messages").Each("items").size(), 3);
  EXPECT_THAT(desk.Call("PATCH", "topics/orders", R"({"readQueues": 4})").reply().body,
              HasSubstr("no master that responds"));
}

// CONSOLE-4, CONSOLE-24.
SIM_TEST_SEEDS(ReplicaView, AKilledLeaderHasASuccessorOfALaterTerm, /*seeds=*/3) {
  ReplicaScenario s(ctx, sim, {});
  const int first = s.Begin();
  s.SendMany(first, "m", 3);
  Desk desk(ctx, s.name_servers());
  desk.Watch(seconds(5));
  const Answer before = ViewOfMember(desk, s, first);
  EXPECT_THAT(desk.Get("brokers").Each("items", "role"),
              ElementsAre("leader", "follower", "follower"));
  EXPECT_EQ(before["role"] + " " + before["replication.mode"], "leader DLEDGER");
  EXPECT_EQ(before["replication.term"], fmt::to_string(s.group().NoteOf(first).term));
  EXPECT_THAT(before.Each("replication.replicas", "inSync"), ElementsAre("true", "true"));
  EXPECT_EQ(ViewOfMember(desk, s, (first + 1) % 3)["replication.term"], before["replication.term"]);

  s.group().Kill(first);
  const int second = s.AwaitMaster(1);
  ASSERT_GE(second, 0);
  s.SendMany(second, "late", 2);
  desk.Watch(seconds(10));

  const Answer after = ViewOfMember(desk, s, second);
  EXPECT_EQ(after["role"], "leader");
  EXPECT_GT(after.Number("replication.term"), before.Number("replication.term"));
  EXPECT_THAT(after.Each("replication.replicas", "behindBytes"), ElementsAre("0"));
  EXPECT_EQ(std::ranges::count(desk.Get("brokers").Each("items", "role"), "leader"), 1);
  EXPECT_THAT(ViewOfMember(desk, s, first).Each("findings", "code"), ElementsAre("broker_down"));
  EXPECT_THAT(ViewOfMember(desk, s, first).Each("replication.replicas"), IsEmpty());
  EXPECT_EQ(desk.Get("topics/orders")["messages"], "5");
  EXPECT_THAT(desk.Get("topics").Each("missing"), IsEmpty());
}

// CONSOLE-10, CONSOLE-24.
SIM_TEST(ReplicaView, ALearnerIsAddedAtTheLeaderAndRefusalsHaveTheirReason) {
  ReplicaScenario s(ctx, sim, {.size = 4, .founders = 3, .keys = {{"preferredLeaderId", "n0"}}});
  ASSERT_EQ(s.Begin(), 0);
  s.group().Start(3);
  Desk desk(ctx, s.name_servers());
  desk.Watch(seconds(5));
  const std::string with_learner = s.group().Peers({0, 1, 2}, {3});

  const Answer at_follower = ChangePeers(desk, s, 1, with_learner);
  EXPECT_EQ(at_follower["ok"], "false");
  EXPECT_THAT(at_follower["results.0.note"], HasSubstr("at the leader, and n0 leads"));
  EXPECT_THAT(ChangePeers(desk, s, 0, s.group().Peers({1, 2}))["results.0.note"],
              HasSubstr("it lacks n0, this member"));
  const Answer added = ChangePeers(desk, s, 0, with_learner);
  EXPECT_EQ(added["ok"], "true");
  EXPECT_THAT(added["results.0.changes.0.before"], testing::Not(HasSubstr("n3")));
  EXPECT_THAT(added["results.0.changes.0.after"], HasSubstr(s.group().ha_address(3) + "/learner"));
  desk.Watch(seconds(40));

  EXPECT_EQ(StatusShown(ViewOfMember(desk, s, 0), "dLegerMembers"),
            "n0 votes, n1 votes, n2 votes, n3 learns");
  EXPECT_THAT(desk.Get("brokers?sort=address").Each("items", "role"),
              ElementsAre("leader", "follower", "follower", "learner"));
  EXPECT_THAT(desk.Get("audit").Each("items", "ok"), ElementsAre("true", "false", "false"));

  s.group().Kill(1);
  s.group().Kill(2);
  const Answer alone = ChangePeers(desk, s, 0, s.group().Peers({0, 1}));
  EXPECT_EQ(alone["ok"], "false");
  EXPECT_THAT(alone["results.0.note"], HasSubstr("no majority has committed"));
}

// CONSOLE-24.
SIM_TEST(ReplicaView, OpenTransactionsAreCountedAtTheLeader) {
  ReplicaScenario s(ctx, sim, {});
  const int first = s.Begin();
  Desk desk(ctx, s.name_servers());
  const auto open = [&] {
    desk.Watch(seconds(5));
    return desk.Get("waiting").Each("transactions", "open");
  };
  EXPECT_THAT(open(), ElementsAre("0"));

  for (const char* key : {"a", "b"}) {
    s.Send(first, key,
           OneProperty("TRAN_MSG", "true") + OneProperty("PGROUP", "shop") +
               OneProperty("UNIQ_KEY", key));
  }
  EXPECT_THAT(open(), ElementsAre("2"));
  EXPECT_EQ(ViewOfMember(desk, s, first)["transactions.open"], "2");
  EXPECT_EQ(ViewOfMember(desk, s, (first + 1) % 3)["transactions.open"], "null");

  s.group().Kill(first);
  ASSERT_GE(s.AwaitMaster(1), 0);
  EXPECT_THAT(open(), ElementsAre("2"));
}

// CONSOLE-50.
SIM_TEST(ReplicaView, ThePreviewOfAPromotionSaysThatTheMasterIsDeposed) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  s.Begin();
  Desk desk(ctx, s.name_servers());
  desk.Watch(seconds(5));

  const Answer preview =
      desk.Call("POST", "config/brokers/preview",
                fmt::format(R"({{"set": {{"brokerRole": "ASYNC_MASTER"}}, "servers": ["{}"]}})",
                            s.group().broker_at(1).address));

  EXPECT_THAT(preview.Each("warnings", "text"), ElementsAre(HasSubstr("deposes")));
}

// CONSOLE-117.
SIM_TEST(ReplicaView, AMemberThatWasDownGetsThePermissionOfItsReplicaGroup) {
  ReplicaScenario s(ctx, sim, {});
  const int leader = s.Begin();
  const int away = (leader + 1) % 3;
  Desk desk(ctx, s.name_servers());
  const std::string path = "brokers/" + s.group().broker_at((leader + 2) % 3).address + "/writable";
  desk.Call("PUT", path, R"({"writable": false})");
  EXPECT_THAT(desk.Get("brokers").Each("items", "writable"), testing::Each("false"));

  s.group().Kill(away);
  desk.Watch(seconds(5));
  EXPECT_EQ(desk.Call("PUT", path, R"({"writable": true})")["ok"], "true");
  s.group().Start(away);
  desk.Watch(seconds(20));

  EXPECT_THAT(desk.Get("brokers").Each("items", "writable"), ElementsAre("true", "true", "true"));
}

// CONSOLE-117.
SIM_TEST(ReplicaView, ASharedSettingAtAFollowerIsSetForItsReplicaGroup) {
  ReplicaScenario s(ctx, sim, {});
  const int leader = s.Begin();
  const std::string follower = s.group().broker_at((leader + 1) % 3).address;
  Desk desk(ctx, s.name_servers());

  const Answer changed = desk.Call(
      "PATCH", "config/brokers",
      fmt::format(R"({{"set": {{"sendRateLimits": "Topic:orders=5", "maxMessageSize": "4096"}},
                       "servers": ["{}"]}})",
                  follower));

  EXPECT_THAT(changed.Each("results", "note"), testing::Each(testing::Not(HasSubstr("only"))));
  for (int member = 0; member < 3; ++member) {
    const std::string address = s.group().broker_at(member).address;
    auto settings = client::FetchBrokerConfig(ctx, s.client(), address).value();
    EXPECT_EQ(settings["sendRateLimits"], "Topic:orders=5");
    EXPECT_EQ(settings["maxMessageSize"] == "4096", address == follower);
  }
}

}  // namespace
}  // namespace rmq::simtest
