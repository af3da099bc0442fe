// A master and its slave lose nothing that both were said to have, whichever of them dies or loses
// its disk. Members 0 and 1 begin as master and slave.
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"
#include "scenarios/replica_scenario.h"
#include "wire/client_headers.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using wire::ResponseCode;

// A slave of Apache's, as far as its port goes.
ha::Link JavaSlaveAt(Context& ctx, sim::Simulation& sim, ReplicaScenario& pair, int64_t end) {
  return ha::Link::Connect(ctx, sim.runtime().network(), pair.group().ha_address(0), seconds(20),
                           end)
      .value();
}

// HA-2, M12.
SIM_TEST(MasterSlave, SendOkMeansThatTheSlaveHasIt) {
  ReplicaScenario pair(ctx, sim, SyncPair({{"slaveTimeout", "1000"}}));
  pair.Begin();
  EXPECT_EQ(pair.Send(0, "both"), ResponseCode::kSuccess);
  EXPECT_THAT(pair.Read(1), ElementsAre("both"));
  sim.Pause(pair.group().process(1), seconds(5));
  EXPECT_EQ(pair.Send(0, "late"), ResponseCode::kFlushSlaveTimeout);
  pair.group().Kill(1);
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Send(0, "alone"), ResponseCode::kSlaveNotAvailable);
}

SIM_TEST(MasterSlave, BothShowHowManyBytesASecondAreCopied) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  const auto rates = [&] {
    return std::vector{pair.group()
                           .Status(ctx, pair.client(), 0)
                           ->ha_connection_info.at(0)
                           .transferred_byte_in_second,
                       pair.group()
                           .Status(ctx, pair.client(), 1)
                           ->ha_client_runtime_info->transferred_byte_in_second};
  };
  for (int i = 0; i < 30; ++i) {
    pair.Send(0, std::string(1000, 'x'));
    pair.SleepFor(milliseconds(100));
  }
  EXPECT_THAT(rates(), testing::Each(testing::AllOf(testing::Gt(9000), testing::Lt(14'000))));
  pair.SleepFor(seconds(5));
  EXPECT_THAT(rates(), ElementsAre(0, 0));
}

SIM_TEST(MasterSlave, GoesOnAloneIfItMayLowerItsDemand) {
  ReplicaScenario pair(ctx, sim, SyncPair({{"enableAutoInSyncReplicas", "true"}}));
  pair.Begin();
  pair.group().Kill(1);
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Send(0, "alone"), ResponseCode::kSuccess);
}

// HA-2.
SIM_TEST(MasterSlave, ASlaveThatIsFarBehindIsNotInSyncAndTheLeastDemandHolds) {
  ReplicaScenario pair(ctx, sim,
                       SyncPair({{"enableAutoInSyncReplicas", "true"},
                                 {"minInSyncReplicas", "2"},
                                 {"haMaxGapNotInSync", "1000"},
                                 {"slaveTimeout", "500"}}));
  pair.Begin();
  sim.Pause(pair.group().process(1), seconds(5));
  EXPECT_EQ(pair.Send(0, "near"), ResponseCode::kFlushSlaveTimeout);
  pair.Send(0, std::string(2000, 'x'));
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Send(0, "far"), ResponseCode::kSlaveNotAvailable);
}

// HA-8.
SIM_TEST(MasterSlave, SlavesAreSentToBrokerIP2) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.group().Start(0, {{"brokerIP2", pair.group().machine(0).name()}});
  pair.group().Start(1);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_EQ(pair.group().Status(ctx, pair.client(), 1)->ha_client_runtime_info->master_addr,
            "n0:10912");
}

// HA-34. The client, too, is a round trip away; the second message comes while the first travels.
SIM_TEST(MasterSlave, AFarSlaveCostsEachMessageOneRoundTrip) {
  sim.network().SetOptions({.least_latency = milliseconds(20), .most_latency = milliseconds(20)});
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Send(pair.Begin(), "warm");
  runtime::TaskGroup senders(ctx);
  for (int i = 0; i < 4; ++i) {
    senders.Spawn("send", [&, i](Context& own) {
      own.SleepFor(milliseconds(5 * i)).value();
      const Tick sent = own.Now();
      EXPECT_EQ(pair.Send(own, 0, "m"), ResponseCode::kSuccess);
      EXPECT_LT(own.Now() - sent, milliseconds(90));
    });
  }
  senders.Wait();
}

// HA-34. The round trip is 3 ms, and a reply has one log file at most.
SIM_TEST(MasterSlave, ANearSlaveThatLagsGetsSeveralRepliesInARoundTrip) {
  constexpr int64_t kFileSize = 1 << 16;
  constexpr microseconds kLatency{1500};
  sim.network().SetOptions({.least_latency = kLatency, .most_latency = kLatency});
  ReplicaScenario pair(ctx, sim,
                       SyncPair({{"mappedFileSizeCommitLog", std::to_string(kFileSize)},
                                 {"maxMessageSize", std::to_string(kFileSize)},
                                 {"slaveTimeout", "20000"}}));
  pair.Send(pair.Begin(), "warm");
  constexpr int kFiles = 40;
  constexpr seconds kPause{1};
  const Tick goes_on = ctx.Now() + kPause;
  sim.Pause(pair.group().process(1), kPause);
  runtime::TaskGroup senders(ctx);
  for (int i = 0; i < kFiles; ++i) {
    senders.Spawn("send", [&](Context& own) {
      EXPECT_EQ(pair.Send(own, 0, std::string(kFileSize * 3 / 4, 'x')), ResponseCode::kSuccess);
    });
  }
  senders.Wait();
  EXPECT_LT(ctx.Now() - goes_on, kFiles * 2 * kLatency);
  EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
}

