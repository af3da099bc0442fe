// A replica group finds its way back from full disks, and never fills small ones.
#include "ha/replica_state.h"
#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;
using wire::ResponseCode;

constexpr uint64_t kLogFileBytes = 1 << 20;
constexpr uint64_t kAmpleBytes = uint64_t{1} << 40;

sim::Disk& DiskOf(ReplicaScenario& group, int member) {
  return group.group().machine(member).disk();
}

wire::HaRuntimeInfo StatusOf(Context& ctx, ReplicaScenario& group, int member) {
  return group.group().Status(ctx, group.client(), member).value();
}

std::string Padded(std::string body, size_t size) {
  body.resize(size, '.');
  return body;
}

// SPACE-1, SPACE-6. The seed chooses three to eight files. A consumer keeps up.
void ExpectToTakeTwiceItsSize(Context& ctx, sim::Simulation& sim, GroupMode mode, int size) {
  const uint64_t capacity = (3 + (sim.seed() % 6)) * kLogFileBytes;
  ReplicaScenario group(ctx, sim,
                        {.mode = mode,
                         .size = size,
                         .keys = {{"mappedFileSizeCommitLog", fmt::to_string(kLogFileBytes)}},
                         .disk = {.capacity_bytes = capacity}});
  const int master = group.Begin();
  group.SleepFor(seconds(2));
  const int64_t term = group.group().NoteOf(master).term;
  const std::string body = Padded("m", 50'000);
  for (uint64_t sent = 0; sent < 2 * capacity; sent += body.size()) {
    ASSERT_EQ(group.Send(master, body), ResponseCode::kSuccess) << sent;
    if (sent == 0) group.Pull(master, 0, ReplicaScenario::kTopic, "billing");
    ASSERT_EQ(group.Commit(master, static_cast<int64_t>(sent / body.size()) + 1),
              ResponseCode::kSuccess);
    group.SleepFor(milliseconds(20));
  }
  EXPECT_EQ(group.group().NoteOf(master).term, term);
  EXPECT_EQ(StatusOf(ctx, group, master).in_sync_slave_nums, size - 1);
}

SIM_TEST_SEEDS(SmallDisk, AMasterAndItsSlaveTakeTwiceTheirSize, 6) {
  ExpectToTakeTwiceItsSize(ctx, sim, GroupMode::kSyncMaster, 2);
}

SIM_TEST_SEEDS(SmallDisk, APairWithControllersTakesTwiceItsSize, 6) {
  ExpectToTakeTwiceItsSize(ctx, sim, GroupMode::kController, 2);
}

SIM_TEST_SEEDS(SmallDisk, ThreeReplicasTakeTwiceTheirSize, 6) {
  ExpectToTakeTwiceItsSize(ctx, sim, GroupMode::kDLedger, 3);
}

// SPACE-4, SPACE-5, SPACE-10.
void ExpectToDeliverOnFullDisks(Context& ctx, sim::Simulation& sim, GroupMode mode, int size) {
  ReplicaScenario group(ctx, sim, {.mode = mode, .size = size});
  const int master = group.Begin();
  ASSERT_EQ(group.Send(master, "timer", OneProperty("TIMER_DELAY_SEC", "90")),
            ResponseCode::kSuccess);
  group.SendMany(master, "m", 300);
  group.SleepFor(seconds(5));
  const int64_t term = group.group().NoteOf(master).term;
  for (int member = 0; member < size; ++member) DiskOf(group, member).SetUsedPercent(100);
  group.SleepFor(seconds(25));
  EXPECT_EQ(group.Send(master, "refused"), ResponseCode::kServiceNotAvailable);
  EXPECT_THAT(StatusOf(ctx, group, master).waiting.value_or(""),
              AllOf(HasSubstr("its disk is full"), HasSubstr("a timed message"),
                    HasSubstr("topic orders")));

  group.SleepFor(seconds(70));
  EXPECT_THAT(group.Read(master), Contains("timer"));
  for (int member = 0; member < size; ++member) {
    EXPECT_TRUE(group.AwaitEqualLogs(master, member));
    DiskOf(group, member).SetCapacity(kAmpleBytes);
  }
  group.SleepFor(seconds(2));  // The master hears that its replicas have room.
  EXPECT_EQ(group.Send(master, "after"), ResponseCode::kSuccess);
  EXPECT_EQ(group.group().NoteOf(master).term, term);
}

SIM_TEST(SmallDisk, AFullMasterAndSlaveDeliverATimer) {
  ExpectToDeliverOnFullDisks(ctx, sim, GroupMode::kSyncMaster, 2);
}

SIM_TEST(SmallDisk, AFullPairWithControllersDeliversATimer) {
  ExpectToDeliverOnFullDisks(ctx, sim, GroupMode::kController, 2);
}

SIM_TEST(SmallDisk, ThreeFullReplicasDeliverATimer) {
  ExpectToDeliverOnFullDisks(ctx, sim, GroupMode::kDLedger, 3);
}

// SPACE-8.
SIM_TEST_SEEDS(SmallDisk, ALeaderRefusesAndStaysWhileItsFollowersAreFull, 3) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  three.SendMany(leader, "m", 300);
  const int64_t term = three.group().NoteOf(leader).term;
  for (const int step : {1, 2}) DiskOf(three, (leader + step) % 3).SetUsedPercent(100);
  three.SleepFor(seconds(25));
  EXPECT_EQ(three.Send(leader, "refused"), ResponseCode::kServiceNotAvailable);
  EXPECT_THAT(StatusOf(ctx, three, leader).waiting.value_or(""), HasSubstr("replicas are full"));

  // These need a further file, which only the leader can make.
  for (int offset = 0; offset < 300; ++offset) {
    three.Pull(leader, 0);
    three.Commit(leader, offset);
    three.SleepFor(milliseconds(200));
  }
  for (const int step : {1, 2}) DiskOf(three, (leader + step) % 3).SetCapacity(kAmpleBytes);
  three.SleepFor(seconds(15));
  EXPECT_EQ(three.Send(leader, "after"), ResponseCode::kSuccess);
  EXPECT_EQ(three.group().NoteOf(leader).term, term);
}

