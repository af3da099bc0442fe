// What a broker makes of its files when it starts again: BROKER-50 to BROKER-55.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "store/files/primary_file.h"
#include "store/store_for_test.h"
#include "wire/name_rules.h"
#include "wire/topic_config.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using wire::RemotingCommand;
using wire::ResponseCode;

constexpr std::string_view kOffsetsFile = "/store/config/consumerOffset.json";

// The process dies, and the disk forgets all that was not synced.
void LoseEverythingPending(TestBroker& broker) {
  broker.Kill();
  broker.disk().CutPowerLosingEverythingPending();
}

// An ASYNC broker that keeps what it is told to sync alone.
const KeyValues kNeverFlushes = {{"flushIntervalCommitLog", "3600000"}};

// Messages 0 to 4 of queue 0 of T stay, and 5 to 9 are lost. The broker is down afterwards.
void CutThePowerAfterTen(Context& ctx, TestBroker& broker, TestClient& client) {
  ASSERT_TRUE(broker.StartAndWait(ctx, kNeverFlushes));
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  ctx.SleepFor(seconds(10)).value();
  broker.disk().SyncEverything();
  for (int i = 5; i < 10; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  LoseEverythingPending(broker);
}

// A broker with messages 0 to 4 of queue 0 of T, that had 5 to 9, too, until its power was cut; and
// then 5 new ones under the same offsets and 5 more. The recovered end is 5, the end is 15.
void LoseFiveOfTen(Context& ctx, TestBroker& broker, TestClient& client,
                   const KeyValues& next_keys = kNeverFlushes) {
  ASSERT_NO_FATAL_FAILURE(CutThePowerAfterTen(ctx, broker, client));
  ASSERT_TRUE(broker.StartAndWait(ctx, next_keys));
  for (int i = 5; i < 15; ++i) ASSERT_EQ(Send(client, broker, {.body = "new"}), i);
}

// BROKER-50: the message of a topic that was made by its send is in the CommitLog, the topic not
// yet in topics.json, when the broker dies.
SIM_TEST(BrokerRestart, FindsAnAutoCreatedTopicThatWasLostWithTheBroker) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(seconds(10)).value();
  const std::string without = broker.disk().ReadFile(kTopicsFile).value();
  EXPECT_EQ(Send(client, broker, {.topic = "made", .queue_id = 2}), 0);
  EXPECT_EQ(Send(client, broker, {.topic = "%DLQ%G", .queue_id = 0, .default_topic = "TBW102"}), 0);
  ctx.SleepFor(seconds(10)).value();
  broker.disk().SyncEverything();
  broker.Kill();
  broker.disk().WriteFile(kTopicsFile, without);

  ASSERT_TRUE(broker.StartAndWait(ctx));
  // Before anybody is served it is durable again: a second crash does not lose it.
  EXPECT_THAT(broker.disk().ReadDurableFile(kTopicsFile).value(), HasSubstr("\"made\""));
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "made", .queue_id = 2}))),
              ElementsAre("hello"));
  EXPECT_EQ(Send(client, broker, {.topic = "made", .queue_id = 2}), 1);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%DLQ%G"}))),
              ElementsAre("hello"));
}

// BROKER-50: a topic that is there keeps what an operator has set.
SIM_TEST(BrokerRestart, LeavesATopicAloneThatHasAllItsQueues) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 8));
  EXPECT_EQ(Send(client, broker, {.queue_id = 7}), 0);
  client.Ask(broker, CreateTopicRequest("T", 8, wire::kPermRead));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  const std::string before = broker.disk().ReadFile(kTopicsFile).value();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(broker.disk().ReadFile(kTopicsFile).value(), before);
}

// BROKER-50: an operator has taken queues away that still have messages.
SIM_TEST(BrokerRestart, ChangesNothingOfATopicThatHasFewerQueuesThanItsStore) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 8));
  EXPECT_EQ(Send(client, broker, {.queue_id = 7}), 0);
  RemotingCommand change = CreateTopicRequest("T", 4, wire::kPermRead);
  change.ext_fields.Set("order", "true");
  client.Ask(broker, std::move(change));
  const auto topic = [&] {
    const std::string text =
        client.TextOf(broker, RawRequest(wire::RequestCode::kGetTopicConfig, {{"topic", "T"}}));
    return wire::FromJson<wire::TopicConfigAndQueueMapping>(text).value();
  };
  const wire::TopicConfig before = topic();
  EXPECT_TRUE(before.order);
  ASSERT_TRUE(broker.StopAndWait(ctx) && broker.StartAndWait(ctx));
  EXPECT_EQ(static_cast<wire::TopicConfig>(topic()), before);
}

