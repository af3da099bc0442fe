// Mistakes with names, files and settings cost no message, and none passes in silence. Rules:
// spec/store/names.md, spec/ha/shared-settings.md, CATALOG-17, META-18, NS-40, CONTROLLER-50.
#include "client/admin/admin_cluster.h"
#include "harness/cluster/primary_on_disk.h"
#include "scenarios/catalog_scenario.h"
#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

#define MISTAKE_TEST(Suite, Name) SIM_TEST_OPTIONS(Suite, Name, 1, sim::WithWarnings())

std::vector<std::string> LinesOfEvent(std::string_view id) {
  std::vector<std::string> lines = sim::TheWarnings().lines;
  std::erase_if(lines, [&](const std::string& line) { return !line.contains(id); });
  return lines;
}

// Why the broker of `machine` does not start with `keys`. Empty: it runs for half a minute.
std::string RefusalOfStart(Context& ctx, sim::Simulation& sim, sim::Machine& machine,
                           KeyValues keys) {
  std::ranges::move(SmallFiles(), std::back_inserter(keys));
  keys.insert(keys.end(), {{"brokerClusterName", "sim"}, {"storePathRootDir", "/store"}});
  std::string why;
  sim::Process& process =
      sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& runtime) {
        const Result<void> ran = broker::RunBroker(own, runtime, {.overrides = keys});
        if (!ran.has_value()) why = ran.error().message();
      });
  Context timed = ctx.WithTimeout(seconds(30));
  if (!sim.WaitForEnd(timed, process).has_value()) sim.Kill(process);
  return why;
}

// --- a store under another name ---

// NAME-4.
MISTAKE_TEST(StoreName, OfAnotherMemberOfTheCatalogIsRefusedAndNoMessageIsLost) {
  CatalogScenario s(ctx, sim, 3);
  s.StartAll();
  s.Ok("updateTopic -b $2 -t orders");
  s.Ok("deleteTopic -c sim -t orders");
  s.Kill(2);
  s.Ok("updateTopic -b $1 -t orders");
  s.Send(1, "orders");
  s.Kill(1);
  EXPECT_THAT(RefusalOfStart(ctx, sim, s.machine(1), {{"brokerName", "b2"}}),
              HasSubstr("brokerName=b2, but the store in /store belongs to b1, and b2 is another "
                        "member of its catalog"));
  s.Restart(1);
  EXPECT_EQ(s.State(1), "follows");
  EXPECT_EQ(s.Send(1, "orders"), 1);
}

// NAME-2.
MISTAKE_TEST(StoreName, OfAnEarlierReleaseIsReadFromItsTopics) {
  CatalogScenario s(ctx, sim, 2);
  s.StartAll();
  s.Kill(1);
  s.machine(1).disk().RemoveFile("store/config/primary").value();
  EXPECT_THAT(RefusalOfStart(ctx, sim, s.machine(1), {{"brokerName", "b0"}}),
              HasSubstr("belongs to b1"));
  s.Restart(1);
  EXPECT_EQ(s.State(1), "follows");
  EXPECT_THAT(LinesOfEvent("broker.store-renamed"), IsEmpty());
}

// NAME-5, NAME-6. b2 joins while b1 is down, so the copy of b1 does not know that name.
MISTAKE_TEST(StoreName, ThatTheCatalogKnowsIsADifferenceAndBringsNoDeletion) {
  CatalogScenario s(ctx, sim, 3);
  s.Start(0);
  s.Restart(1);
  s.Ok("updateTopic -b $1 -t orders");
  s.Send(1, "orders");
  s.Kill(1);
  s.Restart(2);
  s.Ok("updateTopic -b $2 -t orders");
  wire::RemotingCommand deletion = wire::MakeRequest(wire::RequestCode::kDeleteTopicInBroker);
  deletion.ext_fields.Set("topic", "orders");
  client::TellServer(ctx, s.client(), s.at(2).address, std::move(deletion), "delete").value();
  s.Kill(2);

  s.Restart(1, {{"brokerName", "b2"}});
  EXPECT_THAT(LinesOfEvent("broker.store-renamed"),
              ElementsAre(HasSubstr("was that of b1, and is now that of b2")));
  EXPECT_EQ(s.State(1), "differs");
  EXPECT_THAT(s.Run("joinCatalog -c sim -b b2").out, HasSubstr("member b2 is in the catalog"));
  s.Restart(1, {{"brokerName", "b2"}});
  EXPECT_EQ(s.State(1), "differs");
  s.Restart(1);
  EXPECT_EQ(s.State(1), "follows");
  EXPECT_EQ(s.Send(1, "orders"), 1);
}

