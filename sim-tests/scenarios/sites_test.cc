// A replica group at two sites moves between them without loss, is taken over when its home is cut
// off, and gets back what the old home alone had. Each test runs with DLedger and in controller
// mode.
#include "broker/broker.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/primary_on_disk.h"
#include "scenarios/mqadmin_desk.h"
#include "scenarios/two_sites.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::ContainsRegex;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;
using wire::ResponseCode;

// Defines one test for each mode that elects.
#define SITES_TEST(name, seeds)                       \
  void name(TwoSites& s);                             \
  SIM_TEST_SEEDS(DLedgerSites, name, seeds) {         \
    TwoSites sites(ctx, sim, GroupMode::kDLedger);    \
    name(sites);                                      \
  }                                                   \
  SIM_TEST_SEEDS(ControllerSites, name, seeds) {      \
    TwoSites sites(ctx, sim, GroupMode::kController); \
    name(sites);                                      \
  }                                                   \
  void name(TwoSites& s)

// SITE-1, SITE-2, SITE-5, SITE-20 to SITE-23, SITE-30.
SITES_TEST(ASwitchThereAndBackLosesNothing, 3) {
  std::vector<std::string> sent = s.SendMany(s.Begin(), "east", 3);
  EXPECT_EQ(s.ZoneInRoute(), "east");
  for (const std::string site : {"west", "east", "west"}) {
    EXPECT_THAT(s.Mqadmin("switchSite -c sim -z " + site), StartsWith("exit 0: "));
    const int master = s.AwaitComplete();
    EXPECT_EQ(s.SiteOf(master), site);
    EXPECT_EQ(s.ZoneInRoute(), site);
    for (const std::string& body : s.SendMany(master, site, 3)) sent.push_back(body);
    EXPECT_EQ(s.Read(master), sent);
  }
  EXPECT_THAT(s.Mqadmin("siteStatus -c sim"), HasSubstr("broker-a west 0 "));
  EXPECT_THAT(s.Mqadmin("switchSite -c sim -z west"), HasSubstr("broker-a west none"));
}

// SITE-23. The files of the members still say that the east is the home.
SITES_TEST(TheNewHomeFailsOverAndRestartsWithoutTheOldOne, 3) {
  const std::vector<std::string> sent = s.SendMany(s.Begin(), "m", 3);
  EXPECT_THAT(s.Mqadmin("switchSite -c sim -z west"), StartsWith("exit 0: "));
  const int first = s.AwaitComplete();
  s.Kill("east");
  s.group().Kill(first);
  const int second = s.AwaitMaster();
  EXPECT_EQ(s.SiteOf(second), "west");
  s.Kill("west");
  s.Start("east");
  EXPECT_EQ(s.AwaitMaster(), -1);
  s.Start("west");
  const int third = s.AwaitComplete();
  EXPECT_EQ(s.SiteOf(third), "west");
  EXPECT_EQ(s.Read(third), sent);
}

// SITE-20, SITE-33.
SITES_TEST(ASwitchIsRefusedWhileAMemberOfTheSiteIsDown, 1) {
  const int master = s.Begin();
  s.group().Kill(s.group().size() - 1);
  s.SleepFor(seconds(1));
  EXPECT_THAT(s.Mqadmin("switchSite -c sim -z west"),
              AllOf(StartsWith("exit 1: "), HasSubstr("does not follow the master")));
  EXPECT_THAT(s.Mqadmin("switchSite -c sim -z north"), HasSubstr("no member has the zone north"));
  EXPECT_EQ(s.AwaitMaster(), master);
}

// SITE-20.
SIM_TEST(DLedgerSites, ASwitchNeedsOnlyAMajorityOfTheOldHome) {
  TwoSites s(ctx, sim, GroupMode::kDLedger);
  const int master = s.Begin();
  const std::vector<std::string> sent = s.SendMany(master, "m", 3);
  s.group().Kill(master == 0 ? 1 : 0);
  s.SleepFor(seconds(5));
  EXPECT_THAT(s.Mqadmin("switchSite -c sim -z west"), StartsWith("exit 0: "));
  EXPECT_EQ(s.Read(s.MasterAt("west")), sent);
}

