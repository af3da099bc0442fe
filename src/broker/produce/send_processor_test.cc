// Sending messages: BROKER-1 to BROKER-9, BROKER-13, BROKER-14.
#include "broker/produce/send_processor.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "base/buggify.h"
#include "broker/broker_for_test.h"
#include "wire/client_bodies.h"
#include "wire/message.h"
#include "wire/message_batch.h"
#include "wire/message_id.h"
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

std::string BatchOf(const std::vector<wire::BatchRecord>& records) {
  return std::string(wire::EncodeBatch(records).value().text());
}

void UpdateGroup(TestClient& client, TestBroker& broker, std::string_view group, int32_t max_times,
                 int32_t retry_queues = 1) {
  wire::SubscriptionGroupConfig config;
  config.group_name = group;
  config.retry_max_times = max_times;
  config.retry_queue_nums = retry_queues;
  RemotingCommand request = wire::MakeRequest(RequestCode::kUpdateAndCreateSubscriptionGroup);
  request.body = Bytes::Copy(wire::ToJson(config));
  ASSERT_EQ(client.CodeOf(broker, std::move(request)), ResponseCode::kSuccess);
}

RemotingCommand SendBackRequest(int64_t offset, int32_t delay_level = 0,
                                std::optional<int32_t> limit = {}) {
  return wire::MakeRequest(RequestCode::kConsumerSendMsgBack,
                           wire::ConsumerSendMsgBackRequestHeader{.offset = offset,
                                                                  .group = "G",
                                                                  .delay_level = delay_level,
                                                                  .origin_msg_id = "origin",
                                                                  .max_reconsume_times = limit});
}

// BROKER-8: 10 and 310 mean the same.
SIM_TEST(Send, AnswersWhereTheMessageIs) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {.queue_id = 2});
  const RemotingCommand answer = client.Ask(
      broker, SendRequest({.queue_id = 2, .properties = Property("UNIQ_KEY", "unique")}));
  EXPECT_EQ(answer.response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(Number(answer, "queueId"), 2);
  EXPECT_EQ(Number(answer, "queueOffset"), 1);
  EXPECT_EQ(answer.ext_fields.Find("transactionId"), "unique");
  EXPECT_EQ(answer.ext_fields.Find("MSG_REGION"), "DefaultRegion");
  EXPECT_EQ(answer.ext_fields.Find("TRACE_ON"), "true");
  const auto id = wire::OffsetMessageId::Parse(*answer.ext_fields.Find("msgId")).value();
  EXPECT_EQ(Endpoint(id.store_host).ToString(), broker.address());
  EXPECT_GT(id.physical_offset.value, 0);

  const RemotingCommand by_long_names =
      client.Ask(broker, RawRequest(RequestCode::kSendMessage,
                                    {{"producerGroup", "P"},
                                     {"topic", "T"},
                                     {"defaultTopic", "TBW102"},
                                     {"defaultTopicQueueNums", "4"},
                                     {"queueId", "2"},
                                     {"sysFlag", "0"},
                                     {"bornTimestamp", "1"},
                                     {"flag", "7"},
                                     {"properties", ""}},
                                    "long"));
  EXPECT_EQ(by_long_names.response_code(), ResponseCode::kSuccess) << by_long_names.remark;
  EXPECT_EQ(Number(by_long_names, "queueOffset"), 2);
}

SIM_TEST(Send, StoresWhatItsProducerSaysOfTheMessage) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  RemotingCommand request = SendRequest({.reconsume_times = 2});
  request.ext_fields.Set("f", 1);  // sysFlag: compressed
  request.ext_fields.Set("h", 7);  // flag
  client.Ask(broker, std::move(request));
  const RemotingCommand pulled = client.Ask(broker, PullRequestOf({}));
  const wire::StoredMessage message = FirstPulled(pulled);
  EXPECT_EQ(message.sys_flag, 1);
  EXPECT_EQ(message.flag, 7);
  EXPECT_EQ(message.reconsume_times, 2);
  EXPECT_EQ(message.born_time.ms, 1'700'000'000'000);
  EXPECT_EQ(message.born_host.ip, sim.test_machine().ip());
}

// BROKER-6, BROKER-8.
SIM_TEST(Send, TellsItsProducerNotToTraceIfTheBrokerDoesNot) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"traceOn", "false"}}));
  EXPECT_EQ(client.Ask(broker, SendRequest({})).ext_fields.Find("TRACE_ON"), "false");
}

// BROKER-1.
SIM_TEST(Send, InOrderIsForbiddenToABrokerThatMayNotBeWritten) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"brokerPermission", "4"}}));
  for (int i = 0; i < 2; ++i) {  // The first one makes the topic.
    EXPECT_EQ(client.CodeOf(broker, SendRequest({})), ResponseCode::kSuccess);
  }
  RemotingCommand in_order = CreateTopicRequest("T", 4);
  in_order.ext_fields.Set("order", true);
  client.Ask(broker, in_order);
  const RemotingCommand answer = client.Ask(broker, SendRequest({}));
  EXPECT_EQ(answer.response_code(), ResponseCode::kNoPermission);
  EXPECT_THAT(answer.remark, HasSubstr("sending message is forbidden"));
  EXPECT_EQ(answer.ext_fields.Find("MSG_REGION"), "DefaultRegion");  // BROKER-8
}

// BROKER-2.
SIM_TEST(Send, TakesNoTopicThatIsNoneOrBelongsToTheSystem) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const std::string& topic : {std::string(), std::string("../../etc"), std::string("a b"),
                                   std::string(128, 'a'), std::string("T\0x", 3)}) {
    EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = topic})),
              ResponseCode::kInvalidParameter);
  }
  for (const auto* topic : {"SCHEDULE_TOPIC_XXXX", "RMQ_SYS_TRANS_HALF_TOPIC",
                            "RMQ_SYS_TRANS_OP_HALF_TOPIC", "TRANS_CHECK_MAX_TIME_TOPIC"}) {
    EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = topic})), ResponseCode::kNoPermission)
        << topic;
  }
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "BenchmarkTest"})), ResponseCode::kSuccess);
}