// BROKER-50: an operator has taken queues away, and their messages have expired.
SIM_TEST(BrokerRestart, LeavesAwayQueuesThatHaveNoMessages) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  const KeyValues keys = {{"mappedFileSizeCommitLog", "8192"}, {"maxMessageSize", "4096"}};
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
  client.Ask(broker, CreateTopicRequest("T", 8));
  EXPECT_EQ(Send(client, broker, {.queue_id = 7}), 0);
  for (int i = 0; i < 40; ++i) Send(client, broker, {.body = std::string(600, 'x')});
  client.Ask(broker, CreateTopicRequest("T", 4));
  client.Ask(broker, ConfigRequest("fileReservedTime=0\n"));
  client.Ask(broker, wire::MakeRequest(wire::RequestCode::kDeleteExpiredCommitLog));
  ctx.SleepFor(seconds(20)).value();
  ASSERT_TRUE(broker.StopAndWait(ctx));
  const std::string before = broker.disk().ReadFile(kTopicsFile).value();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(broker.disk().ReadFile(kTopicsFile).value(), before);
}

// BROKER-51.
SIM_TEST(BrokerRestart, TakesBackOffsetsBeyondTheEndBeforeItServes) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  ASSERT_TRUE(broker.StopAndWait(ctx));
  broker.disk().WriteFile(kOffsetsFile,
                          R"({"offsetTable":{"T@G":{"0":100,"1":7},"T@H":{"0":2},"U@G":{"0":1}}})");
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const std::string durable = broker.disk().ReadDurableFile(kOffsetsFile).value();
  EXPECT_THAT(durable, Not(HasSubstr("100")));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 3);
  EXPECT_EQ(Committed(client, broker, "G", "T", 1), 0);
  EXPECT_EQ(Committed(client, broker, "H", "T", 0), 2);
  EXPECT_EQ(Committed(client, broker, "G", "U", 0), 0);
}

// BROKER-52: again and again, for the answer may get lost; until the reader follows.
SIM_TEST(BrokerRestart, SendsALiveReaderBackToWhatSurvived) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  for (int i = 0; i < 2; ++i) {
    const RemotingCommand back = client.Ask(broker, PullRequestOf({.offset = 10}));
    EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
    EXPECT_EQ(Number(back, "nextBeginOffset"), 5);
    EXPECT_EQ(Number(back, "minOffset"), 0);
    EXPECT_EQ(Number(back, "maxOffset"), 15);
  }
  const RemotingCommand followed = client.Ask(broker, PullRequestOf({.offset = 5, .count = 5}));
  EXPECT_THAT(BodiesOf(followed), ElementsAre("new", "new", "new", "new", "new"));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 10})), ResponseCode::kSuccess);
}

// BROKER-52: one that was not further than what survived is not disturbed.
SIM_TEST(BrokerRestart, LeavesAReaderAloneThatWasNotFurther) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 3})), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 12})), ResponseCode::kSuccess);
}

// BROKER-52: the whole topic was lost and made again by a later send.
SIM_TEST(BrokerRestart, SendsReadersOfAQueueThatWasLostWholeBackToItsBegin) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, kNeverFlushes));
  MakeGroup(client, broker, "G");
  ctx.SleepFor(seconds(10)).value();
  broker.disk().SyncEverything();
  for (int i = 0; i < 3; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  LoseEverythingPending(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 3; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  // BROKER-54.
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 0, 2)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0);
  const RemotingCommand back = client.Ask(broker, PullRequestOf({.offset = 2}));
  EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(Number(back, "nextBeginOffset"), 0);
}

// BROKER-54: the group has got its offset after the loss, and nobody has pulled in this life.
SIM_TEST(BrokerRestart, ACommitDoesNotTakeItsGroupBackToTheBeginOfAQueueThatWasEmpty) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  LoseEverythingPending(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 3; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  client.Ask(
      broker,
      RawRequest(wire::RequestCode::kInvokeBrokerToResetOffset,
                 {{"group", "G"}, {"topic", "T"}, {"timestamp", "-1"}, {"isForce", "true"}}));
  ctx.SleepFor(seconds(70)).value();
  ASSERT_EQ(Committed(client, broker, "G", "T", 0), 3);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 0, 3)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 3);
}

