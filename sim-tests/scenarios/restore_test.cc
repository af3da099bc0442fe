// A store or a controller that has gone back in time is recognized, and what a member cuts from its
// log is saved first. Rules: ROLE-10 to ROLE-12, CONTROLLER-16, CONTROLLER-17, HA-120 to HA-123.
#include <gmock/gmock.h>

#include "ha/replica_state.h"
#include "scenarios/replica_scenario.h"
#include "sim/sim_test.h"
#include "wire/recovery.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;

// The warnings and errors of all processes.
class Complaints final : public sim::LogSink {
 public:
  void Write(Tick /*at*/, std::string_view /*process*/, runtime::LogLevel level,
             std::string_view /*area*/, std::string_view line) override {
    if (level >= runtime::LogLevel::kWarn) lines_.emplace_back(line);
  }
  std::vector<std::string>& lines() { return lines_; }

 private:
  std::vector<std::string> lines_;
};

Complaints& TheComplaints() {
  static Complaints complaints;
  return complaints;
}

sim::SimulationOptions WithComplaints() {
  TheComplaints().lines().clear();
  sim::SimulationOptions options;
  options.log_sink = &TheComplaints();
  return options;
}

#define RESTORE_TEST(Suite, Name) SIM_TEST_OPTIONS(Suite, Name, 1, WithComplaints())

const GroupOptions kPairWithControllers{.mode = GroupMode::kController, .size = 2};
const GroupOptions kPairWithSyncFlush{
    .mode = GroupMode::kSyncMaster, .size = 2, .sync_flush = true};

int64_t CountEvents(std::string_view id) {
  return std::ranges::count_if(TheComplaints().lines(),
                               [&](const std::string& line) { return line.contains(id); });
}

void StopAndWait(Context& ctx, ReplicaScenario& s, int member) {
  s.group().Stop(member);
  EXPECT_TRUE(WaitUntil(ctx, seconds(30), [&] { return !s.group().Runs(member); }));
}

// As the manual says: the member is stopped, copied and started again.
sim::DiskImage BackUp(Context& ctx, ReplicaScenario& s, int member) {
  StopAndWait(ctx, s, member);
  sim::DiskImage image = s.group().machine(member).disk().Image();
  s.group().Start(member);
  s.AwaitMaster(s.group().size() - 1);
  s.SleepFor(seconds(2));
  return image;
}

sim::DiskImage BeginWithSnapshotOfSlave(ReplicaScenario& s) {
  s.Begin();
  s.SleepFor(seconds(1));
  return s.group().machine(1).disk().Image();
}

void Restore(ReplicaScenario& s, int member, const sim::DiskImage& image) {
  s.group().PowerCut(member);
  s.group().machine(member).disk().Restore(image);
}

wire::HaRuntimeInfo HaStatusOf(Context& ctx, ReplicaScenario& s, int member) {
  return s.group().Status(ctx, s.client(), member).value_or(wire::HaRuntimeInfo());
}

std::vector<wire::Recoverable> ListRecoverable(ReplicaScenario& s, int master) {
  const auto response = s.Ask(master, wire::MakeRequest(wire::RequestCode::kListRecoverable));
  return wire::FromJson<wire::RecoverableList>(response.body).value().items;
}

// The slave 1 is promoted without the three messages that the master 0 has acknowledged alone.
void PromoteALaggingSlave(ReplicaScenario& s) {
  s.Begin();
  s.group().Kill(1);
  s.SendMany(0, "alone", 3);
  s.group().Kill(0);
  s.group().Designate(1);
  s.group().Start(1);
  EXPECT_EQ(s.AwaitMaster(), 1);
}