// BROKER-3: at most the queues of the default topic, without its bit for inheriting.
SIM_TEST(Send, MakesAnUnknownTopic) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto topic_of = [&](std::string_view name) {
    return wire::FromJson<wire::TopicConfig>(client.TextOf(
        broker, RawRequest(RequestCode::kGetTopicConfig, {{"topic", std::string(name)}})));
  };
  EXPECT_EQ(Send(client, broker, {.topic = "few", .default_topic_queue_nums = 3}), 0);
  EXPECT_EQ(topic_of("few")->write_queue_nums, 3);
  EXPECT_EQ(topic_of("few")->read_queue_nums, 3);
  EXPECT_EQ(topic_of("few")->perm, wire::kPermRead | wire::kPermWrite);
  EXPECT_EQ(Send(client, broker, {.topic = "many", .default_topic_queue_nums = INT32_MAX}), 0);
  EXPECT_EQ(topic_of("many")->write_queue_nums, 8);
  // Soon after it is on disk, though nobody asked for it.
  ctx.SleepFor(seconds(1)).value();
  EXPECT_THAT(broker.disk().ReadDurableFile("/store/config/topics.json").value(),
              HasSubstr("\"many\""));
}

// BROKER-3.
SIM_TEST(Send, MakesNoTopicWithoutOneToInheritFrom) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("plain"));
  for (const auto& [default_topic, queues] :
       {std::pair{"none", 4}, std::pair{"plain", 4}, std::pair{"", 4}, std::pair{"TBW102", 0},
        std::pair{"TBW102", -1}, std::pair{"TBW102", INT32_MIN}}) {
    const RemotingCommand answer = client.Ask(
        broker,
        SendRequest(
            {.topic = "new", .default_topic = default_topic, .default_topic_queue_nums = queues}));
    EXPECT_EQ(answer.response_code(), ResponseCode::kTopicNotExist) << default_topic << queues;
    EXPECT_EQ(answer.remark, "topic[new] not exist, apply first please!");
  }
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"autoCreateTopicEnable", "false"}}));
  for (const char* default_topic : {"TBW102", "c", "broker-a"}) {
    EXPECT_EQ(client.CodeOf(broker, SendRequest({.default_topic = default_topic})),
              ResponseCode::kTopicNotExist)
        << default_topic;
  }
}

// BROKER-8.
SIM_TEST(Send, NamesTheSizeAndTheLimitOfWhatIsTooLarge) {
  using testing::HasSubstr;
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"maxMessageSize", "2000000"}}));
  const auto remark = [&](size_t body_bytes, const std::string& properties) {
    const RemotingCommand answer = client.Ask(
        broker, SendRequest({.body = std::string(body_bytes, 'x'), .properties = properties}));
    EXPECT_EQ(answer.response_code(), ResponseCode::kMessageIllegal);
    return answer.remark;
  };
  EXPECT_THAT(remark(2'000'001, ""), HasSubstr("2000001 bytes, and maxMessageSize is 2000000"));
  EXPECT_THAT(remark(1'500'000, ""), HasSubstr("mappedFileSizeCommitLog is 1048576"));
  EXPECT_THAT(remark(1, Property("p", std::string(40'000, 'x'))),
              HasSubstr("40003 bytes, and the limit is 32767"));
  // BROKER-106: it would fit, and its copy might not.
  EXPECT_THAT(remark(1'048'200, Property("TIMER_DELAY_SEC", "9")),
              HasSubstr("1048200 bytes it does not fit"));
}

// BROKER-4.
SIM_TEST(Send, NeedsAQueueThatExists) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("readable", 4, wire::kPermRead));
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "readable"})), ResponseCode::kSuccess);
  client.Ask(broker, CreateTopicRequest("T", 4));
  for (const int32_t queue : {4, 5, INT32_MAX}) {
    EXPECT_EQ(client.CodeOf(broker, SendRequest({.queue_id = queue})),
              ResponseCode::kInvalidParameter);
  }
  // Below 0 the broker chooses, one queue after the other.
  std::vector<int64_t> chosen;
  for (int i = 0; i < 5; ++i) {
    const auto answer = client.Ask(broker, SendRequest({.queue_id = i % 2 == 0 ? -1 : INT32_MIN}));
    chosen.push_back(Number(answer, "queueId"));
  }
  EXPECT_THAT(chosen, ElementsAre(0, 1, 2, 3, 0));
}

// BROKER-62.
SIM_TEST(Send, RefusesATopicWithBatchQueues) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_EQ(client.CodeOf(broker, CreateTopicWith("T", "+queue.type=BatchCQ")),
            ResponseCode::kSuccess);
  const RemotingCommand answer = client.Ask(broker, SendRequest({.topic = "T"}));
  EXPECT_EQ(answer.response_code(), ResponseCode::kMessageIllegal);
  EXPECT_THAT(answer.remark, HasSubstr("BatchCQ"));

  for (const char* topic : {"T", "other"}) {
    const bool is_new = std::string_view(topic) == "other";
    EXPECT_EQ(client.CodeOf(broker, CreateTopicWith(topic, "+queue.type=SimpleCQ")),
              is_new ? ResponseCode::kSuccess : ResponseCode::kInvalidParameter);
  }
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "other"})), ResponseCode::kSuccess);
}

// BROKER-62: the newest message of each key would expire.
SIM_TEST(Send, RefusesATopicWithCompaction) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_THAT(client.Ask(broker, CreateTopicWith("T", "+cleanup.policy=COMPACTION")).remark,
              HasSubstr("cleanup.policy=COMPACTION is not supported"));

  // Such a topic can come with a store of Apache's or of an earlier release.
  ASSERT_EQ(client.CodeOf(broker, CreateTopicWith("T", "+cleanup.policy=DELETE")),
            ResponseCode::kSuccess);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  std::string topics = broker.disk().ReadFile(kTopicsFile).value();
  broker.disk().WriteFile(kTopicsFile, topics.replace(topics.find("DELETE"), 6, "COMPACTION"));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Disconnect(broker);
  const RemotingCommand answer = client.Ask(broker, SendRequest({.topic = "T"}));
  EXPECT_EQ(answer.response_code(), ResponseCode::kMessageIllegal);
  EXPECT_THAT(answer.remark, HasSubstr("compaction"));
}