// HA-30, HA-31, M12.
SIM_TEST(MasterSlave, AJavaSlaveGetsAllOfTheLogAndCountsOnceAndForWhatItWasSent) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  pair.SendMany(0, "old", 100);
  pair.group().Kill(1);
  const std::string log = pair.group().LogOf(0);
  ha::Link slave = JavaSlaveAt(ctx, sim, pair, 0);
  std::string copy;
  while (copy.size() < log.size()) {
    std::array<std::byte, 12> head{};
    slave.Read(ctx, head).value();
    ASSERT_EQ(LoadBigEndian<int64_t>(head.data()), std::ssize(copy));
    std::vector<std::byte> body(LoadBigEndian<uint32_t>(head.data() + 8));
    slave.Read(ctx, body).value();
    copy += AsText(body);
  }
  EXPECT_EQ(copy, log);

  ha::Link twin = JavaSlaveAt(ctx, sim, pair, 0);
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.group().Status(ctx, pair.client(), 0)->in_sync_slave_nums, 1);
  slave.WriteOffset(ctx, int64_t{1} << 40).value();
  twin.WriteOffset(ctx, int64_t{1} << 40).value();
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Send(0, "new"), ResponseCode::kSlaveNotAvailable);
}

// HA-12, HA-11, M13.
SIM_TEST(MasterSlave, ASlaveThatDiffersIsCutBack) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2, .keys = QuietDisk()});
  pair.Begin();
  pair.SendMany(0, "lost", 3);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Kill(1);
  pair.group().Kill(0);
  pair.group().machine(0).disk().CutPowerLosingEverythingPending();
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(), 0);
  const auto others = pair.SendMany(0, "other", 5);

  pair.group().Start(1);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Read(1), others);
}

// HA-21.
SIM_TEST(MasterSlave, ASyncMasterThatMayHaveLostItsEndWaitsForItsSlave) {
  ReplicaScenario pair(ctx, sim, SyncPair(QuietDisk()));
  pair.Begin();
  const auto acked = pair.SendMany(0, "m", 3);
  pair.group().Kill(1);
  pair.group().PowerCut(0);
  pair.group().Start(0);
  EXPECT_EQ(pair.AwaitMaster(), -1);
  pair.group().Kill(0);
  pair.group().Start(0);
  EXPECT_EQ(pair.AwaitMaster(), -1);

  pair.group().Start(1);
  ASSERT_EQ(pair.AwaitMaster(), 0);
  EXPECT_EQ(pair.Read(0), acked);
}

// The master, which needs one slave of two, loses "both" and "one". Member 1 has them, and is down.
// Member 2 has the first, and runs.
void LoseAnEndThatOneSlaveHas(ReplicaScenario& trio) {
  trio.Begin();
  trio.group().Kill(0);
  trio.group().Start(0, {{"inSyncReplicas", "2"}});
  ASSERT_EQ(trio.AwaitMaster(2), 0);
  ASSERT_EQ(trio.Send(0, "all"), ResponseCode::kSuccess);
  trio.SleepFor(seconds(20));
  const sim::DiskImage image = trio.group().machine(0).disk().Image();
  ASSERT_EQ(trio.Send(0, "both"), ResponseCode::kSuccess);
  ASSERT_TRUE(trio.AwaitEqualLogs(0, 2));
  trio.group().Kill(2);
  ASSERT_EQ(trio.Send(0, "one"), ResponseCode::kSuccess);
  trio.group().Kill(1);
  trio.group().PowerCut(0);
  trio.group().machine(0).disk().Restore(image);
  trio.group().Start(2);
  trio.SleepFor(seconds(2));
}

// HA-21.
SIM_TEST(MasterSlave, ASyncMasterWaitsForEachSlaveThatAloneMayHaveItsEnd) {
  ReplicaScenario trio(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 3});
  LoseAnEndThatOneSlaveHas(trio);
  trio.group().Start(0, {{"inSyncReplicas", "2"}});
  EXPECT_EQ(trio.AwaitMaster(), -1);

  trio.group().Start(1);
  ASSERT_EQ(trio.AwaitMaster(2), 0);
  EXPECT_THAT(trio.Read(0), ElementsAre("all", "both", "one"));
}

SIM_TEST(MasterSlave, ASyncMasterThatAcceptsALossRecoversFromTheSlavesThatRun) {
  ReplicaScenario trio(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 3});
  LoseAnEndThatOneSlaveHas(trio);
  trio.group().Start(0, {{"inSyncReplicas", "2"}, {"acceptDataLoss", "true"}});
  ASSERT_EQ(trio.AwaitMaster(1), 0);
  EXPECT_THAT(trio.Read(0), ElementsAre("all", "both"));
}

SIM_TEST(MasterSlave, ASyncMasterWaitsForNoRetiredSlave) {
  ReplicaScenario trio(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 3});
  LoseAnEndThatOneSlaveHas(trio);
  trio.group().Start(0, {{"inSyncReplicas", "2"}, {"retiredReplicaIds", "2"}});
  EXPECT_EQ(trio.AwaitMaster(1), 0);
}

SIM_TEST(MasterSlave, ASyncMasterThatNeedsBothSlavesRecoversFromEither) {
  ReplicaScenario trio(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 3});
  const auto acked = trio.SendMany(trio.Begin(), "m", 3);
  trio.SleepFor(seconds(2));
  trio.group().Kill(1);
  trio.group().PowerCut(0);
  trio.group().Start(0);
  ASSERT_EQ(trio.AwaitMaster(1), 0);
  EXPECT_EQ(trio.Read(0), acked);
}

// HA-21.
SIM_TEST(MasterSlave, ASlaveWithAnEmptiedDiskDoesNotEndTheWaitForAnother) {
  ReplicaScenario trio(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 3});
  ASSERT_EQ(trio.Send(trio.Begin(), "early"), ResponseCode::kSuccess);
  trio.SleepFor(seconds(20));
  const sim::DiskImage image = trio.group().machine(0).disk().Image();
  ASSERT_EQ(trio.Send(0, "late"), ResponseCode::kSuccess);
  trio.group().Kill(1);
  trio.group().PowerCut(0);
  trio.group().machine(0).disk().Restore(image);
  trio.group().LoseDisk(2);
  trio.group().Start(2);
  trio.group().Start(0);
  EXPECT_EQ(trio.AwaitMaster(), -1);

  trio.group().Start(1);
  ASSERT_EQ(trio.AwaitMaster(2), 0);
  EXPECT_THAT(trio.Read(0), ElementsAre("early", "late"));
}

