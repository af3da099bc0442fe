// What the Console says during outages and failovers: the cause first, advice that fits the
// replication mode, and no finding that blames consumers for a broker's failure.
#include "console/desk.h"
#include "console/recording.h"
#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

// A cluster whose status snapshots are made up. The Console reads them as a recording.
class ForgedCluster {
 public:
  struct Member {
    wire::BrokerSurvey survey;
    wire::HaRuntimeInfo ha;
    bool up = true;
  };

  // The broker has ten messages in the one queue of "orders". A master has the id 0.
  Member& AddBroker(const std::string& address, const std::string& name, int64_t id,
                    const std::string& mode) {
    const wire::SurveyedTopic orders{
        .name = "orders", .read_queues = 1, .write_queues = 1, .perm = 6, .queues = {{.max = 10}}};
    return brokers[address] = {.survey = {.version = "1",
                                          .name = name,
                                          .id = id,
                                          .mode = mode,
                                          .permission = 6,
                                          .topics = {orders}}};
  }

  // A consumer group that has read half of "orders", and whose queue has no owner.
  static wire::SurveyedGroup Group(const std::string& name, int consumer_count) {
    wire::SurveyedGroup group{.name = name};
    group.progress["orders"] = {{.committed = 5, .oldest = kStart}};
    for (int i = 0; i < consumer_count; ++i) {
      group.members.push_back({.client_id = fmt::format("client-{}", i)});
    }
    return group;
  }

  // The Console sees the present state of all servers, so many seconds after the start.
  void Poll(int64_t second) {
    const int64_t at = kStart + second * 1000;
    console::RecordedFrame& frame = recording_.frames.emplace_back(console::RecordedFrame{at, {}});
    std::vector<console::Registration> registered;
    for (auto& [address, member] : brokers) {
      console::Observation& seen = frame.observations.emplace_back();
      seen.address = address;
      if (!member.up) continue;
      member.survey.now = at;
      seen.survey = member.survey;
      seen.ha = member.ha;
      registered.push_back({"", member.survey.name, member.survey.id, address});
    }
    for (const auto& [address, up] : name_servers) {
      console::Observation& seen = frame.observations.emplace_back();
      seen = {.address = address, .name_server = true, .why = up ? "" : "it is off"};
      if (up) seen.registered = registered;
    }
  }

  console::ConsoleOptions Save(Scenario& scenario) const {
    WriteTestFile(scenario.ctx(), scenario.sim().files(), "/run", recording_.ToText());
    return {.recording = "/run"};
  }

  static Answer Get(Desk& desk, std::string_view path, int64_t second) {
    return desk.Get(fmt::format("{}?at={}", path, kStart + second * 1000));
  }

  std::map<std::string, Member> brokers;                                 // by address
  std::map<std::string, bool> name_servers = {{"10.0.0.9:9876", true}};  // whether each is up

 private:
  static constexpr int64_t kStart = 1'800'000'000'000;
  console::Recording recording_{.format = console::Recording::kFormat};
};

std::vector<std::string> BillingFindingsAt(Desk& desk, int64_t second) {
  return ForgedCluster::Get(desk, "groups/billing", second).Each("findings", "code");
}

std::string RemedyOf(const Answer& overview, std::string_view code) {
  const auto codes = overview.Each("alarms", "code");
  return overview[fmt::format("alarms.{}.remedy", std::ranges::find(codes, code) - codes.begin())];
}

