// Where a consumer group begins and goes on, as its clients see it: spec/wire/cursors.md.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/broker_for_test.h"
#include "broker/pop/pop_for_test.h"
#include "wire/stats_bodies.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

// No queue of its broker is young, unless `keys` says otherwise.
struct CursorDesk : PopDesk {
  CursorDesk(Context& context, sim::Simulation& sim,
             KeyValues keys = {{"accessMessageInMemoryMaxRatio", "0"}})
      : PopDesk(context, sim, std::move(keys)) {}

  void Join(wire::ConsumeType type = wire::ConsumeType::kPassively,
            wire::ConsumeFromWhere from = wire::ConsumeFromWhere::kLastOffset) {
    wire::HeartbeatData heartbeat = ConsumerHeartbeat("c", "G", "T");
    heartbeat.consumer_data_set[0].consume_type = type;
    heartbeat.consumer_data_set[0].consume_from_where = from;
    EXPECT_EQ(client.CodeOf(broker, HeartbeatRequest(heartbeat)), ResponseCode::kSuccess);
  }
  void JoinBroadcast(TestClient& member, std::string_view id) {
    wire::HeartbeatData heartbeat = ConsumerHeartbeat(id, "G", "T");
    heartbeat.consumer_data_set[0].consume_type = wire::ConsumeType::kPassively;
    heartbeat.consumer_data_set[0].message_model = wire::MessageModel::kBroadcasting;
    EXPECT_EQ(member.CodeOf(broker, HeartbeatRequest(heartbeat)), ResponseCode::kSuccess);
  }
  // The queue has one message, and gets `new_count` more after a clean restart. A consumer that is
  // further on finds what it would find after a restore.
  void Restart(int new_count) {
    Put("old");
    ASSERT_TRUE(broker.StopAndWait(ctx));
    client.Disconnect(broker);
    ASSERT_TRUE(broker.StartAndWait(ctx));
    for (int i = 0; i < new_count; ++i) Put("new");
  }
  // -1: the member is not moved.
  int64_t MovedFrom(TestClient& member, int64_t offset) {
    const RemotingCommand response = member.Ask(broker, PullRequestOf({.offset = offset}));
    const bool is_moved = response.response_code() == ResponseCode::kPullOffsetMoved;
    return is_moved ? Number(response, "nextBeginOffset") : -1;
  }
  int64_t Start(int32_t queue_id = 0) { return Committed(client, broker, "G", "T", queue_id); }
  RemotingCommand PullAt(int64_t offset) { return Ask(PullRequestOf({.offset = offset})); }
  ResponseCode SendBack(int64_t log_offset) {
    return Ask(RawRequest(
                   RequestCode::kConsumerSendMsgBack,
                   {{"offset", std::to_string(log_offset)}, {"group", "G"}, {"delayLevel", "1"}}))
        .response_code();
  }
};

// CURSOR-3.
SIM_TEST(NewConsumerGroup, ThatDiesBeforeItsFirstPullSkipsNothing) {
  CursorDesk desk(ctx, sim);
  desk.Put("before");
  desk.Join();
  desk.Put("after");
  desk.Wait(seconds(1));
  desk.KillAndStart();
  desk.Put("later");
  desk.Join();
  EXPECT_EQ(desk.Start(), 1);
}

// CURSOR-3.
SIM_TEST(NewConsumerGroup, HasAStartThatNobodyTakesForACommit) {
  CursorDesk desk(ctx, sim);
  desk.Put("before");
  desk.Join();
  desk.Put("after");
  desk.Wait(seconds(1));
  const auto all = wire::MakeRequest(RequestCode::kGetAllConsumerOffset);
  EXPECT_THAT(desk.client.TextOf(desk.broker, all), Not(HasSubstr("T@G")));
  ASSERT_TRUE(desk.broker.StopAndWait(ctx));
  EXPECT_THAT(SavedTable(desk.broker, "consumerOffset"), Not(HasSubstr(R"("T@G":)")));
  desk.client.Disconnect(desk.broker);
  ASSERT_TRUE(desk.broker.StartAndWait(ctx));
  desk.Join();
  EXPECT_EQ(desk.Start(), 1);
}

// CURSOR-4: a consumer that is assigned its queues sends no heartbeat.
SIM_TEST(NewConsumerGroup, WithoutMembersKeepsTheStartThatItHasPulled) {
  CursorDesk desk(ctx, sim, {});
  desk.Put("a");
  ASSERT_EQ(desk.PullAt(1).response_code(), ResponseCode::kPullNotFound);  // It makes the group.
  EXPECT_EQ(desk.Start(), 0);
  EXPECT_THAT(BodiesOf(desk.PullAt(0)), ElementsAre("a"));
  desk.Ask(ConfigRequest("accessMessageInMemoryMaxRatio=0"));
  EXPECT_EQ(desk.Start(), 0);
}