// HA-20, HA-33, M14.
SIM_TEST(MasterSlave, AMasterWithANewDiskTakesAllBackAlsoIfItIsKilledMeanwhile) {
  ReplicaScenario pair(
      ctx, sim, SyncPair({{"haFlowControlEnable", "true"}, {"maxHaTransferByteInSecond", "5000"}}));
  pair.Begin();
  const auto acked = pair.SendMany(0, "m", 100);
  pair.Commit(0, 70);
  pair.SleepFor(seconds(2));
  pair.group().LoseDisk(0);
  pair.group().Start(0);
  pair.SleepFor(seconds(2));
  EXPECT_LT(pair.group().LogOf(0).size(), pair.group().LogOf(1).size());
  pair.group().Kill(0);
  pair.group().Kill(1);
  pair.group().Start(0);
  EXPECT_EQ(pair.AwaitMaster(), -1);

  pair.group().Start(1);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_EQ(pair.Read(0), acked);
  EXPECT_EQ(pair.Committed(0), 70);
  EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
}

// HA-21.
SIM_TEST(MasterSlave, AnEmptyMasterWaitsForTheNamedSlaveThoughAnotherAnswers) {
  ReplicaScenario trio(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 3});
  trio.Begin();
  trio.SleepFor(seconds(2));
  trio.group().Kill(2);
  const auto acked = trio.SendMany(0, "m", 10);
  ASSERT_TRUE(trio.AwaitEqualLogs(0, 1));
  trio.SleepFor(seconds(2));
  trio.group().Kill(1);
  trio.group().LoseDisk(0);
  trio.group().Start(2);
  trio.group().Start(0, {{"recoverFromSlave", trio.group().ha_address(1)}});
  EXPECT_EQ(trio.AwaitMaster(), -1);

  trio.group().Start(1);
  ASSERT_EQ(trio.AwaitMaster(1), 0);
  EXPECT_EQ(trio.Read(0), acked);
}

// The master loses its disk, and has recovered a part of 100 messages when member 1 dies. Member 1
// has `more` messages behind those. Member 2 has the 100 alone, and starts then. Returns all.
std::vector<std::string> InterruptARecovery(ReplicaScenario& trio, int more) {
  trio.Begin();
  auto acked = trio.SendMany(0, "m", 100);
  trio.SleepFor(seconds(20));
  trio.group().Kill(2);
  std::ranges::copy(trio.SendMany(0, "late", more), std::back_inserter(acked));
  trio.SleepFor(seconds(5));
  trio.group().LoseDisk(0);
  trio.group().Start(0);
  trio.SleepFor(seconds(2));
  trio.group().Kill(1);
  EXPECT_LT(trio.group().LogOf(0).size(), trio.group().LogOf(2).size());
  trio.group().Start(2);
  return acked;
}

GroupOptions SlowAsyncTrio() {
  return {.mode = GroupMode::kAsyncMaster,
          .size = 3,
          .keys = {{"haFlowControlEnable", "true"}, {"maxHaTransferByteInSecond", "5000"}}};
}

// HA-21.
SIM_TEST(MasterSlave, AnInterruptedRecoveryDoesNotSettleForAShorterLog) {
  ReplicaScenario trio(ctx, sim, SlowAsyncTrio());
  const auto acked = InterruptARecovery(trio, 5);
  EXPECT_EQ(trio.AwaitMaster(), -1);

  trio.group().Start(1);
  ASSERT_EQ(trio.AwaitMaster(2), 0);
  EXPECT_EQ(trio.Read(0), acked);
}

SIM_TEST(MasterSlave, AnInterruptedRecoveryGoesOnAtASlaveWithTheSameLog) {
  ReplicaScenario trio(ctx, sim, SlowAsyncTrio());
  const auto acked = InterruptARecovery(trio, 0);
  ASSERT_EQ(trio.AwaitMaster(1), 0);
  EXPECT_EQ(trio.Read(0), acked);
}

SIM_TEST(MasterSlave, AnInterruptedRecoverySettlesForAShorterLogIfNoSlaveHasMore) {
  ReplicaScenario trio(ctx, sim, SlowAsyncTrio());
  InterruptARecovery(trio, 5);
  trio.group().LoseDisk(1);
  trio.group().Start(1);
  ASSERT_EQ(trio.AwaitMaster(1), 0);
  EXPECT_EQ(trio.Read(0).size(), 100U);
}

// HA-13.
SIM_TEST(MasterSlave, ASlaveKeepsItsLogFromAMasterThatHasBegunAnew) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  const auto acked = pair.SendMany(0, "m", 3);
  pair.group().Kill(1);
  pair.group().LoseDisk(0);
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(), 0);
  for (int i = 0; i < 10; ++i) pair.Send(0, "new");

  pair.group().Start(1);
  pair.SleepFor(seconds(20));
  EXPECT_EQ(pair.Read(1), acked);
  EXPECT_EQ(pair.Send(0, "new"), ResponseCode::kSlaveNotAvailable);
}

// HA-40, HA-43, HA-52, M15.
SIM_TEST(MasterSlave, GroupsGoOnAtTheSlaveAndTheirOffsetsComeBack) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  pair.SendMany(0, "m", 10);
  pair.Commit(0, 4);
  pair.SleepFor(seconds(2));
  EXPECT_EQ(pair.Committed(1), 4);
  pair.group().Kill(0);
  EXPECT_EQ(pair.Commit(1, 9), ResponseCode::kSuccess);
  EXPECT_EQ(pair.Send(1, "m"), ResponseCode::kServiceNotAvailable);

  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_EQ(pair.Committed(0), 9);
}

