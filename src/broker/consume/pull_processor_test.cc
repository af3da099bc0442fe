// Pulling messages: BROKER-10 to BROKER-12, BROKER-15 to BROKER-17.
#include "broker/consume/pull_processor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "runtime/dial.h"
#include "wire/java_hash.h"
#include "wire/message_properties.h"
#include "wire/subscription_group_config.h"
#include "wire/topic_config.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

std::string Tag(std::string_view tag) {
  std::string text;
  wire::AppendProperty(text, wire::kPropertyTags, tag);
  return text;
}

RemotingCommand SqlPullRequest(std::string_view condition, PullSpec spec) {
  spec.subscription = condition;
  RemotingCommand request = PullRequestOf(spec);
  request.ext_fields.Set("expressionType", "SQL92");
  return request;
}

// BROKER-11, SQL-4.
SIM_TEST(Pull, BringsMessagesOfWhichAConditionIsTrue) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const auto* price : {"5", "20", "30"}) {
    Send(client, broker, {.body = price, .properties = Property("price", price)});
  }
  EXPECT_THAT(BodiesOf(client.Ask(broker, SqlPullRequest("price > 10", {}))),
              ElementsAre("20", "30"));

  // Only a message that matches wakes a reader that waits.
  std::optional<RemotingCommand> held;
  client.AskAsync(broker, SqlPullRequest("price > 10", {.offset = 3, .suspend_ms = 10'000}), held);
  ctx.SleepFor(seconds(1)).value();
  Send(client, broker, {.body = "7", .properties = Property("price", "7")});
  ctx.SleepFor(seconds(1)).value();
  EXPECT_FALSE(held.has_value());
  Send(client, broker, {.body = "70", .properties = Property("price", "70")});
  ctx.SleepFor(seconds(1)).value();
  ASSERT_TRUE(held.has_value());
  EXPECT_THAT(BodiesOf(*held), ElementsAre("70"));
}

// BROKER-17.
SIM_TEST(Pull, BringsMessagesAndWhereToGoOn) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const auto* body : {"0", "1", "2"}) Send(client, broker, {.body = body});
  for (const auto code : {RequestCode::kPullMessage, RequestCode::kLitePullMessage}) {
    const RemotingCommand pulled =
        client.Ask(broker, PullRequestOf({.offset = 1, .count = 1}, code));
    EXPECT_EQ(pulled.response_code(), ResponseCode::kSuccess);
    EXPECT_THAT(BodiesOf(pulled), ElementsAre("1"));
    EXPECT_EQ(Number(pulled, "nextBeginOffset"), 2);
    EXPECT_EQ(Number(pulled, "minOffset"), 0);
    EXPECT_EQ(Number(pulled, "maxOffset"), 3);
    EXPECT_EQ(Number(pulled, "suggestWhichBrokerId"), 0);
  }
}

// BROKER-17: at least one, at most the broker's own limits.
SIM_TEST(Pull, IsBoundedByCountAndBytes) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"maxTransferCountOnMessageInMemory", "5"}}));
  for (int i = 0; i < 10; ++i) Send(client, broker, {.body = std::string(100, 'x')});
  for (const auto& [asked, got] : {std::pair{3, 3U}, std::pair{32, 5U}, std::pair{INT32_MAX, 5U}}) {
    EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.count = asked}))), SizeIs(got));
  }
  for (const int32_t asked : {0, -1, INT32_MIN}) {
    EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.count = asked}))), SizeIs(1)) << asked;
  }
}

// BROKER-17: each client of 5.x sends 256 KiB, unasked; Java's broker does not look at it.
SIM_TEST(Pull, BringsMoreBytesThanTheRequestNames) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 5; ++i) Send(client, broker, {.body = std::string(100, 'x')});
  for (const auto* const bytes : {"1", "500", "0", "-1", "2147483647"}) {
    RemotingCommand request = PullRequestOf({});
    request.ext_fields.Set("maxMsgBytes", bytes);
    EXPECT_THAT(BodiesOf(client.Ask(broker, std::move(request))), SizeIs(5)) << bytes;
  }
}