// STORE-96: Java's brokers would take the log to end there.
SIM_TEST(Send, RefusesAMessageThatClaimsToBeABatch) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.properties = Property("INNER_NUM", "x")})),
            ResponseCode::kMessageIllegal);
}

// BROKER-62.
SIM_TEST(Send, RefusesABatchThatIsOneMessage) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  RemotingCommand request = SendRequest({});
  request.ext_fields.Set("f", "128");
  EXPECT_EQ(client.CodeOf(broker, std::move(request)), ResponseCode::kMessageIllegal);
}

SIM_TEST(Send, TakesPropertiesThatAskForNothing) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.properties = Property("__LITE_TOPIC", "l")})),
            ResponseCode::kMessageIllegal);
  EXPECT_EQ(Send(client, broker, {.properties = Property("DELAY", "0")}), 0);
  EXPECT_EQ(Send(client, broker, {.properties = Property("TRAN_MSG", "false")}), 1);
  // Java's brokers write it into dead letters, which operators send again.
  EXPECT_EQ(Send(client, broker, {.properties = Property("DELAY", "-1")}), 2);
}

// BROKER-80. A message with the flag alone would be in no ConsumeQueue, were it stored as it is.
SIM_TEST(Send, RefusesTransactionsIfItIsToldTo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"rejectTransactionMessage", "true"}}));
  for (const auto* flag : {"true", "True", "TRUE"}) {
    EXPECT_EQ(client.CodeOf(broker, SendRequest({.properties = Property("TRAN_MSG", flag)})),
              ResponseCode::kNoPermission)
        << flag;
  }
  RemotingCommand half = SendRequest({});
  half.ext_fields.Set("f", 4);
  EXPECT_EQ(client.CodeOf(broker, half), ResponseCode::kNoPermission);
}

// BROKER-5.
SIM_TEST(Send, StoresAtOnceWhatIsDueAlready) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  int64_t offset = 0;
  for (const std::string& properties :
       {Property("TIMER_DELIVER_MS", "1700000000000"), Property("TIMER_DELAY_SEC", "0"),
        Property("TIMER_DELAY_MS", "-5"),
        Property("TIMER_DELIVER_MS", "9999999999999") + Property("TIMER_DELAY_MS", "0")}) {
    EXPECT_EQ(Send(client, broker, {.properties = properties}), offset++) << properties;
  }
}

// BROKER-93.
SIM_TEST(Send, PutsAMessageWithAPriorityIntoTheQueueOfThatNumber) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 4));
  const auto queue_of = [&](const std::string& properties) {
    return Number(client.Ask(broker, SendRequest({.queue_id = 1, .properties = properties})),
                  "queueId");
  };
  EXPECT_EQ(queue_of(Property("_SYS_MSG_PRIORITY_", "0")), 0);
  EXPECT_EQ(queue_of(Property("_SYS_MSG_PRIORITY_", "3")), 3);
  EXPECT_EQ(queue_of(Property("_SYS_MSG_PRIORITY_", "9")), 3);
  EXPECT_EQ(queue_of(Property("_SYS_MSG_PRIORITY_", "-1")), 1);
  EXPECT_EQ(queue_of(Property("_SYS_MSG_PRIORITY_", "high")), 1);
  EXPECT_EQ(queue_of(Property("_SYS_MSG_PRIORITY_", "3") + Property("__SHARDINGKEY", "k")), 1);
}

// BROKER-94.
SIM_TEST(Send, IsRefusedUntilTheBrokerMayTakeMessages) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  const int64_t now = sim.test_machine().clock().Read(ctx.Now()).ms;
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"startAcceptSendRequestTimeStamp", fmt::to_string(now + 60'000)}}));
  EXPECT_EQ(client.CodeOf(broker, SendRequest({})), ResponseCode::kSystemError);
  ctx.SleepFor(seconds(61)).value();
  EXPECT_EQ(client.CodeOf(broker, SendRequest({})), ResponseCode::kSuccess);
}

// BROKER-95.
SIM_TEST(Send, NamesAMessageThatComesWithoutAnId) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const RemotingCommand answer = client.Ask(broker, SendRequest({}));
  const RemotingCommand pulled = client.Ask(broker, PullRequestOf({}));
  const auto id = wire::PropertiesView(FirstPulled(pulled).properties).Find("UNIQ_KEY");
  ASSERT_TRUE(id.has_value());
  EXPECT_EQ(id->size(), 32U);
  EXPECT_EQ(answer.ext_fields.Find("transactionId"), id);
}

// BROKER-3, BROKER-30: `mqadmin topicList` and NameServers tell such topics apart.
SIM_TEST(Send, MarksTopicsThatItMakesForAUnit) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const auto* topic : {"T", "%RETRY%G"}) {
    RemotingCommand request = SendRequest({.topic = topic});
    request.ext_fields.Set("k", "true");
    client.Ask(broker, std::move(request));
  }
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "H", "T");
  heartbeat.consumer_data_set[0].unit_mode = true;
  client.Ask(broker, HeartbeatRequest(heartbeat));
  const auto flags = [&](std::string_view topic) {
    const auto text = client.TextOf(
        broker, RawRequest(RequestCode::kGetTopicConfig, {{"topic", std::string(topic)}}));
    return wire::FromJson<wire::TopicConfig>(text)->topic_sys_flag;
  };
  EXPECT_EQ(flags("T"), 1);
  EXPECT_EQ(flags("%RETRY%G"), 2);
  EXPECT_EQ(flags("%RETRY%H"), 2);
}

// BROKER-7: Java's producers put messages with a time of delivery into batches.
SIM_TEST(Send, RefusesABatchWithAMessageThatIsToWait) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto send = [&](const std::string& properties) {
    return client.CodeOf(
        broker,
        SendRequest({.body = BatchOf({{.body = AsBytes("now")}, {.properties = properties}}),
                     .batch = true}));
  };
  for (const auto* name : {"DELAY", "TIMER_DELAY_SEC", "TIMER_DELAY_MS"}) {
    EXPECT_EQ(send(Property(name, "3")), ResponseCode::kMessageIllegal) << name;
  }
  EXPECT_EQ(send(Property("DELAY", "0")), ResponseCode::kSuccess);
}