// HA-43: a consumer that has read an old offset at the slave commits there.
SIM_TEST(MasterSlave, ACommitAtTheSlaveTakesNoGroupBackAtItsPromotion) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  pair.SendMany(0, "m", 10);
  pair.Commit(0, 9);
  pair.SleepFor(seconds(2));
  EXPECT_EQ(pair.Commit(1, 1), ResponseCode::kSuccess);
  pair.group().Kill(0);
  ASSERT_TRUE(pair.group().Promote(ctx, pair.client(), 1).has_value());
  ASSERT_EQ(pair.AwaitMaster(), 1);
  EXPECT_EQ(pair.Committed(1), 9);
  EXPECT_EQ(pair.Commit(1, 2), ResponseCode::kSuccess);
  EXPECT_EQ(pair.Committed(1), 2);  // A master lets a consumer go back.
}

// HA-42.
SIM_TEST(MasterSlave, ASlaveTakesNoOffsetOfMessagesThatItLacks) {
  ReplicaScenario pair(
      ctx, sim,
      {.mode = GroupMode::kAsyncMaster,
       .size = 2,
       .keys = {{"haFlowControlEnable", "true"}, {"maxHaTransferByteInSecond", "500"}}});
  pair.Begin();
  pair.SleepFor(seconds(2));
  pair.SendMany(0, "m", 30);
  pair.Commit(0, 30);
  pair.SleepFor(seconds(4));
  EXPECT_EQ(pair.Committed(1), -1);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.SleepFor(seconds(3));
  EXPECT_EQ(pair.Committed(1), 30);
}

// HA-50, HA-51.
SIM_TEST(MasterSlave, AReaderOfOldMessagesIsSentToTheSlaveWhichMovesNoOffset) {
  ReplicaScenario pair(
      ctx, sim, SyncPair({{"slaveReadEnable", "true"}, {"accessMessageInMemoryMaxRatio", "0"}}));
  pair.Begin();
  pair.SendMany(0, "m", 100);
  EXPECT_EQ(pair.Pull(0, 0).ext_fields.Find("suggestWhichBrokerId"), "1");
  const wire::RemotingCommand ahead = pair.Pull(1, 500);
  EXPECT_EQ(ahead.response_code(), ResponseCode::kPullNotFound);
  EXPECT_EQ(ahead.ext_fields.Find("nextBeginOffset"), "500");
}

// HA-50. The slave has not seen what the reader has read at the master, and would send it back.
SIM_TEST(MasterSlave, AfterALossAReaderOfOldMessagesStaysAtTheMaster) {
  ReplicaScenario pair(
      ctx, sim, SyncPair({{"slaveReadEnable", "true"}, {"accessMessageInMemoryMaxRatio", "0"}}));
  pair.Begin();
  pair.SendMany(0, "m", 100);
  pair.group().Stop(0);
  pair.SleepFor(seconds(10));
  pair.group().Promote(ctx, pair.client(), 1).value();
  ASSERT_EQ(pair.AwaitMaster(), 1);
  pair.group().Start(0);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.SleepFor(seconds(2));

  EXPECT_EQ(pair.Pull(1, 0).ext_fields.Find("suggestWhichBrokerId"), "0");
  pair.SleepFor(minutes(11));
  EXPECT_EQ(pair.Pull(1, 0).ext_fields.Find("suggestWhichBrokerId"), "1");
}

// HA-23, HA-24, HA-25, HA-14, M16, M19.
SIM_TEST(MasterSlave, AMasterThatReturnsAfterAPromotionIsFencedAndCutBack) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  pair.Send(0, "both");
  pair.Isolate(0);
  EXPECT_NE(pair.Send(0, "unconfirmed"), ResponseCode::kSuccess);
  pair.Commit(0, 2);
  pair.group().Stop(0);
  pair.SleepFor(seconds(10));
  sim.Heal();
  pair.group().Promote(ctx, pair.client(), 1).value();
  ASSERT_EQ(pair.AwaitMaster(), 1);
  pair.Send(1, "new");

  pair.group().Start(0);  // with the keys of a master
  ASSERT_EQ(pair.AwaitMaster(1), 1);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.SleepFor(seconds(2));
  EXPECT_THAT(pair.Read(0), ElementsAre("both", "new"));
  EXPECT_EQ(pair.Committed(0), -1);
  EXPECT_EQ(pair.Send(0, "forwarded"), ResponseCode::kSuccess);
  EXPECT_THAT(pair.Read(1), ElementsAre("both", "new", "forwarded"));
}

// HA-14, HA-25, M19. The second master sends a byte now and then, so that its progress never comes.
SIM_TEST(MasterSlave, WhatRestedOnACutEndIsTakenBack) {
  ReplicaScenario pair(ctx, sim, SyncPair({{"messageDelayLevel", "5s"}}));
  pair.Begin();
  pair.Send(0, "both");
  pair.Send(0, "delay", OneProperty(wire::kPropertyDelayTimeLevel, "1"));
  pair.Send(0, "timer", OneProperty(wire::kPropertyTimerDelaySec, "5"));
  pair.group().Kill(1);
  pair.SleepFor(seconds(20));
  ASSERT_EQ(pair.Read(0).size(), 3U);
  pair.Commit(0, 3);
  pair.group().Stop(0);
  pair.SleepFor(seconds(10));

  pair.group().Designate(1);
  pair.group().Start(1, {{"haFlowControlEnable", "true"}, {"maxHaTransferByteInSecond", "10"}});
  ASSERT_EQ(pair.AwaitMaster(), 1);
  pair.SleepFor(seconds(5));
  pair.group().Start(0);
  pair.SleepFor(seconds(5));
  ASSERT_THAT(pair.Read(0), ElementsAre("both"));
  pair.group().Kill(1);

  pair.group().Promote(ctx, pair.client(), 0).value();
  ASSERT_EQ(pair.AwaitMaster(), 0);
  pair.SleepFor(seconds(10));
  EXPECT_THAT(pair.Read(0), testing::UnorderedElementsAre("both", "delay", "timer"));
  EXPECT_EQ(pair.Committed(0), -1);  // As the second master had it.
}