// BROKER-17: what is not in memory any more comes from the disk.
SIM_TEST(Pull, ReadsOldMessagesFromTheDisk) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"hotTailSize", "0"}}));
  for (int i = 0; i < 3; ++i) Send(client, broker, {.body = std::to_string(i)});
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({}))), ElementsAre("0", "1", "2"));
}

// STORE-104, MSG-12.
SIM_TEST(Pull, GetsTheSameBytesFromAnotherThreadAsFromMemory) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"serverSelectorThreads", "1"}}));
  for (const char letter : {'a', 'b'}) Send(client, broker, {.body = std::string(20'000, letter)});
  const RemotingCommand from_memory = client.Ask(broker, PullRequestOf({}));
  ASSERT_THAT(BodiesOf(from_memory), testing::SizeIs(2));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"serverSelectorThreads", "1"}}));
  EXPECT_EQ(client.Ask(broker, PullRequestOf({})).body.text(), from_memory.body.text());
}

// BROKER-10.
SIM_TEST(Pull, NeedsAReadableBrokerTopicAndGroup) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.topic = "none"})), ResponseCode::kTopicNotExist);
  client.Ask(broker, CreateTopicRequest("W", 4, wire::kPermWrite));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.topic = "W"})), ResponseCode::kNoPermission);
  client.Ask(broker, CreateTopicRequest("T", 4));
  for (const int32_t queue : {-1, 4, INT32_MAX, INT32_MIN}) {
    EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.queue_id = queue})),
              ResponseCode::kInvalidParameter);
  }
  for (const auto* group : {"", "a b", "../x"}) {
    EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.group = group})),
              ResponseCode::kSubscriptionGroupNotExist);
  }
  wire::SubscriptionGroupConfig config;
  config.group_name = "off";
  config.consume_enable = false;
  RemotingCommand update = wire::MakeRequest(RequestCode::kUpdateAndCreateSubscriptionGroup);
  update.body = Bytes::Copy(wire::ToJson(config));
  client.Ask(broker, std::move(update));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.group = "off"})), ResponseCode::kNoPermission);

  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"autoCreateSubscriptionGroup", "false"}}));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.group = "new"})),
            ResponseCode::kSubscriptionGroupNotExist);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"brokerPermission", "2"}}));
  const RemotingCommand answer = client.Ask(broker, PullRequestOf({}));
  EXPECT_EQ(answer.response_code(), ResponseCode::kNoPermission);
  EXPECT_THAT(answer.remark, HasSubstr("pulling message is forbidden"));
}

// BROKER-10.
SIM_TEST(Pull, IsForbiddenToBroadcastingMembersOfAGroupThatMayNot) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  wire::SubscriptionGroupConfig config;
  config.group_name = "G";
  config.consume_broadcast_enable = false;
  client.Ask(broker,
             RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {}, wire::ToJson(config)));
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "G", "T");
  client.Ask(broker, HeartbeatRequest(heartbeat));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.with_subscription = false})),
            ResponseCode::kSuccess);
  heartbeat.consumer_data_set[0].message_model = wire::MessageModel::kBroadcasting;
  client.Ask(broker, HeartbeatRequest(heartbeat));
  const RemotingCommand answer = client.Ask(broker, PullRequestOf({.with_subscription = false}));
  EXPECT_EQ(answer.response_code(), ResponseCode::kNoPermission);
  EXPECT_EQ(answer.remark, "the consumer group[G] can not consume by broadcast way");
}

