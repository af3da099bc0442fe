// Two brokers and their controllers go on without any one machine, and wait where going on could
// lose an acknowledged message.
#include "broker/broker.h"
#include "controller/controller.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/primary_on_disk.h"
#include "harness/retry.h"
#include "namesrv/name_server.h"
#include "scenarios/replica_scenario.h"
#include "wire/controller_bodies.h"
#include "wire/json_bean.h"
#include "wire/pop_headers.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using wire::RequestCode;
using wire::ResponseCode;

GroupOptions ControllerPair(KeyValues keys = {}, int controllers = 3) {
  return {.mode = GroupMode::kController,
          .size = 2,
          .keys = std::move(keys),
          .controllers = controllers};
}

// Returns the master, when each controller has stored a set of two.
int BeginPair(Context& ctx, ReplicaScenario& pair) {
  const int master = pair.Begin();
  EXPECT_TRUE(WaitUntil(ctx, seconds(10), [&] {
    return pair.group().controllers().AllHaveInSync(ReplicaGroup::kName,
                                                    pair.group().NoteOf(1 - master).store_id);
  }));
  return master;
}

std::string WhyWaiting(Context& ctx, ReplicaScenario& pair, int member) {
  const auto status = pair.group().Status(ctx, pair.client(), member);
  return status.has_value() ? status->waiting.value_or("") : status.error().ToString();
}

wire::RemotingCommand AskController(Context& ctx, ReplicaScenario& pair, RequestCode code,
                                    const KeyValues& fields) {
  wire::RemotingCommand request = wire::MakeRequest(code);
  request.ext_fields.Set("clusterName", "sim");
  request.ext_fields.Set("brokerName", ReplicaGroup::kName);
  for (const auto& [key, value] : fields) request.ext_fields.Set(key, value);
  const BrokerAt controller{.address = pair.group().controllers().address(0)};
  return Call(ctx, pair.client(), controller, std::move(request)).value();
}

ResponseCode ElectMaster(Context& ctx, ReplicaScenario& pair, int member) {
  const std::string id = fmt::to_string(pair.group().NoteOf(member).broker_id);
  return AskController(ctx, pair, RequestCode::kControllerElectMaster,
                       {{"brokerId", id}, {"designateElect", "true"}})
      .response_code();
}

// The slave is killed, and the master goes on alone.
int LeaveMasterAlone(Context& ctx, ReplicaScenario& pair) {
  const int master = BeginPair(ctx, pair);
  EXPECT_EQ(pair.Send(master, "at both"), ResponseCode::kSuccess);
  pair.group().Kill(1 - master);
  EXPECT_EQ(pair.Send(master, "at one"), ResponseCode::kSuccess);
  return master;
}

// ROLE-1, CONTROLLER-3, CONTROLLER-7.
SIM_TEST_SEEDS(ControllerMode, EachMasterInTurnIsKilledAndTheOtherGoesOnWithinTwoSeconds, 5) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  int master = BeginPair(ctx, pair);
  std::vector<std::string> acked;
  for (int round = 0; round < 3; ++round) {
    for (const auto& body : pair.SendMany(master, fmt::to_string(round), 5)) acked.push_back(body);
    pair.group().Kill(master);
    const Tick killed = ctx.Now();
    const int dead = std::exchange(master, pair.AwaitMaster());
    ASSERT_EQ(master, 1 - dead);
    EXPECT_LT(ctx.Now() - killed, seconds(2));
    pair.group().Start(dead);
    ASSERT_EQ(pair.AwaitMaster(1), master);
    pair.SleepFor(seconds(1));
  }
  EXPECT_EQ(pair.Read(master), acked);
  EXPECT_EQ(pair.group().NoteOf(0).broker_id + pair.group().NoteOf(1).broker_id, 3);
}