// NAME-5.
MISTAKE_TEST(StoreName, OfASingleBrokerChangesWithItsHostAndBack) {
  CatalogScenario s(ctx, sim, 2);
  s.StartAll();
  s.Ok("updateTopic -b $1 -t orders");
  s.Send(1, "orders");
  s.Restart(1, {{"brokerName", "new-host"}});
  EXPECT_EQ(s.State(1), "follows");
  s.Restart(1);
  EXPECT_EQ(s.State(1), "follows");
  s.Restart(1, {{"brokerName", "new-host"}});
  EXPECT_EQ(s.State(1), "follows");
  EXPECT_EQ(s.Send(1, "orders"), 1);
}

// NAME-5.
MISTAKE_TEST(StoreName, InAnotherClusterLeavesTheCatalogBehind) {
  CatalogScenario s(ctx, sim, 2);
  s.StartAll();
  s.Restart(1, {{"brokerClusterName", "other"}, {"catalogBrokerName", "b1"}});
  EXPECT_EQ(s.State(1), "keeps");
  s.Restart(1);
  EXPECT_EQ(s.State(1), "follows");
}

// NAME-4.
MISTAKE_TEST(StoreName, OfARunningBrokerIsRefused) {
  Scenario s(ctx, sim, {.brokers = 2});
  s.Begin();
  ASSERT_TRUE(s.Send("paid", Scenario::Queue(0, 1)));
  ASSERT_TRUE(s.StopBroker(1));
  EXPECT_THAT(
      RefusalOfStart(ctx, sim, s.machine(1),
                     {{"brokerName", "broker-a"}, {"namesrvAddr", s.cluster().name_server_list()}}),
      HasSubstr(fmt::format("the broker at {} runs as broker-a", s.cluster().broker_address(0))));
  ASSERT_TRUE(s.StartBroker(1));
  EXPECT_THAT(s.CheckContents(), IsEmpty());
}

// NAME-1, NAME-3.
MISTAKE_TEST(StoreName, OfAReplicaGroupChangesOnlyAfterAReset) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  const std::vector<std::string> sent = pair.SendMany(0, "paid", 3);
  const KeyValues renamed = {{"brokerName", "broker-b"}};
  for (int i = 0; i < 2; ++i) {
    pair.group().Kill(i);
    EXPECT_THAT(RefusalOfStart(ctx, sim, pair.group().machine(i), renamed),
                AllOf(HasSubstr("brokerName=broker-b"), HasSubstr("belongs to broker-a"),
                      HasSubstr("storectl reset-replica")));
    ResetReplicaOn(pair.group().machine(i));
  }
  pair.group().Start(0, renamed);
  pair.SleepFor(seconds(5));
  pair.group().Start(1, renamed);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_EQ(pair.Read(0), sent);
  EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
}

// --- a second catalog ---

// CATALOG-17.
MISTAKE_TEST(SecondCatalog, GivesWayAfterASendAndTheFormerPasswordStopsWorking) {
  const KeyValues keys = {{"initAuthenticationUser", R"({"username":"admin","password":"first"})"}};
  CatalogScenario s(ctx, sim, 2);
  s.StartAll(keys);
  s.Ok("updateUser -c sim -u admin -p second");
  s.Ok("updateSubGroup -c sim -g billing -o true");
  s.Kill(1);
  s.ReplaceDisk(0, {});
  s.Restart(0, keys);
  s.Ok("updateTopic -b $0 -t orders");
  s.Ok("updateSubGroup -b $0 -g shipping -o true");
  s.Send(0, "orders");
  ASSERT_TRUE(s.Admits(0, "admin", "first"));

  s.Start(1, keys);
  EXPECT_TRUE(WaitUntil(ctx, seconds(10), [&] { return s.Admits(0, "admin", "second"); }));
  s.SleepFor(seconds(2));
  s.Ok("catalogStatus -c sim");
  for (int i = 0; i < 2; ++i) {
    EXPECT_FALSE(s.Admits(i, "admin", "first"));
    EXPECT_TRUE(s.IsOrdered(i, "billing"));
    EXPECT_TRUE(s.IsOrdered(i, "shipping"));
  }
  EXPECT_EQ(s.Send(0, "orders"), 1);
}

// --- hand edits ---

void MisspellRow(sim::Disk& disk, const std::string& file, const std::string& row) {
  std::string text = disk.ReadFile("store/config/" + file).value();
  const std::string quoted = '"' + row + '"';
  for (size_t at = text.find(quoted); at != std::string::npos; at = text.find(quoted)) {
    text.insert(at + 1, "x");
  }
  disk.WriteFile("store/config/" + file, text);
}

