// A group keeps strangers out, repairs its members, and says whom it lacks.
#include "base/sweep_for_test.h"
#include "client/admin/admin.h"
#include "ha/link.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"
#include "runtime/dial.h"
#include "scenarios/replica_scenario.h"
#include "sim/disk.h"

namespace rmq::simtest {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using wire::ResponseCode;

GroupOptions PairAndSpare(GroupMode mode) {
  return {.mode = mode, .size = 3, .founders = 2};
}

wire::HaRuntimeInfo StatusOfMember(Context& ctx, ReplicaScenario& s, int member) {
  Context timed = ctx.WithTimeout(seconds(3));
  // The first request after a power cut finds the old connection dead.
  const auto status = s.group().Status(timed, s.client(), member);
  return status.has_value() ? *status : s.group().Status(timed, s.client(), member).value();
}

std::vector<std::string> MissingIds(Context& ctx, ReplicaScenario& s, int member) {
  std::vector<std::string> ids;
  const auto missing = StatusOfMember(ctx, s, member).missing_replicas;
  for (const auto& replica : missing.value_or(std::vector<wire::MissingReplica>())) {
    ids.push_back(replica.replica_id);
  }
  return ids;
}

// "none" if the group "billing" may read at `offset`.
std::string OffsetThatAReaderIsSentTo(ReplicaScenario& s, int member, int64_t offset) {
  wire::PullMessageRequestHeader header;
  header.consumer_group = "billing";
  header.topic = ReplicaScenario::kTopic;
  header.queue_offset = offset;
  header.max_msg_nums = 32;
  header.sys_flag = wire::kPullHasSubscriptionFlag;
  header.subscription = "*";
  const auto answer = s.Ask(member, wire::MakeRequest(wire::RequestCode::kPullMessage, header));
  if (answer.response_code() != ResponseCode::kPullOffsetMoved) return "none";
  return std::string(answer.ext_fields.Find("nextBeginOffset").value_or(""));
}

// HA-11: a kill can leave the file renamed, and its directory not synced.
SIM_TEST(GroupIdentity, AStartMakesTheEpochsDurableThatItFinds) {
  ReplicaScenario s(ctx, sim, PairAndSpare(GroupMode::kAsyncMaster));
  s.SendMany(s.Begin(), "m", 3);
  ASSERT_TRUE(s.AwaitEqualLogs(0, 1));
  s.SleepFor(seconds(20));
  s.group().Kill(0);
  s.group().Kill(1);
  sim::Machine& slave = s.group().machine(1);
  sim.Start(slave, "rename", [](Context& own, runtime::Runtime& runtime) {
    const auto config = runtime.files().OpenDirectory(own, "/store/config", false).value();
    config->Rename(own, "primary", *config, "new").value();
    config->Sync(own).value();
    config->Rename(own, "new", *config, "primary").value();
  });
  s.SleepFor(milliseconds(100));
  ASSERT_THAT(ReadReplicaFile(slave).epochs, IsEmpty());
  s.group().Start(1);
  s.SleepFor(milliseconds(500));
  EXPECT_FALSE(ReadReplicaFile(slave).epochs.empty());
}

// HA-61, HA-63.
SIM_TEST(GroupIdentity, ACopyOfASlavesStoreThatIsStartedAsAMasterElsewhereDeposesNoBroker) {
  ReplicaScenario s(ctx, sim, PairAndSpare(GroupMode::kAsyncMaster));
  s.SendMany(s.Begin(), "m", 3);
  ASSERT_TRUE(s.AwaitEqualLogs(0, 1));
  s.SleepFor(seconds(5));
  s.group().machine(2).disk().Restore(s.group().machine(1).disk().Image());
  s.group().Start(2, {{"brokerRole", "ASYNC_MASTER"}, {"brokerId", "0"}, {"namesrvAddr", ""}});
  s.SleepFor(seconds(10));
  EXPECT_TRUE(StatusOfMember(ctx, s, 2).master);
  EXPECT_TRUE(StatusOfMember(ctx, s, 0).master);

  // The copy has a later term now.
  s.group().Kill(2);
  s.group().Start(2, {{"namesrvAddr", ""}, {"haMasterAddress", s.group().ha_address(0)}});
  s.SleepFor(seconds(10));
  EXPECT_TRUE(StatusOfMember(ctx, s, 0).master);
}

// Starts copies of the stores of n0, n1, ... on the machines from 3 on. They list only each other.
// Returns that list.
std::string StartCopiesOfMembers(ReplicaScenario& s, int count) {
  std::string peers;
  for (int i = 0; i < count; ++i) peers += fmt::format("n{}-{};", i, s.group().ha_address(3 + i));
  for (int i = 0; i < count; ++i) {
    s.group().machine(3 + i).disk().Restore(s.group().machine(i).disk().Image());
    s.group().Start(
        3 + i,
        {{"dLegerPeers", peers}, {"dLegerSelfId", fmt::format("n{}", i)}, {"namesrvAddr", ""}});
  }
  return peers;
}

// HA-61.
SIM_TEST(GroupIdentity, CopiesOfTwoMembersThatElectALeaderDeposeNoBroker) {
  ReplicaScenario s(ctx, sim, {.size = 5, .founders = 3, .sync_flush = true});
  s.SendMany(s.Begin(), "m", 3);
  s.SleepFor(seconds(5));
  const int64_t term = s.group().NoteOf(2).term;
  const std::string peers = StartCopiesOfMembers(s, 2);
  s.SleepFor(seconds(10));
  ASSERT_EQ(s.group().NoteOf(2).term, term);

  // The log gets their own addresses, and still has n2 while that is being removed.
  const int leader = StatusOfMember(ctx, s, 3).master ? 3 : 4;
  s.group().SetPeers(ctx, s.client(), leader, peers).value();
  s.group().Kill(leader);
  s.group().Start(leader, {{"dLegerPeers", peers},
                           {"dLegerSelfId", fmt::format("n{}", leader - 3)},
                           {"namesrvAddr", ""}});
  s.SleepFor(seconds(10));
  EXPECT_TRUE(StatusOfMember(ctx, s, 3).master || StatusOfMember(ctx, s, 4).master);
  EXPECT_EQ(s.group().NoteOf(2).term, term);
}

// HA-61.
SIM_TEST(GroupIdentity, ACopyOfOneMemberGetsNoVoteWhileTheGroupHasNoLeader) {
  ReplicaScenario s(ctx, sim, {.size = 4, .founders = 3, .sync_flush = true});
  s.SendMany(s.Begin(), "m", 3);
  s.SleepFor(seconds(5));
  const int64_t term = s.group().NoteOf(2).term;
  s.group().Kill(0);
  s.group().Kill(1);
  StartCopiesOfMembers(s, 1);
  s.SleepFor(seconds(10));
  EXPECT_EQ(s.group().NoteOf(2).term, term);
  EXPECT_THAT(StatusOfMember(ctx, s, 3).waiting.value_or(""),
              HasSubstr("n2 (add it to this member's dLegerPeers)"));
}

// HA-62.
SIM_TEST(GroupIdentity, ASlaveOfAnotherClusterDoesNotCountForAnAcknowledgement) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 2});
  pair.group().Start(0);
  pair.group().Start(1, {{"brokerClusterName", "rehearsal"}});
  pair.SleepFor(seconds(10));
  EXPECT_EQ(pair.Send(0, "m"), ResponseCode::kSlaveNotAvailable);
  EXPECT_THAT(StatusOfMember(ctx, pair, 1).waiting.value_or(""),
              HasSubstr("brokerClusterName is rehearsal"));
}

