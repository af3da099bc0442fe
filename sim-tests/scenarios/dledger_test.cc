// A DLedger group of three goes on without any one member, and never shows or acknowledges what a
// later leader lacks.
#include "broker/broker.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"
#include "runtime/gate.h"
#include "scenarios/replica_scenario.h"
#include "wire/client_bodies.h"
#include "wire/heartbeat_data.h"
#include "wire/message_properties.h"
#include "wire/offset_headers.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::UnorderedElementsAre;
using wire::ResponseCode;

// DLEDGER-4, M16.
SIM_TEST_SEEDS(DLedger, EachLeaderInTurnIsKilledAndAnotherGoesOnWithinTwoSeconds, 10) {
  ReplicaScenario three(ctx, sim, {});
  int leader = three.Begin();
  std::vector<std::string> acked;
  for (int round = 0; round < 3; ++round) {
    for (const auto& body : three.SendMany(leader, fmt::to_string(round), 5)) acked.push_back(body);
    three.group().Kill(leader);
    const Tick killed = ctx.Now();
    const int dead = std::exchange(leader, three.AwaitMaster(1));
    ASSERT_GE(leader, 0);
    EXPECT_LT(ctx.Now() - killed, seconds(2));
    three.group().Start(dead);
    ASSERT_EQ(three.AwaitMaster(2), leader);
  }
  EXPECT_EQ(three.Read(leader), acked);
}

// DLEDGER-5, DLEDGER-7, HA-4, M17.
SIM_TEST(DLedger, ALeaderThatIsCutOffAcknowledgesAndShowsNothing) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  three.Send(old, "before");
  three.Isolate(old);
  runtime::TaskGroup reader(ctx);
  reader.Spawn("read", [&](Context& own) {
    own.SleepFor(seconds(1)).value();
    const auto max = Call(own, three.client(), three.group().broker_at(old),
                          wire::MakeRequest(wire::RequestCode::kGetMaxOffset,
                                            wire::GetMaxOffsetRequestHeader{.topic = "orders"}));
    EXPECT_EQ(max->ext_fields.Find("offset"), "1");
  });
  EXPECT_EQ(static_cast<int>(three.Send(old, "cut off")), -1);
  reader.Wait();
  three.SleepFor(seconds(2));
  const int leader = three.AwaitMaster(1);
  ASSERT_NE(leader, old);
  EXPECT_EQ(three.Pull(old, 0).response_code(), ResponseCode::kServiceNotAvailable);
  three.Send(leader, "after");

  sim.Heal();
  EXPECT_TRUE(three.AwaitEqualLogs(old, leader));
  EXPECT_THAT(three.Read(leader), ElementsAre("before", "after"));
}

bool LogFileHas(ReplicaScenario& group, int member, std::string_view body) {
  const auto bytes = group.group().machine(member).disk().ReadFile(ReplicaScenario::kFirstLogFile);
  return bytes.value_or("").contains(body);
}

// HA-37.
SIM_TEST(DLedger, FollowersGetABatchWhileTheLeaderWritesIt) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  three.Send(leader, "before");
  three.group().machine(leader).disk().StallFor(seconds(1));
  std::optional<ResponseCode> answer;
  runtime::TaskGroup sender(ctx);
  sender.Spawn("send", [&](Context& own) { answer = three.Send(own, leader, "in flight"); });
  three.SleepFor(milliseconds(900));
  EXPECT_TRUE(LogFileHas(three, (leader + 1) % 3, "in flight"));
  EXPECT_EQ(answer, std::nullopt);

  // The acknowledgements that came during the write count.
  three.Isolate(leader);
  sender.Wait();
  EXPECT_EQ(answer, ResponseCode::kSuccess);
}

// HA-37.
SIM_TEST_SEEDS(DLedger, ALeaderStepsDownIfItCannotWriteWhatItHasSent, 5) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  three.Send(old, "before");
  sim::Disk& disk = three.group().machine(old).disk();
  three.SleepFor(seconds(2));  // A failed sync would stop the broker.
  disk.SetReadOnly(true);
  EXPECT_EQ(static_cast<int>(three.Send(old, "sent alone")), -1);
  disk.SetReadOnly(false);

  const int leader = three.AwaitMaster(2);
  ASSERT_NE(leader, old);
  EXPECT_EQ(three.Send(leader, "after"), ResponseCode::kSuccess);
  EXPECT_THAT(three.Read(leader), ElementsAre("before", "sent alone", "after"));
  EXPECT_TRUE(three.AwaitEqualLogs(old, leader));
}