// BROKER-69.
SIM_TEST(Pull, ReadsNothingFromTheDiskForAClientThatTakesNoAnswers) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"hotTailSize", "0"}}));
  const std::string body(1'000'000, 'x');
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Send(client, broker, {.body = body}), i);
  std::string requests;
  for (int i = 0; i < 1'000; ++i) requests += wire::EncodeFrame(PullRequestOf({.offset = 0}));
  const Endpoint address = Endpoint::Parse(broker.address()).value();
  const auto deaf = sim.runtime().network().Connect(ctx, address).value();
  const uint64_t before = broker.disk().operation_count();
  runtime::WriteFully(ctx, *deaf, AsBytes(requests)).value();
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  EXPECT_GT(broker.disk().operation_count(), before + 10);
  EXPECT_LT(broker.disk().operation_count(), before + 600);
  // Others are served.
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 1})), ResponseCode::kSuccess);
}

// BROKER-11: what an operator of a Java broker has forbidden stays forbidden. 2 would be writing.
SIM_TEST(Pull, IsForbiddenToGroupsThatMayNotReadTheTopic) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  broker.disk().WriteFile("/store/config/subscriptionGroup.json",
                          R"({"forbiddenTable":{"G":{"T":4,"U":2}},"subscriptionGroupTable":{}})");
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto pull = [&](std::string_view group, std::string_view topic) {
    Send(client, broker, {.topic = std::string(topic)});
    client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", group, topic)));
    return client.Ask(broker, PullRequestOf({.group = std::string(group),
                                             .topic = std::string(topic),
                                             .with_subscription = false}));
  };
  const RemotingCommand answer = pull("G", "T");
  EXPECT_EQ(answer.response_code(), ResponseCode::kNoPermission);
  EXPECT_EQ(answer.remark, "the consumer group[G] is forbidden for topic[T]");
  EXPECT_EQ(pull("G", "U").response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(pull("H", "T").response_code(), ResponseCode::kSuccess);
  client.Ask(broker, RawRequest(RequestCode::kDeleteSubscriptionGroup, {{"groupName", "G"}}));
  EXPECT_EQ(pull("G", "T").response_code(), ResponseCode::kSuccess);
}

// BROKER-11: with its subscription no heartbeat is needed.
SIM_TEST(Pull, BringsItsSubscriptionOrHeartbeatsHaveBroughtIt) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const auto* tag : {"red", "blue", "red"}) {
    Send(client, broker, {.body = tag, .properties = Tag(tag)});
  }
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.subscription = "blue || green"}))),
              ElementsAre("blue"));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.with_subscription = false})),
            ResponseCode::kSubscriptionNotExist);
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "other")));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.with_subscription = false})),
            ResponseCode::kSubscriptionNotExist);
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T", "red", 7)));
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.with_subscription = false}))),
              ElementsAre("red", "red"));
  RemotingCommand newer = PullRequestOf({.with_subscription = false});
  newer.ext_fields.Set("subVersion", 8);
  EXPECT_EQ(client.CodeOf(broker, std::move(newer)), ResponseCode::kSubscriptionNotLatest);
}

// BROKER-11.
SIM_TEST(Pull, RefusesSubscriptionsThatMakeNoSense) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  EXPECT_EQ(client.CodeOf(broker, SqlPullRequest("a >", {})),
            ResponseCode::kSubscriptionParseFailed);
  const std::string long_filter = "a = '" + std::string(194, 'x') + "上海' AND";
  EXPECT_THAT(client.Ask(broker, SqlPullRequest(long_filter, {})).remark,
              testing::HasSubstr("xx上\" can't be read"));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.subscription = "||"})),
            ResponseCode::kSubscriptionParseFailed);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.subscription = ""})), ResponseCode::kSuccess);
  RemotingCommand old_client = PullRequestOf({});  // It knows of no other type.
  old_client.ext_fields.Remove("expressionType");
  EXPECT_EQ(client.CodeOf(broker, std::move(old_client)), ResponseCode::kSuccess);
}

