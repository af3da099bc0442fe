// Topics, groups, offsets and locks of a single broker through stops, kills and power cuts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "wire/client_bodies.h"
#include "wire/message_properties.h"
#include "wire/topic_config.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;
using wire::RequestCode;
using wire::ResponseCode;

constexpr std::string_view kRecordsTopic = "rmq_sys_metadata";

// -1: there is no such topic.
int32_t QueueCountOf(TestClient& client, const TestBroker& broker, const std::string& topic) {
  const auto answer =
      client.Ask(broker, RawRequest(RequestCode::kGetTopicConfig, {{"topic", topic}}));
  if (answer.response_code() != ResponseCode::kSuccess) return -1;
  return wire::FromJson<wire::TopicConfig>(answer.body).value().read_queue_nums;
}

ResponseCode RemoveTopic(TestClient& client, const TestBroker& broker, const std::string& topic) {
  return client.CodeOf(broker, RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", topic}}));
}

wire::RemotingCommand LockRequest(const std::string& client_id) {
  const wire::LockBatchRequestBody body{
      .client_id = client_id,
      .consumer_group = "G",
      .mq_set = {{.topic = "T", .broker_name = "broker-a", .queue_id = 0}}};
  return RawRequest(RequestCode::kLockBatchMq, {}, wire::ToJson(body));
}

bool GetsLock(TestClient& client, const TestBroker& broker, const std::string& client_id) {
  const auto answer = client.Ask(broker, LockRequest(client_id));
  return !wire::FromJson<wire::LockBatchResponseBody>(answer.body).value().lock_ok_mq_set.empty();
}

// META-2, BROKER-50.
SIM_TEST(Metadata, ATopicThatWasShrunkStaysSo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 8));
  ASSERT_EQ(Send(client, broker, {.queue_id = 7}), 0);
  client.Ask(broker, CreateTopicRequest("T", 4));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(QueueCountOf(client, broker, "T"), 4);
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(QueueCountOf(client, broker, "T"), 4);
}

// META-9, BROKER-79.
SIM_TEST(Metadata, ADelayedMessageBringsNoDeletedTopicBack) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"messageDelayLevel", "5s"}}));
  Send(client, broker, {.properties = Property(wire::kPropertyDelayTimeLevel, "1")});
  ASSERT_EQ(RemoveTopic(client, broker, "T"), ResponseCode::kSuccess);
  ctx.SleepFor(seconds(6)).value();
  EXPECT_THAT(Dropped(client, broker), ElementsAre(Pair("undeliverable", 1)));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(QueueCountOf(client, broker, "T"), -1);
  client.Ask(broker, CreateTopicRequest("T"));
  EXPECT_THAT(VisibleBodies(client, broker), IsEmpty());
}

// META-9: the topic is there with its message, or gone with it.
SIM_TEST_SEEDS(Metadata, ADeletionThatAKillInterruptsIsFinished, 60) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  std::optional<wire::RemotingCommand> deleted;
  client.AskAsync(broker, RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", "T"}}), deleted);
  const auto until = sim.runtime().random().Draw("test: kill", 0, 10'000);
  ctx.SleepFor(microseconds(static_cast<int64_t>(until))).value();
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Disconnect(broker);
  const bool exists = QueueCountOf(client, broker, "T") > 0;
  client.Ask(broker, CreateTopicRequest("T"));
  EXPECT_EQ(VisibleBodies(client, broker).size(), exists ? 1U : 0U);
}

// META-10.
SIM_TEST(Metadata, AKillTakesBackNoOffsetThatIsOlderThan100Ms) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  Send(client, broker, {});
  client.Ask(broker, CommitRequest("G", "T", 0, 1));
  ctx.SleepFor(milliseconds(150)).value();
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 1);
}

// META-10.
SIM_TEST(Metadata, AnIdleBrokerWritesNothing) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  const auto stay_for_a_minute = [&] {
    for (int i = 0; i < 12; ++i) {
      client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("one", "G", "T")));
      client.Ask(broker, CommitRequest("G", "T", 0, 1));
      EXPECT_TRUE(GetsLock(client, broker, "one"));
      ctx.SleepFor(seconds(5)).value();
    }
  };
  const auto written = [&] {
    return RuntimeInfo(client, broker)["commitLogMaxOffset"] +
           broker.disk().ReadFile("/store/config/consumerOffset.json").value() +
           broker.disk().ReadFile("/store/config/consumerOffset.json.bak").value_or("");
  };
  stay_for_a_minute();
  const std::string before = written();
  stay_for_a_minute();
  EXPECT_EQ(written(), before);
}

// META-11, BROKER-35.
SIM_TEST(Metadata, ALockOutlivesAPowerCut) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_TRUE(GetsLock(client, broker, "one"));
  broker.Kill();
  broker.disk().CutPowerLosingEverythingPending();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_FALSE(GetsLock(client, broker, "two"));
  EXPECT_TRUE(GetsLock(client, broker, "one"));
}