// META-18.
MISTAKE_TEST(HandEdit, AtAMasterRemovesNoRowFromItsReplicaGroup) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  pair.group().Stop(0);
  pair.SleepFor(seconds(5));
  MisspellRow(pair.group().machine(0).disk(), "topics.json", "orders");
  MisspellRow(pair.group().machine(0).disk(), "subscriptionGroup.json", "billing");
  for (int start = 0; start < 2; ++start) {
    pair.group().Kill(0);
    pair.group().Start(0);
    ASSERT_EQ(pair.AwaitMaster(1), 0);
  }
  EXPECT_THAT(LinesOfEvent("broker.rows-removed-by-edit"),
              ElementsAre(HasSubstr("topics.json has removed orders. They are put back"),
                          HasSubstr("subscriptionGroup.json has removed billing. They are put")));
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(pair.HasTopic(i, "orders"));
    EXPECT_THAT(
        pair.group().machine(i).disk().ReadFile("store/config/subscriptionGroup.json").value(),
        HasSubstr(R"("billing")"));
  }
}

// META-18.
MISTAKE_TEST(HandEdit, AtASingleBrokerIsTakenAndReported) {
  ReplicaScenario one(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 1});
  one.Begin();
  one.group().Stop(0);
  one.SleepFor(seconds(5));
  MisspellRow(one.group().machine(0).disk(), "topics.json", "orders");
  one.group().Start(0);
  ASSERT_EQ(one.AwaitMaster(), 0);
  EXPECT_THAT(LinesOfEvent("broker.rows-removed-by-edit"),
              ElementsAre(HasSubstr("topics.json has removed orders. If that was a mistake")));
  EXPECT_FALSE(one.HasTopic(0, "orders"));
}

// --- two servers with one identity ---

constexpr std::string_view kDuplicateEvent = "cluster.duplicate-identity";

auto NamesBoth(std::string_view words, const std::string& one, const std::string& other) {
  return AllOf(HasSubstr(words), HasSubstr(one), HasSubstr(other));
}

// NS-40.
MISTAKE_TEST(DuplicateIdentity, OfTwoBrokersIsLoggedByANameServerOnceAMinute) {
  CatalogScenario s(ctx, sim, 2);
  s.StartAll({{"catalogBrokerName", ""}, {"brokerName", "twin"}});
  s.SleepFor(minutes(3));
  EXPECT_THAT(
      LinesOfEvent(kDuplicateEvent),
      AllOf(testing::SizeIs(AllOf(testing::Ge(1U), testing::Le(3U))),
            testing::Each(NamesBoth("as twin with brokerId 0", s.at(0).address, s.at(1).address))));
}

// NS-40, CONTROLLER-50.
MISTAKE_TEST(DuplicateIdentity, IsNotLoggedForFailoversAndMoves) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kController, .size = 2});
  int master = pair.Begin();
  for (int round = 0; round < 3; ++round) {
    pair.SleepFor(seconds(40));
    pair.group().Move(master);
    if (round > 0) pair.SleepFor(seconds(20));
    pair.group().Start(master);
    master = pair.AwaitMaster(1);
    ASSERT_GE(master, 0);
  }
  pair.SleepFor(minutes(2));
  EXPECT_THAT(LinesOfEvent(kDuplicateEvent), IsEmpty());
}

// CONTROLLER-50.
MISTAKE_TEST(DuplicateIdentity, OfAClonedStoreIsLoggedByTheControllers) {
  ReplicaScenario three(ctx, sim, {.mode = GroupMode::kController, .size = 3});
  ReplicaGroup& group = three.group();
  const int master = three.Begin();
  const int original = (master + 1) % 3;
  const int clone = (master + 2) % 3;
  group.PowerCut(clone);
  group.machine(clone).disk().Restore(group.machine(original).disk().Image());
  group.Start(clone);
  three.SleepFor(seconds(20));
  EXPECT_THAT(LinesOfEvent(kDuplicateEvent),
              Contains(NamesBoth("both run with the store id", group.broker_at(original).address,
                                 group.broker_at(clone).address)));
}

// CONTROLLER-50.
MISTAKE_TEST(DuplicateIdentity, OfTwoControllersIsLoggedByTheBrokers) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kController, .size = 2});
  pair.Begin();
  ControllerFleet& controllers = pair.group().controllers();
  controllers.LoseDisk(1);
  controllers.Start(
      1, {{"controllerDLegerSelfId", "n0"},
          {"controllerDLegerPeers", fmt::format("n0-{};n1-{};n2-{}", controllers.address(1),
                                                controllers.address(0), controllers.address(2))}});
  pair.SleepFor(seconds(20));
  EXPECT_THAT(LinesOfEvent(kDuplicateEvent),
              Contains(NamesBoth("both run with the id n0", controllers.address(0),
                                 controllers.address(1))));
}

// --- shared settings ---