// HA-24.
SIM_TEST_OPTIONS(GroupIdentity, TwoMastersOfOneTermSaySo, 1, sim::WithWarnings()) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.SendMany(pair.Begin(), "m", 3);
  pair.SleepFor(seconds(5));
  pair.group().PowerCut(1);
  pair.group().machine(1).disk().Restore(pair.group().machine(0).disk().Image());
  pair.group().Start(1, {{"brokerRole", "ASYNC_MASTER"}, {"brokerId", "0"}});
  pair.SleepFor(seconds(10));
  EXPECT_THAT(sim::TheWarnings().lines, Contains(HasSubstr("is a master of broker-a, too")));
}

// Member 2 misses the promotion of member 1. Returns the messages that member 1 then has.
std::vector<std::string> PromoteWhileASlaveIsAway(Context& ctx, ReplicaScenario& three) {
  three.SendMany(three.Begin(), "all", 2);
  three.SleepFor(seconds(5));
  three.Isolate(2);
  three.group().Kill(0);
  three.group().Promote(ctx, three.client(), 1).value();
  EXPECT_EQ(three.AwaitMaster(), 1);
  three.SendMany(1, "first", 50);
  return three.Read(1);
}

// HA-23.
SIM_TEST(GroupIdentity, ASlaveThatMissedAPromotionAsksForTheTermAndRecoversTheLog) {
  ReplicaScenario three(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 3});
  const auto messages = PromoteWhileASlaveIsAway(ctx, three);
  three.group().Kill(2);
  sim.Heal();
  three.group().Designate(2);
  three.group().Start(2);
  three.SleepFor(seconds(10));
  ASSERT_EQ(three.AwaitMaster(1), 2);
  EXPECT_EQ(three.group().NoteOf(2).term, 2);
  EXPECT_EQ(three.Read(2), messages);
}