// BROKER-5.
SIM_TEST(Send, RefusesABatchThatIsDelayedAsAWhole) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const std::string body = BatchOf({{.body = AsBytes("now")}});
  EXPECT_EQ(
      client.CodeOf(
          broker, SendRequest({.body = body, .properties = Property("DELAY", "1"), .batch = true})),
      ResponseCode::kMessageIllegal);
}

// BROKER-6.
SIM_TEST(Send, AddsWhatTheBrokerKnowsToTheProperties) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"regionId", "north"}, {"traceOn", "false"}}));
  Send(client, broker,
       {.properties = Property("a", "1") + Property("WAIT", "true") + Property("AWAIT", "true")});
  const RemotingCommand pulled = client.Ask(broker, PullRequestOf({}));
  const wire::PropertiesView properties(FirstPulled(pulled).properties);
  EXPECT_EQ(properties.Find("a"), "1");
  EXPECT_EQ(properties.Find("AWAIT"), "true");
  EXPECT_EQ(properties.Find("WAIT"), std::nullopt);
  EXPECT_EQ(properties.Find("MSG_REGION"), "north");
  EXPECT_EQ(properties.Find("TRACE_ON"), "false");
  EXPECT_EQ(properties.Find("CLUSTER"), "c");
  Send(client, broker, {.properties = Property("AWAIT", "true")});
  const RemotingCommand second = client.Ask(broker, PullRequestOf({.offset = 1}));
  EXPECT_EQ(wire::PropertiesView(FirstPulled(second).properties).Find("AWAIT"), "true");
}

// BROKER-7.
SIM_TEST(Send, StoresABatchAsSingleMessages) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const std::string properties = Property("TAGS", "red");
  const std::string batch = BatchOf({{.flag = 1, .body = AsBytes("one"), .properties = properties},
                                     {.flag = 2, .body = AsBytes(""), .properties = ""},
                                     {.flag = 3, .body = AsBytes("three"), .properties = ""}});
  for (const auto& request : {SendRequest({.body = batch}, RequestCode::kSendBatchMessage),
                              SendRequest({.body = batch, .batch = true})}) {
    const RemotingCommand answer = client.Ask(broker, request);
    EXPECT_EQ(answer.response_code(), ResponseCode::kSuccess) << answer.remark;
    const std::string ids(*answer.ext_fields.Find("msgId"));
    EXPECT_EQ(ids.size(), 3 * 32 + 2U);
    EXPECT_EQ(ids[32], ',');
    EXPECT_EQ(answer.ext_fields.Find("batchUniqId"), std::nullopt);
  }
  const RemotingCommand pulled = client.Ask(broker, PullRequestOf({}));
  EXPECT_THAT(BodiesOf(pulled), ElementsAre("one", "", "three", "one", "", "three"));
  EXPECT_EQ(FirstPulled(pulled).flag, 1);
  EXPECT_EQ(wire::PropertiesView(FirstPulled(pulled).properties).Find("TAGS"), "red");
}

// BROKER-7: as in Java, the request's body counts, not what its messages take in the log.
SIM_TEST(Send, TakesABatchOfManySmallMessages) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"maxMessageSize", "32000"}}));
  const auto batch_of = [](size_t count) {
    std::string batch;
    for (size_t i = 0; i < count; ++i) batch += BatchOf({{.body = AsBytes("ten  bytes")}});
    return SendRequest({.body = batch}, RequestCode::kSendBatchMessage);
  };
  EXPECT_EQ(client.CodeOf(broker, batch_of(1000)), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, batch_of(1001)), ResponseCode::kMessageIllegal);
}

// WIRE-2: the limit of frames follows the one of messages, also while the broker runs.
SIM_TEST(Send, TakesAndGivesMessagesAsLargeAsTheConfigurationSays) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"mappedFileSizeCommitLog", "67108864"}}));
  client.Ask(broker, ConfigRequest("maxMessageSize=33554432\n"));
  const std::string body(32 << 20, 'x');
  EXPECT_EQ(Send(client, broker, {.body = body}), 0);
  EXPECT_TRUE(BodiesOf(client.Ask(broker, PullRequestOf({}))).at(0) == body);
}

// BROKER-7: all of it or nothing.
SIM_TEST(Send, RefusesABatchThatIsNone) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const std::string batch = BatchOf({{.body = AsBytes("one")}, {.body = AsBytes("two")}});
  for (const std::string& body : {std::string(), batch.substr(0, batch.size() - 1), batch + "x",
                                  std::string(21, '\0'), std::string(64, '\x7f')}) {
    EXPECT_EQ(client.CodeOf(broker, SendRequest({.body = body}, RequestCode::kSendBatchMessage)),
              ResponseCode::kMessageIllegal);
  }
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "%RETRY%G", .body = batch},
                                              RequestCode::kSendBatchMessage)),
            ResponseCode::kMessageIllegal);
  EXPECT_EQ(Number(client.Ask(broker, RawRequest(RequestCode::kGetMaxOffset,
                                                 {{"topic", "T"}, {"queueId", "0"}})),
                   "offset"),
            0);
}

// BROKER-8: what the store refuses.
SIM_TEST(Send, RefusesAMessageThatIsTooLarge) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"maxMessageSize", "1000"}}));
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.body = std::string(1001, 'x')})),
            ResponseCode::kMessageIllegal);
  EXPECT_EQ(
      client.CodeOf(broker, SendRequest({.properties = Property("a", std::string(32768, 'x'))})),
      ResponseCode::kMessageIllegal);
  EXPECT_EQ(Send(client, broker, {.body = std::string(1000, 'x')}), 0);
}

// BROKER-8: parsing them takes the square of their number. A retry topic would be made by then.
SIM_TEST(Send, RefusesTooManyPropertiesBeforeItReadsThem) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  std::string many;
  for (int i = 0; many.size() <= wire::kMaxPropertiesSize; ++i) {
    many += Property(fmt::to_string(i), "x");
  }
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "%RETRY%G", .properties = many})),
            ResponseCode::kMessageIllegal);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.topic = "%RETRY%G"})),
            ResponseCode::kTopicNotExist);
}