// CONTROLLER-1, CONTROLLER-5, CONTROLLER-21.
SIM_TEST(ControllerMode, AnAcknowledgedMessageSurvivesTheLossOfTheMastersDisk) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  const int lost = BeginPair(ctx, pair);
  const int64_t broker_id = pair.group().NoteOf(lost).broker_id;
  const std::vector<std::string> acked = pair.SendMany(lost, "m", 5);
  pair.group().LoseDisk(lost);
  pair.group().Start(lost);
  ASSERT_EQ(pair.AwaitMaster(1), 1 - lost);
  EXPECT_EQ(pair.Read(1 - lost), acked);
  EXPECT_EQ(pair.group().NoteOf(lost).broker_id, broker_id);
}

// CONTROLLER-9.
SIM_TEST_SEEDS(ControllerMode, ASoleCopySyncsBeforeItAcknowledges, 5) {
  ReplicaScenario pair(ctx, sim, ControllerPair({{"flushIntervalCommitLog", "600000"}}));
  const int master = LeaveMasterAlone(ctx, pair);
  EXPECT_EQ(pair.Send(master, "last"), ResponseCode::kSuccess);
  pair.group().PowerCut(master);
  pair.group().Start(master);
  ASSERT_EQ(pair.AwaitMaster(), master);
  EXPECT_THAT(pair.Read(master), ElementsAre("at both", "at one", "last"));
}

// CONTROLLER-3, CONTROLLER-13.
SIM_TEST(ControllerMode, AMemberOutsideOfTheSetLeadsOnlyInAnUncleanElection) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  const int master = LeaveMasterAlone(ctx, pair);
  pair.group().Kill(master);
  pair.group().Start(1 - master);
  EXPECT_EQ(pair.AwaitMaster(), -1);
  EXPECT_THAT(WhyWaiting(ctx, pair, 1 - master), HasSubstr("enableElectUncleanMaster=true"));

  ControllerFleet& controllers = pair.group().controllers();
  controllers.KillAll();
  for (int i = 0; i < 3; ++i) controllers.Start(i, {{"enableElectUncleanMaster", "true"}});
  ASSERT_EQ(pair.AwaitMaster(), 1 - master);
  EXPECT_THAT(pair.Read(1 - master), ElementsAre("at both"));
  EXPECT_TRUE(pair.group().NoteOf(1 - master).epochs.back().after_loss);
}

// CONTROLLER-8, CONTROLLER-13.
SIM_TEST(ControllerMode, AMemberThatHasLostPowerWaitsForTheOtherOrForAnOperator) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  BeginPair(ctx, pair);
  pair.group().PowerCut(0);
  pair.group().PowerCut(1);
  pair.group().Start(0);
  EXPECT_EQ(pair.AwaitMaster(), -1);
  EXPECT_THAT(WhyWaiting(ctx, pair, 0), HasSubstr("may have lost data"));
  EXPECT_EQ(ElectMaster(ctx, pair, 0), ResponseCode::kSuccess);
  EXPECT_EQ(pair.Send(0, "m"), ResponseCode::kSuccess);
}

// CONTROLLER-10.
SIM_TEST(ControllerMode, WithoutControllersAHealthyPairServesOn) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  const int master = BeginPair(ctx, pair);
  pair.group().controllers().KillAll();
  pair.SleepFor(seconds(30));
  EXPECT_EQ(pair.Send(master, "healthy"), ResponseCode::kSuccess);

  pair.group().Kill(1 - master);
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Send(master, "refused"), ResponseCode::kServiceNotAvailable);
  EXPECT_THAT(WhyWaiting(ctx, pair, master), HasSubstr("no majority of the controllers"));
  pair.SleepFor(seconds(20));
  pair.group().Start(1 - master);
  ASSERT_EQ(pair.AwaitMaster(1), master);
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Send(master, "again"), ResponseCode::kSuccess);
  EXPECT_THAT(pair.Read(master), ElementsAre("healthy", "again"));
}