// BROKER-12.
SIM_TEST(Pull, TellsAReaderOutsideOfTheQueueWhereItIs) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 3; ++i) Send(client, broker, {.properties = Tag("red")});
  const auto pull = [&](int64_t offset, int32_t queue = 0, std::string subscription = "*") {
    const RemotingCommand answer = client.Ask(
        broker, PullRequestOf({.queue_id = queue, .offset = offset, .subscription = subscription}));
    return std::pair(answer.response_code(), Number(answer, "nextBeginOffset"));
  };
  EXPECT_EQ(pull(3), std::pair(ResponseCode::kPullNotFound, int64_t{3}));
  EXPECT_EQ(pull(4), std::pair(ResponseCode::kPullOffsetMoved, int64_t{3}));
  EXPECT_EQ(pull(INT64_MAX), std::pair(ResponseCode::kPullOffsetMoved, int64_t{3}));
  EXPECT_EQ(pull(-1), std::pair(ResponseCode::kPullOffsetMoved, int64_t{0}));
  EXPECT_EQ(pull(INT64_MIN), std::pair(ResponseCode::kPullOffsetMoved, int64_t{0}));
  EXPECT_EQ(pull(0, 0, "blue"), std::pair(ResponseCode::kPullRetryImmediately, int64_t{3}));
  // A queue without messages.
  EXPECT_EQ(pull(0, 1), std::pair(ResponseCode::kPullNotFound, int64_t{0}));
  EXPECT_EQ(pull(5, 1), std::pair(ResponseCode::kPullOffsetMoved, int64_t{0}));
}

// BROKER-16.
SIM_TEST(Pull, CommitsOnItsWay) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  client.Ask(broker, PullRequestOf({.offset = 2, .commit = 1, .suspend_ms = 0}));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 1);
  client.Ask(broker, PullRequestOf({.offset = 2, .commit = 2}));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 2);
  client.Ask(broker, PullRequestOf({.offset = 2, .commit = -1, .suspend_ms = 0}));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 2);
}

// BROKER-16, BROKER-21: no more than a commit by itself may.
SIM_TEST(Pull, CommitsNothingBeyondTheEnd) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  for (const int64_t offset : {int64_t{4}, INT64_MAX}) {
    client.Ask(broker, PullRequestOf({.offset = 2, .commit = offset, .suspend_ms = 0}));
    EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0);
  }
}

// BROKER-96.
SIM_TEST(Pull, IsForbiddenToReadersThatTheBrokerIsToKeepAway) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  const auto lite = PullRequestOf({}, wire::RequestCode::kLitePullMessage);
  EXPECT_EQ(client.CodeOf(broker, lite), ResponseCode::kSuccess);
  client.Ask(broker, ConfigRequest("litePullMessageEnable=false\nrejectPullConsumerEnable=true\n"));
  EXPECT_EQ(client.CodeOf(broker, lite), ResponseCode::kNoPermission);
  wire::HeartbeatData active = ConsumerHeartbeat("me", "G", "T");
  active.consumer_data_set[0].consume_type = wire::ConsumeType::kActively;
  client.Ask(broker, HeartbeatRequest(active));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kSubscriptionNotExist);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.group = "TOOLS_CONSUMER"})),
            ResponseCode::kSuccess);
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kSuccess);
}

// BROKER-97.
SIM_TEST(Pull, IsForbiddenToAGroupThatFallsTooFarBehindIfTheBrokerIsToldSo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"consumerFallbehindThreshold", "3000"}}));
  for (int i = 0; i < 5; ++i) Send(client, broker, {.body = std::string(1000, 'x')});
  const auto first = PullRequestOf({.count = 1});
  EXPECT_EQ(client.CodeOf(broker, first), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, first), ResponseCode::kSuccess);
  client.Ask(broker, ConfigRequest("disableConsumeIfConsumerReadSlowly=true\n"));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 4})), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, first), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, first), ResponseCode::kNoPermission);
}

// --- long polling ---