// BROKER-52: everything up to the minimum has expired since.
SIM_TEST(BrokerRestart, SendsNobodyBackInFrontOfTheMinimum) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  const KeyValues keys = {{"mappedFileSizeCommitLog", "8192"}, {"maxMessageSize", "4096"}};
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
  LoseEverythingPending(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
  for (int i = 0; i < 40; ++i) Send(client, broker, {.body = std::string(584, 'x')});
  client.Ask(broker, ConfigRequest("fileReservedTime=0\n"));
  client.Ask(broker, wire::MakeRequest(wire::RequestCode::kDeleteExpiredCommitLog));
  ctx.SleepFor(seconds(20)).value();
  const RemotingCommand back = client.Ask(broker, PullRequestOf({.offset = 40}));
  EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
  const int64_t min = Number(back, "minOffset");
  EXPECT_GT(min, 20);
  EXPECT_EQ(Number(back, "nextBeginOffset"), min);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = min})), ResponseCode::kSuccess);
}

// BROKER-52: the groups of one program share its connection.
SIM_TEST(BrokerRestart, SendsEachGroupOfAConnectionBack) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  MakeGroup(client, broker, "H");
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 5})), ResponseCode::kSuccess);
  const RemotingCommand back = client.Ask(broker, PullRequestOf({.group = "H", .offset = 10}));
  EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(Number(back, "nextBeginOffset"), 5);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("H", "T", 0, 10)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "H", "T", 0), 5);
}

// BROKER-53: the member that took the queue over is where the group has committed, the one that was
// away is beyond that.
SIM_TEST(BrokerRestart, AMemberThatWasAwayGoesNoFurtherThanItsGroupHasCommitted) {
  TestBroker broker(sim);
  TestClient here(ctx, sim);
  LoseFiveOfTen(ctx, broker, here);
  MakeGroup(here, broker, "G");
  TestClient away(ctx, sim);
  EXPECT_EQ(here.CodeOf(broker, PullRequestOf({.offset = 5})), ResponseCode::kSuccess);
  RemotingCommand back = away.Ask(broker, PullRequestOf({.offset = 10}));
  EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(Number(back, "nextBeginOffset"), 5);  // Nothing is committed yet.
  EXPECT_EQ(here.CodeOf(broker, CommitRequest("G", "T", 0, 8)), ResponseCode::kSuccess);
  back = away.Ask(broker, PullRequestOf({.offset = 10}));
  EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(Number(back, "nextBeginOffset"), 8);
  EXPECT_EQ(away.CodeOf(broker, PullRequestOf({.offset = 8})), ResponseCode::kSuccess);
  EXPECT_EQ(away.CodeOf(broker, PullRequestOf({.offset = 14})), ResponseCode::kSuccess);
}

// BROKER-53: in between it has read at a former master that was not fenced yet.
SIM_TEST(BrokerRestart, SendsAReaderBackThatHasReadOnElsewhere) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  MakeGroup(client, broker, "G");
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 5})), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 0, 15)), ResponseCode::kSuccess);
  for (int i = 15; i < 20; ++i) ASSERT_EQ(Send(client, broker, {}), i);

  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 0, 17)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 15);
  EXPECT_EQ(Number(client.Ask(broker, PullRequestOf({.offset = 17})), "nextBeginOffset"), 15);
}

// BROKER-53: in broadcasting each member has offsets of its own.
SIM_TEST(BrokerRestart, BroadcastMembersAreSentBackOneByOne) {
  TestBroker broker(sim);
  TestClient one(ctx, sim);
  LoseFiveOfTen(ctx, broker, one);
  MakeGroup(one, broker, "G");
  TestClient two(ctx, sim);
  for (TestClient* client : {&one, &two}) {
    wire::HeartbeatData heartbeat = ConsumerHeartbeat(client == &one ? "one" : "two", "G", "T");
    heartbeat.consumer_data_set[0].message_model = wire::MessageModel::kBroadcasting;
    client->Ask(broker, HeartbeatRequest(heartbeat));
  }
  EXPECT_EQ(one.CodeOf(broker, PullRequestOf({.offset = 5})), ResponseCode::kSuccess);
  EXPECT_EQ(one.CodeOf(broker, CommitRequest("G", "T", 0, 12)), ResponseCode::kSuccess);
  const RemotingCommand back = two.Ask(broker, PullRequestOf({.offset = 10}));
  EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(Number(back, "nextBeginOffset"), 5);
}