// CONTROLLER-10.
SIM_TEST(ControllerMode, ASetDoesNotShrinkBelowMinInSyncReplicas) {
  ReplicaScenario pair(ctx, sim, ControllerPair({{"minInSyncReplicas", "2"}}));
  const int master = BeginPair(ctx, pair);
  pair.group().Kill(1 - master);
  pair.SleepFor(seconds(10));
  EXPECT_EQ(pair.Send(master, "refused"), ResponseCode::kServiceNotAvailable);
  EXPECT_THAT(WhyWaiting(ctx, pair, master), HasSubstr("minInSyncReplicas=2"));
  pair.group().Start(1 - master);
  ASSERT_EQ(pair.AwaitMaster(1), master);
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Send(master, "again"), ResponseCode::kSuccess);
}

// CONTROLLER-2, CONTROLLER-5.
SIM_TEST(ControllerMode, AMasterThatIsCutOffAcknowledgesNothing) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  const int old = BeginPair(ctx, pair);
  pair.Send(old, "before");
  pair.Isolate(old);
  EXPECT_NE(pair.Send(old, "cut off"), ResponseCode::kSuccess);
  const auto renewal = wire::MakeRequest(RequestCode::kChangeMessageInvisibleTime,
                                         wire::RenewLeasesRequestHeader{"holder", 1000});
  EXPECT_EQ(pair.Ask(old, renewal).response_code(), ResponseCode::kServiceNotAvailable);
  ASSERT_TRUE(WaitUntil(ctx, seconds(10),
                        [&] { return pair.Send(1 - old, "after") == ResponseCode::kSuccess; }));
  sim.Heal();
  EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
  ASSERT_EQ(pair.AwaitMaster(1), 1 - old);
  EXPECT_THAT(pair.Read(1 - old), ElementsAre("before", "after"));
}

// CONTROLLER-12.
SIM_TEST(ControllerMode, ControllersThatLoseTheirDisksLearnTheSetFromTheMaster) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  const int master = BeginPair(ctx, pair);
  ControllerFleet& controllers = pair.group().controllers();
  for (int lost = 1; lost <= 3; ++lost) {
    for (int i = 0; i < lost; ++i) controllers.LoseDisk(i);
    controllers.StartAll();
    EXPECT_TRUE(WaitUntil(ctx, seconds(5), [&] {
      return controllers.AllHaveInSync(ReplicaGroup::kName,
                                       pair.group().NoteOf(1 - master).store_id);
    })) << lost;
  }
  pair.group().Kill(master);
  EXPECT_EQ(pair.AwaitMaster(), 1 - master);
}

// CONTROLLER-11.
SIM_TEST(ControllerMode, AnEmptyControllerElectsNoStaleMemberAlone) {
  ReplicaScenario pair(ctx, sim, ControllerPair({}, /*controllers=*/1));
  const int master = LeaveMasterAlone(ctx, pair);
  pair.group().Kill(master);
  pair.group().controllers().LoseDisk(0);
  pair.group().controllers().Start(0);
  pair.group().Start(1 - master);
  EXPECT_EQ(pair.AwaitMaster(), -1);
  pair.group().Start(master);
  ASSERT_EQ(pair.AwaitMaster(1), master);
  EXPECT_THAT(pair.Read(master), ElementsAre("at both", "at one"));
}

// CONTROLLER-14.
SIM_TEST_SEEDS(ControllerMode, ARestoredBackupLeavesTheLeadToTheBetterLog, 8) {
  ReplicaScenario pair(ctx, sim, ControllerPair({{"flushDiskType", "SYNC_FLUSH"}}));
  const int master = BeginPair(ctx, pair);
  const sim::DiskImage backup = pair.group().machine(master).disk().Image();
  const std::vector<std::string> acked = pair.SendMany(master, "m", 3);
  pair.group().PowerCut(master);
  pair.group().machine(master).disk().Restore(backup);
  pair.group().Start(master);
  ASSERT_EQ(pair.AwaitMaster(1), 1 - master);
  EXPECT_EQ(pair.Read(1 - master), acked);
}

