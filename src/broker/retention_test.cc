// A broker whose disk fills up: what its clients and operators are told.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "wire/client_bodies.h"
#include "wire/json_bean.h"
#include "wire/route_data.h"

namespace rmq::broker {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

// A file of the log holds some ten messages. Messages are deleted as by Apache's broker.
KeyValues Keys() {
  return {{"mappedFileSizeCommitLog", "8192"},
          {"mappedFileSizeConsumeQueue", "320"},
          {"hotTailSize", "0"},
          {"deleteWhen", ""},
          {"maxMessageSize", "4096"},
          {"keepUnreadMessages", "false"},
          {"cleanFileForciblyEnable", "true"}};
}

SendSpec Message(int number) {
  return {.body = fmt::format("{}-{}", number, std::string(600, 'x')), .queue_id = 0};
}

void Fill(TestClient& client, const TestBroker& broker, int from, int to) {
  for (int i = from; i < to; ++i) ASSERT_EQ(Send(client, broker, Message(i)), i);
}

// Afterwards the broker has expired queues of topics that it doesn't know.
void ExpireAndForget(Context& ctx, TestClient& client, TestBroker& broker, const KeyValues& keys,
                     const std::vector<std::string>& topics) {
  Fill(client, broker, 0, 100);
  ASSERT_TRUE(ctx.SleepFor(hours(2)).has_value());
  client.Ask(broker, wire::MakeRequest(RequestCode::kDeleteExpiredCommitLog));
  ASSERT_TRUE(ctx.SleepFor(seconds(20)).has_value());
  ASSERT_TRUE(broker.StopAndWait(ctx));
  const std::string path = "/store/config/topics.json";
  auto known =
      wire::FromJson<wire::TopicConfigSerializeWrapper>(broker.disk().ReadFile(path).value());
  for (const std::string& topic : topics) known->topic_config_table.erase(topic);
  broker.disk().WriteFile(path, wire::ToJson(*known));
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
}

int64_t MinOffset(TestClient& client, const TestBroker& broker) {
  return Number(client.Ask(broker, RawRequest(RequestCode::kGetMinOffset,
                                              {{"topic", "T"}, {"queueId", "0"}})),
                "offset");
}

// RETAIN-7.
SIM_TEST(BrokerRetention, CountsWhatGroupsLoseUnread) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, Keys()));
  MakeGroup(client, broker, "behind");
  MakeGroup(client, broker, "done");
  Fill(client, broker, 0, 300);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("behind", "T", 0, 3)), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("done", "T", 0, 300)), ResponseCode::kSuccess);
  wire::HeartbeatData newcomer = ConsumerHeartbeat("c1", "newcomer", "T");
  for (auto& group : newcomer.consumer_data_set) {
    group.consume_from_where = wire::ConsumeFromWhere::kFirstOffset;
  }
  EXPECT_EQ(client.CodeOf(broker, HeartbeatRequest(newcomer)), ResponseCode::kSuccess);
  ASSERT_TRUE(ctx.SleepFor(seconds(100)).has_value());
  EXPECT_EQ(RuntimeInfo(client, broker)["unreadMessagesForciblyDeleted"], "0");
  broker.disk().SetUsedPercent(89);
  EXPECT_EQ(client.CodeOf(broker, HeartbeatRequest(newcomer)), ResponseCode::kSuccess);
  ASSERT_TRUE(ctx.SleepFor(seconds(25)).has_value());
  const int64_t min = MinOffset(client, broker);
  ASSERT_GT(min, 5);
  auto info = RuntimeInfo(client, broker);
  EXPECT_EQ(info["unreadMessagesForciblyDeleted"], fmt::to_string(min - 3 + min));
  EXPECT_EQ(info["unreadMessagesExpired"], "0");
  EXPECT_EQ(Dropped(client, broker), (DropCounts{{"deleted_unread", min - 3 + min}}));
  EXPECT_NE(info["forciblyDeletedCommitLogFiles"], "0");
  EXPECT_EQ(info["diskFull"], "false");

  const RemotingCommand early = client.Ask(broker, PullRequestOf({.group = "behind", .offset = 3}));
  EXPECT_EQ(early.response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(Number(early, "nextBeginOffset"), min);
  EXPECT_EQ(Number(early, "minOffset"), min);
}