// CURSOR-4.
SIM_TEST(NewConsumerGroup, ThatPullsBeforeItsHeartbeatCommitsNothingByPulling) {
  CursorDesk desk(ctx, sim, {});
  desk.Put("a");
  EXPECT_THAT(BodiesOf(desk.PullAt(0)), ElementsAre("a"));
  desk.Join();
  desk.Wait(seconds(1));
  ASSERT_EQ(desk.PullAt(1).response_code(), ResponseCode::kPullNotFound);
  EXPECT_EQ(desk.Start(), 0);
}

// CURSOR-4.
SIM_TEST(NewConsumerGroup, ChoosesItsTimeAlsoInAYoungQueue) {
  CursorDesk desk(ctx, sim, {});
  for (const char* body : {"a", "b", "c"}) desk.Put(body);
  desk.Join(wire::ConsumeType::kPassively, wire::ConsumeFromWhere::kTimestamp);
  EXPECT_EQ(desk.Start(), -1);
  EXPECT_THAT(BodiesOf(desk.PullAt(1)), ElementsAre("b", "c"));
  EXPECT_EQ(desk.Start(), 1);
  EXPECT_EQ(desk.Start(/*queue_id=*/1), -1);
}

// CURSOR-4: Java's pull consumers always name the last offset, and choose for themselves.
SIM_TEST(NewConsumerGroup, ThatChoosesTheEndBeginsAtItsSubscription) {
  CursorDesk desk(ctx, sim);
  desk.Put("before");
  desk.Join(wire::ConsumeType::kActively);
  desk.Put("after");
  EXPECT_EQ(desk.Start(), -1);
  const RemotingCommand moved = desk.PullAt(2);
  EXPECT_EQ(moved.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_THAT(BodiesOf(desk.PullAt(Number(moved, "nextBeginOffset"))), ElementsAre("after"));
}

// CURSOR-4: Java's lite pull consumer sends its first heartbeat a second after start() returns.
SIM_TEST(NewConsumerGroup, ThatAsksForTheEndOfAYoungQueueBeginsAtItsFirstMessage) {
  CursorDesk desk(ctx, sim, {});
  desk.Put("before");
  desk.Join(wire::ConsumeType::kActively);
  EXPECT_EQ(desk.Start(), -1);
  desk.Ask(RawRequest(RequestCode::kGetMaxOffset, {{"topic", "T"}, {"queueId", "0"}}));
  EXPECT_EQ(desk.MovedFrom(desk.client, 1), 0);
  EXPECT_THAT(BodiesOf(desk.PullAt(0)), ElementsAre("before"));
}

// CURSOR-4.
SIM_TEST(NewConsumerGroup, ThatPopsBeginsAtItsTime) {
  CursorDesk desk(ctx, sim, {});
  desk.Put("before");
  desk.Wait(seconds(5));
  const int64_t time = sim.runtime().clock().WallNow().ms - 2000;
  desk.Put("after");
  desk.Put("last");
  RemotingCommand pop = PopRequestOf({.init_mode = 2});
  pop.ext_fields.Set("initTime", time);
  EXPECT_THAT(BodiesOf(desk.Ask(std::move(pop))), ElementsAre("after", "last"));
}

// CURSOR-5.
SIM_TEST(StoppedConsumerGroup, BeginsAtTheFirstMessageOfAnAddedQueue) {
  CursorDesk desk(ctx, sim);
  desk.Join();
  desk.PullAt(desk.Start());
  desk.Ask(CommitRequest("G", "T", 0, 0));
  desk.Ask(CreateTopicRequest("T", 3));
  desk.Put("added", {}, /*queue_id=*/2);
  EXPECT_EQ(desk.Start(/*queue_id=*/2), 0);
}

// CURSOR-7.
void ExpectToGoBackAfterARestore(Context& ctx, sim::Simulation& sim, int new_count) {
  CursorDesk desk(ctx, sim);
  desk.Join();
  desk.Ask(CommitRequest("G", "T", 0, 0));
  desk.Restart(new_count);
  desk.Ask(CommitRequest("G", "T", 0, 3));
  EXPECT_EQ(desk.MovedFrom(desk.client, 3), 1);
}

SIM_TEST(RunningConsumer, GetsTheNewMessagesOfARestoredQueueThatIsShorter) {
  ExpectToGoBackAfterARestore(ctx, sim, /*new_count=*/1);
}

SIM_TEST(RunningConsumer, GetsTheNewMessagesOfARestoredQueueThatHasGrownPastIt) {
  ExpectToGoBackAfterARestore(ctx, sim, /*new_count=*/4);
}

// CURSOR-7.
SIM_TEST(RunningConsumer, WhoseGroupIsNewerThanTheBackupGetsTheNewMessages) {
  CursorDesk desk(ctx, sim);
  desk.Restart(/*new_count=*/4);
  desk.Join();
  desk.Wait(seconds(1));
  desk.Ask(CommitRequest("G", "T", 0, 3));
  EXPECT_EQ(desk.MovedFrom(desk.client, 3), 1);
  EXPECT_EQ(desk.MovedFrom(desk.client, 1), -1);
  EXPECT_EQ(desk.MovedFrom(desk.client, 5), -1);
}

// CURSOR-7. Both are on one machine, and pull before their next heartbeats.
SIM_TEST(BroadcastingMembers, EachGetTheNewMessagesOfARestoredQueue) {
  CursorDesk desk(ctx, sim);
  desk.JoinBroadcast(desk.client, "first");
  desk.Wait(seconds(1));
  desk.Restart(/*new_count=*/4);
  EXPECT_EQ(desk.MovedFrom(desk.client, 3), 1);
  EXPECT_EQ(desk.MovedFrom(desk.client, 1), -1);
  TestClient second(ctx, sim);
  EXPECT_EQ(desk.MovedFrom(second, 3), 1);
}

// CURSOR-7.
SIM_TEST(BroadcastingMembers, GoOnAtTheirOwnOffsetsOverNewConnections) {
  CursorDesk desk(ctx, sim);
  desk.Restart(/*new_count=*/4);
  desk.JoinBroadcast(desk.client, "first");
  EXPECT_EQ(desk.MovedFrom(desk.client, 1), -1);
  desk.client.Disconnect(desk.broker);
  desk.JoinBroadcast(desk.client, "first, restarted");
  EXPECT_EQ(desk.MovedFrom(desk.client, 5), -1);
  TestClient second(ctx, sim);
  desk.JoinBroadcast(second, "second");
  second.Ask(desk.broker,
             RawRequest(RequestCode::kGetMaxOffset, {{"topic", "T"}, {"queueId", "0"}}));
  EXPECT_EQ(desk.MovedFrom(second, 5), -1);
}

// CURSOR-7.
SIM_TEST(RunningConsumer, MaySeekToTheEndAfterARestart) {
  CursorDesk desk(ctx, sim);
  desk.Join(wire::ConsumeType::kActively);
  desk.Ask(CommitRequest("G", "T", 0, 0));
  desk.Wait(seconds(1));
  desk.KillAndStart();
  desk.Put("skipped");
  desk.Ask(RawRequest(RequestCode::kGetMaxOffset, {{"topic", "T"}, {"queueId", "0"}}));
  EXPECT_EQ(desk.PullAt(1).response_code(), ResponseCode::kPullNotFound);
}

// CURSOR-8. Go's client takes a refusal for a success.
SIM_TEST(SendBack, IsTakenByABrokerThatRefusesSends) {
  CursorDesk desk(ctx, sim);
  desk.Join();
  desk.Put("failed");
  desk.Ask(ConfigRequest("brokerPermission=4"));
  EXPECT_EQ(desk.SendBack(FirstMessageAt(desk.client, desk.broker)), ResponseCode::kSuccess);
  desk.Wait(seconds(2));
  EXPECT_THAT(VisibleBodies(desk.client, desk.broker, "%RETRY%G"), ElementsAre("failed"));
}

// CURSOR-8.
SIM_TEST(SendBack, OfGosClientGetsNoResponseIfItFails) {
  CursorDesk desk(ctx, sim);
  RemotingCommand request = RawRequest(RequestCode::kConsumerSendMsgBack,
                                       {{"offset", "1"}, {"group", "G"}, {"delayLevel", "1"}});
  EXPECT_EQ(desk.Ask(request).response_code(), ResponseCode::kSystemError);
  request.language = wire::LanguageCode::kGo;
  Context timed = ctx.WithTimeout(seconds(3));
  EXPECT_FALSE(desk.client.client().Call(timed, desk.broker.address(), request).has_value());
}

// CURSOR-8, SPACE-4.
SIM_TEST(SendBack, IsHeldOnAFullDiskAndThroughARestart) {
  CursorDesk desk(ctx, sim, {{"mappedFileSizeCommitLog", "65536"}});
  desk.Join();
  const std::string body(40'000, 'x');
  desk.Put(body);
  const int64_t log_offset = FirstMessageAt(desk.client, desk.broker);
  desk.Wait(seconds(15));
  desk.broker.disk().SetCapacity(desk.broker.disk().used_bytes() + 30'000);
  desk.Wait(seconds(15));
  EXPECT_EQ(desk.SendBack(log_offset), ResponseCode::kSuccess);
  desk.Wait(seconds(15));
  EXPECT_THAT(VisibleBodies(desk.client, desk.broker, "%RETRY%G"), IsEmpty());
  const auto stats = desk.Ask(
      RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "G"}, {"topic", "%RETRY%G"}}));
  const auto offsets = wire::FromJson<wire::ConsumeStats>(stats.body).value().offset_table;
  ASSERT_EQ(offsets.size(), 1U);
  EXPECT_EQ(offsets.begin()->second.broker_offset - offsets.begin()->second.consumer_offset, 1);
  desk.broker.Kill();
  desk.broker.disk().SetCapacity(int64_t{1} << 30);
  ASSERT_TRUE(desk.broker.StartAndWait(ctx));
  desk.Wait(seconds(15));
  EXPECT_EQ(VisibleBodies(desk.client, desk.broker, "%RETRY%G").size(), 1U);
}

}  // namespace
}  // namespace rmq::broker