// Returns the remark.
std::string SetReservedTime(Context& ctx, ReplicaScenario& s, int member,
                            const std::string& hours) {
  return client::UpdateBrokerConfig(ctx, s.client(), s.group().broker_at(member).address,
                                    {{"fileReservedTime", hours}})
      .value();
}

std::string ReservedTimeAt(Context& ctx, ReplicaScenario& s, int member) {
  return client::FetchBrokerConfig(ctx, s.client(), s.group().broker_at(member).address)
      .value()
      .at("fileReservedTime");
}

// SHARED-2, SHARED-3. With its own fileReservedTime the new master would delete at once.
MISTAKE_TEST(SharedSetting, ReachesAMemberThatWasDownBeforeItDeletesAsTheMaster) {
  std::string all_hours = "00";
  for (int hour = 1; hour < 24; ++hour) all_hours += fmt::format(";{:02}", hour);
  ReplicaScenario pair(ctx, sim,
                       {.mode = GroupMode::kController,
                        .size = 2,
                        .keys = {{"fileReservedTime", "0"}, {"deleteWhen", all_hours}}});
  const int master = pair.Begin();
  const int other = 1 - master;
  pair.group().Kill(other);
  pair.SleepFor(seconds(20));
  SetReservedTime(ctx, pair, master, "720");
  const std::vector<std::string> sent = pair.SendMany(master, std::string(1000, 'm'), 50);
  pair.group().Start(other);
  ASSERT_EQ(pair.AwaitMaster(1), master);
  pair.SleepFor(seconds(10));
  pair.group().Kill(master);
  ASSERT_EQ(pair.AwaitMaster(), other);
  pair.SleepFor(minutes(3));
  EXPECT_EQ(ReservedTimeAt(ctx, pair, other), "720");
  EXPECT_EQ(pair.Read(other).size(), sent.size());
}

// SHARED-2, SHARED-5, SHARED-6.
MISTAKE_TEST(SharedSetting, AtAReplicaChangesOnlyThatMemberUntilTheMasterRepeatsItsValue) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int follower = (leader + 1) % 3;
  SetReservedTime(ctx, three, leader, "720");
  three.SleepFor(seconds(1));
  EXPECT_THAT(SetReservedTime(ctx, three, follower, "5"), HasSubstr("only at this member"));
  three.SleepFor(seconds(30));
  const auto warnings = [&] {
    return three.group()
        .Status(ctx, three.client(), leader)
        .value()
        .warnings.value_or(std::vector<std::string>());
  };
  const auto names_both_values = HasSubstr("fileReservedTime is 720 at the master and 5 at");
  EXPECT_THAT(warnings(), ElementsAre(names_both_values));
  EXPECT_THAT(LinesOfEvent("ha.settings-differ"), ElementsAre(names_both_values));
  EXPECT_EQ(ReservedTimeAt(ctx, three, follower), "5");
  EXPECT_EQ(ReservedTimeAt(ctx, three, leader), "720");
  EXPECT_EQ(ReservedTimeAt(ctx, three, (leader + 2) % 3), "720");
  SetReservedTime(ctx, three, leader, "720");
  three.SleepFor(seconds(10));
  EXPECT_EQ(ReservedTimeAt(ctx, three, follower), "720");
  EXPECT_THAT(warnings(), IsEmpty());
}

// SHARED-4. The slave has a new disk, so it has taken no update.
MISTAKE_TEST(SharedSetting, YieldsToFilesThatWereEditedAtAllMembers) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  SetReservedTime(ctx, pair, 0, "720");
  pair.group().Kill(0);
  pair.group().Kill(1);
  pair.SleepFor(seconds(1));  // The client sees its connections end.
  pair.group().LoseDisk(1);
  for (int i = 0; i < 2; ++i) {
    pair.group().Start(i, {{"fileReservedTime", "100"}});
    pair.SleepFor(seconds(5));
  }
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_EQ(ReservedTimeAt(ctx, pair, 0), "100");
  EXPECT_EQ(ReservedTimeAt(ctx, pair, 1), "100");
}

// SHARED-1, MQADMIN-27.
MISTAKE_TEST(SharedSetting, OfAClusterIsChangedAtEachMemberWithoutAWarning) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  const MqadminRun run = RunMqadmin(ctx, sim, pair.name_servers().name_server_list(),
                                    "updateBrokerConfig -c sim -k fileReservedTime -v 720");
  EXPECT_THAT(run.out, HasSubstr(pair.group().broker_at(1).address));
  EXPECT_THAT(run.err, testing::Not(HasSubstr("only at this member")));
  EXPECT_EQ(ReservedTimeAt(ctx, pair, 1), "720");
}

}  // namespace
}  // namespace rmq::simtest
