// Topics, groups, offsets and locks of a group of replicas are what its log says, whoever leads.
#include <algorithm>

#include "client/consumer/pop_call.h"
#include "harness/checkers/log_auditor.h"
#include "harness/checkers/replica_comparison.h"
#include "harness/cluster/broker_view.h"
#include "runtime/gate.h"
#include "scenarios/replica_scenario.h"
#include "wire/client_bodies.h"
#include "wire/route_data.h"
#include "wire/topic_config.h"

namespace rmq::simtest {
namespace {

using wire::RequestCode;
using wire::ResponseCode;

using Fields = std::vector<std::pair<std::string, std::string>>;

wire::RemotingCommand RequestWith(RequestCode code, const Fields& fields) {
  wire::RemotingCommand request = wire::MakeRequest(code);
  for (const auto& [name, value] : fields) request.ext_fields.Set(name, value);
  return request;
}

wire::RemotingCommand TopicWithQueues(const std::string& topic, int queues) {
  return RequestWith(RequestCode::kUpdateAndCreateTopic,
                     {{"topic", topic},
                      {"defaultTopic", "TBW102"},
                      {"readQueueNums", fmt::to_string(queues)},
                      {"writeQueueNums", fmt::to_string(queues)},
                      {"perm", "6"},
                      {"topicFilterType", "SINGLE_TAG"},
                      {"order", "false"}});
}

bool TakesLock(ReplicaScenario& group, int member, const std::string& client_id) {
  wire::RemotingCommand request = wire::MakeRequest(RequestCode::kLockBatchMq);
  request.body = Bytes::Copy(wire::ToJson(wire::LockBatchRequestBody{
      .client_id = client_id,
      .consumer_group = "billing",
      .mq_set = {{.topic = "orders", .broker_name = "broker-a", .queue_id = 0}}}));
  const wire::RemotingCommand answer = group.Ask(member, std::move(request));
  return answer.response_code() == ResponseCode::kSuccess &&
         !wire::FromJson<wire::LockBatchResponseBody>(answer.body).value().lock_ok_mq_set.empty();
}

// Makes the group "billing", and commits.
void ReadUpTo(ReplicaScenario& group, int member, int64_t offset) {
  group.Pull(member, 0);
  ASSERT_EQ(group.Commit(member, offset), ResponseCode::kSuccess);
}

// Sends leave a reserve, which only metadata records fill.
void FillDisk(Context& ctx, ReplicaScenario& group, int member) {
  group.group().machine(member).disk().SetCapacity(0);
  while (group.Send(member, "fills the file") == ResponseCode::kSuccess) {
  }
  const BrokerAt broker = group.group().broker_at(member);
  for (int version = 1;
       SetTopicVersion(ctx, group.client(), broker, "filler", version).has_value();) {
    ++version;
  }
}

// The queue offset of the last of two messages, which are leased for an hour.
Result<int64_t> PopTwo(ReplicaScenario& group, int member) {
  const wire::PopMessageRequestHeader pop{.consumer_group = "billing",
                                          .topic = ReplicaScenario::kTopic,
                                          .max_msg_nums = 2,
                                          .invisible_time = 3'600'000,
                                          .init_mode = wire::kInitAtFirst};
  const auto answer = group.Ask(member, wire::MakeRequest(RequestCode::kPopMessage, pop));
  RMQ_TRY(const auto popped, client::ReadPopAnswer(pop, "broker-a", answer));
  return popped.at(1).handle.offset;
}

// META-2: the member that was away has no vote of the other.
SIM_TEST_SEEDS(ReplicatedMetadata, AMemberThatWasAwayBringsNoOldOffsetBack, 12) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  const int away = (old + 1) % 3;
  three.SendMany(old, "m", 9);
  ReadUpTo(three, old, 1);
  three.SleepFor(seconds(7));
  three.group().Stop(away);
  three.SleepFor(seconds(2));
  ReadUpTo(three, old, 9);
  three.SleepFor(seconds(2));
  three.group().Kill(old);
  three.group().Start(away);
  EXPECT_EQ(three.Committed(three.AwaitMaster(1)), 9);
}

// META-10.
SIM_TEST_SEEDS(ReplicatedMetadata, ALeaderThatStopsInOrderLosesNoOffset, 5) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  three.SendMany(old, "m", 9);
  three.SleepFor(seconds(2));
  ReadUpTo(three, old, 9);
  three.group().Stop(old);
  three.SleepFor(seconds(2));
  EXPECT_EQ(three.Committed(three.AwaitMaster(1)), 9);
}