// DLEDGER-21.
SIM_TEST(DLedgerSites, AMemberThatIsRestoredAsTheOnlyVoterDoesNotElectItself) {
  TwoSites s(ctx, sim, GroupOptions{.mode = GroupMode::kDLedger, .size = 4, .far_size = 1});
  s.Begin();
  ASSERT_THAT(s.Mqadmin("switchSite -c sim -z west"), StartsWith("exit 0: "));
  s.AwaitComplete();
  sim::Machine& far = s.group().machine(3);
  const sim::DiskImage backup = far.disk().Image();
  ASSERT_THAT(s.Mqadmin("switchSite -c sim -z east"), StartsWith("exit 0: "));
  const std::vector<std::string> sent = s.SendMany(s.AwaitComplete(), "m", 3);

  // The leader's announcement would tell it the truth before it campaigns.
  const sim::Simulation::Machines leader = {&s.group().machine(s.AwaitMaster())};
  sim.Partition(leader, {&far});
  s.group().Kill(3);
  sim.PowerCut(far);
  far.disk().Restore(backup);
  s.group().Start(3);
  s.SleepFor(seconds(15));
  EXPECT_FALSE(s.group().Status(ctx, s.client(), 3).value().master);
  s.Join();
  EXPECT_EQ(s.Read(s.MasterAt("east")), sent);
}

// Reverts all machines of the home to snapshots, while the learners run on.
void ExpectRevertedHomeToServeAll(Context& ctx, sim::Simulation& sim, GroupMode mode,
                                  bool fails_over) {
  const int voters = mode == GroupMode::kDLedger ? 3 : 2;
  TwoSites s(ctx, sim,
             GroupOptions{.mode = mode, .size = voters + 1, .sync_flush = true, .far_size = 1});
  const int first = s.Begin();
  std::vector<std::string> sent = s.SendMany(first, "old", 10);
  s.SleepFor(seconds(1));
  std::vector<std::pair<sim::Machine*, sim::DiskImage>> snapshots;
  for (sim::Machine* machine : s.group().MachinesAt("east"))
    snapshots.emplace_back(machine, machine->disk().Image());
  if (fails_over) {
    s.group().Kill(first);
    s.AwaitMaster();
    s.group().Start(first);
  }
  for (const std::string& body : s.SendMany(s.AwaitComplete(), "new", 30)) sent.push_back(body);
  s.SleepFor(seconds(2));

  s.Kill("east");
  for (const auto& [machine, snapshot] : snapshots) {
    sim.PowerCut(*machine);
    machine->disk().Restore(snapshot);
  }
  s.Start("east");
  const int master = s.MasterAt("east");
  EXPECT_EQ(s.AwaitComplete(), master);
  EXPECT_EQ(s.Read(master), sent);
  EXPECT_TRUE(s.AwaitEqualLogs(master, voters));
  // The learner may have lacked the last commits.
  EXPECT_TRUE(std::ranges::any_of(s.group().NoteOf(master).epochs, &ha::Epoch::after_loss));
}

// ROLE-13.
SIM_TEST_SEEDS(DLedgerSites, AHomeThatIsRevertedGetsItsMessagesBackFromALearner, 3) {
  ExpectRevertedHomeToServeAll(ctx, sim, GroupMode::kDLedger, /*fails_over=*/false);
}

SIM_TEST_SEEDS(DLedgerSites, AHomeThatIsRevertedGetsALaterTermBackFromALearner, 3) {
  ExpectRevertedHomeToServeAll(ctx, sim, GroupMode::kDLedger, /*fails_over=*/true);
}

SIM_TEST_SEEDS(ControllerSites, AHomeThatIsRevertedGetsItsMessagesBackFromALearner, 3) {
  ExpectRevertedHomeToServeAll(ctx, sim, GroupMode::kController, /*fails_over=*/false);
}

SIM_TEST_SEEDS(ControllerSites, AHomeThatIsRevertedGetsALaterTermBackFromALearner, 3) {
  ExpectRevertedHomeToServeAll(ctx, sim, GroupMode::kController, /*fails_over=*/true);
}

