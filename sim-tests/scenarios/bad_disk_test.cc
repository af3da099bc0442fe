// One bad disk in a group does not overrule the good ones.
#include "ha/replica_state.h"
#include "harness/cluster/primary_on_disk.h"
#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using wire::ResponseCode;

// On a much larger disk, other programs' files do not count at these percentages.
constexpr uint64_t kRoomyDisk = uint64_t{1} << 36;

// Other users of the disk leave so many percent to the broker.
void LeaveFree(ReplicaScenario& three, int member, uint64_t percent) {
  sim::Disk& disk = three.group().machine(member).disk();
  disk.SetCapacity(kRoomyDisk);
  disk.SetQuota(kRoomyDisk / 100 * percent);
}

bool HasFirstLogFile(ReplicaScenario& three, int member) {
  return three.group().machine(member).disk().HasFile(ReplicaScenario::kFirstLogFile);
}

// DLEDGER-18, DLEDGER-19. The preferred leader also restarts while its disk is full.
SIM_TEST_SEEDS(BadDisk, ALeaderHandsOverAndDeletesNothingEarly, 3) {
  ReplicaScenario three(
      ctx, sim, {.keys = {{"preferredLeaderId", "n0"}, {"cleanFileForciblyEnable", "true"}}});
  three.Begin();
  three.SleepFor(seconds(15));
  std::vector<std::string> acked = three.SendMany(0, "unread", 300);
  for (const uint64_t free_percent : {13, 5, 0}) {
    SCOPED_TRACE(free_percent);
    ASSERT_EQ(three.AwaitMaster(2), 0);
    LeaveFree(three, 0, free_percent);
    three.SleepFor(seconds(15));
    const int leader = three.AwaitMaster(1);
    ASSERT_GT(leader, 0);
    const int64_t term = three.group().NoteOf(leader).term;
    std::ranges::move(three.SendMany(leader, "later", 5), std::back_inserter(acked));
    if (free_percent > 0) {
      three.group().Kill(0);
      three.group().Start(0);
    }
    three.SleepFor(seconds(150));
    EXPECT_EQ(three.group().NoteOf(leader).term, term);
    EXPECT_THAT(three.group().Status(ctx, three.client(), 0).value().waiting.value_or(""),
                HasSubstr("its disk"));

    LeaveFree(three, 0, 100);
    three.SleepFor(seconds(30));
    ASSERT_EQ(three.AwaitMaster(2), 0);
    EXPECT_EQ(three.Read(0), acked);
  }
}

// DLEDGER-19, RETAIN-5.
SIM_TEST(BadDisk, DisksThatFillAlikeKeepTheirLeaderAndDeleteEarly) {
  ReplicaScenario three(ctx, sim, {.keys = {{"cleanFileForciblyEnable", "true"}}});
  const int leader = three.Begin();
  three.SendMany(leader, "m", 300);
  const int64_t term = three.group().NoteOf(leader).term;
  for (const uint64_t free_at_leader : {17, 14}) {
    for (int member = 0; member < 3; ++member)
      LeaveFree(three, member, member == leader ? free_at_leader : 17);
    three.SleepFor(seconds(15));
  }
  EXPECT_EQ(three.group().NoteOf(leader).term, term);
  EXPECT_FALSE(HasFirstLogFile(three, leader));
}

// DLEDGER-18. No follower could store a message that the leader took.
SIM_TEST(BadDisk, ALeaderRefusesAtOnceWhenAllDisksFillTogether) {
  ReplicaScenario three(ctx, sim, {.keys = {{"cleanResourceInterval", "100"}}});
  const int leader = three.Begin();
  three.SendMany(leader, "m", 3);
  const int64_t term = three.group().NoteOf(leader).term;
  for (int member = 0; member < 3; ++member) LeaveFree(three, member, 5);
  three.SleepFor(seconds(2));
  EXPECT_EQ(three.Send(leader, "refused"), ResponseCode::kServiceNotAvailable);
  three.SleepFor(seconds(15));
  EXPECT_EQ(three.group().NoteOf(leader).term, term);
}

// DLEDGER-19.
SIM_TEST(BadDisk, AFollowerDeletesEarlyOnceTheMajorityNeedsIt) {
  ReplicaScenario three(ctx, sim, {.keys = {{"cleanFileForciblyEnable", "true"}}});
  const int leader = three.Begin();
  const int full = (leader + 1) % 3;
  three.SendMany(leader, "m", 300);
  LeaveFree(three, full, 13);
  three.SleepFor(seconds(60));
  EXPECT_TRUE(HasFirstLogFile(three, full));
  three.group().Kill((leader + 2) % 3);
  three.SleepFor(seconds(30));
  EXPECT_FALSE(HasFirstLogFile(three, full));
}

// DLEDGER-18.
SIM_TEST(BadDisk, ALeaderWhoseWriteHangsIsReplacedWithinFiveSeconds) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  const int64_t term = three.group().NoteOf(old).term;
  three.group().machine(old).disk().StallFor(seconds(60));
  const Tick stalled = ctx.Now();
  Context briefly = ctx.WithTimeout(seconds(1));
  EXPECT_NE(three.Send(briefly, old, "hangs"), ResponseCode::kSuccess);
  ctx.SleepUntil(stalled + milliseconds(4900)).value();
  EXPECT_GE(three.group().LeaderAfter(term), 0);
}