// HA-23.
SIM_TEST(GroupIdentity, APromotionTakesATermAboveThatOfAMasterWhichOnlyTheNameServerReaches) {
  ReplicaScenario three(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 3});
  PromoteWhileASlaveIsAway(ctx, three);
  sim.Heal();
  sim.Partition({&three.group().machine(2)}, {&three.group().machine(1)});
  three.group().Promote(ctx, three.client(), 2).value();
  three.SleepFor(seconds(15));
  EXPECT_EQ(three.group().NoteOf(2).term, 2);
}

// HA-24.
SIM_TEST_OPTIONS(GroupIdentity, TwoMastersOfOneTermKeepTheirLogs, 1, sim::WithWarnings()) {
  ReplicaScenario three(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 3});
  const auto messages = PromoteWhileASlaveIsAway(ctx, three);
  three.group().Promote(ctx, three.client(), 2).value();
  three.SleepFor(seconds(15));
  three.SendMany(2, "second", 1);
  sim.Heal();
  three.SleepFor(seconds(40));
  EXPECT_THAT(sim::TheWarnings().lines, Contains(HasSubstr("their logs diverge")));
  EXPECT_EQ(three.Read(1), messages);
  EXPECT_THAT(three.Read(2), Contains("second-0"));
}

// HA-62, HA-72.
SIM_TEST_OPTIONS(GroupIdentity, AMemberThatTheOthersRefuseSaysWhyOnce, 1, sim::WithWarnings()) {
  ReplicaScenario three(ctx, sim, {});
  const int follower = (three.Begin() + 1) % 3;
  three.group().Kill(follower);
  three.group().Start(follower, {{"brokerClusterName", "rehearsal"}});
  three.SleepFor(seconds(10));
  EXPECT_THAT(StatusOfMember(ctx, three, follower).waiting.value_or(""),
              HasSubstr("refuses this member"));
  const size_t warnings = sim::TheWarnings().lines.size();
  three.SleepFor(seconds(20));
  EXPECT_EQ(sim::TheWarnings().lines.size(), warnings);
}

// HA-16, HA-60.
SIM_TEST(GroupIdentity, ASlaveWhoseFirstCopyWasOvertakenByRetentionCopiesAnew) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Begin();
  pair.group().LoseDisk(1);
  pair.group().LoseDisk(0);
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(), 0);
  pair.SendMany(0, "before the first epoch", 600);
  sim::Disk& disk = pair.group().machine(1).disk();
  disk.SetThrottle(/*operations_per_second=*/10, /*bytes_per_second=*/0);
  pair.group().Start(1);
  ASSERT_TRUE(WaitUntil(ctx, seconds(60), [&] {
    return disk.HasFile(ReplicaScenario::kFirstLogFile) &&
           pair.group().LogOf(1).contains("epoch-0");
  }));
  pair.group().Kill(1);
  disk.SetThrottle(0, 0);
  ASSERT_TRUE(pair.group().NoteOf(1).epochs.empty());
  pair.SleepFor(seconds(70));
  ExpireMessages(ctx, pair.client(), pair.group().broker_at(0)).value();
  pair.SleepFor(seconds(20));

  pair.group().Start(1);
  EXPECT_EQ(pair.AwaitMaster(/*replicas=*/1), 0);
  EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
}