// BROKER-54: the offset of a consumer that does not know yet what was lost.
SIM_TEST(BrokerRestart, ACommitCountsOnlyFromWhoHasReadInThisLife) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  MakeGroup(client, broker, "G");
  MakeGroup(client, broker, "H");
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 0, 10)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 5);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 5})), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 0, 10)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 10);
  TestClient other(ctx, sim);
  EXPECT_EQ(other.CodeOf(broker, CommitRequest("H", "T", 0, 10)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(other, broker, "H", "T", 0), 5);
}

// BROKER-54, seed 9120000136.
SIM_TEST(BrokerRestart, ACommitThatCannotBeTrustedLeavesTheOffsetOfItsGroup) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  MakeGroup(client, broker, "G");
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 0, 2)), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 0, 10)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 2);
}

// BROKER-54: as Java clients do until 4.5, which pull over one connection and commit over another.
SIM_TEST(BrokerRestart, ACommitOverAnotherConnectionDoesNotTakeItsGroupBack) {
  TestBroker broker(sim);
  TestClient pulls(ctx, sim);
  LoseFiveOfTen(ctx, broker, pulls);
  MakeGroup(pulls, broker, "G");
  TestClient commits(ctx, sim);
  EXPECT_EQ(commits.CodeOf(broker, CommitRequest("G", "T", 0, 10)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(pulls, broker, "G", "T", 0), 5);
  EXPECT_EQ(pulls.CodeOf(broker, PullRequestOf({.offset = 5})), ResponseCode::kSuccess);
  const auto pull = PullRequestOf({.offset = 14, .commit = 12, .suspend_ms = 1000});
  EXPECT_EQ(pulls.CodeOf(broker, pull), ResponseCode::kSuccess);
  EXPECT_EQ(commits.CodeOf(broker, CommitRequest("G", "T", 0, 12)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(pulls, broker, "G", "T", 0), 12);
  // It may as well come from a member that was away.
  EXPECT_EQ(commits.CodeOf(broker, CommitRequest("G", "T", 0, 14)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(pulls, broker, "G", "T", 0), 12);
}

// BROKER-113.
SIM_TEST(BrokerRestart, AMemberKeepsItsProgressOnItsOtherConnection) {
  TestBroker broker(sim);
  TestClient detour(ctx, sim);
  LoseFiveOfTen(ctx, broker, detour);
  TestClient direct(ctx, sim);
  TestClient away(ctx, sim);
  detour.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("member", "G", "T")));
  direct.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("member", "G", "T")));
  away.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("away", "G", "T")));
  ASSERT_EQ(detour.CodeOf(broker, PullRequestOf({.offset = 5, .count = 4})),
            ResponseCode::kSuccess);

  away.Ask(broker, CommitRequest("G", "T", 0, 8));
  EXPECT_EQ(Committed(direct, broker, "G", "T", 0), 5);
  direct.Ask(broker, CommitRequest("G", "T", 0, 7));
  EXPECT_EQ(Committed(direct, broker, "G", "T", 0), 7);
  EXPECT_EQ(Number(away.Ask(broker, PullRequestOf({.offset = 9})), "nextBeginOffset"), 7);
  EXPECT_EQ(Number(direct.Ask(broker, PullRequestOf({.offset = 10})), "nextBeginOffset"), 9);
  EXPECT_EQ(direct.CodeOf(broker, PullRequestOf({.offset = 9})), ResponseCode::kSuccess);
}

// BROKER-55: an operator has had enough of losses.
SIM_TEST(BrokerRestart, SendsReadersBackThoughItSyncsFromNowOn) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client, {{"flushDiskType", "SYNC_FLUSH"}});
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 10})), ResponseCode::kPullOffsetMoved);
}