// SITE-22. The successor has not yet heard its controllers for a second (CONTROLLER-11).
SIM_TEST(ControllerSites, ASwitchToMembersThatHaveJustStartedSucceedsAtOnce) {
  TwoSites s(ctx, sim, GroupMode::kController);
  const int master = s.Begin();
  s.Kill("west");
  s.SleepFor(seconds(1));
  s.Start("west");
  const auto order =
      client::RequestWithJson(wire::RequestCode::kSwitchSite, wire::SiteOrder{"west"});
  s.ChangeLink({.latency = milliseconds(1)});
  while (s.Ask(master, order).response_code() != ResponseCode::kSuccess)
    s.SleepFor(milliseconds(10));
  const Tick ordered = s.now();
  s.MasterAt("west");
  EXPECT_LT(s.now() - ordered, seconds(3));
}

// SITE-22. A successor that gave up at once would leave the replica group without a master for 8 s.
SIM_TEST(ControllerSites, ASuccessorWaitsForControllersThatItHearsLate) {
  TwoSites s(ctx, sim, GroupMode::kController);
  const int master = s.Begin();
  for (int member = 0; member < s.group().size(); ++member) {
    if (s.SiteOf(member) != "west") continue;
    sim.Partition({&s.group().machine(member)}, s.group().ControllersAt("west").machines());
  }
  s.SleepFor(seconds(3));
  const auto order =
      client::RequestWithJson(wire::RequestCode::kSwitchSite, wire::SiteOrder{"west"});
  ASSERT_EQ(s.Ask(master, order).response_code(), ResponseCode::kSuccess);
  const Tick ordered = s.now();
  s.SleepFor(seconds(2));
  s.Join();
  s.MasterAt("west");
  EXPECT_LT(s.now() - ordered, seconds(7));
}

// DLEDGER-17. Announcements from the time of the partition arrive after the order to campaign.
SIM_TEST_SEEDS(ControllerSites, ALateAnnouncementDoesNotEndASwitch, 24) {
  TwoSites s(ctx, sim, GroupMode::kController);
  const int master = s.Begin();
  s.ChangeLink({.latency = milliseconds(1)});
  s.Part();
  for (int member = 0; member < s.group().size(); ++member) {
    if (s.SiteOf(member) != "west") continue;
    sim.Partition({&s.group().machine(member)}, s.group().ControllersAt("west").machines());
  }
  s.SleepFor(milliseconds(1000 + s.Draw(200)));
  s.Join();
  s.ChangeLink({.latency = milliseconds(1)});
  s.SleepFor(milliseconds(s.Draw(700)));
  const auto order =
      client::RequestWithJson(wire::RequestCode::kSwitchSite, wire::SiteOrder{"west"});
  while (s.Ask(master, order).response_code() != ResponseCode::kSuccess)
    s.SleepFor(milliseconds(10));
  const Tick ordered = s.now();
  s.MasterAt("west");
  EXPECT_LT(s.now() - ordered, seconds(7));
}

// SITE-21. The master is killed at another moment of the switch for each seed.
SITES_TEST(AnInterruptedSwitchIsFinishedByRepeatingIt, 12) {
  const int master = s.Begin();
  const std::vector<std::string> sent = s.SendMany(master, "m", 3);
  s.Mqadmin("switchSite -c sim -z west -w 0");
  s.SleepFor(milliseconds(s.Draw(1500)));
  s.group().Kill(master);
  s.SleepFor(seconds(2));
  s.group().Start(master);
  s.AwaitComplete();
  EXPECT_THAT(s.Mqadmin("switchSite -c sim -z west"), StartsWith("exit 0: "));
  EXPECT_EQ(s.Read(s.AwaitComplete()), sent);
}

// SITE-20, SITE-32.
SITES_TEST(ASwitchThatTheOtherSiteNeverJoinsIsTakenBack, 1) {
  const int master = s.Begin();
  s.Part();
  s.Mqadmin("switchSite -c sim -z west -w 0");
  s.SleepFor(seconds(15));
  EXPECT_THAT(s.Mqadmin("switchSite -c sim -z east"), StartsWith("exit 0: "));
  s.Join();
  s.SleepFor(seconds(15));
  EXPECT_EQ(s.AwaitComplete(), master);
}