// META-3, BROKER-ADMIN-15: a member of the group that has not heard of it does not undo it either.
SIM_TEST_SEEDS(ReplicatedMetadata, AnAnsweredResetOutlivesItsLeader, 5) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  three.SendMany(old, "m", 9);
  ReadUpTo(three, old, 9);
  three.SleepFor(seconds(2));
  const auto reset = three.Ask(
      old,
      RequestWith(
          RequestCode::kInvokeBrokerToResetOffset,
          {{"topic", "orders"}, {"group", "billing"}, {"timestamp", "0"}, {"isForce", "true"}}));
  ASSERT_EQ(reset.response_code(), ResponseCode::kSuccess);
  three.group().Kill(old);
  const int leader = three.AwaitMaster(1);
  EXPECT_EQ(three.Committed(leader), 0);
  three.Commit(leader, 9);
  EXPECT_EQ(three.Committed(leader), 0);
}

// META-11, HA-52.
SIM_TEST_SEEDS(ReplicatedMetadata, AQueueHasOneHolderAtAllMembers, 5) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  ASSERT_TRUE(TakesLock(three, old, "one"));
  EXPECT_FALSE(TakesLock(three, (old + 1) % 3, "two"));
  three.group().Kill(old);
  const int leader = three.AwaitMaster(1);
  EXPECT_FALSE(TakesLock(three, leader, "two"));
  EXPECT_TRUE(TakesLock(three, leader, "one"));
}

// HA-80.
SIM_TEST(ReplicatedMetadata, EachMemberTakesTheDeletionOfATopic) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const auto deletion = RequestWith(RequestCode::kDeleteTopicInBroker, {{"topic", "orders"}});
  for (const int member : {(leader + 1) % 3, leader, (leader + 2) % 3}) {
    EXPECT_EQ(three.Ask(member, deletion).response_code(), ResponseCode::kSuccess);
    EXPECT_FALSE(three.HasTopic(leader, "orders"));
  }
}

// HA-80, BROKER-ADMIN-14.
SIM_TEST(ReplicatedMetadata, AQueueThatWasCleanedThroughTheSlaveRestartsAtZeroOnBoth) {
  ReplicaScenario pair(ctx, sim, SyncPair());
  pair.Begin();
  const auto send_to_second_queue = [&](int member) {
    return SendToQueue(ctx, pair.client(), pair.group().broker_at(member), "cut", 1, "m")
        .value()
        .queue_offset;
  };
  pair.Ask(0, TopicWithQueues("cut", 2));
  for (int i = 0; i < 3; ++i) send_to_second_queue(0);
  pair.Ask(0, TopicWithQueues("cut", 1));
  pair.SendMany(0, "filler", 600);
  pair.SleepFor(seconds(70));
  ExpireMessages(ctx, pair.client(), pair.group().broker_at(0)).value();
  pair.SleepFor(seconds(20));

  for (const RequestCode code :
       {RequestCode::kCleanExpiredConsumeQueue, RequestCode::kCleanUnusedTopic}) {
    EXPECT_EQ(pair.Ask(1, wire::MakeRequest(code)).response_code(), ResponseCode::kSuccess);
  }
  pair.Ask(0, TopicWithQueues("cut", 2));
  EXPECT_EQ(send_to_second_queue(0), 0);
  const auto end = RequestWith(RequestCode::kGetMaxOffset, {{"topic", "cut"}, {"queueId", "1"}});
  EXPECT_TRUE(WaitUntil(ctx, seconds(5),
                        [&] { return pair.Ask(1, end).ext_fields.Find("offset") == "1"; }));
}