// No slave exists that it could wait for.
SIM_TEST(MasterSlave, APromotedSlaveStartsAgainWithoutItsFormerMaster) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  pair.group().Kill(0);
  pair.group().Designate(1);
  pair.group().Promote(ctx, pair.client(), 1).value();
  ASSERT_EQ(pair.AwaitMaster(), 1);
  pair.group().Kill(1);
  pair.group().Start(1);
  EXPECT_EQ(pair.AwaitMaster(), 1);
}

// HA-6.
SIM_TEST(MasterSlave, ADeletedTopicGoesAtTheSlaveToo) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  pair.SendMany(0, "old", 3);
  DeleteTopic(ctx, pair.client(), pair.group().broker_at(0), ReplicaScenario::kTopic).value();
  SetTopicVersion(ctx, pair.client(), pair.group().broker_at(0), ReplicaScenario::kTopic, 1)
      .value();
  pair.SleepFor(seconds(1));
  EXPECT_THAT(pair.Read(1), IsEmpty());
}

// Member 0 deletes the topic alone, and stops. Member 1 becomes the master, and deletes it later.
// It sends slowly, so its own deletion takes long to reach member 0.
void DeleteTopicAtBothMasters(Context& ctx, ReplicaScenario& pair) {
  pair.Begin();
  pair.Send(0, "both");
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Stop(1);
  pair.SleepFor(seconds(10));
  pair.Send(0, "truncated");
  DeleteTopic(ctx, pair.client(), pair.group().broker_at(0), ReplicaScenario::kTopic).value();
  pair.group().Stop(0);
  pair.SleepFor(seconds(10));

  pair.group().Designate(1);
  pair.group().Start(1, {{"haFlowControlEnable", "true"}, {"maxHaTransferByteInSecond", "500"}});
  ASSERT_EQ(pair.AwaitMaster(), 1);
  pair.Send(1, "new");
  for (int i = 0; i < 30; ++i) pair.Send(1, std::string(1000, 'x'), {}, "other");
  DeleteTopic(ctx, pair.client(), pair.group().broker_at(1), ReplicaScenario::kTopic).value();
  SetTopicVersion(ctx, pair.client(), pair.group().broker_at(1), ReplicaScenario::kTopic, 1)
      .value();
}

// HA-6, seed 228.
SIM_TEST(MasterSlave, ATruncatedDeletionIsUndoneAlthoughTheNewMasterDeletesTheTopicLater) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2, .keys = {}});
  ASSERT_NO_FATAL_FAILURE(DeleteTopicAtBothMasters(ctx, pair));
  pair.group().Start(0);
  pair.SleepFor(seconds(20));
  EXPECT_THAT(pair.Read(0), ElementsAre("both", "new"));
  pair.SleepFor(seconds(80));
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  EXPECT_THAT(pair.Read(0), IsEmpty());
}

// HA-6, seed 269151926034.
SIM_TEST(MasterSlave, ATruncatedDeletionIsUndoneAfterACrashThatFollowsTheTruncation) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2, .keys = {}});
  ASSERT_NO_FATAL_FAILURE(DeleteTopicAtBothMasters(ctx, pair));
  pair.group().Start(0);
  while (pair.group().LogOf(0).contains("truncated")) pair.SleepFor(microseconds(50));
  pair.group().Kill(0);

  pair.group().Start(0);
  pair.SleepFor(seconds(20));
  EXPECT_THAT(pair.Read(0), ElementsAre("both", "new"));
}

// HA-6. Seed 73100300: the sender waited until the slave had synced all its queues.
SIM_TEST(MasterSlave, ASendDoesNotWaitForTheCheckpointOfADeletionAtTheSlave) {
  ReplicaScenario pair(ctx, sim, SyncPair(QuietDisk()));
  pair.Begin();
  for (int i = 0; i < 100; ++i) pair.Send(0, "unsynced", {}, fmt::format("topic-{}", i));
  pair.group().machine(1).disk().SetThrottle(/*operations_per_second=*/100, /*bytes_per_second=*/0);
  static_cast<void>(DeleteTopic(ctx, pair.client(), pair.group().broker_at(0), "topic-0"));
  EXPECT_EQ(pair.Send(0, "next"), wire::ResponseCode::kSuccess);
  const std::string last_queue = "store/consumequeue/topic-99/0/00000000000000000000";
  const auto has_written = [&] { return pair.group().machine(1).disk().HasFile(last_queue); };
  EXPECT_FALSE(has_written());
  EXPECT_TRUE(WaitUntil(ctx, seconds(60), has_written));
}

// HA-7.
SIM_TEST(MasterSlave, ALogDoesNotExpireUnderASlaveThatCopiesIt) {
  ReplicaScenario pair(ctx, sim,
                       {.mode = GroupMode::kAsyncMaster,
                        .size = 2,
                        .keys = {{"haFlowControlEnable", "true"},
                                 {"maxHaTransferByteInSecond", "2000"},
                                 {"fileReservedTime", "0"},
                                 {"cleanResourceInterval", "100"}}});
  pair.Begin();
  pair.SleepFor(seconds(70));
  const auto sent = pair.SendMany(0, "m", 300);
  ExpireMessages(ctx, pair.client(), pair.group().broker_at(0)).value();
  pair.SleepFor(seconds(40));
  EXPECT_EQ(pair.Read(1), sent);
}