// RETAIN-7: also what is old enough to go may be missed.
SIM_TEST(BrokerRetention, CountsWhatExpiresUnread) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, Keys()));
  MakeGroup(client, broker, "behind");
  Fill(client, broker, 0, 100);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("behind", "T", 0, 3)), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, ConfigRequest("fileReservedTime=1\ndeleteWhen=00;02\n")),
            ResponseCode::kSuccess);
  ASSERT_TRUE(ctx.SleepFor(hours(2) + minutes(5)).has_value());
  const int64_t min = MinOffset(client, broker);
  ASSERT_GT(min, 80);
  auto info = RuntimeInfo(client, broker);
  EXPECT_EQ(info["unreadMessagesExpired"], fmt::to_string(min - 3));
  EXPECT_EQ(info["unreadMessagesForciblyDeleted"], "0");
  EXPECT_EQ(Dropped(client, broker), (DropCounts{{"expired_unread", min - 3}}));
}

// RETAIN-6: whoever starts a broker on a disk without a free byte, after a kill or after a stop,
// wants it to make space.
SIM_TEST(BrokerRetention, StartsOnAFullDiskAndMakesSpace) {
  for (const bool killed : {true, false}) {
    TestBroker broker(sim, killed ? "killed" : "stopped");
    TestClient client(ctx, sim);
    ASSERT_TRUE(broker.StartAndWait(ctx, Keys()));
    Fill(client, broker, 0, 100);
    ASSERT_TRUE(ctx.SleepFor(seconds(100)).has_value());
    if (killed) {
      broker.Kill();
    } else {
      ASSERT_TRUE(broker.StopAndWait(ctx));
    }
    broker.disk().SetUsedPercent(100);
    ASSERT_TRUE(broker.StartAndWait(ctx)) << broker.error()->ToString();
    ASSERT_TRUE(ctx.SleepFor(seconds(30)).has_value());
    EXPECT_GT(MinOffset(client, broker), 0);
    EXPECT_EQ(Send(client, broker, Message(100)), 100);
  }
}

// M10: there is something to be written before it serves.
SIM_TEST(BrokerRetention, StartsOnAFullDiskThoughATopicWasNotStored) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, Keys()));
  Fill(client, broker, 0, 100);
  ASSERT_TRUE(ctx.SleepFor(seconds(100)).has_value());
  const std::string without = broker.disk().ReadFile(kTopicsFile).value();
  EXPECT_EQ(Send(client, broker, {.topic = "made"}), 0);
  ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());
  broker.Kill();
  broker.disk().WriteFile(kTopicsFile, without);
  broker.disk().SetUsedPercent(100);
  ASSERT_TRUE(broker.StartAndWait(ctx)) << broker.error()->ToString();
  ASSERT_TRUE(ctx.SleepFor(seconds(30)).has_value());
  EXPECT_EQ(Send(client, broker, {.topic = "made"}), 1);
}

// Museum M10, #2398. RETAIN-6.
SIM_TEST(BrokerRetention, RefusesWithAReasonAndTakesTheFirstMessageAfterSpaceWasMade) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, Keys()));
  Fill(client, broker, 0, 20);
  EXPECT_EQ(client.CodeOf(broker, ConfigRequest("cleanFileForciblyEnable=false\n")),
            ResponseCode::kSuccess);
  ASSERT_TRUE(ctx.SleepFor(seconds(11)).has_value());  // The small files reach their sizes.
  broker.disk().SetUsedPercent(95);
  ASSERT_TRUE(ctx.SleepFor(seconds(11)).has_value());
  const RemotingCommand refused = client.Ask(broker, SendRequest(Message(20)));
  EXPECT_EQ(refused.response_code(), ResponseCode::kServiceNotAvailable);
  EXPECT_THAT(refused.remark, HasSubstr("service not available now"));
  EXPECT_THAT(refused.remark,
              testing::ContainsRegex("the broker's disk is full: /store/commitlog: (9.|100) %"));
  EXPECT_EQ(RuntimeInfo(client, broker)["diskFull"], "true");
  broker.disk().SetUsedPercent(50);
  Fill(client, broker, 20, 22);
}

