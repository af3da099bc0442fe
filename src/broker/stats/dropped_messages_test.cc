// No message is dropped in silence (BROKER-105), and none for a limit of sends (BROKER-106).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "metrics/scrape_for_test.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"

namespace rmq::broker {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::SizeIs;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

// Returns the message's CommitLog offset.
std::string SendAndLocate(TestClient& client, const TestBroker& broker, const SendSpec& spec) {
  const RemotingCommand sent = client.Ask(broker, SendRequest(spec));
  const auto id = wire::OffsetMessageId::Parse(sent.ext_fields.Find("msgId").value_or(""));
  return std::to_string(id.value().physical_offset.value);
}

RemotingCommand SendBackAt(const std::string& offset, const std::string& group, int delay_level) {
  return RawRequest(RequestCode::kConsumerSendMsgBack, {{"offset", offset},
                                                        {"group", group},
                                                        {"delayLevel", std::to_string(delay_level)},
                                                        {"unitMode", "false"}});
}

SIM_TEST_OPTIONS(DroppedMessages, AreLoggedWithTopicAndKeyAndCountedByReason, 1, WithWarnings()) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"metricsExporterType", "PROM"}}));
  const auto metric = [&](std::string_view reason) {
    return metrics::Scrape(ctx, sim.runtime(), {broker.machine().ip(), 5557})
        .Sum("rocketmq_dropped_messages_total", {reason});
  };
  EXPECT_EQ(metric(R"(reason="dead_lettered")"), 0);
  const std::string offset =
      SendAndLocate(client, broker,
                    {.properties = Property("KEYS", "order-7\nINFO") + Property("UNIQ_KEY", "A1")});
  client.Ask(broker, SendBackAt(offset, "G", -1));
  client.Ask(broker, RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {},
                                R"({"groupName":"none","retryQueueNums":0})"));
  client.Ask(broker, SendBackAt(offset, "none", 0));

  EXPECT_THAT(TheWarnings().lines,
              Contains(R"(dropped: reason=dead_lettered count=1 topic="T" keys="order-7\nINFO" )"
                       R"(id="A1" detail="the message is in %DLQ%G")"));
  EXPECT_EQ(Dropped(client, broker), (DropCounts{{"dead_lettered", 1}, {"no_retry_queue", 1}}));
  EXPECT_EQ(RuntimeInfo(client, broker)["droppedMessages"], "2");
  EXPECT_EQ(metric(R"(reason="dead_lettered")"), 1);
}

SIM_TEST_OPTIONS(DroppedMessages, GetABoundedNumberOfLines, 1, WithWarnings()) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 250; ++i) {
    client.client().SendOneway(ctx, broker.address(), SendRequest({.queue_id = 99})).value();
  }
  ctx.SleepFor(seconds(11)).value();
  EXPECT_EQ(Dropped(client, broker), (DropCounts{{"oneway_refused", 250}}));
  EXPECT_THAT(TheWarnings().lines, Contains(HasSubstr("queueId[99] is illegal")).Times(100));
  EXPECT_THAT(TheWarnings().lines, Contains(HasSubstr("reason=oneway_refused count=150")));
}

SIM_TEST(DroppedMessages, IncludeTimersThatNameNoTimeOrNoQueue) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {.topic = "rmq_sys_wheel_timer"});
  Send(client, broker,
       {.topic = "rmq_sys_wheel_timer", .properties = Property("TIMER_OUT_MS", "1")});
  ctx.SleepFor(seconds(3)).value();
  EXPECT_EQ(Dropped(client, broker), (DropCounts{{"undeliverable", 2}}));
}

SIM_TEST(OwedCopies, AreStoredThoughMaxMessageSizeHasBeenLowered) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const std::string body(2000, 'x');
  const std::string plain = SendAndLocate(client, broker, {.topic = "plain", .body = body});
  Send(client, broker, {.body = body, .properties = Property("DELAY", "1")});
  Send(client, broker, {.body = body, .properties = Property("TIMER_DELAY_SEC", "1")});
  const std::string half =
      SendAndLocate(client, broker, {.body = body, .properties = Property("TRAN_MSG", "true")});
  client.Ask(broker, ConfigRequest("maxMessageSize=1000"));
  ASSERT_EQ(Send(client, broker, {.body = body}), -1);

  EXPECT_EQ(client.CodeOf(broker, SendBackAt(plain, "G", 1)), ResponseCode::kSuccess);
  EXPECT_EQ(
      client.CodeOf(broker, RawRequest(RequestCode::kEndTransaction, {{"producerGroup", "P"},
                                                                      {"tranStateTableOffset", "0"},
                                                                      {"commitLogOffset", half},
                                                                      {"commitOrRollback", "8"},
                                                                      {"msgId", "-"}})),
      ResponseCode::kSuccess);
  ctx.SleepFor(seconds(3)).value();
  EXPECT_THAT(VisibleBodies(client, broker), SizeIs(3));
  EXPECT_THAT(VisibleBodies(client, broker, "%RETRY%G"), SizeIs(1));
}

// BROKER-108: the message was sent on to U after a retry in T.
SIM_TEST(OwedCopies, OfARetryNameTheTopicThatTheMessageWasSentToLast) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const std::string offset =
      SendAndLocate(client, broker, {.topic = "U", .properties = Property("RETRY_TOPIC", "T")});
  client.Ask(broker, SendBackAt(offset, "G", 1));
  ctx.SleepFor(seconds(2)).value();
  const std::string retry = PulledProperties(client, broker, {.topic = "%RETRY%G"});
  EXPECT_EQ(wire::PropertiesView(retry).Find("RETRY_TOPIC"), "U");
}

}  // namespace
}  // namespace rmq::broker