// CONSOLE-90.
SIM_TEST(Incidents, ALostSiteIsOneCauseWithItsConsequences) {
  Scenario s(ctx, sim, {.brokers = 0});
  ForgedCluster cluster;
  cluster.name_servers["10.0.1.1:9876"] = true;
  cluster.AddBroker("10.0.1.1:10911", "broker-a", 0, "SYNC_MASTER");
  cluster.AddBroker("10.0.2.1:10911", "broker-a", 1, "SLAVE");
  auto& master_b = cluster.AddBroker("10.0.2.2:10911", "broker-b", 0, "SYNC_MASTER");
  cluster.AddBroker("10.0.1.2:10911", "broker-b", 1, "SLAVE");
  master_b.survey.status["damagedRanges"] = "1";
  cluster.Poll(0);
  cluster.name_servers["10.0.1.1:9876"] = false;
  cluster.brokers["10.0.1.1:10911"].up = cluster.brokers["10.0.1.2:10911"].up = false;
  master_b.ha.missing_replicas = {
      wire::MissingReplica{.addr = "10.0.1.2:10911", .replica_id = "1"}};
  cluster.Poll(10);
  Desk desk(s, cluster.Save(s));

  const Answer overview = ForgedCluster::Get(desk, "overview", 10);
  EXPECT_THAT(overview.Each("incidents", "cause.code"), ElementsAre("servers_down", "damaged_log"));
  EXPECT_EQ(overview["incidents.0.cause.text"],
            "3 of 6 servers are down. No server responds on these hosts: 10.0.1.1, 10.0.1.2.");
  EXPECT_THAT(
      overview.Each("incidents.0.consequences", "code"),
      ElementsAre("no_master", "nameserver_down", "broker_down", "broker_down", "replica_missing"));
  EXPECT_THAT(overview.Each("alarms", "code"), Not(Contains("servers_down")));
  EXPECT_EQ(overview.Each("alarms").size(), 6);
}

// CONSOLE-90.
SIM_TEST(Incidents, AReplicaGroupWithoutAMasterComesBeforeManyOtherErrors) {
  Scenario s(ctx, sim, {.brokers = 0});
  ForgedCluster cluster;
  for (int i = 0; i < 60; ++i) {
    cluster.AddBroker(fmt::format("10.0.1.{}:10911", i), fmt::format("a{}", i), 0, "ASYNC_MASTER")
        .survey.status["diskFull"] = "true";
  }
  cluster.AddBroker("10.0.2.1:10911", "z", 1, "DLEDGER").ha.waiting = "it looks for the others";
  cluster.Poll(0);
  Desk desk(s, cluster.Save(s));

  const Answer overview = ForgedCluster::Get(desk, "overview", 0);
  EXPECT_EQ(overview["incidents.0.cause.code"], "no_master");
  EXPECT_THAT(overview.Each("incidents.0.consequences", "code"), ElementsAre("replication_waits"));
}

// CONSOLE-90.
SIM_TEST(Incidents, OneDeadMasterIsTheCauseOfWhatItsReplicaGroupReports) {
  ReplicaScenario s(ctx, sim, SyncPair());
  s.Begin();
  Desk desk(ctx, s.name_servers());
  s.group().Kill(0);
  desk.Watch(seconds(10));

  const Answer overview = desk.Get("overview");
  EXPECT_THAT(overview.Each("incidents", "cause.code"), ElementsAre("broker_down"));
  EXPECT_EQ(overview["incidents.0.consequences.0.code"], "no_master");
  EXPECT_THAT(RemedyOf(overview, "no_master"), HasSubstr("promote a slave"));

  s.group().Kill(1);
  desk.Watch(seconds(10));
  EXPECT_THAT(desk.Get("overview").Each("incidents.0.consequences", "code"),
              ElementsAre("no_master", "broker_down", "broker_down"));
}

// CONSOLE-94.
SIM_TEST(Incidents, AMasterThatWaitsForItsSlaveIsNotCalledDown) {
  ReplicaScenario s(ctx, sim, SyncPair());
  s.SendMany(s.Begin(), "m", 3);
  Desk desk(ctx, s.name_servers());
  s.group().Kill(1);
  s.group().PowerCut(0);
  s.group().Start(0);
  desk.Watch(seconds(30));

  const Answer master = desk.Get("brokers/" + s.group().broker_at(0).address);
  EXPECT_EQ(master["waiting"], "true");
  EXPECT_THAT(master.Each("findings", "code"), Not(Contains("broker_down")));
  const Answer overview = desk.Get("overview");
  EXPECT_THAT(overview.Each("incidents", "cause.name"),
              ElementsAre(s.group().broker_at(1).address));
  EXPECT_THAT(overview.Each("incidents.0.consequences", "code"),
              ElementsAre("no_master", "broker_waiting"));
  EXPECT_THAT(RemedyOf(overview, "no_master"), Not(HasSubstr("Start the master")));
}