// META-3.
SIM_TEST(ReplicatedMetadata, ALeaderShowsNoChangeThatNoMajorityHas) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  three.Send(leader, "stays");
  three.Isolate(leader);
  runtime::TaskGroup reader(ctx);
  reader.Spawn("read", [&](Context& own) {
    own.SleepFor(seconds(1)).value();
    const auto topic = Call(own, three.client(), three.group().broker_at(leader),
                            RequestWith(RequestCode::kGetTopicConfig, {{"topic", "orders"}}));
    EXPECT_TRUE(topic.has_value() && topic->response_code() == ResponseCode::kSuccess);
  });
  const auto deleted =
      three.Ask(leader, RequestWith(RequestCode::kDeleteTopicInBroker, {{"topic", "orders"}}));
  EXPECT_NE(deleted.response_code(), ResponseCode::kSuccess);
  reader.Wait();
}

// HA-9: with five members, the leader and one follower are no majority.
SIM_TEST(ReplicatedMetadata, AFollowerShowsNoMessageThatIsNotCommitted) {
  ReplicaScenario five(ctx, sim, {.size = 5});
  const int leader = five.Begin();
  const int follower = (leader + 1) % 5;
  const auto found_at_follower = [&](const std::string& key) {
    const Fields query = {{"topic", "orders"},
                          {"key", key},
                          {"maxNum", "8"},
                          {"beginTimestamp", "0"},
                          {"endTimestamp", fmt::to_string(INT64_MAX)}};
    return five.Ask(follower, RequestWith(RequestCode::kQueryMessage, query)).response_code() ==
           ResponseCode::kSuccess;
  };
  five.Send(leader, "committed", OneProperty("KEYS", "old"));
  five.SleepFor(seconds(1));
  for (int i = 2; i < 5; ++i) five.Isolate((leader + i) % 5);
  ASSERT_NE(five.Send(leader, "two have it", OneProperty("KEYS", "new")), ResponseCode::kSuccess);
  ASSERT_TRUE(five.group().LogOf(follower).contains("two have it"));
  EXPECT_TRUE(found_at_follower("old"));
  EXPECT_FALSE(found_at_follower("new"));

  const Fields queue = {
      {"topic", "orders"}, {"queueId", "0"}, {"timestamp", fmt::to_string(INT64_MAX)}};
  for (const RequestCode code :
       {RequestCode::kGetMaxOffset, RequestCode::kSearchOffsetByTimestamp}) {
    EXPECT_EQ(five.Ask(follower, RequestWith(code, queue)).ext_fields.Find("offset"), "1");
  }
  five.group().Kill(leader);
  five.group().Kill(follower);
  five.group().Start(follower);
  five.SleepFor(seconds(5));
  EXPECT_EQ(five.Ask(follower, RequestWith(RequestCode::kGetMaxOffset, queue)).response_code(),
            ResponseCode::kServiceNotAvailable);
}

// HA-43.
SIM_TEST(ReplicatedMetadata, ASlaveThatRestartsKeepsTheOffsetsForItsMaster) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.SendMany(pair.Begin(), "m", 9);
  ReadUpTo(pair, 0, 1);
  pair.SleepFor(seconds(2));
  pair.group().Kill(0);
  ReadUpTo(pair, 1, 9);
  pair.group().Stop(1);
  pair.SleepFor(seconds(2));
  pair.group().Start(1);
  pair.SleepFor(seconds(2));
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_EQ(pair.Committed(0), 9);
}