// BROKER-8: a failed disk is a service that is not available, so that clients go elsewhere.
SIM_TEST(Send, AnswersServiceNotAvailableWhenTheDiskFails) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(Send(client, broker, {}), 0);
  broker.disk().SetReadOnly(true);
  EXPECT_EQ(client.CodeOf(broker, SendRequest({})), ResponseCode::kServiceNotAvailable);
  broker.disk().SetReadOnly(false);
  EXPECT_EQ(Send(client, broker, {}), 1);
}

// BROKER-8: the message is stored all the same.
SIM_TEST(Send, AnswersATimeoutWhenTheSyncTakesTooLong) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}}));
  EXPECT_EQ(Send(client, broker, {}), 0);
  ctx.SleepFor(seconds(1)).value();   // Its topic is on the disk.
  broker.disk().SetThrottle(0, 500);  // A sync of a page takes eight seconds.
  std::optional<RemotingCommand> answer;
  client.AskAsync(broker, SendRequest({.body = "slow"}), answer);
  ctx.SleepFor(seconds(6)).value();
  ASSERT_TRUE(answer.has_value());
  EXPECT_EQ(answer->response_code(), ResponseCode::kSystemError);
  ctx.SleepFor(seconds(6)).value();
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.offset = 1}))), ElementsAre("slow"));
}

// BROKER-8.
SIM_TEST(Send, FailsAConsumersRetryCopyThatIsNotSyncedInTime) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(
      broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}, {"syncFlushTimeout", "500"}}));
  EXPECT_EQ(Send(client, broker, {.topic = "%RETRY%G"}), 0);
  ctx.SleepFor(seconds(1)).value();
  broker.disk().SetThrottle(0, 2000);  // A sync of a page takes two seconds.
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "%RETRY%G"})), ResponseCode::kSystemError);
}

// BROKER-8: a single message says WAIT=false itself, a batch in its header.
SIM_TEST(Send, WaitsForTheSyncEvenIfItIsToldNotTo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}}));
  EXPECT_EQ(Send(client, broker, {}), 0);
  broker.disk().SetThrottle(0, 500);  // A sync of a page takes eight seconds.
  std::optional<RemotingCommand> one;
  std::optional<RemotingCommand> batch;
  client.AskAsync(broker, SendRequest({.properties = Property("WAIT", "false")}), one);
  client.AskAsync(broker,
                  SendRequest({.body = BatchOf({{.body = AsBytes("x")}}),
                               .properties = Property("WAIT", "false"),
                               .batch = true}),
                  batch);
  ctx.SleepFor(milliseconds(500)).value();
  EXPECT_FALSE(one.has_value() || batch.has_value());
}

// STORE-11: clients in Go don't say WAIT=true.
SIM_TEST(Send, SyncsABatchThatDoesNotSayWhetherToWait) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}}));
  EXPECT_EQ(Send(client, broker, {}), 0);
  broker.disk().SetThrottle(0, 500);  // A sync of a page takes eight seconds.
  std::optional<RemotingCommand> batch;
  client.AskAsync(broker, SendRequest({.body = BatchOf({{.body = AsBytes("x")}}), .batch = true}),
                  batch);
  ctx.SleepFor(milliseconds(500)).value();
  EXPECT_FALSE(batch.has_value());
}

// BROKER-9: ten thousand large ones would fill the memory.
SIM_TEST(Send, AnswersSystemBusyWhenTooMuchWaits) {
  TestBroker broker(sim);
  std::deque<TestClient> clients;
  for (int i = 0; i < 2; ++i) clients.emplace_back(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"maxMessageSize", "524288"}, {"osPageCacheBusyTimeOutMills", "60000"}}));
  broker.disk().StallFor(seconds(20));
  std::vector<std::optional<RemotingCommand>> answers(80);
  for (size_t i = 0; i < answers.size(); ++i) {
    clients[i % 2].AskAsync(broker, SendRequest({.body = std::string(1 << 19, 'x')}), answers[i]);
  }
  ctx.SleepFor(seconds(15)).value();
  const auto refused = std::ranges::count_if(answers, [](const auto& answer) {
    return answer.has_value() && answer->remark.starts_with("[OVERLOAD]");
  });
  EXPECT_GT(refused, 0);
  EXPECT_LE(refused, 80 - 64);
}

// BROKER-9.
SIM_TEST(Send, AnswersSystemBusyWhenTooManySendsWait) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"sendThreadPoolQueueCapacity", "3"}}));
  EXPECT_EQ(Send(client, broker, {}), 0);
  broker.disk().StallFor(seconds(5));
  std::vector<std::optional<RemotingCommand>> answers(10);
  for (auto& answer : answers) client.AskAsync(broker, SendRequest({}), answer);
  ctx.SleepFor(seconds(1)).value();
  int busy = 0;
  for (const auto& answer : answers) {
    if (!answer.has_value()) continue;
    EXPECT_EQ(answer->response_code(), ResponseCode::kSystemBusy);
    EXPECT_THAT(answer->remark, HasSubstr("[OVERLOAD]"));
    ++busy;
  }
  EXPECT_GT(busy, 0);
  EXPECT_LT(busy, 10);
  ctx.SleepFor(seconds(10)).value();
  EXPECT_EQ(Send(client, broker, {}), 11 - busy);
}

// BROKER-63.
SIM_TEST(Send, AnswersSystemBusyAtOnceWhileAWriteHangs) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"osPageCacheBusyTimeOutMills", "2000"}}));
  EXPECT_EQ(Send(client, broker, {}), 0);
  broker.disk().StallFor(seconds(5));
  std::optional<RemotingCommand> hangs;
  client.AskAsync(broker, SendRequest({}), hangs);
  ctx.SleepFor(milliseconds(2100)).value();
  const Tick asked = ctx.Now();
  const auto busy = client.Ask(broker, SendRequest({}));
  EXPECT_LT(ctx.Now() - asked, milliseconds(100));
  EXPECT_EQ(busy.response_code(), ResponseCode::kSystemBusy);
  EXPECT_THAT(busy.remark, HasSubstr("[PC_SYNCHRONIZED]"));
  ctx.SleepFor(seconds(5)).value();
  EXPECT_EQ(Send(client, broker, {}), 2);
}