// SITE-10 to SITE-12, SITE-31.
SITES_TEST(ATakeoverServesAndTheOldHomesMessagesAreRecovered, 3) {
  const int old_master = s.Begin();
  s.SendMany(old_master, "both", 1);
  s.SleepFor(seconds(1));
  s.Part();
  s.CutOffFromNameServer("east");
  s.SendMany(old_master, "east", 2);
  s.SleepFor(seconds(10));
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west"),
              AllOf(StartsWith("exit 1: "), ContainsRegex("east takeover [0-9.:]+ 10\\.[0-9] 2 "),
                    HasSubstr("--acceptLoss")));
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  const int master = s.MasterAt("west");
  s.SendMany(master, "west", 1);
  s.SendMany(old_master, "late", 1);
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west"), HasSubstr("broker-a west none"));
  s.Join();
  s.SleepFor(seconds(10));
  EXPECT_EQ(s.AwaitMaster(), master);
  EXPECT_THAT(s.Mqadmin("haStatus -c sim"), HasSubstr("has cut acknowledged records"));
  s.RecoverAll();
  EXPECT_THAT(s.Read(master), ElementsAre("both-0", "west-0", "east-0", "east-1", "late-0"));
  EXPECT_THAT(s.Mqadmin("switchSite -c sim -z east"), StartsWith("exit 0: "));
  EXPECT_EQ(s.Read(s.AwaitComplete()).size(), 5);
}

// HA-14, seed 3598920000202. The old master leads again before it has taken a snapshot of the west.
SITES_TEST(ATimerWhoseDeliveryATakeoverHasCutIsDeliveredAgain, 1) {
  const int old_master = s.Begin();
  EXPECT_EQ(s.Send(old_master, "timed", OneProperty("TIMER_DELAY_SEC", "3")),
            ResponseCode::kSuccess);
  s.SleepFor(seconds(1));
  s.Part();
  s.CutOffFromNameServer("east");
  s.SleepFor(seconds(10));
  s.SendMany(old_master, "east", 1);
  EXPECT_THAT(s.Read(old_master), ElementsAre("timed", "east-0"));
  for (int member = 0; member < s.group().size() / 2; ++member) {
    if (member != old_master) s.group().Kill(member);
  }
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  s.Join();
  for (const Tick until = s.now() + seconds(30); s.group().LogOf(old_master).contains("east-0");) {
    ASSERT_LT(s.now(), until);
    s.SleepFor(milliseconds(10));
  }
  s.Kill("west");
  s.SleepFor(seconds(5));
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z east --acceptLoss"), StartsWith("exit 0: "));
  s.SleepFor(seconds(3));
  EXPECT_THAT(s.Read(old_master), ElementsAre("timed"));
}