// What a broker reports of three controllers, of which it reaches the first `reached`.
std::vector<wire::ControllerStatus> ThreeControllers(int reached) {
  std::vector<wire::ControllerStatus> controllers;
  for (int i = 0; i < 3; ++i) {
    controllers.push_back({.addr = fmt::format("10.0.3.{}:9878", i),
                           .error = i < reached ? "" : "connection refused",
                           .has_in_sync_set = i < reached,
                           .id = fmt::format("n{}", i),
                           .reachable = i < reached});
  }
  return controllers;
}

// CONSOLE-93, CONSOLE-90.
SIM_TEST(Controllers, AreShownAndTheLossOfOneOrOfTheMajorityIsAFinding) {
  Scenario s(ctx, sim, {.brokers = 0});
  ForgedCluster cluster;
  auto& master = cluster.AddBroker("10.0.0.1:10911", "broker-a", 0, "CONTROLLER");
  auto& slave = cluster.AddBroker("10.0.0.2:10911", "broker-a", 2, "CONTROLLER");
  for (const int dead : {0, 1, 2}) {
    master.ha.controllers = slave.ha.controllers = ThreeControllers(3 - dead);
    cluster.Poll(dead);
  }
  master.up = false;
  cluster.Poll(3);
  Desk desk(s, cluster.Save(s));

  const Answer healthy = ForgedCluster::Get(desk, "overview", 0);
  EXPECT_THAT(healthy.Each("controllers", "up"), ElementsAre("true", "true", "true"));
  EXPECT_THAT(healthy.Each("alarms"), IsEmpty());
  EXPECT_THAT(
      ForgedCluster::Get(desk, "overview", 1).Each("alarms", "text"),
      ElementsAre("No broker reaches the controller at 10.0.3.2:9878: connection refused."));
  EXPECT_THAT(ForgedCluster::Get(desk, "overview", 2).Each("incidents.0.consequences", "code"),
              ElementsAre("no_controller_majority", "controller_down", "controller_down"));
  EXPECT_THAT(ForgedCluster::Get(desk, "brokers/10.0.0.2:10911", 2)
                  .Each("replication.controllers", "reachable"),
              ElementsAre("true", "false", "false"));
  EXPECT_THAT(RemedyOf(ForgedCluster::Get(desk, "overview", 3), "no_master"),
              HasSubstr("Start the controllers"));
}

// CONSOLE-93.
SIM_TEST(Controllers, OneThatAnyBrokerReachesIsUp) {
  Scenario s(ctx, sim, {.brokers = 0});
  ForgedCluster cluster;
  cluster.AddBroker("10.0.0.1:10911", "broker-a", 0, "CONTROLLER").ha.controllers =
      ThreeControllers(3);
  auto& slave = cluster.AddBroker("10.0.0.2:10911", "broker-a", 2, "CONTROLLER");
  slave.ha.controllers = ThreeControllers(1);
  cluster.Poll(0);
  // Until a controller has responded, a broker knows only the name in its controllerAddr.
  slave.ha.controllers =
      std::vector{wire::ControllerStatus{.addr = "controllers:9878", .error = "no route"}};
  cluster.Poll(1);
  Desk desk(s, cluster.Save(s));

  for (const int64_t second : {0, 1}) {
    const Answer overview = ForgedCluster::Get(desk, "overview", second);
    EXPECT_THAT(overview.Each("controllers", "up"), ElementsAre("true", "true", "true"));
    EXPECT_THAT(overview.Each("alarms", "code"), ElementsAre("controllers_unreachable"));
    EXPECT_EQ(overview["alarms.0.name"], "10.0.0.2:10911");
  }
}