// BROKER-55: more starts within ten minutes, in order or not. Who has come back by then has
// committed what it has read.
SIM_TEST(BrokerRestart, SendsReadersBackAlsoAfterMoreStarts) {
  for (const bool killed : {false, true}) {
    TestBroker broker(sim, killed ? "killed" : "stopped");
    TestClient client(ctx, sim);
    LoseFiveOfTen(ctx, broker, client);
    MakeGroup(client, broker, "G");
    EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 5})), ResponseCode::kSuccess);
    client.Ask(broker, CommitRequest("G", "T", 0, 12));
    for (int starts = 0; starts < 2; ++starts) {
      ctx.SleepFor(seconds(10)).value();
      killed ? broker.Kill() : static_cast<void>(broker.StopAndWait(ctx));
      client.Disconnect(broker);
      ASSERT_TRUE(broker.StartAndWait(ctx));
    }
    EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 12})), ResponseCode::kSuccess);
    const RemotingCommand back = client.Ask(broker, PullRequestOf({.group = "H", .offset = 10}));
    EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
    EXPECT_EQ(Number(back, "nextBeginOffset"), 5);
  }
}

// BROKER-131. The disk is full at the first start after the power cut.
SIM_TEST(BrokerRestart, SendsReadersBackAfterARunThatCouldNotRecordTheLoss) {
  const auto has_unrecorded_loss = [](TestBroker& broker) {
    const std::string primary = broker.disk().ReadFile("/store/config/primary").value();
    return store::DecodePrimaryFile(primary).value().integrity.unrecorded_loss().has_value();
  };
  for (const std::string end : {"killed", "stopped", "running"}) {
    SCOPED_TRACE(end);
    TestBroker broker(sim, end);
    TestClient client(ctx, sim);
    // The ends need several files of the log.
    const KeyValues keys = {{"mappedFileSizeCommitLog", "8192"}, {"maxMessageSize", "4096"}};
    ASSERT_TRUE(broker.StartAndWait(ctx, keys));
    for (int i = 0; i < 5; ++i) ASSERT_EQ(Send(client, broker, {}), i);
    for (int i = 0; i < 300; ++i) Send(client, broker, {.topic = fmt::format("{:t>120}", i)});
    ASSERT_TRUE(broker.StopAndWait(ctx) && broker.StartAndWait(ctx));
    LoseEverythingPending(broker);
    client.Disconnect(broker);
    const uint64_t used = broker.disk().used_bytes();
    for (uint64_t pages = 0;; ++pages) {
      broker.disk().SetQuota(used + (pages * 4096));
      if (broker.StartAndWait(ctx)) break;
      ASSERT_LT(pages, 100U) << broker.error().value().ToString();
    }
    ctx.SleepFor(seconds(1)).value();
    broker.disk().SetQuota(UINT64_MAX);
    for (int i = 5; i < 15; ++i) ASSERT_EQ(Send(client, broker, {.body = "new"}), i);
    ASSERT_TRUE(has_unrecorded_loss(broker));
    if (end != "running") {
      end == "killed" ? broker.Kill() : static_cast<void>(broker.StopAndWait(ctx));
      client.Disconnect(broker);
      ASSERT_TRUE(broker.StartAndWait(ctx));
    }

    EXPECT_EQ(Number(client.Ask(broker, PullRequestOf({.offset = 10})), "nextBeginOffset"), 5);
    ctx.SleepFor(seconds(10)).value();
    EXPECT_FALSE(has_unrecorded_loss(broker));
  }
}

// BROKER-55, seed 58003656. Each disk operation of the first start after the power cut fails once.
SIM_TEST(BrokerRestart, SendsReadersBackAfterAStartThatFailed) {
  for (uint64_t nth = 1;; ++nth) {
    SCOPED_TRACE(nth);
    TestBroker broker(sim, fmt::format("broker-{}", nth));
    TestClient client(ctx, sim);
    ASSERT_NO_FATAL_FAILURE(CutThePowerAfterTen(ctx, broker, client));
    const uint64_t before = broker.disk().operation_count();
    broker.disk().FailNthOperation(nth);
    const bool has_started = broker.StartAndWait(ctx, kNeverFlushes);
    broker.disk().CancelPlannedFailures();
    if (has_started) {
      if (broker.disk().operation_count() - before < nth) break;
      broker.Kill();
    }
    ASSERT_TRUE(broker.StartAndWait(ctx, kNeverFlushes));
    for (int i = 5; i < 15; ++i) ASSERT_EQ(Send(client, broker, {.body = "new"}), i);
    ASSERT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 10})), ResponseCode::kPullOffsetMoved);
    broker.Kill();
  }
}