// META-11.
SIM_TEST(Metadata, ALockLapsesWhileItsBrokerIsStopped) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_TRUE(GetsLock(client, broker, "one"));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_FALSE(GetsLock(client, broker, "two"));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ctx.SleepFor(seconds(61)).value();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_TRUE(GetsLock(client, broker, "two"));
}

// META-11. The client asks again when its grant is applied and its release is not.
SIM_TEST(Metadata, AnEarlierReleaseDoesNotEndALockThatWasTakenAgain) {
  for (milliseconds delay{50}; delay < milliseconds(500); delay += milliseconds(100)) {
    SCOPED_TRACE(delay.count());
    TestBroker broker(sim, fmt::format("broker-{}", delay.count()));
    TestClient client(ctx, sim);
    ASSERT_TRUE(broker.StartAndWait(ctx));
    Send(client, broker, {});
    broker.disk().SetThrottle(/*operations_per_second=*/10, /*bytes_per_second=*/0);
    std::optional<wire::RemotingCommand> granted;
    std::optional<wire::RemotingCommand> released;
    client.AskAsync(broker, LockRequest("one"), granted);
    ctx.SleepFor(delay).value();
    wire::RemotingCommand unlock = wire::MakeRequest(wire::RequestCode::kUnlockBatchMq);
    unlock.body = LockRequest("one").body;
    client.AskAsync(broker, unlock, released);
    while (!granted.has_value()) ctx.SleepFor(milliseconds(1)).value();

    EXPECT_TRUE(GetsLock(client, broker, "one"));
    broker.disk().SetThrottle(0, 0);
    ctx.SleepFor(seconds(5)).value();
    EXPECT_FALSE(GetsLock(client, broker, "two"));
  }
}

// META-11. On a full disk the file goes on naming a stop of long ago.
SIM_TEST(Metadata, ALockThatIsYoungerThanItsFileDoesNotLapse) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_TRUE(GetsLock(client, broker, "one"));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  const std::string of_the_stop = SavedTable(broker, "queueLocks");
  ctx.SleepFor(seconds(61)).value();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_TRUE(GetsLock(client, broker, "two"));
  broker.Kill();
  EditSavedTable(broker, "queueLocks", of_the_stop);
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_FALSE(GetsLock(client, broker, "three"));
}

// META-11: the wall clock may have jumped, and is trusted only after a clean stop.
SIM_TEST(Metadata, ALockOutlivesAFailureOfTheStore) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_TRUE(GetsLock(client, broker, "one"));
  broker.disk().FailNextSync(sim::SyncFailure::kKeepCache);
  client.Ask(broker, CreateTopicRequest("T"));
  ctx.SleepFor(seconds(90)).value();
  ASSERT_FALSE(broker.process().alive());
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_FALSE(GetsLock(client, broker, "two"));
}

// META-5: the backup lacks the last change, and the log has it.
SIM_TEST(Metadata, ADamagedSnapshotIsBroughtUpToDateFromTheLog) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 8));
  client.Ask(broker, CreateTopicRequest("T", 2));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  broker.disk().WriteFile(kTopicsFile, "{");
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(QueueCountOf(client, broker, "T"), 2);
}

// META-7.
SIM_TEST_OPTIONS(Metadata, ARottenRecordIsNamedAndTheNextOneIsApplied, 1, WithWarnings()) {
  constexpr std::string_view kLogFile = "/store/commitlog/00000000000000000000";
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const std::string without = SavedTable(broker, "topics");
  for (const char* topic : {"rotten", "whole"}) client.Ask(broker, CreateTopicRequest(topic));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  EditSavedTable(broker, "topics", without);
  std::string log = broker.disk().ReadFile(kLogFile).value();
  log[log.find("rotten")] = 'R';
  broker.disk().WriteFile(kLogFile, log);
  TheWarnings().lines.clear();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_THAT(TheWarnings().lines,
              testing::Contains(testing::HasSubstr("of rmq_sys_metadata can't be read")));
  EXPECT_EQ(QueueCountOf(client, broker, "Rotten"), -1);
  EXPECT_EQ(QueueCountOf(client, broker, "whole"), 4);
}

// META-6.
SIM_TEST(Metadata, AFileThatWasWrittenByHandIsTakenAsItIs) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 8));
  Send(client, broker, {});
  ASSERT_TRUE(broker.StopAndWait(ctx));
  broker.disk().WriteFile(kTopicsFile, R"({"topicConfigTable":{"U":{"readQueueNums":3}}})");
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(QueueCountOf(client, broker, "T"), -1);
  EXPECT_EQ(QueueCountOf(client, broker, "U"), 3);
}