// CONSOLE-93.
SIM_TEST(Controllers, AreReportedByRunningBrokers) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kController, .size = 2});
  s.Begin();
  Desk desk(ctx, s.name_servers());
  const auto alarms = [&] {
    desk.Watch(seconds(10));
    return desk.Get("overview").Each("alarms", "code");
  };
  EXPECT_THAT(alarms(), IsEmpty());
  EXPECT_THAT(desk.Get("overview").Each("controllers", "up"), ElementsAre("true", "true", "true"));

  s.group().controllers().Kill(0);
  EXPECT_THAT(alarms(), ElementsAre("controller_down"));
  s.group().controllers().Kill(1);
  EXPECT_THAT(alarms(), Contains("no_controller_majority"));
  EXPECT_THAT(desk.Get("overview").Each("incidents", "cause.code"), ElementsAre("servers_down"));
  s.group().controllers().StartAll();
  EXPECT_THAT(alarms(), IsEmpty());
}

// CONSOLE-91.
SIM_TEST(Advice, DLedgerIsToldToStartAMajority) {
  ReplicaScenario s(ctx, sim, {});
  const int leader = s.Begin();
  Desk desk(ctx, s.name_servers());
  s.group().Kill((leader + 1) % 3);
  desk.Watch(seconds(20));
  EXPECT_THAT(RemedyOf(desk.Get("overview"), "replica_missing"),
              AllOf(HasSubstr("dLegerPeers"), Not(HasSubstr("retiredReplicaIds"))));

  s.group().Kill(leader);
  desk.Watch(seconds(60));
  const Answer overview = desk.Get("overview");
  EXPECT_THAT(RemedyOf(overview, "no_master"),
              AllOf(HasSubstr("majority"), Not(HasSubstr("promote"))));
  EXPECT_THAT(overview.Each("incidents", "cause.code"), ElementsAre("servers_down"));
}

// CONSOLE-91.
SIM_TEST(Advice, ControllerModeIsNotToldToPromoteASlave) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kController, .size = 2});
  const int master = s.Begin();
  Desk desk(ctx, s.name_servers());
  s.group().controllers().Kill(0);
  s.group().controllers().Kill(1);
  s.group().Kill(master);
  desk.Watch(seconds(60));

  const Answer overview = desk.Get("overview");
  EXPECT_THAT(RemedyOf(overview, "no_master"),
              AllOf(HasSubstr("controllers"), Not(HasSubstr("promote"))));
  EXPECT_THAT(overview.Each("incidents", "cause.code"), testing::SizeIs(1));
}

// CONSOLE-91.
SIM_TEST(Advice, TheOnlyConsumerOfAGroupIsNotToldToAgreeWithOthers) {
  Scenario s(ctx, sim, {.brokers = 0});
  ForgedCluster cluster;
  cluster.AddBroker("10.0.0.1:10911", "broker-a", 0, "ASYNC_MASTER").survey.groups = {
      ForgedCluster::Group("billing", 1), ForgedCluster::Group("shipping", 2)};
  cluster.Poll(0);
  cluster.Poll(20);
  Desk desk(s, cluster.Save(s));

  EXPECT_THAT(BillingFindingsAt(desk, 20), ElementsAre("queue_without_owner"));
  EXPECT_THAT(desk.Get("groups/billing")["findings.0.remedy"], Not(HasSubstr("same")));
  EXPECT_THAT(desk.Get("groups/shipping")["findings.0.remedy"], HasSubstr("same topics"));
}

// CONSOLE-92.
SIM_TEST(FailoverFindings, ConsumersHaveTwoMinutesToFindTheNewMaster) {
  Scenario s(ctx, sim, {.brokers = 0});
  ForgedCluster cluster;
  auto& former = cluster.AddBroker("10.0.0.1:10911", "broker-a", 0, "CONTROLLER");
  auto& next = cluster.AddBroker("10.0.0.2:10911", "broker-a", 2, "CONTROLLER");
  former.survey.groups = {ForgedCluster::Group("billing", 1), ForgedCluster::Group("idle", 0)};
  next.survey.groups = {ForgedCluster::Group("billing", 0), ForgedCluster::Group("idle", 0)};
  cluster.Poll(0);
  former.up = false;
  cluster.Poll(300);  // There is no master.
  next.survey.id = 0;
  cluster.Poll(310);  // The new master has had no heartbeat.
  next.survey.groups[0] = ForgedCluster::Group("billing", 1);
  cluster.Poll(320);
  cluster.Poll(400);  // It has had no pull.
  cluster.Poll(440);
  Desk desk(s, cluster.Save(s));

  EXPECT_THAT(BillingFindingsAt(desk, 300), ElementsAre("broker_missing"));
  EXPECT_THAT(BillingFindingsAt(desk, 310), ElementsAre("reconnecting"));
  EXPECT_THAT(BillingFindingsAt(desk, 400), ElementsAre("reconnecting"));
  EXPECT_THAT(BillingFindingsAt(desk, 440), ElementsAre("queue_without_owner"));
  for (const int64_t second : {0, 300, 310}) {
    EXPECT_THAT(ForgedCluster::Get(desk, "groups/idle", second).Each("findings", "code"),
                Contains("no_members"));
  }
}