// DLEDGER-5, M22: what an earlier term has left is not confirmed by an election.
SIM_TEST(DLedger, ALeaderShowsNothingBeforeAMajorityHasItsEpoch) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int voter = (leader + 1) % 3;
  three.group().Kill(voter);
  three.group().Kill((leader + 2) % 3);
  EXPECT_NE(three.Send(leader, "one has it"), ResponseCode::kSuccess);
  const int64_t term = three.group().NoteOf(leader).term;
  three.group().Start(voter);
  for (int i = 0; i < 100'000 && three.group().LeaderAfter(term) < 0; ++i) {
    three.SleepFor(microseconds(100));
  }
  ASSERT_EQ(three.group().LeaderAfter(term), leader);
  three.group().Kill(voter);
  three.SleepFor(seconds(1));
  EXPECT_EQ(three.Pull(leader, 0).response_code(), ResponseCode::kServiceNotAvailable);
}

// DLEDGER-5.
SIM_TEST(DLedger, ThreeOfFiveAcknowledgeAndTwoDoNot) {
  ReplicaScenario five(ctx, sim, {.size = 5});
  const int leader = five.Begin();
  five.Isolate((leader + 1) % 5);
  five.Isolate((leader + 2) % 5);
  EXPECT_EQ(five.Send(leader, "three have it"), ResponseCode::kSuccess);
  five.Isolate((leader + 3) % 5);
  EXPECT_NE(five.Send(leader, "two have it"), ResponseCode::kSuccess);
}

// DLEDGER-3, DLEDGER-6, M21.
SIM_TEST(DLedger, AMemberWithANewDiskDoesNotElectOneThatLacksMessages) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int behind = (leader + 1) % 3;
  const int emptied = (leader + 2) % 3;
  three.SleepFor(seconds(1));
  three.group().Kill(behind);
  const auto acked = three.SendMany(leader, "m", 5);
  three.group().Kill(leader);
  three.group().LoseDisk(emptied);
  three.group().Start(emptied);
  three.group().Start(behind);
  EXPECT_EQ(three.AwaitMaster(), -1);

  three.group().Start(leader);
  ASSERT_EQ(three.AwaitMaster(2), leader);
  EXPECT_EQ(three.Read(leader), acked);
  EXPECT_TRUE(three.AwaitEqualLogs(emptied, leader));
}

// Member 0, whose log is rotten, leads again; then member 2 comes with an empty disk.
void ExpectANewMemberToGetTheWholeLog(ReplicaScenario& three) {
  three.SleepFor(seconds(15));
  ASSERT_EQ(three.AwaitMaster(2), 0);
  three.group().LoseDisk(2);
  three.group().Start(2);
  EXPECT_TRUE(three.AwaitEqualLogs(2, 1));
  EXPECT_TRUE(three.AwaitEqualLogs(0, 1));
}

// HA-15.
SIM_TEST(DLedger, ALeaderMendsWhatANewMemberFindsRotten) {
  ReplicaScenario three(ctx, sim, {.keys = {{"preferredLeaderId", "n0"}}});
  three.SendMany(three.Begin(), "m", 100);
  three.SleepFor(seconds(1));
  three.Rot(0, "m-1");
  ExpectANewMemberToGetTheWholeLog(three);
}

// HA-15. The first record claims some 8 KiB, which is more than the whole log has.
SIM_TEST(DLedger, ANewMemberWaitsNotForTheEndOfARecordWithARottenSize) {
  ReplicaScenario three(ctx, sim, {.keys = {{"preferredLeaderId", "n0"}}});
  three.SendMany(three.Begin(), "m", 10);
  three.SleepFor(seconds(1));
  three.RotAt(0, 2, 0x20);
  ExpectANewMemberToGetTheWholeLog(three);
}

// HA-41, M20.
SIM_TEST_SEEDS(DLedger, ATopicThatWasMadeOutlivesItsLeader, 10) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  three.SleepFor(seconds(1));
  SetTopicVersion(ctx, three.client(), three.group().broker_at(old), "fresh", 2).value();
  three.group().Kill(old);
  EXPECT_TRUE(three.HasTopic(three.AwaitMaster(), "fresh"));
}