// RETAIN-2.
SIM_TEST(BrokerRetention, TakesItsKeysWhileItRuns) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, Keys()));
  Fill(client, broker, 0, 100);
  broker.disk().SetUsedPercent(40);
  ASSERT_TRUE(ctx.SleepFor(seconds(100)).has_value());
  EXPECT_EQ(MinOffset(client, broker), 0);
  EXPECT_EQ(client.CodeOf(broker, ConfigRequest("diskMaxUsedSpaceRatio=30\nfileReservedTime=0\n"
                                                "cleanResourceInterval=100\n")),
            ResponseCode::kSuccess);
  ASSERT_TRUE(ctx.SleepFor(seconds(15)).has_value());
  EXPECT_GT(MinOffset(client, broker), 0);
}

SIM_TEST(BrokerRetention, RefusesHoursThatAreNone) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  for (const char* when : {"24", "4-6", "04,16", "x", "-1", "4;;5"}) {
    KeyValues keys = Keys();
    keys.emplace_back("deleteWhen", when);
    EXPECT_FALSE(broker.StartAndWait(ctx, keys)) << when;
    ASSERT_TRUE(broker.error().has_value()) << when;
    EXPECT_THAT(broker.error()->message(), HasSubstr("deleteWhen=")) << when;
  }
  ASSERT_TRUE(broker.StartAndWait(ctx, Keys()));
  const RemotingCommand refused = client.Ask(broker, ConfigRequest("deleteWhen=25\n"));
  EXPECT_EQ(refused.response_code(), ResponseCode::kInvalidParameter);
  EXPECT_EQ(client.CodeOf(broker, ConfigRequest("deleteWhen=4;16;23\n")), ResponseCode::kSuccess);
}

// RETAIN-8.
SIM_TEST(BrokerRetention, DeletesWhatHasExpiredWhenAnOperatorSaysSo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  KeyValues keys = Keys();
  keys.emplace_back("fileReservedTime", "1");
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
  Fill(client, broker, 0, 100);
  ASSERT_TRUE(ctx.SleepFor(hours(2)).has_value());
  EXPECT_EQ(MinOffset(client, broker), 0);
  EXPECT_EQ(client.CodeOf(broker, wire::MakeRequest(RequestCode::kDeleteExpiredCommitLog)),
            ResponseCode::kSuccess);
  ASSERT_TRUE(ctx.SleepFor(seconds(20)).has_value());
  EXPECT_GT(MinOffset(client, broker), 80);
}

// BROKER-ADMIN-14.
SIM_TEST(BrokerRetention, RemovesQueuesThatNobodyUsesAnyMore) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  KeyValues keys = Keys();
  keys.emplace_back("fileReservedTime", "1");
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
  MakeGroup(client, broker, "G");
  const auto exists = [&](std::string_view topic, int queue) {
    return broker.disk().HasFile(
        fmt::format("/store/consumequeue/{}/{}/00000000000000000000", topic, queue));
  };
  for (const auto* topic : {"shrunk", "kept"}) {
    EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest(topic, 2)), ResponseCode::kSuccess);
    for (int queue = 0; queue < 2; ++queue) {
      EXPECT_EQ(Send(client, broker, {.topic = topic, .body = "x", .queue_id = queue}), 0);
    }
  }
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "shrunk", 1, 1)), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("shrunk", 1)), ResponseCode::kSuccess);
  Fill(client, broker, 0, 100);
  ASSERT_TRUE(ctx.SleepFor(hours(2)).has_value());
  const auto clean = [&] {
    EXPECT_EQ(client.CodeOf(broker, wire::MakeRequest(RequestCode::kCleanExpiredConsumeQueue)),
              ResponseCode::kSuccess);
  };
  clean();
  EXPECT_TRUE(exists("shrunk", 1)) << "it still has a message";
  EXPECT_EQ(client.CodeOf(broker, wire::MakeRequest(RequestCode::kDeleteExpiredCommitLog)),
            ResponseCode::kSuccess);
  ASSERT_TRUE(ctx.SleepFor(seconds(20)).has_value());
  clean();
  EXPECT_FALSE(exists("shrunk", 1));
  EXPECT_EQ(Committed(client, broker, "G", "shrunk", 1), 0);
  EXPECT_TRUE(exists("shrunk", 0));
  EXPECT_TRUE(exists("kept", 1));
  EXPECT_EQ(Send(client, broker, {.topic = "kept", .body = "x", .queue_id = 1}), 1);
}