// HA-122. With a connection for each page of the saved records, this takes more than 6 s.
SIM_TEST(DLedgerSites, ARecoveryReadsSeveralPagesOverOneConnectionToTheOtherSite) {
  TwoSites s(ctx, sim, GroupMode::kDLedger, {{"mappedFileSizeCommitLog", "1048576"}});
  const int old_master = s.Begin();
  s.Part();
  for (int i = 0; i < 60; ++i) s.Send(old_master, std::string(100'000, 'x'));
  s.SleepFor(seconds(5));
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  s.Join();
  s.SleepFor(seconds(10));
  const Tick began = s.now();
  s.RecoverAll();
  EXPECT_LT(s.now() - began, seconds(6));
  EXPECT_EQ(s.Read(s.AwaitMaster()).size(), 60);
}

// SITE-11, SITE-17. The old site has the later terms, and the new one is down when it campaigns.
SITES_TEST(TheOldSiteNeverLeadsOnceItHasHeardOfTheTakeover, 3) {
  s.Begin();
  s.Part();
  s.CutOffFromNameServer("east");
  s.SleepFor(seconds(5));
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  const std::vector<std::string> sent = s.SendMany(s.MasterAt("west"), "west", 2);
  for (int round = 0; round < 3; ++round) {
    const int master = s.MasterAt("east");
    s.group().Kill(master);
    s.SleepFor(seconds(3));
    s.group().Start(master);
    s.SleepFor(seconds(5));
  }
  s.Kill("west");
  s.Join();
  s.group().Start(s.group().size() - 1);  // It can't lead without the others, but it has the term.
  s.KillControllers("west");
  s.SleepFor(seconds(10));
  s.Kill("west");
  s.Kill("east");
  s.Start("east");
  EXPECT_EQ(s.AwaitMaster(), -1);
  s.Start("west");
  EXPECT_EQ(s.Read(s.MasterAt("west")), sent);
}

// SITE-18.
SITES_TEST(AnOldMasterStepsDownWhenANameServerListsALaterGeneration, 1) {
  const int old_master = s.Begin();
  s.Part();
  s.SleepFor(seconds(5));
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  s.SleepFor(seconds(7));
  EXPECT_EQ(s.Send(old_master, "late"), ResponseCode::kServiceNotAvailable);
}

// SITE-18, seed 9110552. The members of the other site are about to vote, so they are not far.
SITES_TEST(AnOldMasterStepsDownAfterATakeoverInTheMiddleOfASwitch, 1) {
  const int old_master = s.Begin();
  s.Part();
  s.Mqadmin("switchSite -c sim -z west -w 0");
  s.SleepFor(seconds(5));
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  s.SleepFor(seconds(7));
  EXPECT_EQ(s.Send(old_master, "late"), ResponseCode::kServiceNotAvailable);
}

SIM_TEST(DLedgerSites, EachCommandPrintsOneJsonValue) {
  TwoSites s(ctx, sim, GroupMode::kDLedger);
  s.Begin();
  const auto json_of = [&](const std::string& line) {
    const std::string said = s.Mqadmin(line + " -c sim --json");
    EXPECT_THAT(said, StartsWith("exit 0: "));
    EXPECT_TRUE(wire::ParseJson(said.substr(said.find(':') + 1)).has_value()) << said;
    return said;
  };
  EXPECT_THAT(json_of("siteStatus"), HasSubstr(R"("home":"east","generation":0)"));
  EXPECT_THAT(json_of("switchSite -z west"), HasSubstr(R"("done":true)"));
  s.AwaitComplete();
  s.Kill("west");
  EXPECT_THAT(json_of("takeOverSite -z east --acceptLoss"), HasSubstr(R"("done":true,"loss":{)"));
}

// SITE-22. Without TLS and a secret, a connection takes half as many round trips.
SITES_TEST(ASwitchSucceedsOverARoundTripOf450Milliseconds, 1) {
  s.Begin();
  s.ChangeLink({.latency = milliseconds(225)});
  EXPECT_THAT(s.Mqadmin("switchSite -c sim -z west"), StartsWith("exit 0: "));
}

// SITE-31. Nobody can count what the lost site has taken, so its rate is projected.
SITES_TEST(TheLossOfASilentHomeIsEstimated, 1) {
  const int master = s.Begin();
  for (int i = 0; i < 100; ++i) {
    s.SendMany(master, "m", 1);
    s.SleepFor(milliseconds(100));
  }
  s.Kill("east");
  s.SleepFor(seconds(20));
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --dryRun"),
              AllOf(StartsWith("exit 0: "),
                    ContainsRegex("east takeover [0-9.:]+ 2[0-3]\\.[0-9] ~(1[5-9]|2[0-4])[0-9] ")));
}

// SITE-12, SITE-30.
SITES_TEST(ATakeoverChoosesTheLongestLogAndNeedsOnlyTheMembersThatRun, 2) {
  const int old_master = s.Begin();
  const int last = s.group().size() - 1;
  for (int member = s.group().size() / 2; member < last; ++member) s.group().Kill(member);
  const std::vector<std::string> sent = s.SendMany(old_master, "m", 3);
  s.SleepFor(seconds(1));
  s.Kill("east");
  if (s.group().size() > 4) s.group().Start(last - 1);
  s.SleepFor(seconds(3));
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  EXPECT_EQ(s.AwaitMaster(), last);
  EXPECT_EQ(s.Read(last), sent);
}

// SITE-30.
SITES_TEST(ATakeoverOfAHealthyHomeIsASwitch, 1) {
  s.Begin();
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west"),
              AllOf(StartsWith("exit 0: "), HasSubstr("broker-a east switch")));
  EXPECT_THAT(s.Mqadmin("siteStatus -c sim"), HasSubstr("broker-a west 0 "));
}

// SITE-13.
SITES_TEST(ALateTakeoverOrderIsRefused, 1) {
  s.Begin();
  s.Kill("east");
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  const int master = s.AwaitMaster();
  const wire::SiteOrder order{.site = "west", .members = {s.NameOf(master)}};
  EXPECT_THAT(
      s.Ask(master, client::RequestWithJson(wire::RequestCode::kTakeOverSite, order)).remark,
      HasSubstr("the order is for generation 0"));
  EXPECT_EQ(s.Send(master, "m"), ResponseCode::kSuccess);
}