// BROKER-8.
SIM_TEST(Send, WaitsForTheSyncHoweverItsFlagIsWritten) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}}));
  EXPECT_EQ(Send(client, broker, {}), 0);
  broker.disk().SetThrottle(0, 500);  // A sync of a page takes eight seconds.
  std::optional<RemotingCommand> sent;
  client.AskAsync(broker, SendRequest({.properties = Property("WAIT", "False")}), sent);
  ctx.SleepFor(milliseconds(500)).value();
  EXPECT_FALSE(sent.has_value());
}

// BROKER-63: its producer gives up after 3 s, and sends it again elsewhere.
SIM_TEST(Send, DoesNotStoreWhatHasWaitedTooLongForAWrite) {
  for (const bool fails_fast : {true, false}) {
    TestBroker broker(sim, fails_fast ? "fast" : "patient");
    TestClient client(ctx, sim);
    ASSERT_TRUE(
        broker.StartAndWait(ctx, {{"osPageCacheBusyTimeOutMills", "60000"},
                                  {"brokerFastFailureEnable", fails_fast ? "true" : "false"}}));
    EXPECT_EQ(Send(client, broker, {}), 0);
    broker.disk().StallFor(seconds(5));
    std::optional<RemotingCommand> written;
    client.AskAsync(broker, SendRequest({}), written);
    ctx.SleepFor(seconds(1)).value();
    std::optional<RemotingCommand> waits;
    client.AskAsync(broker, SendRequest({}), waits);
    ctx.SleepFor(milliseconds(150)).value();
    EXPECT_FALSE(waits.has_value());
    ctx.SleepFor(milliseconds(100)).value();
    EXPECT_EQ(waits.has_value(), fails_fast);
    if (fails_fast) {
      EXPECT_EQ(waits->response_code(), ResponseCode::kSystemBusy);
      EXPECT_THAT(waits->remark, HasSubstr("[TIMEOUT_CLEAN_QUEUE]"));
    }
    ctx.SleepFor(seconds(5)).value();
    EXPECT_EQ(written->response_code(), ResponseCode::kSuccess);
    EXPECT_EQ(Send(client, broker, {}), fails_fast ? 2 : 3);
  }
}

// --- retries ---

// BROKER-13.
SIM_TEST(SendToARetryTopic, GoesToTheDeadLettersOnceItWasTriedOftenEnough) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  UpdateGroup(client, broker, "G", 3);
  EXPECT_EQ(Send(client, broker, {.topic = "%RETRY%G", .body = "again", .reconsume_times = 3}), 0);
  EXPECT_EQ(Send(client, broker, {.topic = "%RETRY%G", .body = "dead", .reconsume_times = 4}), 0);
  EXPECT_EQ(Send(client, broker,
                 {.topic = "%RETRY%G",
                  .body = "own limit",
                  .reconsume_times = 2,
                  .max_reconsume_times = 1}),
            1);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%RETRY%G"}))),
              ElementsAre("again"));
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%DLQ%G"}))),
              ElementsAre("dead", "own limit"));
}

// BROKER-13: whatever queue of the retry topic it was sent to, for nobody looks for another one.
SIM_TEST(SendToARetryTopic, ADeadLetterIsInTheFirstQueue) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const SendSpec given_up{.topic = "%RETRY%G", .queue_id = 3, .reconsume_times = 17};
  EXPECT_EQ(Send(client, broker, given_up), 0);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%DLQ%G"}))),
              ElementsAre("hello"));
}

// BROKER-13: what a consumer wants again waits as it says; what it gives up waits for nothing.
SIM_TEST(SendToARetryTopic, KeepsItsDelayUnlessItIsGivenUp) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const std::string delayed = Property("DELAY", "2") + Property("TAGS", "red");
  Send(client, broker,
       {.topic = "%RETRY%G",
        .body = "dead",
        .properties = delayed,
        .reconsume_times = 4,
        .max_reconsume_times = 3});
  Send(client, broker, {.topic = "%RETRY%G", .body = "again", .properties = delayed});
  const auto bodies_of = [&](std::string_view topic) {
    return BodiesOf(client.Ask(broker, PullRequestOf({.topic = std::string(topic)})));
  };
  EXPECT_THAT(bodies_of("%DLQ%G"), ElementsAre("dead"));
  EXPECT_THAT(bodies_of("%RETRY%G"), IsEmpty());
  ctx.SleepFor(seconds(6)).value();
  EXPECT_THAT(bodies_of("%RETRY%G"), ElementsAre("again"));
}

// BROKER-13: clients before 4.6.1 pass on what says that the message was sent in a transaction.
SIM_TEST(SendToARetryTopic, TakesAMessageThatWasSentInATransaction) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  RemotingCommand again = SendRequest(
      {.topic = "%RETRY%G", .body = "again", .properties = Property("TRAN_MSG", "true")});
  again.ext_fields.Set("f", 4);
  EXPECT_EQ(client.CodeOf(broker, again), ResponseCode::kSuccess);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%RETRY%G"}))),
              ElementsAre("again"));
}

// BROKER-13: clients before 5.x give up with as many reconsumeTimes as allowed, not more.
SIM_TEST(SendToARetryTopic, GoesToTheDeadLettersIfTheGroupConsumesInOrder) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::LockBatchRequestBody lock{.client_id = "me", .consumer_group = "G"};
  lock.mq_set = {{"T", "broker-a", 0}};
  client.Ask(broker, RawRequest(RequestCode::kLockBatchMq, {}, wire::ToJson(lock)));
  const SendSpec given_up{.topic = "%RETRY%G", .reconsume_times = 3, .max_reconsume_times = 3};
  Send(client, broker, given_up);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%DLQ%G"}))), SizeIs(1));
  ctx.SleepFor(seconds(61)).value();  // The lock is over.
  Send(client, broker, given_up);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%RETRY%G"}))), SizeIs(1));
}

// BROKER-13.
SIM_TEST(SendToARetryTopic, NeedsAGroup) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"autoCreateSubscriptionGroup", "false"}}));
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "%RETRY%none"})),
            ResponseCode::kSubscriptionGroupNotExist);
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(0)), ResponseCode::kSubscriptionGroupNotExist);
}

constexpr seconds kFirstRetry{11};

