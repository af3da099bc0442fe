// All members of a replica group keep the unread messages of expired log files.
#include <algorithm>

#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

std::vector<std::string> ExtractsAt(ReplicaScenario& group, int member) {
  std::vector<std::string> files = group.group().machine(member).disk().ListFiles();
  std::erase_if(files, [](const std::string& file) { return !file.contains("/extracts/"); });
  return files;
}

KeyValues KeysThatExpireAtOnce() {
  return {{"fileReservedTime", "0"}, {"deleteWhen", "00"}, {"cleanResourceInterval", "500"}};
}

// The consumer group has read nothing. Returns the bodies, when their log files are gone.
std::vector<std::string> LeaveUnread(ReplicaScenario& group, int master) {
  std::vector<std::string> bodies = group.SendMany(master, "first", 1);
  group.Pull(master, 0, ReplicaScenario::kTopic, "billing");
  EXPECT_EQ(group.Commit(master, 0), wire::ResponseCode::kSuccess);
  bodies.append_range(group.SendMany(master, std::string(900, 'm'), 200));
  group.SleepFor(seconds(40));
  EXPECT_FALSE(group.group().machine(master).disk().HasFile(ReplicaScenario::kFirstLogFile));
  return bodies;
}

// KEPT-10, KEPT-30.
SIM_TEST_SEEDS(KeptMessagesScenario, OutlastTheLossOfEachDiskInTurn, 4) {
  ReplicaScenario three(ctx, sim, {.keys = KeysThatExpireAtOnce()});
  const std::vector<std::string> bodies = LeaveUnread(three, three.Begin());
  const size_t count = ExtractsAt(three, 0).size();
  ASSERT_GT(count, 1);
  for (int member = 0; member < 3; ++member) {
    three.group().Kill(member);
    three.group().LoseDisk(member);
    three.group().Start(member);
    three.SleepFor(seconds(30));
    EXPECT_GE(ExtractsAt(three, member).size(), count) << member;
    EXPECT_EQ(three.Read(three.AwaitMaster()), bodies) << member;
  }
  ASSERT_EQ(three.Commit(three.AwaitMaster(), std::ssize(bodies)), wire::ResponseCode::kSuccess);
  three.SleepFor(seconds(5));
  for (int member = 0; member < 3; ++member)
    EXPECT_THAT(ExtractsAt(three, member), testing::IsEmpty());
}

// KEPT-31, KEPT-32.
SIM_TEST(KeptMessagesScenario, ADamagedExtractWaitsForTheReplicaThatIsAway) {
  ReplicaScenario pair(
      ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2, .keys = KeysThatExpireAtOnce()});
  const int master = pair.Begin();
  const std::vector<std::string> bodies = LeaveUnread(pair, master);
  pair.group().Kill(1 - master);
  sim::Disk& disk = pair.group().machine(master).disk();
  disk.Corrupt(ExtractsAt(pair, master).front(), 100, AsBytes("rot")).value();
  disk.DropCache();
  for (int attempt = 0; attempt < 3; ++attempt, pair.SleepFor(seconds(20))) {
    EXPECT_NE(pair.Pull(master, 0).response_code(), wire::ResponseCode::kSuccess);
  }
  pair.group().Start(1 - master);
  pair.SleepFor(seconds(20));
  EXPECT_EQ(pair.Read(master), bodies);
}

}  // namespace
}  // namespace rmq::simtest