// DLEDGER-14, M20.
SIM_TEST(DLedger, ALeaderThatIsCutOffDoesNotSayThatATopicOrAGroupIsMade) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  three.Isolate(old);
  const BrokerAt at = three.group().broker_at(old);
  runtime::TaskGroup other(ctx);
  other.Spawn("make group", [&](Context& own) {
    EXPECT_FALSE(SetGroupVersion(own, three.client(), at, "fresh", 2).has_value());
  });
  EXPECT_FALSE(SetTopicVersion(ctx, three.client(), at, "fresh", 2).has_value());
  other.Wait();
}

// HA-45. Java's consumers raise the version at each rebalance. The first leader misses that.
SIM_TEST(DLedger, ALeaderRecordsTheSubscriptionVersionsThatItHeardAsAFollower) {
  ReplicaScenario three(ctx, sim, {});
  const int first = three.Begin();
  const auto heartbeat = [&](int member, int64_t version) {
    const wire::ConsumerData billing{
        .group_name = "billing",
        .subscription_data_set = {{.sub_string = "*", .sub_version = version, .topic = "orders"}}};
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kHeartBeat);
    request.body = Bytes::Copy(
        wire::ToJson(wire::HeartbeatData{.client_id = "shop", .consumer_data_set = {billing}}));
    ASSERT_EQ(three.Ask(member, std::move(request)).response_code(), ResponseCode::kSuccess);
  };
  heartbeat(first, 1);
  three.Send(first, "m");
  three.SleepFor(seconds(2));
  heartbeat((first + 1) % 3, 2);
  heartbeat((first + 2) % 3, 2);
  three.group().Kill(first);
  ASSERT_NE(three.AwaitMaster(1), -1);
  three.SleepFor(seconds(1));
  three.group().Kill((first + 1) % 3);
  three.group().Kill((first + 2) % 3);
  for (int member = 0; member < 3; ++member) three.group().Start(member);

  const wire::PullMessageRequestHeader pull{
      .consumer_group = "billing", .topic = "orders", .max_msg_nums = 1, .sub_version = 2};
  const auto answer =
      three.Ask(three.AwaitMaster(2), wire::MakeRequest(wire::RequestCode::kPullMessage, pull));
  EXPECT_EQ(answer.response_code(), ResponseCode::kSuccess);
}

// HA-45: no heartbeat reaches the second leader or the third.
SIM_TEST(DLedger, SubscriptionsAndLocksOutliveTwoLeaders) {
  ReplicaScenario three(ctx, sim, {});
  int leader = three.Begin();
  const auto tell = [&](wire::RequestCode code, const auto& body) {
    wire::RemotingCommand request = wire::MakeRequest(code);
    request.body = Bytes::Copy(wire::ToJson(body));
    return three.Ask(leader, std::move(request));
  };
  const auto locks = [&](const std::string& client_id) {
    const auto answer = tell(wire::RequestCode::kLockBatchMq,
                             wire::LockBatchRequestBody{.client_id = client_id,
                                                        .consumer_group = "billing",
                                                        .mq_set = {{"orders", "broker-a", 0}}});
    return !wire::FromJson<wire::LockBatchResponseBody>(answer.body).value().lock_ok_mq_set.empty();
  };
  const wire::ConsumerData billing{
      .group_name = "billing", .subscription_data_set = {{.sub_string = "*", .topic = "orders"}}};
  tell(wire::RequestCode::kHeartBeat,
       wire::HeartbeatData{.client_id = "first", .consumer_data_set = {billing}});
  ASSERT_TRUE(locks("first"));
  three.Send(leader, "m");
  for (int round = 0; round < 2; ++round) {
    three.SleepFor(seconds(2));
    three.group().Kill(leader);
    three.group().Start(std::exchange(leader, three.AwaitMaster(1)));
  }
  const wire::PullMessageRequestHeader pull{
      .consumer_group = "billing", .topic = "orders", .max_msg_nums = 1};
  EXPECT_EQ(
      three.Ask(leader, wire::MakeRequest(wire::RequestCode::kPullMessage, pull)).response_code(),
      ResponseCode::kSuccess);
  EXPECT_FALSE(locks("second"));
  EXPECT_TRUE(locks("first"));
}