// META-2, HA-41.
SIM_TEST(ReplicatedMetadata, APromotedSlaveKeepsATopicAsItWasShrunk) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Send(pair.Begin(), "in queue 0");
  ASSERT_EQ(pair.Ask(0, TopicWithQueues("orders", 0)).response_code(), ResponseCode::kSuccess);
  pair.group().Kill(0);
  ASSERT_TRUE(pair.group().Promote(ctx, pair.client(), 1).has_value());
  ASSERT_EQ(pair.AwaitMaster(), 1);
  const auto topic = pair.Ask(1, RequestWith(RequestCode::kGetTopicConfig, {{"topic", "orders"}}));
  EXPECT_EQ(wire::FromJson<wire::TopicConfig>(topic.body).value().read_queue_nums, 0);
}

// META-3.
SIM_TEST(ReplicatedMetadata, ASyncMasterWithoutItsSlaveTakesAChange) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 2});
  pair.Begin();
  pair.group().Kill(1);
  EXPECT_EQ(pair.Ask(0, TopicWithQueues("fresh", 2)).response_code(), ResponseCode::kSuccess);
  pair.group().Start(1);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  pair.SleepFor(seconds(1));
  EXPECT_TRUE(pair.HasTopic(1, "fresh"));
}

// HA-20: the records of what clients do meanwhile make no log worth keeping.
SIM_TEST(ReplicatedMetadata, AMasterWithANewDiskAndNewTopicsStillTakesItsSlavesLog) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  const std::vector<std::string> acked = pair.SendMany(pair.Begin(), "m", 3);
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.group().Kill(1);
  pair.group().LoseDisk(0);
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(), 0);
  for (int i = 0; i < 10; ++i) pair.Ask(0, TopicWithQueues(fmt::format("fresh-{}", i), 2));
  pair.group().Start(1);
  pair.SleepFor(seconds(10));
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  EXPECT_EQ(pair.Read(0), acked);
}

// META-8, META-6.
SIM_TEST(ReplicatedMetadata, AFileThatWasEditedAtTheMasterReachesItsSlave) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Begin();
  pair.group().Stop(0);
  pair.SleepFor(seconds(2));
  pair.group().machine(0).disk().WriteFile("store/config/topics.json",
                                           R"({"topicConfigTable":{"by-hand":{}}})");
  pair.group().Start(0);
  ASSERT_EQ(pair.AwaitMaster(1), 0);
  pair.SleepFor(seconds(1));
  EXPECT_TRUE(pair.HasTopic(1, "by-hand"));
  EXPECT_TRUE(pair.HasTopic(1, "orders"));  // META-18
}

// META-8.
SIM_TEST(ReplicatedMetadata, AFollowerThatStaysUpThroughAnElectionTakesNoSnapshot) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  three.SleepFor(seconds(10));
  const auto topics_of = [&](int member) {
    return three.group().machine(member % 3).disk().ReadFile("store/config/topics.json").value();
  };
  const std::vector<std::string> before = {topics_of(0), topics_of(1), topics_of(2)};
  three.group().Kill(old);
  const int leader = three.AwaitMaster(1);
  ASSERT_GE(leader, 0);
  three.Send(leader, "after");
  three.SleepFor(seconds(10));
  const int follower = 3 - old - leader;
  EXPECT_NE(topics_of(leader), before.at(leader));  // It has the new term.
  EXPECT_EQ(topics_of(follower), before.at(follower));
}