// CONTROLLER-16.
RESTORE_TEST(Restore, ASlaveThatStartsBeforeItsMasterDoesNotLead) {
  ReplicaScenario s(ctx, sim, kPairWithControllers);
  const int master = s.Begin();
  const sim::DiskImage backup = BackUp(ctx, s, 1 - master);
  const std::vector<std::string> acked = s.SendMany(master, "m", 9);
  s.group().Kill(master);
  Restore(s, 1 - master, backup);
  s.group().Start(1 - master);
  EXPECT_EQ(s.AwaitMaster(), -1);
  EXPECT_EQ(CountEvents("ha.store-went-back"), 1);
  s.group().Start(master);
  ASSERT_EQ(s.AwaitMaster(1), master);
  EXPECT_EQ(s.Read(master), acked);
  EXPECT_EQ(CountEvents("ha.acknowledged-records-cut"), 0);
}

// CONTROLLER-16. The snapshot has the last epoch, so only the offset of the floor tells.
RESTORE_TEST(Restore, ASnapshotIsRecognizedByControllersThatHaveRestarted) {
  GroupOptions options = kPairWithControllers;
  options.sync_flush = true;
  ReplicaScenario s(ctx, sim, options);
  const int master = s.Begin();
  s.SleepFor(seconds(2));
  const sim::DiskImage snapshot = s.group().machine(1 - master).disk().Image();
  s.SendMany(master, "m", 9);
  s.SleepFor(seconds(6));
  s.group().controllers().KillAll();
  s.group().Kill(master);
  Restore(s, 1 - master, snapshot);
  s.group().controllers().StartAll();
  s.group().Start(1 - master);
  EXPECT_EQ(s.AwaitMaster(), -1);
  EXPECT_EQ(CountEvents("ha.store-went-back"), 1);
}

// ROLE-10.
RESTORE_TEST(Restore, ADLedgerMemberFormsNoMajorityWithOneThatLags) {
  ReplicaScenario s(ctx, sim, {});
  const int leader = s.Begin();
  const int restored = (leader + 1) % 3;
  const int lagging = (leader + 2) % 3;
  const sim::DiskImage backup = BackUp(ctx, s, restored);
  s.group().Kill(lagging);
  const std::vector<std::string> acked = s.SendMany(leader, "m", 9);
  s.group().Kill(leader);
  Restore(s, restored, backup);
  s.group().Start(restored);
  s.group().Start(lagging);
  EXPECT_EQ(s.AwaitMaster(), -1);
  EXPECT_EQ(CountEvents("ha.store-went-back"), 1);
  s.group().Start(leader);
  ASSERT_EQ(s.AwaitMaster(2), leader);
  EXPECT_EQ(s.Read(leader), acked);
}

// DLEDGER-6. The restored member may have voted in a term that only the third one knows.
RESTORE_TEST(Restore, ADLedgerMemberFollowsOnlyWhenItHasLearntTheTermOfAllOthers) {
  ReplicaScenario s(ctx, sim, {.size = 5});
  const int leader = s.Begin();
  const int restored = (leader + 1) % 5;
  const sim::DiskImage backup = BackUp(ctx, s, restored);
  s.SendMany(leader, "m", 9);
  sim.Partition({&s.group().machine(restored)},
                {&s.group().machine((leader + 2) % 5), &s.group().machine((leader + 3) % 5)});
  Restore(s, restored, backup);
  s.group().Start(restored);
  s.SleepFor(seconds(15));
  EXPECT_THAT(HaStatusOf(ctx, s, restored).waiting.value_or(""),
              HasSubstr("must reach more members"));
  sim.EndPartition({&s.group().machine(restored)},
                   {&s.group().machine((leader + 2) % 5), &s.group().machine((leader + 3) % 5)});
  EXPECT_EQ(s.AwaitMaster(4), leader);
}