// BROKER-15.
SIM_TEST(LongPolling, WakesWhoWaitsForAMessageThatMayMatch) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 4));
  Send(client, broker, {});
  std::optional<RemotingCommand> all;
  std::optional<RemotingCommand> red;
  std::optional<RemotingCommand> other_queue;
  client.AskAsync(broker, PullRequestOf({.offset = 1, .suspend_ms = 15'000}), all);
  client.AskAsync(broker, PullRequestOf({.offset = 1, .subscription = "red", .suspend_ms = 15'000}),
                  red);
  client.AskAsync(broker, PullRequestOf({.queue_id = 1, .offset = 0, .suspend_ms = 15'000}),
                  other_queue);
  ctx.SleepFor(seconds(3)).value();
  EXPECT_FALSE(all.has_value());
  Send(client, broker, {.body = "blue", .properties = Tag("blue")});
  ctx.SleepFor(milliseconds(100)).value();
  ASSERT_TRUE(all.has_value());
  EXPECT_THAT(BodiesOf(*all), ElementsAre("blue"));
  EXPECT_FALSE(red.has_value());
  EXPECT_FALSE(other_queue.has_value());
  Send(client, broker, {.body = "red", .properties = Tag("red")});
  ctx.SleepFor(milliseconds(100)).value();
  ASSERT_TRUE(red.has_value());
  EXPECT_THAT(BodiesOf(*red), ElementsAre("red"));
  EXPECT_EQ(Number(*red, "nextBeginOffset"), 3);
}

// BROKER-15: what is not for a reader moves its offset on, so that its group seems not to lag.
SIM_TEST(LongPolling, TellsAReaderSoonThatNothingWasForIt) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  std::optional<RemotingCommand> red;
  client.AskAsync(broker, PullRequestOf({.offset = 1, .subscription = "red", .suspend_ms = 15'000}),
                  red);
  ctx.SleepFor(seconds(1)).value();
  for (int i = 0; i < 3; ++i) {
    Send(client, broker, {.properties = Tag("blue")});
    ctx.SleepFor(milliseconds(1600)).value();
  }
  EXPECT_FALSE(red.has_value());
  ctx.SleepFor(milliseconds(400)).value();
  ASSERT_TRUE(red.has_value());  // 5 s after the first
  EXPECT_EQ(red->response_code(), ResponseCode::kPullRetryImmediately);
  EXPECT_EQ(Number(*red, "nextBeginOffset"), 4);
}

// BROKER-15: a wake-up may be false, tags are known by their hashes only; the reader gets on.
SIM_TEST(LongPolling, AnswersAFalseWakeUpToo) {
  ASSERT_EQ(wire::TagsCode("Aa"), wire::TagsCode("BB"));
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  std::optional<RemotingCommand> held;
  client.AskAsync(broker, PullRequestOf({.offset = 1, .subscription = "Aa", .suspend_ms = 15'000}),
                  held);
  ctx.SleepFor(seconds(1)).value();
  Send(client, broker, {.properties = Tag("BB")});
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_TRUE(held.has_value());
}

// BROKER-11: the group subscribes to another tag while its pull waits.
SIM_TEST(LongPolling, SkipsNothingOfANewerSubscription) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 4));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T", "red")));
  std::optional<RemotingCommand> held;
  client.AskAsync(broker, PullRequestOf({.suspend_ms = 15'000, .with_subscription = false}), held);
  ctx.SleepFor(seconds(1)).value();
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "G", "T", "blue");
  for (auto& subscription : heartbeat.consumer_data_set[0].subscription_data_set) {
    ++subscription.sub_version;
  }
  client.Ask(broker, HeartbeatRequest(heartbeat));
  Send(client, broker, {.body = "blue", .properties = Tag("blue")});
  ctx.SleepFor(seconds(15)).value();
  ASSERT_TRUE(held.has_value());
  EXPECT_THAT(BodiesOf(*held), ElementsAre("blue"));
}

// BROKER-10: groups are made by themselves here.
SIM_TEST(LongPolling, DoesNotBringADeletedGroupBack) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 4));
  std::optional<RemotingCommand> held;
  client.AskAsync(broker, PullRequestOf({.suspend_ms = 15'000}), held);
  ctx.SleepFor(seconds(1)).value();
  client.Ask(broker, RawRequest(RequestCode::kDeleteSubscriptionGroup, {{"groupName", "G"}}));
  ctx.SleepFor(seconds(16)).value();

  ASSERT_TRUE(held.has_value());
  EXPECT_EQ(held->response_code(), ResponseCode::kSubscriptionGroupNotExist);
  const auto groups =
      client.Ask(broker, RawRequest(RequestCode::kGetAllSubscriptionGroupConfig, {}));
  EXPECT_FALSE(groups.body.text().contains("\"G\""));
}

// BROKER-10: an operator deletes the group while its pull waits.
SIM_TEST(LongPolling, SurvivesTheDeletionOfItsGroup) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"autoCreateSubscriptionGroup", "false"}}));
  client.Ask(broker, CreateTopicRequest("T", 4));
  RemotingCommand create = wire::MakeRequest(RequestCode::kUpdateAndCreateSubscriptionGroup);
  create.body = Bytes::Copy(wire::ToJson(wire::SubscriptionGroupConfig{.group_name = "G"}));
  ASSERT_EQ(client.CodeOf(broker, std::move(create)), ResponseCode::kSuccess);
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "G", "T");
  heartbeat.consumer_data_set[0].message_model = wire::MessageModel::kBroadcasting;
  client.Ask(broker, HeartbeatRequest(heartbeat));
  std::optional<RemotingCommand> held;
  client.AskAsync(broker, PullRequestOf({.suspend_ms = 15'000, .with_subscription = false}), held);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_FALSE(held.has_value());
  client.Ask(broker, RawRequest(RequestCode::kDeleteSubscriptionGroup, {{"groupName", "G"}}));
  Send(client, broker, {});
  ctx.SleepFor(seconds(1)).value();
  ASSERT_TRUE(held.has_value());
  EXPECT_EQ(held->response_code(), ResponseCode::kSubscriptionGroupNotExist);
}

// BROKER-15.
SIM_TEST(LongPolling, EndsWhenItsTimeIsUp) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  const Tick before = ctx.Now();
  const RemotingCommand answer =
      client.Ask(broker, PullRequestOf({.offset = 1, .suspend_ms = 15'000}));
  EXPECT_EQ(answer.response_code(), ResponseCode::kPullNotFound);
  EXPECT_EQ(Number(answer, "nextBeginOffset"), 1);
  EXPECT_GE(ctx.Now() - before, seconds(15));
  EXPECT_LE(ctx.Now() - before, seconds(16));
}

// BROKER-15: only a pull that found nothing waits.
SIM_TEST(LongPolling, HoldsNobodyWhoHasSomethingToDo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {.properties = Tag("red")});
  const Tick before = ctx.Now();
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 5, .suspend_ms = 15'000})),
            ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.subscription = "blue", .suspend_ms = 15'000})),
            ResponseCode::kPullRetryImmediately);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 1})), ResponseCode::kPullNotFound);
  EXPECT_LE(ctx.Now() - before, seconds(1));
}

// BROKER-15: numbers that a client makes up.
SIM_TEST(LongPolling, TakesAnyNumberForItsTime) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  for (const int64_t ms : {int64_t{-1}, int64_t{0}, INT64_MIN}) {
    EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 1, .suspend_ms = ms})),
              ResponseCode::kPullNotFound);
  }
  std::optional<RemotingCommand> held;
  client.AskAsync(broker, PullRequestOf({.offset = 1, .suspend_ms = INT64_MAX}), held);
  ctx.SleepFor(seconds(60)).value();
  EXPECT_FALSE(held.has_value());
  Send(client, broker, {});
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_TRUE(held.has_value());
}