// HA-13, HA-16, HA-60.
SIM_TEST(GroupIdentity, ASlaveKeepsTheOnlyCopyWhenItsMasterHasBegunAnewAndHasExpiredFiles) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  const auto only_copy = pair.SendMany(pair.Begin(), "old", 3);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Kill(1);
  pair.group().LoseDisk(0);
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(), 0);
  pair.SendMany(0, "new", 600);
  pair.SleepFor(seconds(70));
  ExpireMessages(ctx, pair.client(), pair.group().broker_at(0)).value();
  pair.SleepFor(seconds(20));
  ASSERT_FALSE(pair.group().machine(0).disk().HasFile(ReplicaScenario::kFirstLogFile));

  pair.group().Start(1);
  pair.SleepFor(seconds(10));
  EXPECT_EQ(pair.Read(1), only_copy);
  EXPECT_THAT(StatusOfMember(ctx, pair, 1).waiting.value_or(""), HasSubstr("Delete neither store"));
}

// HA-18.
SIM_TEST(SelfRepair, AMemberWithACorruptNewestMessageCopiesItAgainInEachRole) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Begin();
  std::vector<std::string> sent;
  for (const int member : {1, 0}) {
    ASSERT_EQ(pair.Send(0, sent.emplace_back(fmt::format("newest-{}", member))),
              ResponseCode::kSuccess);
    ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
    pair.Rot(member, sent.back());
    ASSERT_EQ(pair.AwaitMaster(1), 0);
    EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
    EXPECT_EQ(pair.Read(member), sent);
  }
}

SIM_TEST(SelfRepair, AFollowerWithACorruptNewestMessageCopiesItAgain) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int follower = (leader + 1) % 3;
  three.SleepFor(seconds(5));
  three.Send(leader, "newest");
  ASSERT_TRUE(three.AwaitEqualLogs(leader, follower));
  three.Rot(follower, "newest");
  EXPECT_EQ(three.AwaitMaster(2), leader);
  EXPECT_TRUE(three.AwaitEqualLogs(leader, follower));
}

// HA-18. Each file in turn is cut short, and then each but the first is removed.
SIM_TEST(SelfRepair, AFollowerWithALogFileThatIsShortOrMissingCopiesItAgain) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int follower = (leader + 1) % 3;
  three.SendMany(leader, "m", 300);
  three.SleepFor(seconds(5));
  sim::Disk& disk = three.group().machine(follower).disk();
  const std::vector<std::string> names = disk.ListNames("store/commitlog");
  ASSERT_GE(names.size(), 3U);
  for (size_t i = 0; i + 1 < 2 * names.size(); ++i) {
    const bool is_cut = i < names.size();
    const std::string path = "store/commitlog/" + names.at(is_cut ? i : i + 1 - names.size());
    SCOPED_TRACE(fmt::format("{} {}", is_cut ? "short" : "missing", path));
    three.group().Stop(follower);
    ASSERT_TRUE(WaitUntil(ctx, seconds(30), [&] { return !three.group().Runs(follower); }));
    if (is_cut) {
      disk.WriteFile(path, disk.ReadFile(path).value().substr(0, 300));
    } else {
      disk.RemoveFile(path).value();
    }
    three.group().Start(follower);
    ASSERT_EQ(three.AwaitMaster(2), leader);
    ASSERT_TRUE(three.AwaitEqualLogs(leader, follower));
  }
}

// HA-18.
SIM_TEST(SelfRepair, AMasterWithALogFileThatIsShortServesAllMessagesAgain) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  const std::vector<std::string> sent = pair.SendMany(pair.Begin(), "m", 100);
  pair.SleepFor(seconds(5));
  pair.group().Kill(0);
  sim::Disk& disk = pair.group().machine(0).disk();
  const std::string path = ReplicaScenario::kFirstLogFile;
  disk.WriteFile(path, disk.ReadFile(path).value().substr(0, 1000));
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_TRUE(pair.AwaitEqualLogs(0, 1));
  EXPECT_EQ(pair.Read(0), sent);
}

