// Members of different releases work together: HA-35, HA-38.
#include "ha/link.h"
#include "harness/cluster/log_on_disk.h"
#include "scenarios/replica_scenario.h"

namespace rmq::simtest {
namespace {

TEST(Versions, MembersSpeakTheNewestThatBothKnow) {
  EXPECT_EQ(ha::AgreeOnLinkVersion(2, 3), 3);
  EXPECT_EQ(ha::AgreeOnLinkVersion(3, 9), 3);
  EXPECT_THAT(ha::AgreeOnLinkVersion(4, 9).error().message(),
              testing::HasSubstr("versions 3 and 4"));
}

TEST(Versions, AMemberThatIsTooOldIsToldTheRemedy) {
  EXPECT_THAT(ha::AgreeOnLinkVersion(2, 0).error().message(),
              testing::HasSubstr("versions 2 and 3 do not work together; stop all brokers"));
}

bool NextRecordHasChecksum(ReplicaScenario& three) {
  three.SleepFor(seconds(5));
  const int leader = three.AwaitMaster(1);
  three.SendMany(leader, "m", 1);
  return LogOnDisk(three.group().machine(leader).disk(), 16384).Records().back().has_checksum;
}

SIM_TEST(Versions, NewRecordsWaitForTheLastMemberAlsoWhileItIsDown) {
  ReplicaScenario three(ctx, sim, {});
  ReplicaGroup& group = three.group();
  group.Start(2, {{"maxLogFormat", "3"}});
  three.Begin();
  EXPECT_FALSE(NextRecordHasChecksum(three));
  for (const int member : {0, 1, 2}) group.Kill(member);
  for (const int member : {0, 1}) group.Start(member);
  EXPECT_FALSE(NextRecordHasChecksum(three));

  group.Start(2);
  EXPECT_TRUE(NextRecordHasChecksum(three));
  group.Kill(three.AwaitMaster(2));
  EXPECT_TRUE(NextRecordHasChecksum(three));
}

}  // namespace
}  // namespace rmq::simtest