// BROKER-ADMIN-14: a send may make a topic again while its old queues are removed.
SIM_TEST_SEEDS(BrokerRetention, LosesNothingThatComesWhileQueuesAreCleanedAway, /*seeds=*/60) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  KeyValues keys = Keys();
  keys.emplace_back("fileReservedTime", "1");
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
  MakeGroup(client, broker, "G");
  std::vector<std::string> topics;
  for (int i = 0; i < 8; ++i) topics.push_back(fmt::format("old-{}", i));
  for (const std::string& topic : topics) {
    EXPECT_EQ(Send(client, broker, {.topic = topic}), 0);
    client.Ask(broker, CommitRequest("G", topic, 0, 1));
  }
  ExpireAndForget(ctx, client, broker, keys, topics);

  const RequestCode codes[] = {RequestCode::kCleanExpiredConsumeQueue,
                               RequestCode::kCleanUnusedTopic};
  std::optional<RemotingCommand> cleaned;
  client.AskAsync(broker, wire::MakeRequest(codes[sim.runtime().random().Draw("test: how", 1, 2)]),
                  cleaned);
  std::vector<int64_t> sent;
  for (const std::string& topic : topics) {
    // META-9: a topic takes no message while it is being deleted, and its producer tries again.
    int64_t offset = -1;
    for (int tries = 0; offset < 0 && tries < 1000; ++tries) {
      offset = Send(client, broker, {.topic = topic, .body = "new"});
    }
    sent.push_back(offset);
    const auto pause = sim.runtime().random().Draw("test: pause", 1, 3'000);
    ASSERT_TRUE(ctx.SleepFor(microseconds(pause)).has_value());
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
  ASSERT_TRUE(cleaned.has_value());
  for (size_t i = 0; i < topics.size(); ++i) {
    EXPECT_THAT(
        BodiesOf(client.Ask(broker, PullRequestOf({.topic = topics[i], .offset = sent[i]}))),
        ElementsAre("new"));
    EXPECT_LE(Committed(client, broker, "G", topics[i], 0), sent[i]);
  }
}

// BROKER-ADMIN-5: the deletion waits for a slow disk.
SIM_TEST(BrokerRetention, AcknowledgesNoMessageThatTheCleaningOfItsTopicWouldTake) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  KeyValues keys = Keys();
  keys.emplace_back("fileReservedTime", "1");
  keys.emplace_back("brokerFastFailureEnable", "false");
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
  EXPECT_EQ(Send(client, broker, {.topic = "old"}), 0);
  ExpireAndForget(ctx, client, broker, keys, {"old"});

  EXPECT_EQ(Send(client, broker, {}), 100);
  ASSERT_TRUE(ctx.SleepFor(milliseconds(980)).has_value());
  broker.disk().StallFor(seconds(2));  // The queues are written.
  ASSERT_TRUE(ctx.SleepFor(milliseconds(100)).has_value());
  std::optional<RemotingCommand> cleaned;
  client.AskAsync(broker, wire::MakeRequest(RequestCode::kCleanUnusedTopic), cleaned);
  ASSERT_TRUE(ctx.SleepFor(milliseconds(100)).has_value());
  std::optional<RemotingCommand> sent;
  client.AskAsync(broker, SendRequest({.topic = "old", .body = "new"}), sent);
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  ASSERT_TRUE(cleaned.has_value() && sent.has_value());
  EXPECT_EQ(sent->response_code(), ResponseCode::kServiceNotAvailable);
  EXPECT_EQ(Send(client, broker, {.topic = "old", .body = "new"}), 0);
  EXPECT_THAT(VisibleBodies(client, broker, "old"), ElementsAre("new"));
}

// BROKER-ADMIN-5, BROKER-ADMIN-14.
SIM_TEST(BrokerRetention, FreesTheFilesOfATopicThatIsDeleted) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, Keys()));
  Fill(client, broker, 0, 60);
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  const auto files = [&] {
    std::vector<std::string> found;
    for (const std::string& path : broker.disk().ListFiles()) {
      if (path.find("consumequeue/T/") != std::string::npos) found.push_back(path);
    }
    return found;
  };
  EXPECT_GT(files().size(), 2);
  EXPECT_EQ(client.CodeOf(broker, wire::MakeRequest(RequestCode::kCleanUnusedTopic)),
            ResponseCode::kSuccess);
  EXPECT_GT(files().size(), 2);
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", "T"}})),
            ResponseCode::kSuccess);
  EXPECT_THAT(files(), testing::IsEmpty());
}

}  // namespace
}  // namespace rmq::broker