// STORE-102, HA-15.
SIM_TEST(SelfRepair, ACorruptMessageThatNoClientReadsIsRepaired) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int follower = (leader + 1) % 3;
  three.Send(leader, "unread");
  three.SendMany(leader, "later", 20);
  three.SleepFor(seconds(5));
  three.group()
      .machine(follower)
      .disk()
      .Corrupt(ReplicaScenario::kFirstLogFile, three.group().LogOf(follower).find("unread"),
               AsBytes("?"))
      .value();
  ASSERT_NE(three.group().LogOf(follower), three.group().LogOf(leader));
  three.SleepFor(seconds(30));
  EXPECT_TRUE(three.AwaitEqualLogs(leader, follower));
}

// DLEDGER-15, BROKER-52.
SIM_TEST(GroupLoss, AReaderOfMessagesThatAllMembersHaveLostGoesBackAlsoAtALaterLeader) {
  ReplicaScenario three(ctx, sim, {.keys = {{"flushIntervalCommitLog", "600000"}}});
  const int first = three.Begin();
  three.SleepFor(seconds(5));
  std::vector<sim::DiskImage> images;
  for (int member = 0; member < 3; ++member) {
    images.push_back(three.group().machine(member).disk().Image());
  }
  three.SendMany(first, "lost", 20);
  for (int member = 0; member < 3; ++member) {
    three.group().PowerCut(member);
    three.group().machine(member).disk().Restore(images[member]);
  }
  three.group().StartAll();
  const int second = three.AwaitMaster(2);
  three.SendMany(second, "new", 50);
  three.group().Kill(second);
  const int third = three.AwaitMaster(1);

  EXPECT_EQ(OffsetThatAReaderIsSentTo(three, third, 20), "0");
}

// HA-26, BROKER-131. The first leader is killed when a follower has its epoch, and not its record.
SIM_TEST_SEEDS(GroupLoss, TheNextLeaderRecordsALossThatTheFirstCouldNot, WholeOrPart(4, 1)) {
  ReplicaScenario three(ctx, sim, {});
  three.SendMany(three.Begin(), "kept", 3);
  three.SleepFor(seconds(20));
  for (int member = 0; member < 3; ++member) three.group().PowerCut(member);
  three.group().StartAll();
  const auto have_epoch = [&] {
    return std::ranges::all_of(std::array{0, 1, 2}, [&](int member) {
      return three.group().NoteOf(member).epochs.back().after_loss;
    });
  };
  while (!have_epoch()) three.SleepFor(microseconds(20));
  const int first = three.group().LeaderAfter(0);
  for (int member = 0; member < 3; ++member) three.group().Kill(member);
  ASSERT_THAT(three.group().LogOf(first), testing::Not(HasSubstr("rewinds")));
  three.group().StartAll();
  const int second = three.AwaitMaster(2);
  three.SendMany(second, "new", 10);
  EXPECT_THAT(three.group().LogOf(second), HasSubstr("rewinds"));
  EXPECT_EQ(OffsetThatAReaderIsSentTo(three, second, 7), "3");
}

// BROKER-130. No epoch tells of this loss.
SIM_TEST(GroupLoss, TheFirstSlaveLearnsOfAnEarlierLoss) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2, .founders = 1});
  pair.SendMany(pair.Begin(), "kept", 3);
  pair.SleepFor(seconds(20));
  pair.group().PowerCut(0);
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(), 0);
  pair.SendMany(0, "new", 10);
  pair.group().Start(1);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 1, 7), "3");
}

// HA-26.
SIM_TEST(GroupLoss, AReaderOfMessagesThatAPromotionHasLostGoesBackAtTheFormerMaster) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.SendMany(pair.Begin(), "both", 2);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.Isolate(1);
  pair.SendMany(0, "lost", 5);
  pair.group().LoseDisk(0);
  pair.SleepFor(seconds(5));
  sim.Heal();
  pair.group().Promote(ctx, pair.client(), 1).value();
  ASSERT_EQ(pair.AwaitMaster(), 1);
  pair.SendMany(1, "new", 10);
  pair.group().Designate(1);
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 1);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  ASSERT_FALSE(StatusOfMember(ctx, pair, 0).master);
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 0, 7), "2");
}