// DLEDGER-19, SPACE-8.
SIM_TEST_SEEDS(SmallDisk, AFullFollowerForwardsAndItsLeaderNamesItsDisk, 3) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int full = (leader + 1) % 3;
  three.SendMany(leader, "m", 100);
  DiskOf(three, full).SetUsedPercent(100);
  three.SleepFor(seconds(15));
  int named = 0;
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(three.Send(full, "forwarded"), ResponseCode::kSuccess) << i;
    three.SleepFor(milliseconds(170));
    const auto missing = StatusOf(ctx, three, leader).missing_replicas;
    if (!missing.has_value()) continue;
    EXPECT_EQ(missing->front().disk_full, true);
    ++named;
  }
  EXPECT_GT(named, 50);
}

// SPACE-2, SPACE-7.
SIM_TEST(SmallDisk, AFullSlaveDeletesAndCatchesUpOnceItsMasterDeletesEarly) {
  ReplicaScenario pair(
      ctx, sim,
      {.mode = GroupMode::kController, .size = 2, .keys = {{"cleanFileForciblyEnable", "true"}}});
  const int master = pair.Begin();
  for (int i = 0; i < 600; ++i) pair.Send(master, Padded("m", 2000));
  pair.SleepFor(seconds(70));
  DiskOf(pair, 1 - master).SetUsedPercent(93);
  pair.SleepFor(seconds(15));
  pair.Send(master, "leaves the slave behind");
  pair.SleepFor(seconds(30));
  ASSERT_TRUE(DiskOf(pair, 1 - master).HasFile(ReplicaScenario::kFirstLogFile));
  ASSERT_EQ(StatusOf(ctx, pair, master).in_sync_slave_nums, 0);

  DiskOf(pair, master).SetUsedPercent(89);
  pair.SleepFor(seconds(60));
  EXPECT_FALSE(DiskOf(pair, 1 - master).HasFile(ReplicaScenario::kFirstLogFile));
  EXPECT_EQ(pair.Send(master, "two copies"), ResponseCode::kSuccess);
  EXPECT_EQ(StatusOf(ctx, pair, master).in_sync_slave_nums, 1);
}

// RETAIN-7, SPACE-2.
SIM_TEST(SmallDisk, ASlaveDoesNotReportTheUnreadMessagesThatItsMasterHasDeleted) {
  ReplicaScenario pair(
      ctx, sim,
      {.mode = GroupMode::kSyncMaster, .size = 2, .keys = {{"cleanFileForciblyEnable", "true"}}});
  const int master = pair.Begin();
  const auto status_row = [&](int member, const std::string& key) {
    const auto info = pair.Ask(member, wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo));
    return wire::FromJson<wire::KVTable>(info.body).value().table.at(key);
  };
  for (int i = 0; i < 600; ++i) pair.Send(master, Padded("m", 2000));
  pair.Pull(master, 0);
  ASSERT_EQ(pair.Commit(master, 1), ResponseCode::kSuccess);
  pair.SleepFor(seconds(70));
  DiskOf(pair, master).SetUsedPercent(89);
  pair.SleepFor(seconds(30));
  DiskOf(pair, master).SetCapacity(kAmpleBytes);
  pair.Send(master, "tells the slave where the log begins");
  DiskOf(pair, 1 - master).SetUsedPercent(87);
  pair.SleepFor(seconds(30));
  ASSERT_NE(status_row(1 - master, "forciblyDeletedCommitLogFiles"), "0");
  EXPECT_NE(status_row(master, "droppedMessages"), "0");
  EXPECT_EQ(status_row(1 - master, "droppedMessages"), "0");
}

}  // namespace
}  // namespace rmq::simtest