// BROKER-55: later on, who asks beyond the recovered end is new and wants the newest alone.
SIM_TEST(BrokerRestart, SendsNobodyBackTenMinutesLater) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  MakeGroup(client, broker, "H");
  ctx.SleepFor(minutes(9)).value();
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 12})), ResponseCode::kPullOffsetMoved);
  ctx.SleepFor(minutes(1)).value();
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 12})), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("H", "T", 0, 12)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "H", "T", 0), 12);
}

// BROKER-55.
SIM_TEST(BrokerRestart, SendsNobodyBackAfterACleanStop) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 8})), ResponseCode::kSuccess);
}

// BROKER-55: the system keeps what a killed process has written. In broadcasting, and where readers
// keep their own offsets, each would get everything since the start again when it reconnects.
SIM_TEST(BrokerRestart, SendsNobodyBackAfterAKillThatLostNothing) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, kNeverFlushes));
  MakeGroup(client, broker, "H");
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  broker.Kill();
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 5; i < 10; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 8})), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("H", "T", 0, 8)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "H", "T", 0), 8);
}

// BROKER-55: the disk has reverted what it could not sync, and the machine runs on.
SIM_TEST(BrokerRestart, SendsReadersBackAfterAFailedSync) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, kNeverFlushes));
  ctx.SleepFor(seconds(10)).value();
  broker.disk().SyncEverything();
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  ctx.SleepFor(milliseconds(100)).value();  // The new topic is saved.
  broker.disk().FailNextSync(sim::SyncFailure::kRevertCache);
  // The entry of this change is the first record that is synced (CHANGE-5).
  client.Ask(broker, ConfigRequest("flushDiskType=SYNC_FLUSH\n"));
  ctx.SleepFor(seconds(20)).value();
  ASSERT_FALSE(broker.process().alive());
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Send(client, broker, {.body = "new"}), i);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 4})), ResponseCode::kPullOffsetMoved);
}

// BROKER-55: what a reader has seen is synced.
SIM_TEST(BrokerRestart, SendsNobodyBackWithSyncFlush) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}}));
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  LoseEverythingPending(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 5; i < 10; ++i) EXPECT_EQ(Send(client, broker, {}), i);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 8})), ResponseCode::kSuccess);
}

// BROKER-55: an operator has had a day without syncs, and the next start knows only of its own
// mode.
SIM_TEST(BrokerRestart, SendsAReaderBackIfTheFlushModeWasAsyncForAWhile) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  const KeyValues sync = {{"flushDiskType", "SYNC_FLUSH"}, {"flushIntervalCommitLog", "3600000"}};
  ASSERT_TRUE(broker.StartAndWait(ctx, sync));
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  ctx.SleepFor(minutes(11)).value();
  client.Ask(broker, ConfigRequest("flushDiskType=ASYNC_FLUSH\n"));
  for (int i = 5; i < 10; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  LoseEverythingPending(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, sync));
  for (int i = 5; i < 15; ++i) ASSERT_EQ(Send(client, broker, {.body = "new"}), i);

  const RemotingCommand back = client.Ask(broker, PullRequestOf({.offset = 10}));
  EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(Number(back, "nextBeginOffset"), 5);
}

// BROKER-55: the first of two operators who want it is told that it failed, the second that it is
// so.
SIM_TEST(BrokerRestart, SendsAReaderBackThoughTheFlushModeCouldNotBeNotedAtFirst) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  const KeyValues sync = {{"flushDiskType", "SYNC_FLUSH"}, {"flushIntervalCommitLog", "3600000"}};
  ASSERT_TRUE(broker.StartAndWait(ctx, sync));
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  ctx.SleepFor(minutes(11)).value();
  broker.disk().FailNextSync(sim::SyncFailure::kKeepCache);
  std::optional<RemotingCommand> changed[2];
  for (auto& answer : changed) {
    client.AskAsync(broker, ConfigRequest("flushDiskType=ASYNC_FLUSH\n"), answer);
  }
  // The entries of the changes are in the log, so a checkpoint would sync it after a second.
  ctx.SleepFor(milliseconds(300)).value();
  ASSERT_EQ(changed[0].value().response_code(), ResponseCode::kSystemError);
  ASSERT_EQ(changed[1].value().response_code(), ResponseCode::kSuccess);
  for (int i = 5; i < 10; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  LoseEverythingPending(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, sync));
  for (int i = 5; i < 15; ++i) ASSERT_EQ(Send(client, broker, {.body = "new"}), i);

  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 10})), ResponseCode::kPullOffsetMoved);
}