// HA-26.
SIM_TEST(GroupLoss, AReaderOfMessagesThatAnAsyncMasterHasLostGoesBackAtItsSlave) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.SendMany(pair.Begin(), "both", 2);
  pair.SleepFor(seconds(20));
  pair.group().Kill(1);
  const sim::DiskImage image = pair.group().machine(0).disk().Image();
  pair.SendMany(0, "lost", 5);
  pair.group().PowerCut(0);
  pair.group().machine(0).disk().Restore(image);
  pair.group().StartAll();
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  pair.SendMany(0, "new", 10);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 1, 7), "2");

  pair.group().Kill(0);
  pair.group().Promote(ctx, pair.client(), 1).value();
  ASSERT_EQ(pair.AwaitMaster(), 1);
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 1, 7), "2");
}

// HA-26.
SIM_TEST(GroupLoss, ANewSlaveSendsNoReaderBackToAnOldPowerCut) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Begin();
  pair.group().LoseDisk(1);
  for (int cuts = 0; cuts < 2; ++cuts) {
    pair.SendMany(0, "kept", 3);
    pair.SleepFor(minutes(11));
    pair.group().PowerCut(0);
    pair.group().Start(0);
    ASSERT_EQ(pair.AwaitMaster(), 0);
  }
  pair.SendMany(0, "new", 3);
  pair.group().Start(1);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 1, 8), "6");
}

// Deletes the topic, creates it again, and sends 10 messages.
void RecreateTopic(Context& ctx, ReplicaScenario& s, int master) {
  DeleteTopic(ctx, s.client(), s.group().broker_at(master), ReplicaScenario::kTopic).value();
  SetTopicVersion(ctx, s.client(), s.group().broker_at(master), ReplicaScenario::kTopic, 1).value();
  s.SendMany(master, "new", 10);
  s.SleepFor(seconds(1));
}

// The topic has had 5 messages, and has 10 in its next life. Returns the master.
int BeginWithARecreatedTopic(Context& ctx, ReplicaScenario& s) {
  const int master = s.Begin();
  s.SendMany(master, "old", 5);
  RecreateTopic(ctx, s, master);
  return master;
}

// HA-6, BROKER-ADMIN-5.
SIM_TEST(GroupLoss, AReaderOfADeletedTopicBeginsAtZeroAtTheNextLeader) {
  ReplicaScenario three(ctx, sim, {});
  three.group().Kill(BeginWithARecreatedTopic(ctx, three));
  EXPECT_EQ(OffsetThatAReaderIsSentTo(three, three.AwaitMaster(1), 5), "0");
}

SIM_TEST(GroupLoss, AReaderOfADeletedTopicBeginsAtZeroAtASlaveAndAfterItsPromotion) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.group().Kill(BeginWithARecreatedTopic(ctx, pair));
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 1, 5), "0");
  pair.group().Promote(ctx, pair.client(), 1).value();
  ASSERT_EQ(pair.AwaitMaster(), 1);
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 1, 5), "0");
}

SIM_TEST(GroupLoss, AReaderOfADeletedTopicBeginsAtZeroAtASlaveThatWasAway) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.SendMany(pair.Begin(), "old", 5);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Kill(1);
  RecreateTopic(ctx, pair, 0);
  pair.group().Start(1);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.SleepFor(seconds(1));
  pair.group().Kill(0);
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 1, 5), "0");
}

SIM_TEST(GroupLoss, ASlaveSendsNoReaderBackForAnOldDeletion) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  BeginWithARecreatedTopic(ctx, pair);
  ASSERT_EQ(OffsetThatAReaderIsSentTo(pair, 0, 5), "0");
  pair.SleepFor(minutes(11));
  ASSERT_FALSE(StatusOfMember(ctx, pair, 1).master);
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 1, 5), "none");

  pair.group().LoseDisk(1);
  pair.group().Start(1);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  ASSERT_FALSE(StatusOfMember(ctx, pair, 1).master);
  EXPECT_EQ(OffsetThatAReaderIsSentTo(pair, 1, 5), "none");
}