// BROKER-14.
SIM_TEST(SendBack, NeedsARetryTopicThatCanBeWrittenTo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  client.Ask(broker, CreateTopicRequest("%RETRY%G", 1, wire::kPermRead));
  const RemotingCommand answer = client.Ask(broker, SendBackRequest(0));
  EXPECT_EQ(answer.response_code(), ResponseCode::kNoPermission);
  EXPECT_EQ(answer.remark, "the topic[%RETRY%G] sending message is forbidden");
}

// While it lives, each read of a queue is slow, and so metadata records are applied late.
class SlowQueueReads final : public Buggifier {
 public:
  SlowQueueReads() { buggifier = this; }
  ~SlowQueueReads() { buggifier = nullptr; }
  SlowQueueReads(const SlowQueueReads&) = delete;
  SlowQueueReads& operator=(const SlowQueueReads&) = delete;

  bool Fires(std::string_view site, Effect /*effect*/) override {
    return site == "store: a read of a queue is slow";
  }
  nanoseconds DrawPause(std::string_view /*site*/) override { return milliseconds(100); }
};

// META-4.
SIM_TEST(SendBack, IsAcknowledgedOnlyWhenItsNewTopicExists) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  const int64_t offset = FirstMessageAt(client, broker);
  const SlowQueueReads slow;

  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(offset, /*delay_level=*/-1)),
            ResponseCode::kSuccess);

  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%DLQ%G"}))),
              ElementsAre("hello"));
}

// BROKER-14.
SIM_TEST(SendBack, StoresTheMessageAgainUnderTheRetryTopic) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const RemotingCommand sent = client.Ask(
      broker, SendRequest({.properties = Property("TAGS", "red") + Property("DELAY", "0")}));
  const std::string id(*sent.ext_fields.Find("msgId"));
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker), 3)),
            ResponseCode::kSuccess);
  ctx.SleepFor(kFirstRetry).value();
  RemotingCommand pulled = client.Ask(broker, PullRequestOf({.topic = "%RETRY%G"}));
  ASSERT_THAT(BodiesOf(pulled), ElementsAre("hello"));
  wire::StoredMessage message = FirstPulled(pulled);
  EXPECT_EQ(message.reconsume_times, 1);
  EXPECT_EQ(message.born_time.ms, 1'700'000'000'000);
  wire::PropertiesView properties(message.properties);
  EXPECT_EQ(properties.Find("RETRY_TOPIC"), "T");
  EXPECT_EQ(properties.Find("ORIGIN_MESSAGE_ID"), id);
  EXPECT_TRUE(properties.Find("UNIQ_KEY").has_value());
  EXPECT_EQ(properties.Find("TAGS"), "red");
  EXPECT_EQ(properties.Find("DELAY"), "3");

  // The second time the first topic and id stay.
  const int64_t second = message.physical_offset.value;
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(second)), ResponseCode::kSuccess);
  ctx.SleepFor(seconds(31)).value();
  pulled = client.Ask(broker, PullRequestOf({.topic = "%RETRY%G", .offset = 1}));
  message = FirstPulled(pulled);
  EXPECT_EQ(message.reconsume_times, 2);
  properties = wire::PropertiesView(message.properties);
  EXPECT_EQ(properties.Find("RETRY_TOPIC"), "T");
  EXPECT_EQ(properties.Find("ORIGIN_MESSAGE_ID"), id);
}

// BROKER-14: a body that is compressed could not be read without the flag that says so.
SIM_TEST(SendBack, IsAsDurableAsASend) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}}));
  EXPECT_EQ(Send(client, broker, {}), 0);
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker))),
            ResponseCode::kSuccess);
  ctx.SleepFor(seconds(1)).value();  // Its topic is on the disk.
  broker.disk().FailNextSync(sim::SyncFailure::kRevertCache);
  EXPECT_NE(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker))),
            ResponseCode::kSuccess);
  broker.Kill();
  broker.disk().CutPowerLosingEverythingPending();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(kFirstRetry).value();
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%RETRY%G"}))),
              ElementsAre("hello"));
}

SIM_TEST(SendBack, LeavesTheMessageAsItsProducerSentIt) {
  TestBroker broker(sim);
  TestClient producer(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  RemotingCommand request = SendRequest({});
  request.ext_fields.Set("f", 1);  // sysFlag: compressed
  request.ext_fields.Set("h", 7);  // flag
  producer.Ask(broker, std::move(request));
  const RemotingCommand first = producer.Ask(broker, PullRequestOf({}));
  TestClient consumer(ctx, sim);
  EXPECT_EQ(consumer.CodeOf(broker, SendBackRequest(FirstMessageAt(consumer, broker))),
            ResponseCode::kSuccess);
  ctx.SleepFor(kFirstRetry).value();
  const RemotingCommand pulled = consumer.Ask(broker, PullRequestOf({.topic = "%RETRY%G"}));
  const wire::StoredMessage message = FirstPulled(pulled);
  EXPECT_EQ(message.sys_flag, 1);
  EXPECT_EQ(message.flag, 7);
  EXPECT_EQ(message.born_host, FirstPulled(first).born_host);
}

// BROKER-14.
SIM_TEST(SendBack, GivesUpAtTheLimitOrWhenToldTo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {.body = "limit", .reconsume_times = 16});
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker))),
            ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker), -1, 100)),
            ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker), 0, 17)),
            ResponseCode::kSuccess);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%DLQ%G"}))), SizeIs(2));
  ctx.SleepFor(minutes(121)).value();
  client.Disconnect(broker);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%RETRY%G"}))), SizeIs(1));
}

// BROKER-14: the retry topic was made with fewer queues than its group has by now, and nobody reads
// the others.
SIM_TEST(SendBack, StoresInAQueueThatTheRetryTopicHas) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker))),
            ResponseCode::kSuccess);
  UpdateGroup(client, broker, "G", 16, /*retry_queues=*/4);
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker))),
              ResponseCode::kSuccess);
  }
  ctx.SleepFor(kFirstRetry).value();
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "%RETRY%G"}))), SizeIs(5));
}