// META-8. After a start, a leader knows of no commit: its tables are as old as their files.
SIM_TEST_SEEDS(ReplicatedMetadata, ASnapshotHasTheRecordsThatHaveExpiredAtTheFollower, 5) {
  ReplicaScenario three(ctx, sim, {});
  ReplicaGroup& group = three.group();
  const int old = three.Begin();
  const int stale = (old + 1) % 3;
  const int follower = (old + 2) % 3;
  three.SendMany(old, "m", 9);
  ReadUpTo(three, old, 1);
  group.Kill(stale);
  group.Start(stale, {{"flushConsumerOffsetInterval", "3600000"}});
  three.SleepFor(seconds(5));
  ReadUpTo(three, old, 9);
  three.SleepFor(seconds(1));
  three.SendMany(old, "filler", 600);
  three.SleepFor(seconds(70));
  for (const int member : {old, follower}) {
    ExpireMessages(ctx, three.client(), group.broker_at(member)).value();
    three.SleepFor(seconds(20));
  }
  ASSERT_FALSE(group.machine(follower).disk().HasFile(ReplicaScenario::kFirstLogFile));

  group.Kill(follower);
  three.Send(old, "the stale member has the longer log");
  group.Kill(old);
  group.Kill(stale);
  group.Start(stale);
  group.Start(follower);
  ASSERT_EQ(three.AwaitMaster(1), stale);

  three.Send(stale, "the follower has the longer log");
  group.Kill(stale);
  group.Start(old);
  ASSERT_EQ(three.AwaitMaster(1), follower);
  EXPECT_EQ(three.Committed(follower), 9);
}

// META-8, seed 8000971. The member has the leader's state id from before it was cut off.
SIM_TEST(ReplicatedMetadata, AMemberWithAnEmptyLogTakesASnapshotIfRecordsHaveExpiredMeanwhile) {
  ReplicaScenario three(ctx, sim, {});
  ReplicaGroup& group = three.group();
  group.StartAll();
  const int leader = three.AwaitMaster(2);
  const int away = (leader + 1) % 3;
  three.SleepFor(seconds(1));
  three.Isolate(away);
  SetTopicVersion(ctx, three.client(), group.broker_at(leader), "orders", 1).value();
  three.SendMany(leader, "filler", 300);
  three.SleepFor(seconds(70));
  ExpireMessages(ctx, three.client(), group.broker_at(leader)).value();
  three.SleepFor(seconds(20));
  ASSERT_FALSE(group.machine(leader).disk().HasFile(ReplicaScenario::kFirstLogFile));

  sim.Heal();
  ASSERT_EQ(three.AwaitMaster(2), leader);
  EXPECT_TRUE(three.HasTopic(away, "orders"));
}

// Passes the log of a simulation to an auditor that is made later.
struct AuditorRelay final : sim::LogSink {
  void Write(Tick at, std::string_view process, runtime::LogLevel level, std::string_view area,
             std::string_view line) override {
    if (auditor != nullptr) auditor->Write(at, process, level, area, line);
  }
  LogAuditor* auditor = nullptr;
};
AuditorRelay auditor_relay;

sim::SimulationOptions WithAuditorRelay() {
  sim::SimulationOptions options;
  options.log_sink = &auditor_relay;
  return options;
}

// ORACLE-81, seed 8000014. The master removes two queues, and the auditor sees only the first go.
SIM_TEST_OPTIONS(ReplicaComparison, OnlyAQueueThatAnOperatorHasCleanedMayBeMissing, 1,
                 WithAuditorRelay()) {
  Scenario pair(ctx, sim, {.brokers = 1, .shapes = {{.size = 2}}});
  runtime::Gate watching;
  ctx.executor().Spawn(watching, "watch", [&](Context& own) { pair.cluster().WatchGroups(own); });
  pair.Begin(/*queues=*/3);
  LogAuditor auditor(pair.oracle(), nullptr);
  auditor.Watch(&pair.cluster());
  const BrokerAt master = pair.cluster().node_at(0);
  ASSERT_TRUE(pair.Send("old-1", Scenario::Queue(1)));
  ASSERT_TRUE(pair.Send("old-2", Scenario::Queue(2)));
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(pair.Send(fmt::format("filler-{}", i)));
  pair.SleepFor(seconds(70));
  pair.oracle().LetMessagesExpire();
  ExpireMessages(ctx, pair.client(), master).value();
  pair.SleepFor(seconds(20));
  const auto findings_after_cleaning = [&](int queues_left) {
    SetTopicVersion(ctx, pair.client(), master, Scenario::kTopic, queues_left).value();
    Tell(ctx, pair.client(), master, wire::MakeRequest(RequestCode::kCleanExpiredConsumeQueue))
        .value();
    auditor_relay.auditor = nullptr;
    CheckReplicasMatchMasters(ctx, pair.cluster(), pair.oracle(), seconds(5));
    return pair.Findings();
  };
  auditor_relay.auditor = &auditor;
  EXPECT_THAT(findings_after_cleaning(2), testing::IsEmpty());
  EXPECT_THAT(findings_after_cleaning(1),
              testing::ElementsAre(testing::HasSubstr("the bounds of orders/1")));
  watching.Close(ctx);
}