// HA-70, HA-71.
SIM_TEST_OPTIONS(MissingReplicas, ASlaveIsMissedThroughARestartOfItsMasterUntilItIsRetired, 1,
                 sim::WithWarnings()) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Begin();
  pair.SleepFor(seconds(1));
  EXPECT_THAT(MissingIds(ctx, pair, 0), IsEmpty());
  pair.group().Kill(1);
  pair.SleepFor(seconds(2));
  EXPECT_THAT(sim::TheWarnings().lines,
              Contains(HasSubstr("the replica 2 at " + pair.group().broker_at(1).address)));
  pair.group().Kill(0);
  pair.group().Start(0);
  pair.SleepFor(minutes(20));
  EXPECT_THAT(MissingIds(ctx, pair, 0), ElementsAre("2"));

  UpdateBrokerConfig(ctx, pair.client(), pair.group().broker_at(0), "retiredReplicaIds=7, 2")
      .value();
  EXPECT_THAT(MissingIds(ctx, pair, 0), IsEmpty());
}

SIM_TEST(MissingReplicas, APromotedSlaveMissesTheFormerMasterUntilThatFollowsIt) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.SendMany(pair.Begin(), "m", 3);
  pair.SleepFor(seconds(5));
  pair.group().Kill(0);
  pair.group().Promote(ctx, pair.client(), 1).value();
  ASSERT_EQ(pair.AwaitMaster(), 1);
  EXPECT_THAT(MissingIds(ctx, pair, 1), ElementsAre("former-master"));
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 1);
  EXPECT_THAT(MissingIds(ctx, pair, 1), IsEmpty());
}

SIM_TEST(MissingReplicas, ANewLeaderNamesTheFormerOneWithItsAddress) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  three.SleepFor(seconds(1));
  three.group().Kill(old);
  const auto missing = StatusOfMember(ctx, three, three.AwaitMaster(1)).missing_replicas.value();
  ASSERT_EQ(missing.size(), 1U);
  EXPECT_EQ(missing[0].replica_id, fmt::format("n{}", old));
  EXPECT_EQ(missing[0].addr, three.group().broker_at(old).address);
}

// HA-72.
SIM_TEST(MissingReplicas, AGroupWithoutALeaderSaysForWhichMemberItWaits) {
  ReplicaScenario three(ctx, sim, {});
  const int off = three.Begin();
  const int rebooted = (off + 1) % 3;
  three.SleepFor(seconds(1));
  three.group().Kill(off);
  three.group().PowerCut(rebooted);
  three.group().Start(rebooted);
  three.SleepFor(seconds(15));
  EXPECT_THAT(StatusOfMember(ctx, three, (off + 2) % 3).waiting.value_or(""),
              testing::AllOf(HasSubstr(fmt::format("n{} may have lost data", rebooted)),
                             HasSubstr(fmt::format("Start n{} at", off))));
}

SIM_TEST(MissingReplicas, ASyncMasterThatWaitsForItsSlaveSaysSoAtItsPort) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 2});
  pair.SendMany(pair.Begin(), "m", 3);
  pair.SleepFor(seconds(1));
  pair.group().Kill(1);
  pair.group().PowerCut(0);
  pair.group().Start(0);
  pair.SleepFor(seconds(10));
  EXPECT_THAT(StatusOfMember(ctx, pair, 0).waiting.value_or(""),
              HasSubstr("waits for the slave 2"));
  EXPECT_EQ(pair.Send(0, "m"), ResponseCode::kServiceNotAvailable);
}

// BROKER-90.
SIM_TEST(MissingReplicas, AMasterThatIsCutOffLeavesTheRoutesWithinTwentySeconds) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Begin();
  pair.SleepFor(seconds(40));
  pair.Isolate(0);
  pair.SleepFor(seconds(21));
  const auto route = client::LookUpTopicRoute(ctx, pair.client(), ReplicaScenario::kTopic).value();
  EXPECT_THAT(route.broker_datas.at(0).broker_addrs, ElementsAre(testing::Key(2)));
}

// HA-8.
SIM_TEST_OPTIONS(ReplicationPort, AnHttpRequestIsLoggedAsThat, 1, sim::WithWarnings()) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Begin();
  Context timed = ctx.WithTimeout(seconds(3));
  ha::Link link(runtime::Dial(timed, sim.runtime().network(), pair.group().ha_address(0)).value(),
                seconds(1));
  link.Write(ctx, AsBytes("GET /metrics HTTP/1.1\r\n\r\n")).value();
  pair.SleepFor(seconds(1));
  EXPECT_THAT(sim::TheWarnings().lines, Contains(HasSubstr("has sent an HTTP request")));
}

}  // namespace
}  // namespace rmq::simtest