// HA-7.
SIM_TEST(MasterSlave, ASlaveThatLagsKeepsATimerUntilItHasTheDeliveredCopy) {
  ReplicaScenario pair(ctx, sim,
                       {.mode = GroupMode::kAsyncMaster,
                        .size = 2,
                        .keys = {{"mappedFileSizeCommitLog", "65536"},
                                 {"haFlowControlEnable", "true"},
                                 {"maxHaTransferByteInSecond", "2000"},
                                 {"fileReservedTime", "0"},
                                 {"deleteWhen", "00"},
                                 {"cleanResourceInterval", "100"}}});
  pair.Begin();
  pair.Send(0, "timer", OneProperty(wire::kPropertyTimerDelaySec, "200"));
  pair.Send(0, std::string(55'000, 'a'));
  pair.Send(0, std::string(12'000, 'b'));  // begins the second file
  pair.SleepFor(seconds(70));
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Stop(1);
  ASSERT_EQ(pair.Send(0, std::string(45'000, 'c')), ResponseCode::kSuccess);
  pair.SleepFor(seconds(160));
  ASSERT_FALSE(pair.group().machine(0).disk().HasFile(ReplicaScenario::kFirstLogFile));

  pair.group().Start(1);
  pair.SleepFor(seconds(15));
  pair.group().Kill(0);
  EXPECT_TRUE(pair.group().machine(1).disk().HasFile(ReplicaScenario::kFirstLogFile));
  pair.group().Start(0);
  pair.SleepFor(seconds(120));
  EXPECT_FALSE(pair.group().machine(1).disk().HasFile(ReplicaScenario::kFirstLogFile));
}

// Member 1 is down, and the end of its log expires at the master.
void ExpireTheEndOfTheSlave(Context& ctx, ReplicaScenario& pair) {
  pair.Begin();
  pair.SendMany(0, "old", 3);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Kill(1);
  pair.SendMany(0, "missed", 600);
  pair.SleepFor(seconds(70));
  ExpireMessages(ctx, pair.client(), pair.group().broker_at(0)).value();
  pair.SleepFor(seconds(20));
  ASSERT_FALSE(pair.group().machine(0).disk().HasFile(ReplicaScenario::kFirstLogFile));
}

// HA-16.
SIM_TEST(MasterSlave, ASlaveWhoseEndHasExpiredAtTheMasterCopiesTheLogAnew) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  ExpireTheEndOfTheSlave(ctx, pair);
  pair.group().Start(1);
  EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
}

// HA-16. Seed 12: it began a log of its own, which the former master could never follow.
SIM_TEST(MasterSlave, ASlaveThatHasDroppedItsLogAndIsPromotedWaitsForTheFormerMaster) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  ExpireTheEndOfTheSlave(ctx, pair);
  sim::Disk& disk = pair.group().machine(1).disk();
  disk.SetThrottle(/*operations_per_second=*/10, /*bytes_per_second=*/0);
  pair.group().Start(1);
  ASSERT_TRUE(
      WaitUntil(ctx, seconds(60), [&] { return !pair.group().LogOf(1).contains("old-0"); }));
  pair.group().Kill(0);
  disk.SetThrottle(0, 0);
  pair.SleepFor(seconds(5));
  pair.group().Kill(1);
  pair.group().Designate(1);
  pair.group().Start(1);
  EXPECT_EQ(pair.AwaitMaster(), -1);

  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 1);
  EXPECT_THAT(pair.group().LogOf(1), testing::HasSubstr("missed-599"));
}

// HA-16, HA-21.
SIM_TEST(MasterSlave, AMasterThatHasDroppedItsLogToRecoverAnotherDoesNotServeWithoutIt) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  ExpireTheEndOfTheSlave(ctx, pair);
  pair.group().Kill(0);
  pair.group().Designate(1);
  pair.group().Start(0);
  pair.SleepFor(seconds(2));
  sim::Disk& disk = pair.group().machine(1).disk();
  disk.SetThrottle(/*operations_per_second=*/10, /*bytes_per_second=*/0);
  pair.group().Start(1);
  ASSERT_TRUE(
      WaitUntil(ctx, seconds(60), [&] { return !pair.group().LogOf(1).contains("old-0"); }));
  pair.group().Kill(0);
  pair.group().Kill(1);
  disk.SetThrottle(0, 0);
  pair.group().Start(1);
  EXPECT_EQ(pair.AwaitMaster(), -1);

  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 1);
  EXPECT_THAT(pair.group().LogOf(1), testing::HasSubstr("missed-599"));
}

// HA-17.
SIM_TEST(MasterSlave, AQueueThatHadExpiredBeforeTheCopyGoesOnAtItsOffset) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Begin();
  pair.SendMany(0, "expires", 3);
  pair.group().LoseDisk(1);
  SetTopicVersion(ctx, pair.client(), pair.group().broker_at(0), "other", 1).value();
  for (int i = 0; i < 600; ++i) pair.Send(0, "filler", {}, "other");
  pair.SleepFor(seconds(70));
  ExpireMessages(ctx, pair.client(), pair.group().broker_at(0)).value();
  pair.SleepFor(seconds(20));
  ASSERT_FALSE(pair.group().machine(0).disk().HasFile(ReplicaScenario::kFirstLogFile));
  pair.group().Start(1);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Kill(0);
  pair.group().Stop(1);
  pair.SleepFor(seconds(5));

  pair.group().Designate(1);
  pair.group().Start(1);
  ASSERT_EQ(pair.AwaitMaster(), 1);
  EXPECT_EQ(
      SendToQueue(ctx, pair.client(), pair.group().broker_at(1), ReplicaScenario::kTopic, 0, "next")
          .value()
          .queue_offset,
      3);
}

// HA-43.
SIM_TEST(MasterSlave, AMasterTakesNoOffsetsFromASlaveWhoseLogDiffers) {
  ReplicaScenario trio(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 3});
  trio.Begin();
  trio.Send(0, "all");
  ASSERT_TRUE(trio.AwaitEqualLogs(0, 1));
  trio.group().Kill(1);
  trio.SendMany(0, "lost", 5);
  ASSERT_TRUE(trio.AwaitEqualLogs(0, 2));
  trio.group().Kill(0);
  ASSERT_EQ(trio.Commit(2, 6), ResponseCode::kSuccess);
  trio.group().Stop(2);
  trio.SleepFor(seconds(5));
  trio.group().Designate(1);
  trio.group().Start(1);
  ASSERT_EQ(trio.AwaitMaster(), 1);
  trio.SendMany(1, "unread", 3);
  trio.group().Kill(1);

  trio.group().Start(2);
  trio.SleepFor(seconds(1));
  trio.group().Start(1);
  ASSERT_EQ(trio.AwaitMaster(1), 1);
  EXPECT_EQ(trio.Committed(1), -1);
}