// BROKER-48: whoever supervises it starts it again, and nothing that was answered is gone.
SIM_TEST(BrokerRestart, FollowsWhenASyncHasFailed) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(
      broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}, {"messageIndexEnable", "false"}}));
  EXPECT_EQ(Send(client, broker, {}), 0);
  ctx.SleepFor(seconds(1)).value();  // Its topic is on the disk.
  broker.disk().FailNextSync(sim::SyncFailure::kKeepCache);
  EXPECT_NE(client.CodeOf(broker, SendRequest({})), ResponseCode::kSuccess);
  ctx.SleepFor(seconds(20)).value();
  ASSERT_FALSE(broker.process().alive());
  ASSERT_TRUE(broker.error().has_value());
  EXPECT_THAT(broker.error()->ToString(), HasSubstr("/store/commitlog/00000000000000000000"));

  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_GE(Send(client, broker, {.body = "again"}), 1);
  broker.PowerCut();
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto bodies = BodiesOf(client.Ask(broker, PullRequestOf({})));
  ASSERT_GE(bodies.size(), 2U);
  EXPECT_EQ(bodies.front(), "hello");
  EXPECT_EQ(bodies.back(), "again");
}

// STORE-61: an operator can decide to go on with what is left, for one start.
SIM_TEST(BrokerRestart, GoesOnWithoutLostMessagesOnlyIfItIsTold) {
  constexpr std::string_view kLog = "/store/commitlog/00000000000000000000";
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 10; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  client.Disconnect(broker);
  std::string log = broker.disk().ReadFile(kLog).value();
  log.replace(600, log.size() - 600, log.size() - 600, '\0');
  broker.disk().WriteFile(kLog, log);

  ASSERT_FALSE(broker.StartAndWait(ctx, {}));
  ASSERT_TRUE(broker.error().has_value());
  EXPECT_THAT(broker.error()->ToString(), HasSubstr("acceptDataLoss=true"));
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"acceptDataLoss", "true"}}));
  const auto next = Send(client, broker, {});
  EXPECT_GE(next, 1);
  EXPECT_LT(next, 10);
  // BROKER-52: another one will have this offset.
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 9})), ResponseCode::kPullOffsetMoved);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, {}));
  EXPECT_EQ(Send(client, broker, {}), next + 1);
}

// BROKER-55. Each disk operation of the start that accepts the loss fails once.
SIM_TEST(BrokerRestart, SendsReadersBackAfterAStartThatAcceptedALossAndFailed) {
  constexpr std::string_view kLog = "/store/commitlog/00000000000000000000";
  const KeyValues accepting = {{"acceptDataLoss", "true"}};
  for (uint64_t nth = 1;; ++nth) {
    SCOPED_TRACE(nth);
    TestBroker broker(sim, fmt::format("broker-{}", nth));
    TestClient client(ctx, sim);
    ASSERT_TRUE(broker.StartAndWait(ctx));
    for (int i = 0; i < 10; ++i) ASSERT_EQ(Send(client, broker, {}), i);
    ASSERT_TRUE(broker.StopAndWait(ctx));
    client.Disconnect(broker);
    std::string log = broker.disk().ReadFile(kLog).value();
    log.replace(500, log.size() - 500, log.size() - 500, '\0');
    broker.disk().WriteFile(kLog, log);

    const uint64_t before = broker.disk().operation_count();
    broker.disk().FailNthOperation(nth);
    const bool has_started = broker.StartAndWait(ctx, accepting);
    broker.disk().CancelPlannedFailures();
    if (has_started && broker.disk().operation_count() - before < nth) break;
    broker.Kill();
    ASSERT_TRUE(broker.StartAndWait(ctx, {}) || broker.StartAndWait(ctx, accepting));
    for (int i = 0; i < 10; ++i) ASSERT_GE(Send(client, broker, {}), 0);
    ASSERT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 10})), ResponseCode::kPullOffsetMoved);
    const std::string primary = broker.disk().ReadFile("/store/config/primary").value();
    ASSERT_FALSE(store::DecodePrimaryFile(primary).value().integrity.is_suspect());
  }
}