// HA-44, M15, M23.
SIM_TEST_SEEDS(DLedger, MessagesThatWaitComeOnceAtTheNextLeader, 5) {
  ReplicaScenario three(ctx, sim, {.keys = {{"messageDelayLevel", "1s 8s"}}});
  const int old = three.Begin();
  three.Send(old, "short delay", OneProperty(wire::kPropertyDelayTimeLevel, "1"));
  three.Send(old, "long delay", OneProperty(wire::kPropertyDelayTimeLevel, "2"));
  three.Send(old, "long timer", OneProperty(wire::kPropertyTimerDelaySec, "9"));
  three.Send(old, "short timer", OneProperty(wire::kPropertyTimerDelaySec, "1"));
  three.SleepFor(seconds(4));
  three.group().Kill(old);
  const int leader = three.AwaitMaster();
  EXPECT_THAT(three.Read(leader), UnorderedElementsAre("short delay", "short timer"));
  three.SleepFor(seconds(20));
  EXPECT_THAT(three.Read(leader),
              UnorderedElementsAre("short delay", "short timer", "long delay", "long timer"));
}

// HA-7, RETAIN-12. Without a majority the new leader does not get to serve.
SIM_TEST(DLedger, ALeaderThatDoesNotServeYetKeepsTheLogOfAMessageThatWaits) {
  ReplicaScenario three(
      ctx, sim,
      {.keys = {
           {"fileReservedTime", "0"}, {"deleteWhen", "00"}, {"cleanResourceInterval", "100"}}});
  const int old = three.Begin();
  three.Send(old, "timer", OneProperty(wire::kPropertyTimerDelaySec, "600"));
  three.SendMany(old, "m", 600);
  three.SleepFor(seconds(70));
  const int64_t term = three.group().NoteOf(old).term;
  three.group().Kill(old);
  for (int i = 0; i < 100'000 && three.group().LeaderAfter(term) < 0; ++i) {
    three.SleepFor(microseconds(100));
  }
  const int leader = three.group().LeaderAfter(term);
  ASSERT_GE(leader, 0);
  three.group().Kill(3 - old - leader);
  three.SleepFor(seconds(1));
  EXPECT_TRUE(three.group().machine(leader).disk().HasFile(ReplicaScenario::kFirstLogFile));
}

// DLEDGER-8.
SIM_TEST_SEEDS(DLedger, ThePreferredLeaderTakesOverWhenItIsBack, 10) {
  ReplicaScenario three(ctx, sim, {.keys = {{"preferredLeaderId", "n2"}}});
  three.Begin();
  three.SleepFor(seconds(1));
  three.group().Kill(2);
  const auto acked = three.SendMany(three.AwaitMaster(1), "m", 5);
  three.group().Start(2);
  three.SleepFor(seconds(15));
  ASSERT_EQ(three.AwaitMaster(2), 2);
  EXPECT_EQ(three.Read(2), acked);
}

// DLEDGER-8, seed 80013106.
SIM_TEST_OPTIONS(DLedger, ThePreferredLeaderWinsThoughItHearsOfTheTransferLate, 20,
                 sim::WithWarnings()) {
  ReplicaScenario three(ctx, sim, {.keys = {{"preferredLeaderId", "n2"}}});
  three.Begin();
  three.SleepFor(seconds(1));
  three.group().Kill(2);
  three.AwaitMaster(1);
  three.group().Start(2);
  std::vector<std::string>& warnings = sim::TheWarnings().lines;
  warnings.clear();
  const auto is_transfer = [](const std::string& line) {
    return line.contains("transfers leadership");
  };
  Context timed = ctx.WithTimeout(seconds(30));
  while (std::ranges::none_of(warnings, is_transfer)) {
    ASSERT_TRUE(timed.SleepFor(milliseconds(5)).has_value());
  }
  sim.Pause(three.group().process(2), milliseconds(220));
  three.SleepFor(seconds(3));
  EXPECT_EQ(three.AwaitMaster(2), 2);
}

// Sets preferredLeaderId on each member. `preferred` is paused before the leader learns of it.
void Prefer(Context& ctx, ReplicaScenario& s, int preferred, int leader, nanoseconds pause) {
  const std::string line = fmt::format("preferredLeaderId=n{}", preferred);
  for (int i = 1; i <= s.group().size(); ++i) {
    const int member = (leader + i) % s.group().size();
    if (member == leader) s.name_servers().sim().Pause(s.group().process(preferred), pause);
    UpdateBrokerConfig(ctx, s.client(), s.group().broker_at(member), line).value();
  }
}