// HA-21. After the restart its term is above that of its log, as if an operator had promoted it.
RESTORE_TEST(Restore, AMasterWithANewDiskWaitsForTheSlaveThatMayHaveTheOnlyCopy) {
  ReplicaScenario s(ctx, sim,
                    {.mode = GroupMode::kSyncMaster,
                     .size = 3,
                     .keys = {{"totalReplicas", "3"}, {"inSyncReplicas", "2"}}});
  s.Begin();
  s.SendMany(0, "both", 3);
  s.SleepFor(seconds(2));
  s.group().Kill(2);
  s.SendMany(0, "one", 3);
  s.group().Kill(1);
  Restore(s, 0, {});
  s.group().Start(2);
  s.SleepFor(seconds(1));  // The master learns of this slave from the NameServer.
  for (int start = 0; start < 2; ++start) {
    s.group().Kill(0);
    s.group().Start(0);
    EXPECT_EQ(s.AwaitMaster(), -1);
  }
  s.group().Start(1);
  ASSERT_EQ(s.AwaitMaster(2), 0);
  EXPECT_EQ(s.Read(0).size(), 6U);
}

// ROLE-10.
RESTORE_TEST(Restore, TheMasterTellsASlaveThatItsLogHasBeenLonger) {
  ReplicaScenario s(ctx, sim, kPairWithSyncFlush);
  const sim::DiskImage snapshot = BeginWithSnapshotOfSlave(s);
  s.SendMany(0, "m", 3);
  s.group().Kill(1);
  s.SleepFor(seconds(1));
  Restore(s, 1, snapshot);
  s.group().Start(1);
  EXPECT_TRUE(s.AwaitEqualLogs(0, 1));
  EXPECT_EQ(CountEvents("ha.store-went-back"), 1);
}

// CONTROLLER-17. The controllers' set has the member with the worse log, and no other.
RESTORE_TEST(Restore, APairThatReturnsToControllerModeIsLedByTheBetterLog) {
  ReplicaScenario s(ctx, sim, kPairWithControllers);
  const int last_leader = s.Begin();
  const int other = 1 - last_leader;
  StopAndWait(ctx, s, other);
  s.SleepFor(seconds(3));
  StopAndWait(ctx, s, last_leader);
  s.group().Start(
      other,
      {{"enableControllerMode", "false"}, {"controllerAddr", ""}, {"brokerRole", "ASYNC_MASTER"}});
  ASSERT_EQ(s.AwaitMaster(), other);
  const std::vector<std::string> acked = s.SendMany(other, "m", 9);
  StopAndWait(ctx, s, other);
  s.group().StartAll();
  ASSERT_EQ(s.AwaitMaster(1), other);
  EXPECT_EQ(s.Read(other), acked);
  EXPECT_GE(CountEvents("ha.controllers-went-back"), 1);
}

// ROLE-11. The member that is down may have been their master, and may have newer commits.
RESTORE_TEST(Restore, AMajorityThatReturnsToDLedgerWaitsForTheLastMember) {
  ReplicaScenario s(ctx, sim, {});
  const std::vector<std::string> acked = s.SendMany(s.Begin(), "m", 3);
  for (const int member : {0, 1, 2}) s.group().Kill(member);
  for (const int member : {1, 2}) {
    s.group().Start(member, {{"enableDLegerCommitLog", "false"},
                             {"dLegerGroup", ""},
                             {"dLegerPeers", ""},
                             {"dLegerSelfId", ""},
                             {"brokerRole", "SLAVE"},
                             {"brokerId", fmt::to_string(member)}});
    s.SleepFor(seconds(2));
    StopAndWait(ctx, s, member);
    s.group().Start(member);
  }
  EXPECT_EQ(s.AwaitMaster(), -1);
  s.group().Start(0);
  const int leader = s.AwaitMaster(2);
  ASSERT_NE(leader, -1);
  EXPECT_EQ(s.Read(leader), acked);
}