// SITE-16. The reader has gone on at the old home, and comes back after more than ten minutes.
SITES_TEST(AConsumerOfTheOldHomeIsSentBackAfterALongPartition, 1) {
  const int old_master = s.Begin();
  s.SendMany(old_master, "both", 1);
  EXPECT_THAT(s.Mqadmin("updateSubGroup -c sim -g billing"), StartsWith("exit 0: "));
  EXPECT_EQ(s.Commit(old_master, 1), ResponseCode::kSuccess);
  s.SleepFor(seconds(1));
  s.Kill("east");
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  const int master = s.AwaitMaster();
  s.SendMany(master, "west", 5);
  s.SleepFor(minutes(12));
  EXPECT_EQ(s.Pull(master, 3).response_code(), ResponseCode::kSuccess);  // It has no offset.
  const wire::RemotingCommand moved = s.Pull(master, 3, TwoSites::kTopic, "billing");
  EXPECT_EQ(moved.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(moved.ext_fields.Find("nextBeginOffset"), "1");
  s.Start("east");
  s.SleepFor(minutes(12));
  EXPECT_EQ(s.Pull(master, 3, TwoSites::kTopic, "billing").response_code(), ResponseCode::kSuccess);
}

// SITE-16. It has read up to offset 3 at the old home.
SITES_TEST(ABroadcastingConsumerOfTheOldHomeIsSentBackAfterALongPartition, 1) {
  s.SendMany(s.Begin(), "both", 1);
  s.SleepFor(seconds(1));
  s.Kill("east");
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  const int master = s.AwaitMaster();
  s.SendMany(master, "west", 5);
  s.SleepFor(minutes(12));
  wire::RemotingCommand heartbeat = wire::MakeRequest(wire::RequestCode::kHeartBeat);
  heartbeat.body = Bytes::Copy(wire::ToJson(wire::HeartbeatData{
      .client_id = "late",
      .consumer_data_set = {
          {.group_name = "caches",
           .message_model = wire::MessageModel::kBroadcasting,
           .subscription_data_set = {{.sub_string = "*", .topic = TwoSites::kTopic}}}}}));
  s.Ask(master, std::move(heartbeat));
  const auto pull = [&](int64_t offset) {
    return s.Pull(master, offset, TwoSites::kTopic, "caches");
  };
  const wire::RemotingCommand moved = pull(3);
  EXPECT_EQ(moved.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(moved.ext_fields.Find("nextBeginOffset"), "1");
  EXPECT_EQ(pull(1).response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(pull(3).response_code(), ResponseCode::kSuccess);
}

// SITE-3, SITE-4.
SITES_TEST(AFarSiteThatIsAwayShowsItsLagAndFailsNeitherHaStatusNorAFailover, 1) {
  const int master = s.Begin();
  s.SleepFor(seconds(2));
  EXPECT_THAT(s.Mqadmin("haStatus -c sim"), HasSubstr("#SiteLagSeconds\twest\t0.0"));
  s.Part();
  s.SendMany(master, "m", 1);
  s.SleepFor(seconds(60));
  EXPECT_THAT(s.Mqadmin("haStatus -c sim"),
              AllOf(StartsWith("exit 0: "), ContainsRegex("#SiteLagSeconds\twest\t(59|60)\\."),
                    HasSubstr("warning: at another site, the replica")));
  s.group().Kill(master);
  const Tick killed = s.now();
  EXPECT_EQ(s.SiteOf(s.AwaitMaster()), "east");
  EXPECT_LT(s.now() - killed, seconds(2));
  s.SleepFor(seconds(2));
  EXPECT_THAT(s.Mqadmin("siteStatus -c sim"), ContainsRegex("west learner waits 6[0-9]\\."));
}

// SITE-4, seed 377439436066. Without its controllers and its slave, the master commits nothing.
SIM_TEST(ControllerSites, TheLagOfAFarSiteCountsARecordThatIsNotCommitted) {
  TwoSites s(ctx, sim, GroupMode::kController);
  const int master = s.Begin();
  s.SleepFor(seconds(2));
  s.Part();
  s.KillControllers("east");
  sim.Partition({&s.group().machine(0)}, {&s.group().machine(1)});
  const Tick sent_at = s.now();
  EXPECT_NE(s.Send(master, "uncommitted"), ResponseCode::kSuccess);
  s.SleepFor(sent_at + milliseconds(30'700) - s.now());
  EXPECT_THAT(s.Mqadmin("haStatus -c sim"), ContainsRegex("#SiteLagSeconds\twest\t30\\."));
}

// SITE-11. The controllers keep the term of the takeover when the broker name is freed.
SIM_TEST(ControllerSites, ABrokerNameIsUsedAgainAfterATakeover) {
  TwoSites s(ctx, sim, GroupMode::kController);
  s.Begin();
  s.Kill("east");
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  for (const int member : {2, 3}) s.group().LoseDisk(member);
  s.SleepFor(seconds(3));
  EXPECT_THAT(s.Mqadmin("cleanBrokerMetadata -c sim -bn broker-a -a " +
                        s.group().ControllersAt("west").address(0)),
              StartsWith("exit 0: "));
  for (const int member : {2, 3}) s.group().Start(member, {{"asyncLearner", "false"}});
  EXPECT_EQ(s.SiteOf(s.AwaitMaster(1)), "west");
}

// SITE-11. This is the manual's recovery of a lost majority.
SIM_TEST(DLedgerSites, AStoreThatIsResetAfterATakeoverLeadsNewMembers) {
  TwoSites s(ctx, sim, GroupMode::kDLedger);
  s.Begin();
  s.Kill("east");
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  const int master = s.AwaitMaster();
  const std::vector<std::string> sent = s.SendMany(master, "m", 2);
  s.SleepFor(seconds(10));
  s.Kill("west");
  ResetReplicaOn(s.group().machine(master));
  s.group().Start(master, {{"dLegerPeers", s.group().Peers({master})}});
  ASSERT_EQ(s.AwaitMaster(), master);
  EXPECT_EQ(s.Read(master), sent);
}

// SITE-3. The link is so slow that the learners stay connected, and far behind.
SIM_TEST(DLedgerSites, ASlowSiteKeepsNoFileAtTheHomeAndCopiesAnew) {
  TwoSites s(ctx, sim, GroupMode::kDLedger,
             {{"fileReservedTime", "0"}, {"cleanResourceInterval", "100"}});
  const int master = s.Begin();
  s.SleepFor(seconds(70));
  s.ChangeLink({.bytes_per_second = 8000});
  for (int i = 0; i < 100; ++i) s.Send(master, std::string(8000, 'x'));
  ExpireMessages(ctx, s.client(), s.group().broker_at(master)).value();
  s.SleepFor(seconds(10));
  EXPECT_FALSE(s.group().machine(master).disk().HasFile("store/commitlog/00000000000000491520"));
  s.ChangeLink({.bytes_per_second = 100'000'000});
  EXPECT_EQ(s.AwaitComplete(), master);
}

// Fills some files of the master's log, and lets retention remove all but the last.
void ExpireOldFiles(Context& ctx, TwoSites& s, int master) {
  s.SleepFor(seconds(70));
  s.SendMany(master, "filler", 600);
  const auto keep_hours = [&](int hours) {
    const std::string line = fmt::format("fileReservedTime={}", hours);
    UpdateBrokerConfig(ctx, s.client(), s.group().broker_at(master), line).value();
  };
  keep_hours(0);
  s.SleepFor(seconds(30));
  ExpireMessages(ctx, s.client(), s.group().broker_at(master)).value();
  s.SleepFor(seconds(30));
  keep_hours(72);
}

// HA-27, seed 9111429. All that the far site has was at the home too, and has expired there.
SIM_TEST(ControllerSites, AFarSiteThatReturnsAfterRetentionSavesNothing) {
  TwoSites s(ctx, sim, GroupMode::kController);
  const int master = s.Begin();
  s.SendMany(master, "copied", 1);
  s.SleepFor(seconds(2));
  s.Part();
  const int slave = master == 0 ? 1 : 0;
  s.group().Kill(slave);  // Each change of the in-sync set begins an epoch.
  s.SleepFor(seconds(5));
  s.group().Start(slave);
  ExpireOldFiles(ctx, s, master);
  s.group().Kill(slave);
  s.SleepFor(seconds(5));
  s.group().Start(slave);
  s.Join();
  s.AwaitComplete();
  EXPECT_THAT(s.Mqadmin("listRecoverable -c sim"),
              AllOf(StartsWith("exit 0: "), testing::Not(HasSubstr("SAVED_RECORDS"))));
}

// SITE-14. The new home has elected again, and has dropped the epoch that it shared with the old
// one.
SIM_TEST(ControllerSites, AnOldHomeThatReturnsAfterRetentionStillSavesItsMessages) {
  TwoSites s(ctx, sim, GroupMode::kController);
  const int old_master = s.Begin();
  s.Part();
  s.SendMany(old_master, "east", 1);
  s.Kill("east");
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -z west --acceptLoss"), StartsWith("exit 0: "));
  const int master = s.AwaitMaster(1);
  const int slave = master == 2 ? 3 : 2;
  while (s.group().NoteOf(master).epochs.size() <= ha::kMostExpiredEpochs + 2) {
    s.group().Kill(slave);
    s.SleepFor(seconds(5));
    s.group().Start(slave);
    s.SleepFor(seconds(10));
  }
  ExpireOldFiles(ctx, s, master);
  s.group().Kill(slave);
  s.SleepFor(seconds(3));
  ASSERT_GT(s.group().NoteOf(master).epochs.front().term, s.group().NoteOf(old_master).term);
  s.Join();
  s.Start("east");
  s.SleepFor(seconds(15));
  EXPECT_THAT(s.Mqadmin("listRecoverable -c sim"), HasSubstr("SAVED_RECORDS"));
}

// SITE-15. The consumer group was made after the link had failed, and only broker-b has its entry.
SIM_TEST(DLedgerSites, ACatalogLeaderGetsBackWhatItsTakeoverHasLost) {
  TwoSites s(ctx, sim, GroupMode::kDLedger, {{"catalogBrokerName", "broker-a"}});
  s.Begin();
  const KeyValues keys = {
      {"brokerName", "broker-b"},        {"brokerClusterName", "sim"},
      {"catalogBrokerName", "broker-a"}, {"namesrvAddr", s.name_servers().name_server_list()},
      {"storePathRootDir", "/store"},    {"mappedFileSizeCommitLog", "65536"}};
  sim.Start(sim.AddMachine("broker-b"), "broker", [keys](Context& own, runtime::Runtime& runtime) {
    EXPECT_TRUE(broker::RunBroker(own, runtime, {.overrides = keys}).has_value());
  });
  s.SleepFor(seconds(10));
  s.Part();
  EXPECT_THAT(s.Mqadmin("updateSubGroup -c sim -g late"), StartsWith("exit 0: "));
  s.Kill("east");
  EXPECT_THAT(s.Mqadmin("takeOverSite -c sim -b broker-a -z west --acceptLoss"),
              StartsWith("exit 0: "));
  s.SleepFor(seconds(6));
  const auto groups =
      s.Ask(s.AwaitMaster(), wire::MakeRequest(wire::RequestCode::kGetAllSubscriptionGroupConfig));
  EXPECT_THAT(std::string(groups.body.text()), HasSubstr("\"late\""));
}

// ROLE-5.
SIM_TEST_SEEDS(ElectionPriority, DecidesAmongEqualLogsButDeposesNobody, 5) {
  for (const GroupMode mode : {GroupMode::kDLedger, GroupMode::kController}) {
    if ((sim.seed() % 2 == 0) != (mode == GroupMode::kDLedger)) continue;
    ReplicaScenario three(ctx, sim, {.mode = mode, .size = 3});
    const auto start = [&](int member) {
      three.group().Start(member, {{"brokerElectionPriority", fmt::to_string(10 - member)}});
    };
    for (int member = 0; member < 3; ++member) start(member);
    EXPECT_EQ(three.AwaitMaster(2), 2);
    three.SleepFor(seconds(3));
    three.group().Kill(2);
    EXPECT_EQ(three.AwaitMaster(1), 1);
    start(2);
    three.SleepFor(seconds(20));
    EXPECT_EQ(three.AwaitMaster(2), 1);
    three.group().Stop(1);
    three.SleepFor(seconds(3));
    EXPECT_EQ(three.AwaitMaster(1), 2);
  }
}

}  // namespace
}  // namespace rmq::simtest