// STATE-3, META-8: the master's tables replace those of its slave at each start.
SIM_TEST(BadDisk, OneBitInTheMastersOffsetsSkipsNoMessage) {
  constexpr std::string_view kFile = "store/config/consumerOffset.json";
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  pair.SendMany(0, "m", 40);
  pair.Pull(0, 0);
  ASSERT_EQ(pair.Commit(0, 10), ResponseCode::kSuccess);
  pair.group().Stop(0);
  pair.SleepFor(seconds(10));
  sim::Disk& disk = pair.group().machine(0).disk();
  disk.Corrupt(kFile, disk.ReadFile(kFile).value().find("{0:10"), AsBytes("{0:30")).value();
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Committed(0), 10);
  EXPECT_EQ(pair.Committed(1), 10);
}

// MSG-11, HA-15.
SIM_TEST(BadDisk, AChangedTagIsRepairedFromTheSlave) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  pair.Send(0, "order", OneProperty("TAGS", "unpaid"));
  pair.SendMany(0, "m", 100);
  const std::string before(pair.Pull(0, 0).body.text());
  pair.SleepFor(seconds(5));
  pair.Rot(0, "unpaid");
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_EQ(pair.Pull(0, 0).response_code(), ResponseCode::kServiceNotAvailable);
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Pull(0, 0).body.text(), before);
}

// Stops the member, and writes garbage over these files of its config/.
void StopAndSpoil(ReplicaScenario& s, int member, const std::vector<std::string>& names) {
  s.group().Stop(member);
  for (int i = 0; i < 300 && s.group().Runs(member); ++i) s.SleepFor(milliseconds(100));
  ASSERT_FALSE(s.group().Runs(member));
  for (const std::string& name : names)
    s.group().machine(member).disk().WriteFile("store/config/" + name, "garbage");
}

std::vector<std::string> AllCopiesOfTopics() {
  return {"topics.json", "topics.json.twin", "topics.json.bak", "topics.json.twin.bak"};
}

bool FileHasTheTopic(ReplicaScenario& s, int member) {
  const auto file = s.group().machine(member).disk().ReadFile("store/config/topics.json");
  return file.value().contains(ReplicaScenario::kTopic);
}

// META-14. The whole group restarts, and the member without topics is the preferred leader.
SIM_TEST_SEEDS(BadDisk, AMemberWithoutAGoodTableLeadsOnlyWithThatOfTheOthers, 3) {
  ReplicaScenario three(ctx, sim, {.keys = {{"preferredLeaderId", "n0"}}});
  const std::vector<std::string> acked = three.SendMany(three.Begin(), "m", 5);
  three.SleepFor(seconds(30));
  StopAndSpoil(three, 0, AllCopiesOfTopics());
  for (const int member : {1, 2}) three.group().Kill(member);
  for (int start = 0; start < 2; ++start) {
    three.group().Start(0);
    three.SleepFor(seconds(30));
    ASSERT_TRUE(three.group().Runs(0));
    EXPECT_FALSE(NotesIntactLog(three.group().machine(0)));
    EXPECT_THAT(three.group().Status(ctx, three.client(), 0).value().waiting.value_or(""),
                HasSubstr("topics.json"));
    three.group().Kill(0);
  }

  three.group().StartAll();
  three.SleepFor(seconds(30));
  ASSERT_EQ(three.AwaitMaster(2), 0);
  EXPECT_TRUE(FileHasTheTopic(three, 0));
  EXPECT_EQ(three.Read(0), acked);
}

// META-14.
SIM_TEST(BadDisk, ASlaveWithoutAGoodTableServesWhenItHasThatOfItsMaster) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  const std::vector<std::string> acked = pair.SendMany(pair.Begin(), "m", 5);
  StopAndSpoil(pair, 1, AllCopiesOfTopics());
  pair.group().Kill(0);
  pair.group().Start(1);
  pair.SleepFor(seconds(10));
  ASSERT_TRUE(pair.group().Runs(1));
  EXPECT_EQ(pair.Pull(1, 0).response_code(), ResponseCode::kServiceNotAvailable);

  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  pair.SleepFor(seconds(5));
  EXPECT_TRUE(FileHasTheTopic(pair, 1));
  EXPECT_EQ(pair.Read(1), acked);
}

// HA-19.
SIM_TEST(BadDisk, AMemberWithoutAGoodCopyOfItsVoteGetsTheEpochsFromItsLeader) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int member = (leader + 1) % 3;
  three.SendMany(leader, "m", 5);
  StopAndSpoil(three, member, {"primary"});
  three.group().Start(member);
  three.SendMany(leader, "later", 5);
  three.SleepFor(seconds(10));
  EXPECT_TRUE(three.AwaitEqualLogs(leader, member));
  EXPECT_TRUE(NotesIntactLog(three.group().machine(member)));
  EXPECT_TRUE(three.group().NoteOf(member).epochs == three.group().NoteOf(leader).epochs);
}

}  // namespace
}  // namespace rmq::simtest