// HA-45. With heartbeat V2 a consumer names its subscriptions only in the heartbeat after this one.
SIM_TEST(BrokerRestart, ServesPullsAfterAHeartbeatWithoutSubscriptions) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "G", "T");
  client.Ask(broker, HeartbeatRequest(heartbeat));
  Send(client, broker, {});
  ASSERT_TRUE(broker.StopAndWait(ctx));
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));

  heartbeat.without_sub = true;
  heartbeat.consumer_data_set[0].subscription_data_set.clear();
  EXPECT_EQ(client.Ask(broker, HeartbeatRequest(heartbeat)).ext_fields.Find("IS_SUB_CHANGE"),
            "true");
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.with_subscription = false})),
            ResponseCode::kSuccess);
}

// BROKER-52, HA-45.
SIM_TEST(BrokerRestart, SendsNoBroadcastingMemberBackAtItsFirstHeartbeat) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "G", "T");
  heartbeat.consumer_data_set[0].message_model = wire::MessageModel::kBroadcasting;
  client.Ask(broker, HeartbeatRequest(heartbeat));
  Send(client, broker, {});
  ASSERT_TRUE(broker.StopAndWait(ctx));
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"acceptDataLoss", "true"}}));
  Send(client, broker, {});
  ASSERT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 1})), ResponseCode::kSuccess);

  client.Ask(broker, HeartbeatRequest(heartbeat));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 2})), ResponseCode::kPullNotFound);
}

// BROKER-55: a Java broker has left the store, or one of ours from before there was such a file.
SIM_TEST(BrokerRestart, SendsReadersBackAlsoWithoutANoteOfTheLastRun) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, kNeverFlushes));
  ctx.SleepFor(seconds(10)).value();
  broker.disk().SyncEverything();
  for (int i = 0; i < 3; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  LoseEverythingPending(broker);
  ASSERT_TRUE(broker.disk().RemoveFile("/store/config/primary").has_value());
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 3; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 2})), ResponseCode::kPullOffsetMoved);
}

// BROKER-55.
SIM_TEST(BrokerRestart, ForgetsALossBeforeTheNextRun) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  ctx.SleepFor(minutes(11)).value();
  ASSERT_TRUE(broker.StopAndWait(ctx));
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 12})), ResponseCode::kSuccess);
}

// BROKER-ADMIN-5: readers of a deleted topic have a day.
SIM_TEST(BrokerRestart, RemembersADeletedTopicWhenItForgetsALoss) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  client.Ask(broker, RawRequest(wire::RequestCode::kDeleteTopicInBroker, {{"topic", "T"}}));
  ctx.SleepFor(minutes(11)).value();
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 3})), ResponseCode::kPullOffsetMoved);
}

// BROKER-52: who looks at the newest messages has not read any.
SIM_TEST(BrokerRestart, SendsNoToolBack) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  LoseFiveOfTen(ctx, broker, client);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.group = "TOOLS_CONSUMER", .offset = 12})),
            ResponseCode::kSuccess);
}

SIM_TEST(BrokerRestart, KeepsAResetThatWasAnswered) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}}));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  client.Ask(broker, CommitRequest("G", "T", 0, 5));
  ctx.SleepFor(seconds(12)).value();
  ASSERT_EQ(client.CodeOf(broker, RawRequest(wire::RequestCode::kInvokeBrokerToResetOffset,
                                             {{"group", "G"},
                                              {"topic", "T"},
                                              {"isForce", "true"},
                                              {"timestamp", "-1"},
                                              {"queueId", "0"},
                                              {"offset", "1"}})),
            ResponseCode::kSuccess);
  LoseEverythingPending(broker);
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 1);
}

// BROKER-62: of BatchCQ, which Java's broker reads when it is back.
SIM_TEST(BrokerRestart, LeavesOffsetsAloneOfQueuesThatItCannotRead) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_EQ(client.CodeOf(broker, CreateTopicWith("T", "+queue.type=BatchCQ")),
            ResponseCode::kSuccess);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  broker.disk().WriteFile(kOffsetsFile, R"({"offsetTable":{"T@G":{"0":7}}})");
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 7);
}

}  // namespace
}  // namespace rmq::broker