// Member 0 has had six messages, and is dead. Member 1 has the first of them, and is the master
// from its next start on.
void LoseFiveMessages(ReplicaScenario& pair) {
  pair.Begin();
  pair.Send(0, "both");
  pair.group().Kill(1);
  for (int i = 0; i < 5; ++i) pair.Send(0, "lost");
  pair.group().Kill(0);
  pair.group().Designate(1);
}

// Where member 1 tells a consumer to go on that pulls at `offset`.
std::string NextOffsetOfReader(ReplicaScenario& pair, int64_t offset) {
  wire::PullMessageRequestHeader header;
  header.consumer_group = "billing";
  header.topic = ReplicaScenario::kTopic;
  header.queue_offset = offset;
  header.max_msg_nums = 32;
  header.sys_flag = wire::kPullHasSubscriptionFlag;
  header.subscription = "*";
  const auto answer = pair.Ask(1, wire::MakeRequest(wire::RequestCode::kPullMessage, header));
  return std::string(answer.ext_fields.Find("nextBeginOffset").value_or(answer.remark));
}

// HA-25.
SIM_TEST(MasterSlave, AReaderGoesBackToTheEndAtThePromotionAlsoAfterAPowerCut) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  LoseFiveMessages(pair);
  pair.group().Start(1);
  ASSERT_EQ(pair.AwaitMaster(), 1);
  for (int i = 0; i < 3; ++i) pair.Send(1, "new");
  pair.SleepFor(seconds(20));
  pair.group().PowerCut(1);

  pair.group().Start(0);
  pair.group().Start(1);
  ASSERT_EQ(pair.AwaitMaster(1), 1);
  EXPECT_EQ(NextOffsetOfReader(pair, 6), "1");
}

// HA-25.
SIM_TEST(MasterSlave, AReaderGoesBackAtAMasterThatWasKilledDuringItsPromotion) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  LoseFiveMessages(pair);
  pair.group().Start(1);
  while (pair.group().NoteOf(1).epochs.back().term == 0) pair.SleepFor(microseconds(50));
  pair.group().Kill(1);

  pair.group().Start(1);
  ASSERT_EQ(pair.AwaitMaster(), 1);
  for (int i = 0; i < 10; ++i) pair.Send(1, "new");
  EXPECT_EQ(NextOffsetOfReader(pair, 6), "1");
}

// HA-32.
SIM_TEST(MasterSlave, AMasterThatDoesNotReturnTheGreetingIsAskedNothing) {
  sim::Machine& apache = sim.AddMachine("apache");
  std::string heard;
  sim.Start(apache, "master", [&](Context& own, runtime::Runtime& runtime) {
    const auto listener = runtime.network().Listen(own, {IpAddress::Any(), 10912}).value();
    ha::Link slave(listener->Accept(own).value(), seconds(20));
    std::array<std::byte, 1> byte{};
    while (slave.Read(own, byte).has_value()) heard += AsText(byte);
  });
  ReplicaScenario pair(ctx, sim,
                       SyncPair({{"haMasterAddress", apache.ip().ToString() + ":10912"}}));
  pair.group().Start(1);
  pair.SleepFor(seconds(10));
  EXPECT_EQ(heard, std::string(8, '\xff'));
}

// HA-8.
SIM_TEST(MasterSlave, BytesThatAreNoQuestionEndTheirConnectionAlone) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  for (const std::string_view bytes : {"\xff\xff\xff\xff\xff\xff\xff\xff", "GET / HTTP/1.1\r\n"}) {
    ha::Link stranger = JavaSlaveAt(ctx, sim, pair, ha::kLinkGreeting);
    stranger.Write(ctx, AsBytes(bytes)).value();
    EXPECT_NE(stranger.ReadOffset(ctx).error().code(), ErrorCode::kDeadlineExceeded);
  }
  ha::Link other = JavaSlaveAt(ctx, sim, pair, ha::kLinkGreeting);
  EXPECT_THAT(other.Call(ctx, {.group = "broker-b"}).error().message(),
              testing::HasSubstr("this is broker-a, not broker-b"));
  EXPECT_THAT(other.Call(ctx, {.group = "broker-a", .term = INT64_MAX}).error().message(),
              testing::HasSubstr("there is no such term"));
  EXPECT_EQ(pair.Send(0, "m"), ResponseCode::kSuccess);
}

// HA-53.
SIM_TEST(MasterSlave, AFencedMasterServesNoConsumerBeforeItsLogIsCutBack) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Send(pair.Begin(), "both");
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Kill(1);
  pair.Send(0, "lost");
  pair.group().Kill(0);
  pair.group().Start(1);
  pair.SleepFor(seconds(2));
  pair.group().Promote(ctx, pair.client(), 1).value();
  ASSERT_EQ(pair.AwaitMaster(), 1);
  pair.Send(1, "new");

  // Nobody listens there: it learns of the promotion, and can't follow.
  pair.group().Start(0, {{"haMasterAddress", pair.group().machine(1).ip().ToString() + ":1"}});
  pair.SleepFor(seconds(10));
  wire::PullMessageRequestHeader header;
  header.consumer_group = "billing";
  header.topic = ReplicaScenario::kTopic;
  header.max_msg_nums = 32;
  header.sys_flag = wire::kPullHasSubscriptionFlag;
  header.subscription = "*";
  const auto pull = wire::MakeRequest(wire::RequestCode::kPullMessage, header);
  EXPECT_EQ(pair.Ask(0, pull).response_code(), ResponseCode::kServiceNotAvailable);
  EXPECT_THAT(pair.Read(0), ElementsAre("both", "lost"));

  pair.group().Kill(0);
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 1);
  pair.SleepFor(seconds(2));
  EXPECT_EQ(pair.Ask(0, pull).response_code(), ResponseCode::kSuccess);
  EXPECT_THAT(pair.Read(0), ElementsAre("both", "new"));
}