// BROKER-14.
SIM_TEST(SendBack, GoesOnWhenItsGroupIsDeletedMeanwhile) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"hotTailSize", "0"}}));
  UpdateGroup(client, broker, "G", 16, /*retry_queues=*/3);
  Send(client, broker, {});
  const int64_t offset = FirstMessageAt(client, broker);
  ASSERT_TRUE(broker.StopAndWait(ctx) && broker.StartAndWait(ctx));  // Now it has to read.
  broker.disk().StallFor(seconds(2));
  std::optional<RemotingCommand> sent_back;
  std::optional<RemotingCommand> deleted;
  client.AskAsync(broker, SendBackRequest(offset), sent_back);
  ctx.SleepFor(milliseconds(100)).value();
  client.AskAsync(broker, RawRequest(RequestCode::kDeleteSubscriptionGroup, {{"groupName", "G"}}),
                  deleted);
  ctx.SleepFor(seconds(5)).value();
  ASSERT_TRUE(sent_back.has_value() && deleted.has_value());
  EXPECT_EQ(sent_back->response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(
      wire::FromJson<wire::TopicConfig>(
          client.TextOf(broker, RawRequest(RequestCode::kGetTopicConfig, {{"topic", "%RETRY%G"}})))
          ->read_queue_nums,
      3);
}

// BROKER-14: numbers that a client makes up.
SIM_TEST(SendBack, SurvivesAMessageThatWasTriedTwoBillionTimes) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {.reconsume_times = INT32_MAX});
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker))),
            ResponseCode::kSuccess);
  EXPECT_EQ(FirstPulled(client.Ask(broker, PullRequestOf({.topic = "%DLQ%G"}))).reconsume_times,
            INT32_MAX);
}

// BROKER-14.
SIM_TEST(SendBack, NeedsAMessageThatIsThere) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  for (const int64_t offset : {int64_t{-1}, int64_t{1}, int64_t{100'000}, INT64_MAX, INT64_MIN}) {
    EXPECT_EQ(client.CodeOf(broker, SendBackRequest(offset)), ResponseCode::kSystemError);
  }
}

// BROKER-14: a group without retry queues wants nothing again.
SIM_TEST(SendBack, StoresNothingForAGroupWithoutRetryQueues) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  UpdateGroup(client, broker, "G", 16, /*retry_queues=*/0);
  Send(client, broker, {});
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker))),
            ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.topic = "%RETRY%G"})),
            ResponseCode::kTopicNotExist);
}

// The store refuses it: its consumer must not commit it.
SIM_TEST(SendBack, SaysSoWhenTheCopyFitsIntoNoFile) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ASSERT_EQ(Send(client, broker, {.body = std::string((1 << 20) - 250, 'x')}), 0);
  EXPECT_EQ(client.CodeOf(broker, SendBackRequest(FirstMessageAt(client, broker))),
            ResponseCode::kMessageIllegal);
}

// BROKER-13: of a Java broker's store.
SIM_TEST(SendToARetryTopic, TakesARequest) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(
      Send(client, broker, {.topic = "%RETRY%G", .properties = Property("REPLY_TO_CLIENT", "me")}),
      0);
}

SIM_TEST(SendToARetryTopic, TakesAMessageThatATimerHasDelivered) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const auto* name : {"TIMER_DELAY_SEC", "TIMER_DELAY_MS", "TIMER_DELIVER_MS"}) {
    EXPECT_GE(Send(client, broker, {.topic = "%RETRY%G", .properties = Property(name, "1000")}), 0)
        << name;
  }
}

// BROKER-19.
SIM_TEST(Send, RefusesAnotherTypeThanItsTopicsWhereThatIsChecked) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicWith("T", "+message.type=DELAY"));
  EXPECT_EQ(Send(client, broker, {}), 0);
  client.Ask(broker, ConfigRequest("enableTopicMessageTypeCheck=true"));
  const auto remark = [&](const SendSpec& spec) {
    return client.Ask(broker, SendRequest(spec)).remark;
  };
  EXPECT_EQ(remark({}), "topic[T] takes messages of type DELAY, and this one is NORMAL");
  EXPECT_THAT(remark({.properties = Property("TRAN_MSG", "true")}),
              testing::EndsWith("is TRANSACTION"));
  const std::string ordered = Property("__SHARDINGKEY", "k");
  const wire::BatchRecord records[] = {{.body = AsBytes("a"), .properties = ordered}};
  EXPECT_THAT(remark({.body = std::string(wire::EncodeBatch(records)->text()), .batch = true}),
              testing::EndsWith("is FIFO"));
  EXPECT_EQ(Send(client, broker, {.properties = Property("DELAY", "1")}), 0);
  EXPECT_EQ(Send(client, broker, {.topic = "untyped"}), 0);
}

// CONN-21. A digest has room for the id and three keys.
SIM_TEST(BrokerSend, ANetworkExecutorPreparesChecksumTagKeysAndAnswer) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(
      broker.StartAndWait(ctx, {{"serverSelectorThreads", "1"}, {"serverSelectorAfter", "0"}}));
  client.Ask(broker, CreateTopicRequest("T"));
  for (const std::string keys : {"a b c", "d e f g"}) {
    const std::string id = "ID-" + keys.substr(0, 1);
    const auto sent = client.Ask(
        broker, SendRequest({.body = keys,
                             .queue_id = 1,
                             .properties = Property("UNIQ_KEY", id) + Property("KEYS", keys) +
                                           Property("TAGS", id)}));
    EXPECT_EQ(sent.ext_fields.Find("transactionId"), id);
    EXPECT_EQ(sent.ext_fields.Find("MSG_REGION"), "DefaultRegion");
    EXPECT_EQ(Number(sent, "queueId"), 1);

    const auto pulled = client.Ask(broker, PullRequestOf({.queue_id = 1, .subscription = id}));
    EXPECT_THAT(BodiesOf(pulled), ElementsAre(keys));
    EXPECT_TRUE(wire::DecodeStoredMessage(pulled.body.view(), {.verify_crc = true}).has_value());
    for (const std::string& key : {id, keys.substr(keys.size() - 1)}) {
      const auto query =
          RawRequest(wire::RequestCode::kQueryMessage, {{"topic", "T"},
                                                        {"key", key},
                                                        {"maxNum", "8"},
                                                        {"beginTimestamp", "0"},
                                                        {"endTimestamp", "9999999999999"}});
      EXPECT_THAT(BodiesOf(client.Ask(broker, query)), ElementsAre(keys)) << key;
    }
  }
}

}  // namespace
}  // namespace rmq::broker