// CONTROLLER-22, CONTROLLER-26.
SIM_TEST(ControllerMode, ElectMasterTransfersTheLeadership) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  const int old = BeginPair(ctx, pair);
  const std::vector<std::string> acked = pair.SendMany(old, "m", 3);
  EXPECT_EQ(ElectMaster(ctx, pair, 1 - old), ResponseCode::kSuccess);
  ASSERT_EQ(pair.AwaitMaster(1), 1 - old);
  EXPECT_EQ(pair.Read(1 - old), acked);

  const auto answer = pair.Ask(1 - old, wire::MakeRequest(RequestCode::kGetBrokerEpochCache));
  const auto epochs = wire::FromJson<wire::EpochEntryCache>(answer.body).value().epoch_list;
  ASSERT_EQ(epochs.size(), 2U);
  EXPECT_GT(epochs[0].end_offset, 0);
  EXPECT_EQ(epochs[1].start_offset, epochs[0].end_offset);
  EXPECT_EQ(epochs[1].epoch, pair.group().NoteOf(1 - old).term);
}

// CONTROLLER-23.
SIM_TEST(ControllerMode, AMissingMemberIsReportedUntilItIsCleaned) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  const int master = LeaveMasterAlone(ctx, pair);
  const auto misses_one = [&] {
    return pair.group().Status(ctx, pair.client(), master)->missing_replicas.has_value();
  };
  pair.SleepFor(seconds(5));
  EXPECT_TRUE(misses_one());
  const std::string id = fmt::to_string(pair.group().NoteOf(1 - master).broker_id);
  EXPECT_EQ(AskController(ctx, pair, RequestCode::kCleanBrokerData,
                          {{"brokerControllerIdsToClean", id}, {"isCleanLivingBroker", "false"}})
                .response_code(),
            ResponseCode::kSuccess);
  EXPECT_TRUE(WaitUntil(ctx, seconds(3), [&] { return !misses_one(); }));
}

// CONTROLLER-7.
SIM_TEST(ControllerMode, AnAsyncLearnerCopiesTheLogAndNeverLeads) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  pair.group().Start(1, {{"asyncLearner", "true"}});
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(), 0);
  ASSERT_TRUE(
      SetTopicVersion(ctx, pair.client(), pair.group().broker_at(0), "orders", 1).has_value());
  pair.SleepFor(seconds(10));
  EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
  EXPECT_EQ(pair.group()
                .controllers()
                .RecordOf(0, ReplicaGroup::kName)
                .in_sync.value_or(raft::InSyncSet{})
                .members,
            raft::Ids{pair.group().NoteOf(0).store_id});
}

// Runs a pair of master and slave, and leaves the slave one message behind.
void LeaveASlaveBehind(ReplicaScenario& pair) {
  const KeyValues as_pair = {{"enableControllerMode", "false"}, {"controllerAddr", ""}};
  KeyValues as_slave = as_pair;
  as_slave.insert(as_slave.end(), {{"brokerRole", "SLAVE"}, {"brokerId", "1"}});
  pair.group().Start(0, as_pair);
  pair.group().Start(1, as_slave);
  ASSERT_EQ(pair.Begin(), 0);
  pair.Send(0, "at both");
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.SleepFor(seconds(1));
  pair.group().Kill(1);
  pair.Send(0, "at one");
  pair.group().Kill(0);
}

// The slave starts first, and must not lead.
void ExpectTheLongerLogToLead(Context& ctx, ReplicaScenario& pair) {
  pair.group().Start(1);
  EXPECT_EQ(pair.AwaitMaster(), -1);
  EXPECT_THAT(WhyWaiting(ctx, pair, 1), HasSubstr("all of its members must be up"));
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_THAT(pair.Read(0), ElementsAre("at both", "at one"));
  EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
}