// HA-24.
SIM_TEST(MasterSlave, OfTwoSlavesPromotedIntoOneTermTheOneThatIsMadeASlaveFollows) {
  ReplicaScenario three(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 3});
  three.Send(three.Begin(), "all");
  ASSERT_TRUE(three.AwaitEqualLogs(0, 1) && three.AwaitEqualLogs(0, 2));
  three.group().Kill(0);
  three.Isolate(1);
  for (const int member : {2, 1}) {
    three.group().Promote(ctx, three.client(), member).value();
    three.SleepFor(seconds(15));
    ASSERT_EQ(three.Send(member, fmt::format("at {}", member)), ResponseCode::kSuccess);
  }
  sim.Heal();
  three.SleepFor(seconds(10));
  ASSERT_EQ(three.group().NoteOf(1).term, three.group().NoteOf(2).term);
  EXPECT_THAT(three.Read(2), ElementsAre("all", "at 2"));

  UpdateBrokerConfig(ctx, three.client(), three.group().broker_at(2), "brokerRole=SLAVE").value();
  three.SleepFor(seconds(40));  // The NameServers may have listed the other master.
  EXPECT_THAT(three.Read(2), ElementsAre("all", "at 1"));
}

// HA-14. A slave takes a snapshot of the tables before it copies the log.
SIM_TEST(MasterSlave, APromotedSlaveWhoseTablesAreAheadOfItsLogKeepsTransactionsOpen) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  std::string properties;
  wire::AppendProperty(properties, "TRAN_MSG", "true");
  pair.Send(pair.Begin(), "paid", properties);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Kill(1);
  const auto commit = CommitOfHalf(pair, 0);
  ASSERT_EQ(pair.Ask(0, commit).response_code(), ResponseCode::kSuccess);
  pair.SleepFor(seconds(30));
  pair.group().Kill(0);

  constexpr std::string_view kOffsets = "store/config/consumerOffset.json";
  pair.group().machine(1).disk().WriteFile(
      kOffsets, pair.group().machine(0).disk().ReadFile(kOffsets).value());
  pair.group().Start(1);
  pair.SleepFor(seconds(2));
  pair.group().Promote(ctx, pair.client(), 1).value();
  ASSERT_EQ(pair.AwaitMaster(), 1);
  pair.Ask(1, commit);
  EXPECT_THAT(pair.Read(1), ElementsAre("paid"));
}

// HA-24. The promoted slave waits for a silent member, and does not serve yet.
SIM_TEST(MasterSlave, AnEmptyMasterThatStartsDuringAPromotionIsFenced) {
  ReplicaScenario three(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 3});
  three.Send(three.Begin(), "all");
  ASSERT_TRUE(three.AwaitEqualLogs(0, 1) && three.AwaitEqualLogs(0, 2));
  three.group().Kill(0);
  three.group().LoseDisk(0);
  sim.Partition({&three.group().machine(1)}, {&three.group().machine(2)});
  three.group().Promote(ctx, three.client(), 1).value();
  three.SleepFor(milliseconds(500));
  three.group().Start(0, {{"brokerRole", "ASYNC_MASTER"},
                          {"brokerId", "0"},
                          {"recoverFromSlave", three.group().ha_address(1)}});
  three.SleepFor(seconds(10));
  sim.Heal();
  EXPECT_EQ(three.AwaitMaster(2), 1);
}

// HA-24. Two brokers with one id would push each other out of the routes.
SIM_TEST(MasterSlave, AFencedMasterGivesUpTheIdOfASlaveThatReturns) {
  ReplicaScenario three(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 3});
  three.Send(three.Begin(), "all");
  ASSERT_TRUE(three.AwaitEqualLogs(0, 1) && three.AwaitEqualLogs(0, 2));
  three.group().Kill(1);
  three.group().Promote(ctx, three.client(), 2).value();
  three.SleepFor(seconds(10));
  three.group().Start(1, {{"brokerId", "1"}});
  three.SleepFor(seconds(90));
  const auto route = three.client().routes().Refresh(ctx, ReplicaScenario::kTopic).value();
  EXPECT_THAT(route->brokers().at("broker-a"), testing::SizeIs(3));
}

// HA-5. A master that has lost its disk gets back no more than that.
SIM_TEST(MasterSlave, WithSyncFlushASlaveShowsOnlyWhatItHasSynced) {
  ReplicaScenario pair(
      ctx, sim,
      {.mode = GroupMode::kAsyncMaster, .size = 2, .keys = {{"flushDiskType", "SYNC_FLUSH"}}});
  pair.Send(pair.Begin(), "first");
  pair.SleepFor(seconds(10));
  sim::Disk& disk = pair.group().machine(1).disk();
  disk.SetThrottle(/*operations_per_second=*/1, /*bytes_per_second=*/0);
  pair.Send(0, "second");
  const auto status = [&](int member) {
    return pair.group().Status(ctx, pair.client(), member).value();
  };
  const int64_t end = status(0).master_commit_log_max_offset;

  for (int polls = 0;
       status(1).ha_client_runtime_info.value_or(wire::HaClientRuntimeInfo()).max_offset < end;
       ++polls) {
    ASSERT_LT(polls, 300);
    pair.SleepFor(milliseconds(100));
  }

  EXPECT_TRUE(disk.ReadDurableFile(ReplicaScenario::kFirstLogFile).value().contains("second"));
  disk.SetThrottle(0, 0);
}

// HA-10. The backup has epochs that the slave never got.
SIM_TEST(MasterSlave, ABackupFromBeforeARecoveryDoesNotReplaceTheNewerLog) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Send(pair.Begin(), "old");
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Kill(1);
  for (int starts = 0; starts < 3; ++starts) {
    pair.group().Kill(0);
    pair.group().Start(0);
    pair.SleepFor(seconds(10));
  }
  sim::Disk& disk = pair.group().machine(0).disk();
  disk.SyncEverything();
  const sim::DiskImage backup = disk.Image();
  pair.group().LoseDisk(0);
  pair.group().Start(1);
  pair.SleepFor(seconds(2));
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  ASSERT_EQ(pair.Send(0, "new"), ResponseCode::kSuccess);

  pair.group().PowerCut(0);
  disk.Restore(backup);
  pair.group().Start(0);

  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_THAT(pair.Read(0), ElementsAre("old", "new"));
}

}  // namespace
}  // namespace rmq::simtest