// BROKER-15.
SIM_TEST(LongPolling, IsShortWhenTheBrokerIsToldSo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"longPollingEnable", "false"}, {"shortPollingTimeMills", "2000"}}));
  Send(client, broker, {});
  const Tick before = ctx.Now();
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 1, .suspend_ms = 15'000})),
            ResponseCode::kPullNotFound);
  EXPECT_GE(ctx.Now() - before, seconds(2));
  EXPECT_LE(ctx.Now() - before, seconds(3));
}

// BROKER-15: at most maxHeldPulls wait; those of a closed connection do not count. Java's key for
// pulls in work is none for pulls that wait.
SIM_TEST(LongPolling, HoldsABoundedNumberOfPulls) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(
      broker.StartAndWait(ctx, {{"maxHeldPulls", "2"}, {"pullThreadPoolQueueCapacity", "1"}}));
  Send(client, broker, {});
  for (int round = 0; round < 2; ++round) {
    TestClient waiting(ctx, sim);
    std::optional<RemotingCommand> held[3];
    for (auto& answer : held) {
      waiting.AskAsync(broker, PullRequestOf({.offset = 1, .suspend_ms = 60'000}), answer);
    }
    ctx.SleepFor(milliseconds(100)).value();
    EXPECT_FALSE(held[0].has_value());
    EXPECT_FALSE(held[1].has_value());
    ASSERT_TRUE(held[2].has_value());
    EXPECT_EQ(held[2]->response_code(), ResponseCode::kSystemBusy);
    waiting.Disconnect(broker);
    ctx.SleepFor(milliseconds(100)).value();
  }
  EXPECT_EQ(Send(client, broker, {}), 1);
}

// BROKER-15: whatever comes between the look and the hold, nobody sleeps over a message.
SIM_TEST_SEEDS(LongPolling, NeverSleepsOverAMessage, 50) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  TestClient producer(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  for (int64_t offset = 1; offset < 30; ++offset) {
    std::optional<RemotingCommand> held;
    std::optional<RemotingCommand> sent;
    client.AskAsync(broker, PullRequestOf({.offset = offset, .suspend_ms = 30'000}), held);
    const auto wait = sim.runtime().random().Draw("test: between", 0, 400);
    ctx.SleepFor(microseconds(static_cast<int64_t>(wait))).value();
    producer.AskAsync(broker, SendRequest({}), sent);
    ctx.SleepFor(seconds(5)).value();
    ASSERT_TRUE(sent.has_value());
    ASSERT_TRUE(held.has_value()) << offset;
    ASSERT_THAT(BodiesOf(*held), SizeIs(1));
  }
}

// BROKER-118, CONN-27: 40 consumers ask for 25 MB each, and read nothing.
SIM_TEST_OPTIONS(Pull, IsServedBesideConsumersThatHaveStoppedReading, 1, WithWarnings()) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"maxMemoryBytes", "134217728"}}));
  const std::string body(500'000, 'x');
  Send(client, broker, {.body = body});
  std::string pulls;
  for (int i = 0; i < 50; ++i) wire::EncodeFrameHeader(PullRequestOf({}), 0, pulls);
  TheWarnings().lines.clear();
  std::vector<std::unique_ptr<runtime::Stream>> stopped;
  for (int i = 0; i < 40; ++i) {
    stopped.push_back(runtime::Dial(ctx, sim.runtime().network(), broker.address()).value());
    runtime::WriteFully(ctx, *stopped.back(), AsBytes(pulls)).value();
  }
  for (int i = 0; i < 20; ++i) {
    const Tick asked = ctx.Now();
    EXPECT_TRUE(BodiesOf(client.Ask(broker, PullRequestOf({}))) == std::vector{body});
    EXPECT_LT(ctx.Now() - asked, seconds(2));
    ctx.SleepFor(milliseconds(100)).value();
  }
  EXPECT_THAT(TheWarnings().lines, testing::Contains(testing::HasSubstr("(maxMemoryBytes)")));
}

}  // namespace
}  // namespace rmq::broker