// META-6, META-18. The other broker's applied offset means nothing in this log.
SIM_TEST_OPTIONS(Metadata, TheTopicsFileOfAnotherBrokerCountsAsAnEdit, 1, WithWarnings()) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("own"));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  broker.disk().WriteFile(kTopicsFile,
                          R"({"appliedOffset":999999,"topicConfigTable":{"other":{}}})");
  TheWarnings().lines.clear();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_THAT(TheWarnings().lines, testing::Contains(testing::HasSubstr("has removed own.")));
  EXPECT_GT(QueueCountOf(client, broker, "other"), 0);
}

// META-5. The log has no record of a topic that came from a file.
SIM_TEST(Metadata, ApachesFilesAreWrittenAgainFromTheSnapshot) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  broker.disk().WriteFile(kTopicsFile, R"({"topicConfigTable":{"T":{"readQueueNums":3}}})");
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  for (const char* ending : {"", ".twin", ".bak", ".twin.bak"}) {
    broker.disk().RemoveFile(std::string(kTopicsFile) + ending).value();
  }
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(QueueCountOf(client, broker, "T"), 3);
  EXPECT_THAT(broker.disk().ReadFile(kTopicsFile).value(), testing::HasSubstr(R"("T")"));
}

// CONFIG-FILE-2: users, leases and deletions would be missing, and nobody would notice.
SIM_TEST(Metadata, ABrokerDoesNotStartWithoutAGoodCopyOfItsSnapshot) {
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  for (const char* ending : {"", ".twin", ".bak", ".twin.bak"}) {
    broker.disk().WriteFile(std::string(kTablesFile) + ending, "{");
  }
  ASSERT_FALSE(broker.StartAndWait(ctx));
  EXPECT_THAT(broker.error().value_or(Error(ErrorCode::kNotFound, "")).message(),
              testing::HasSubstr(kTablesFile));
}

// BROKER-50.
SIM_TEST(Metadata, ATopicThatTheLastReleaseHadNotWrittenWhenItWasKilledIsFound) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {.queue_id = 2});
  broker.Kill();
  broker.disk().WriteFile(kTopicsFile, R"({"topicConfigTable":{}})");
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(QueueCountOf(client, broker, "T"), 3);
}

// META-3, STORE-99.
SIM_TEST(Metadata, AChangeWaitsForAWriteThatHangs) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  broker.disk().StallFor(seconds(2));
  std::optional<wire::RemotingCommand> sent;
  client.AskAsync(broker, SendRequest({}), sent);
  ctx.SleepFor(milliseconds(10)).value();
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("U")), ResponseCode::kSuccess);
}

// META-12.
SIM_TEST(Metadata, LockRequestsDoNotPileUpBehindAWriteThatHangs) {
  constexpr int kMostProposals = 10'000;
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  broker.disk().StallFor(minutes(1));
  std::vector<std::optional<wire::RemotingCommand>> answers(kMostProposals);
  for (auto& answer : answers) {
    client.AskAsync(broker, LockRequest("one"), answer);
    ctx.SleepFor(milliseconds(1)).value();
  }
  const wire::RemotingCommand refusal = client.Ask(broker, LockRequest("one"));
  EXPECT_EQ(refusal.response_code(), ResponseCode::kSystemBusy);
  EXPECT_THAT(refusal.remark, testing::HasSubstr("10000 metadata records wait"));
  ctx.SleepFor(minutes(1)).value();
  EXPECT_TRUE(GetsLock(client, broker, "one"));
}

// META-3.
SIM_TEST(Metadata, ADiskThatIsTooFullForMessagesTakesADeletion) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  ctx.SleepFor(seconds(15)).value();
  broker.disk().SetCapacity(broker.disk().used_bytes() * 100 / 93);
  ctx.SleepFor(seconds(30)).value();
  ASSERT_EQ(Send(client, broker, {}), -1);
  EXPECT_EQ(RemoveTopic(client, broker, "T"), ResponseCode::kSuccess);
  EXPECT_EQ(QueueCountOf(client, broker, "T"), -1);
}

// META-1.
SIM_TEST(Metadata, NoClientReadsOrWritesRecords) {
  const std::string topic(kRecordsTopic);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");  // The first record of the log.
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = topic})), ResponseCode::kNoPermission);
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest(topic)), ResponseCode::kInvalidParameter);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.topic = topic})), ResponseCode::kTopicNotExist);
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kViewMessageById, {{"offset", "0"}})),
            ResponseCode::kSystemError);
  EXPECT_EQ(
      client.CodeOf(broker, RawRequest(RequestCode::kConsumerSendMsgBack,
                                       {{"offset", "0"}, {"group", "G"}, {"delayLevel", "-1"}})),
      ResponseCode::kSystemError);
  EXPECT_EQ(RuntimeInfo(client, broker)["putMessageTimesTotal"], "0");
}

}  // namespace
}  // namespace rmq::broker