// HA-35.
SIM_TEST(ReplicatedMetadata, AMemberThatNamesNoVersionIsRefusedWithTheReason) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kAsyncMaster, .size = 2});
  pair.Begin();
  ha::Link old =
      ha::Link::Connect(ctx, sim.runtime().network(), pair.group().ha_address(0), seconds(3))
          .value();
  const std::string question = R"({"ask":"DESCRIBE","group":"broker-a","member":"old"})";
  std::string sizes;
  AppendBigEndian(sizes, static_cast<uint32_t>(question.size()));
  AppendBigEndian(sizes, uint32_t{0});
  ASSERT_TRUE(old.Write(ctx, AsBytes(sizes), AsBytes(question)).has_value());
  const Result<ha::Reply> reply = old.ReceiveReply(ctx);
  ASSERT_FALSE(reply.has_value());
  EXPECT_THAT(reply.error().message(), testing::HasSubstr("replication protocol versions 1 and 3"));
}

// ORACLE-51: a broker that has been told to stop still grants locks.
SIM_TEST(Cluster, CountsAStopWhenItIsOver) {
  Scenario one(ctx, sim, {});
  one.Begin();
  one.cluster().StopBroker(0);
  EXPECT_EQ(one.cluster().StopsAlone(0), 0);
  ASSERT_TRUE(one.StopBroker() && one.StartBroker());
  EXPECT_EQ(one.cluster().StopsAlone(0), 1);
}

// META-15. One member takes a snapshot while the leader has an offset without a record.
SIM_TEST_SEEDS(ReplicatedMetadata, MembersAgreeOnAnOffsetThatTheirLeaderCouldNotLog, 6) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  const int restarted = (old + 1) % 3;
  const int other = (old + 2) % 3;
  three.SendMany(old, "m", 9);
  ReadUpTo(three, old, 1);
  three.SleepFor(seconds(1));
  FillDisk(ctx, three, old);
  ReadUpTo(three, old, 9);
  three.group().Kill(restarted);
  three.group().Start(restarted);
  three.SleepFor(seconds(2));
  three.group().Kill(old);
  const int64_t shown = three.Committed(three.AwaitMaster(1));
  three.SleepFor(seconds(10));
  EXPECT_THAT(
      three.group().machine(other).disk().ReadFile("store/config/consumerOffset.json").value(),
      testing::ContainsRegex(fmt::format("orders@billing[^}}]*: *{}", shown)));
}

// META-15. The same with a pop, on which the second leader's records must not build.
SIM_TEST_SEEDS(ReplicatedMetadata, APopThatALeaderCouldNotLogCostsNoLeases, 16) {
  ReplicaScenario three(ctx, sim, {});
  const int first = three.Begin();
  three.SendMany(first, "m", 12);
  ASSERT_EQ(PopTwo(three, first), 1);
  FillDisk(ctx, three, first);
  ASSERT_FALSE(PopTwo(three, first).has_value());
  three.group().Kill((first + 1) % 3);
  three.group().Start((first + 1) % 3);
  three.SleepFor(seconds(2));
  three.group().Kill(first);

  const int second = three.AwaitMaster(1);
  const int64_t leased = PopTwo(three, second).value();
  three.group().Kill(second);
  three.group().machine(first).disk().SetCapacity(uint64_t{1} << 40);
  three.group().Start(first);
  EXPECT_GT(PopTwo(three, three.AwaitMaster(1)).value(), leased);
}

}  // namespace
}  // namespace rmq::simtest