// HA-120 to HA-122.
RESTORE_TEST(SafetyNet, AcknowledgedMessagesThatAreCutRaiseAnAlarmUntilTheyAreRecovered) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  PromoteALaggingSlave(s);
  s.group().Start(0);
  ASSERT_EQ(s.AwaitMaster(1), 1);
  s.SleepFor(seconds(4));
  EXPECT_EQ(CountEvents("ha.acknowledged-records-cut"), 1);
  EXPECT_THAT(HaStatusOf(ctx, s, 1).alarms.value_or(std::vector<std::string>()),
              ElementsAre(HasSubstr(s.group().broker_at(0).address)));
  const std::vector<wire::Recoverable> items = ListRecoverable(s, 1);
  ASSERT_EQ(items.size(), 1U);
  EXPECT_THAT(items[0].message_counts, ElementsAre(Pair(ReplicaScenario::kTopic, 3)));

  wire::RemotingCommand recover = wire::MakeRequest(wire::RequestCode::kRecover);
  recover.body = Bytes::Copy(wire::ToJson(wire::RecoveryOrder{.id = items[0].id}));
  EXPECT_EQ(s.Ask(1, recover).response_code(), wire::ResponseCode::kSuccess);
  EXPECT_TRUE(WaitUntil(ctx, seconds(10), [&] { return !HaStatusOf(ctx, s, 1).alarms; }));
  EXPECT_THAT(s.Read(1), ElementsAre("alone-0", "alone-1", "alone-2"));
}

// HA-121.
RESTORE_TEST(SafetyNet, AnUncommittedEndIsSavedWithoutAnAlarm) {
  ReplicaScenario s(ctx, sim, {});
  const int old = s.Begin();
  s.SendMany(old, "m", 3);
  for (const int follower : {(old + 1) % 3, (old + 2) % 3}) s.group().Kill(follower);
  EXPECT_NE(s.Send(old, "uncommitted"), wire::ResponseCode::kSuccess);
  s.group().Kill(old);
  for (const int follower : {(old + 1) % 3, (old + 2) % 3}) s.group().Start(follower);
  const int leader = s.AwaitMaster(1);
  s.group().Start(old);
  ASSERT_EQ(s.AwaitMaster(2), leader);
  const std::vector<wire::Recoverable> items = ListRecoverable(s, leader);
  ASSERT_EQ(items.size(), 1U);
  EXPECT_FALSE(items[0].was_acknowledged);
  EXPECT_FALSE(HaStatusOf(ctx, s, leader).alarms.has_value());
  EXPECT_EQ(CountEvents("ha.acknowledged-records-cut") + CountEvents("ha.store-went-back"), 0);
}

// HA-121. Nobody can know that the snapshot is old, so the better log is cut.
RESTORE_TEST(SafetyNet, AShortBurstBeforeAKillStillRaisesTheAlarm) {
  ReplicaScenario s(ctx, sim, kPairWithSyncFlush);
  const sim::DiskImage snapshot = BeginWithSnapshotOfSlave(s);
  s.SendMany(0, "m", 9);
  s.group().Kill(0);
  Restore(s, 1, snapshot);
  s.group().Designate(1);
  s.group().Start(1);
  ASSERT_EQ(s.AwaitMaster(), 1);
  s.group().Start(0);
  EXPECT_TRUE(
      WaitUntil(ctx, seconds(10), [] { return CountEvents("ha.acknowledged-records-cut") == 1; }));
}

// HA-123.
RESTORE_TEST(SafetyNet, SavedRecordsExpireLikeLogFiles) {
  ReplicaScenario s(
      ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2, .keys = {{"fileReservedTime", "0"}}});
  PromoteALaggingSlave(s);
  s.group().Start(0);
  EXPECT_TRUE(WaitUntil(ctx, seconds(30), [] { return CountEvents("nobody has recovered") == 1; }));
  EXPECT_THAT(ListRecoverable(s, 1), IsEmpty());
}

// ROLE-12.
RESTORE_TEST(Twins, TwoSlavesWithOneBrokerIdAreNamedWithBothAddresses) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 3});
  s.Begin();
  s.group().Kill(2);
  s.group().Start(2, {{"brokerId", fmt::to_string(s.group().NoteOf(0).roster.at(1).broker_id)}});
  s.SleepFor(seconds(8));
  EXPECT_THAT(HaStatusOf(ctx, s, 0).warnings.value_or(std::vector<std::string>()),
              ElementsAre(testing::AllOf(HasSubstr(s.group().broker_at(1).address),
                                         HasSubstr(s.group().broker_at(2).address))));
}

}  // namespace
}  // namespace rmq::simtest