// CONSOLE-92.
SIM_TEST(FailoverFindings, ARestartedBrokerIsNotExpectedToKnowItsConsumers) {
  Scenario s(ctx, sim, {.brokers = 0});
  ForgedCluster cluster;
  auto& broker = cluster.AddBroker("10.0.0.1:10911", "broker-a", 0, "ASYNC_MASTER");
  broker.survey.groups = {ForgedCluster::Group("billing", 1)};
  broker.survey.status["bootTimestamp"] = "1";
  cluster.Poll(0);
  broker.survey.groups = {ForgedCluster::Group("billing", 0)};
  broker.survey.status["bootTimestamp"] = "2";
  cluster.Poll(15);
  cluster.Poll(140);
  Desk desk(s, cluster.Save(s));

  EXPECT_THAT(BillingFindingsAt(desk, 15), ElementsAre("reconnecting"));
  EXPECT_THAT(BillingFindingsAt(desk, 140), ElementsAre("no_members"));
}

// CONSOLE-92, CONSOLE-86.
SIM_TEST(FailoverFindings, ASlaveWithoutAMasterMakesNoConsumerSlowAndNoSettingDiffer) {
  Scenario s(ctx, sim, {.brokers = 0});
  ForgedCluster cluster;
  auto& slave = cluster.AddBroker("10.0.0.1:10911", "broker-a", 1, "SLAVE");
  auto& master = cluster.AddBroker("10.0.0.2:10911", "broker-b", 0, "ASYNC_MASTER");
  slave.survey.groups = master.survey.groups = {ForgedCluster::Group("billing", 1)};
  slave.survey.groups[0].progress["orders"][0].owner = "client-0";
  master.survey.groups[0].progress["orders"][0].committed = 10;
  master.survey.groups[0].settings.retry_max_times = 3;
  for (const int64_t second : {0, 20, 22, 100}) cluster.Poll(second);
  Desk desk(s, cluster.Save(s));

  EXPECT_THAT(BillingFindingsAt(desk, 22), ElementsAre("broker_missing"));
  EXPECT_THAT(BillingFindingsAt(desk, 100), ElementsAre("broker_missing"));
}

// CONSOLE-92. Like Apache's clients, the consumer sends heartbeats to the new leader long before it
// pulls there.
SIM_TEST(FailoverFindings, AnElectionRaisesNoAlarmAboutAConsumerThatHasNotPulledYet) {
  ReplicaScenario s(ctx, sim, {});
  const int first = s.Begin();
  const auto heartbeat = [&](int member) {
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kHeartBeat);
    request.body = Bytes::Copy(R"({"clientID": "java", "consumerDataSet": [{"groupName":
        "billing", "subscriptionDataSet": [{"topic": "orders", "subString": "*"}]}]})");
    EXPECT_EQ(s.Ask(member, std::move(request)).code, 0);
  };
  heartbeat(first);
  Desk desk(ctx, s.name_servers());
  s.group().Kill(first);
  const int second = s.AwaitMaster(1);
  ASSERT_GE(second, 0);
  s.SendMany(second, "late", 3);
  const auto alarm_kinds_after = [&](seconds pause) {
    heartbeat(second);
    desk.Watch(pause);
    return desk.Get("overview").Each("alarms", "kind");
  };

  EXPECT_THAT(alarm_kinds_after(seconds(60)), Not(Contains("group")));
  EXPECT_THAT(alarm_kinds_after(seconds(80)), Contains("group"));
}

}  // namespace
}  // namespace rmq::simtest