// CONTROLLER-24.
SIM_TEST(ControllerMode, APairOfMasterAndSlaveIsSwitchedToIt) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  LeaveASlaveBehind(pair);
  ExpectTheLongerLogToLead(ctx, pair);
  EXPECT_FALSE(pair.group().Status(ctx, pair.client(), 0)->missing_replicas.has_value());
}

// CONTROLLER-25. The epoch file is one that Apache's 5.5.0 has written.
SIM_TEST(ControllerMode, TheStoresOfApachesControllerModeOpenInPlace) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  LeaveASlaveBehind(pair);
  for (int member = 0; member < 2; ++member) {
    sim::Disk& disk = pair.group().machine(member).disk();
    ResetReplicaOn(pair.group().machine(member));
    disk.WriteFile("store/epochFileCheckpoint", "1\n1725254278\n1-0\n");
    disk.WriteFile("store/brokerIdentity", fmt::format("sim#broker-a#{}", 2 - member));
  }
  ExpectTheLongerLogToLead(ctx, pair);
  EXPECT_EQ(pair.group().NoteOf(0).broker_id, 2);
  EXPECT_EQ(pair.group().NoteOf(1).broker_id, 1);
  EXPECT_EQ(pair.group().NoteOf(1).epochs.front().term, 1);
  EXPECT_TRUE(pair.group().machine(0).disk().HasFile("store/epochFileCheckpoint.imported"));
}

// CONTROLLER-25.
SIM_TEST(ControllerMode, AMemberStartsIfTheKeysOfApachesFilesNameADirectory) {
  ReplicaScenario pair(
      ctx, sim,
      ControllerPair({{"storePathEpochFile", "/store"}, {"storePathBrokerIdentity", "/store/"}}));
  pair.group().StartAll();
  EXPECT_GE(pair.AwaitMaster(1), 0);
}

// CONTROLLER-25.
SIM_TEST(ControllerMode, AnErrorAboutAConfiguredPathNamesItsKey) {
  sim.disk().WriteFile("/file", "text");
  sim.disk().WriteFile("/directory/file", "text");
  const auto error_of_broker = [&](const std::string& key) {
    broker::BrokerOptions options{.overrides = {{"enableControllerMode", "true"},
                                                {"controllerAddr", "10.0.0.9:9878"},
                                                {key, "/file"}}};
    return broker::RunBroker(ctx, sim.runtime(), std::move(options)).error().message();
  };
  for (const std::string key : {"storePathRootDir", "storePathCommitLog", "storePathEpochFile",
                                "storePathBrokerIdentity"}) {
    EXPECT_THAT(error_of_broker(key), testing::StartsWith(key + ": /file"));
  }

  namesrv::NameServerOptions name_server;
  name_server.overrides = {{"kvConfigPath", "/directory"}};
  EXPECT_THAT(namesrv::RunNameServer(ctx, sim.runtime(), std::move(name_server)).error().message(),
              testing::StartsWith("kvConfigPath: "));
  controller::ControllerOptions witness;
  witness.overrides = {{"controllerDLegerPeers", "n0-127.0.0.1:9878"},
                       {"controllerDLegerSelfId", "n0"},
                       {"controllerStorePath", "/file"}};
  EXPECT_THAT(controller::RunController(ctx, sim.runtime(), std::move(witness)).error().message(),
              testing::StartsWith("controllerStorePath: /file"));
}

// CONTROLLER-20.
SIM_TEST(ControllerMode, ABrokerThatNamesOneControllerFindsTheOthers) {
  ReplicaScenario pair(ctx, sim, ControllerPair());
  ControllerFleet& controllers = pair.group().controllers();
  for (int i = 0; i < 2; ++i) pair.group().Start(i, {{"controllerAddr", controllers.address(0)}});
  const int master = BeginPair(ctx, pair);
  controllers.Kill(0);
  pair.group().Kill(master);
  EXPECT_EQ(pair.AwaitMaster(), 1 - master);
}

}  // namespace
}  // namespace rmq::simtest