// DLEDGER-17. With five members it needs the pre-vote of a follower, too.
SIM_TEST_SEEDS(DLedger, NoOtherMemberCampaignsWhileTheSuccessorIsSlow, 10) {
  ReplicaScenario five(ctx, sim, {.size = 5});
  const int leader = five.Begin();
  const auto acked = five.SendMany(leader, "m", 5);
  five.SleepFor(seconds(11));
  const int64_t term = five.group().NoteOf(leader).term;
  const int successor = (leader + 1) % 5;
  Prefer(ctx, five, successor, leader, milliseconds(700));
  five.SleepFor(seconds(3));
  ASSERT_EQ(five.AwaitMaster(4), successor);
  EXPECT_EQ(five.group().NoteOf(successor).term, term + 1);
  EXPECT_EQ(five.Read(successor), acked);
}

// DLEDGER-17.
SIM_TEST_SEEDS(DLedger, AnotherMemberLeadsIfTheSuccessorDoesNotAnswer, 5) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  three.SleepFor(seconds(11));
  const int64_t term = three.group().NoteOf(leader).term;
  Prefer(ctx, three, (leader + 1) % 3, leader, seconds(10));
  EXPECT_TRUE(WaitUntil(ctx, seconds(3), [&] { return three.group().LeaderAfter(term) >= 0; }));
  EXPECT_EQ(three.Send(three.AwaitMaster(1), "m"), ResponseCode::kSuccess);
}

// DLEDGER-8, DLEDGER-17.
SIM_TEST_SEEDS(DLedger, ALeaderThatStopsHasASuccessorWhenItExits, 10) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const auto acked = three.SendMany(leader, "m", 5);
  three.SleepFor(seconds(1));
  const int64_t term = three.group().NoteOf(leader).term;
  three.group().Stop(leader);
  ASSERT_TRUE(WaitUntil(ctx, seconds(30), [&] { return !three.group().Runs(leader); }));
  const ha::ReplicaState last = three.group().NoteOf(leader);
  const int successor = three.AwaitMaster(1);
  EXPECT_EQ(last.term, term + 1);
  EXPECT_EQ(last.voted_for, fmt::format("n{}", successor));
  EXPECT_EQ(three.Read(successor), acked);
}

// META-8, HA-44. The followers may take the state id that a leader draws while it hands over.
SIM_TEST_SEEDS(DLedger, ALeaderThatHasHandedOverDropsItsTimerWheel, 10) {
  ReplicaScenario three(ctx, sim, {.keys = {{"preferredLeaderId", "n2"}}});
  three.Begin();
  three.SleepFor(seconds(1));
  three.group().Kill(2);
  const int old = three.AwaitMaster(1);
  three.Send(old, "timer", OneProperty(wire::kPropertyTimerDelaySec, "600"));
  three.group().Start(2);
  three.SleepFor(seconds(30));
  ASSERT_EQ(three.AwaitMaster(2), 2);
  EXPECT_FALSE(three.group().machine(old).disk().HasFile("store/timerwheel"));
}

// Files written for Apache's DLedger often say so.
SIM_TEST(DLedger, ABrokerIdOfMinusOneIsTaken) {
  ReplicaScenario three(ctx, sim, {.keys = {{"brokerId", "-1"}}});
  EXPECT_EQ(three.Send(three.Begin(), "m"), ResponseCode::kSuccess);
}

// DLEDGER-9.
SIM_TEST(DLedger, AStartNamesTheKeyThatIsWrong) {
  const auto error_of = [&](const KeyValues& keys) {
    broker::BrokerOptions options{.overrides = keys};
    options.overrides.emplace_back("enableDLegerCommitLog", "true");
    return broker::RunBroker(ctx, sim.runtime(), std::move(options)).error().message();
  };
  EXPECT_THAT(error_of({}), testing::HasSubstr("dLegerPeers=: DLedger needs its members"));
  EXPECT_THAT(error_of({{"dLegerPeers", "n0-a:1;b:2"}}),
              testing::HasSubstr("'b:2' is not id-host:port"));
  EXPECT_THAT(error_of({{"dLegerPeers", "n0-a:1"}, {"dLegerSelfId", "n1"}}),
              testing::HasSubstr("dLegerSelfId=n1: dLegerPeers has no such member"));
}

}  // namespace
}  // namespace rmq::simtest
