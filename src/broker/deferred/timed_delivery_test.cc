// Messages for a moment that their producers choose: BROKER-5, BROKER-75 to BROKER-77.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "store/timer/timer_checkpoint.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/recall_handle.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

std::string InSeconds(int64_t delay, std::string_view id = "") {
  std::string properties = Property("TIMER_DELAY_SEC", std::to_string(delay));
  if (!id.empty()) properties += Property("UNIQ_KEY", id);
  return properties;
}

RemotingCommand RecallRequest(std::string_view handle, std::string_view topic = "T") {
  return RawRequest(RequestCode::kRecallMessage, {{"producerGroup", "P"},
                                                  {"topic", std::string(topic)},
                                                  {"recallHandle", std::string(handle)}});
}

// BROKER-75.
SIM_TEST(TimedDelivery, BringsAMessageWhenItsMomentHasCome) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const int64_t now = sim.runtime().clock().WallNow().ms;
  Send(client, broker, {.body = "sec", .properties = InSeconds(9)});
  Send(client, broker, {.body = "ms", .properties = Property("TIMER_DELAY_MS", "6000")});
  Send(client, broker,
       {.body = "at", .properties = Property("TIMER_DELIVER_MS", std::to_string(now + 3000))});
  ctx.SleepFor(milliseconds(2900)).value();
  EXPECT_THAT(VisibleBodies(client, broker), IsEmpty());
  ctx.SleepFor(milliseconds(1200)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("at"));
  ctx.SleepFor(seconds(3)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("at", "ms"));
  ctx.SleepFor(seconds(3)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("at", "ms", "sec"));
}

// BROKER-5: at once, if the moment has passed; and a level goes before a moment.
SIM_TEST(TimedDelivery, TellsWhatItTakesFromWhatItDoesNot) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"timerMaxDelaySec", "60"}}));
  Send(client, broker, {.body = "zero", .properties = InSeconds(0)});
  Send(client, broker, {.body = "past", .properties = Property("TIMER_DELIVER_MS", "1000")});
  Send(client, broker, {.body = "level", .properties = InSeconds(50) + Property("DELAY", "1")});
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("zero", "past"));
  ctx.SleepFor(milliseconds(1100)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("zero", "past", "level"));

  const RemotingCommand refused = client.Ask(broker, SendRequest({.properties = InSeconds(61)}));
  EXPECT_EQ(refused.response_code(), ResponseCode::kMessageIllegal);
  EXPECT_THAT(refused.remark, HasSubstr("max delay 60000ms"));
  EXPECT_THAT(
      client.Ask(broker, SendRequest({.properties = Property("TIMER_DELAY_MS", "soon")})).remark,
      HasSubstr("TIMER_DELAY_MS=soon"));
}

// BROKER-76, TIMER-42, M33.
SIM_TEST_SEEDS(TimedDelivery, BringsEachMessageOnceWhateverStopsTheBroker, /*seeds=*/20) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  // With a flush each second, one would follow each delivery at once.
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"flushDiskType", "SYNC_FLUSH"}, {"timerFlushIntervalMs", "2500"}}));
  for (const auto* body : {"a", "b", "c", "d"}) {
    Send(client, broker, {.body = body, .properties = InSeconds(2)});
    ctx.SleepFor(milliseconds(sim.runtime().random().Draw("test: pause", 0, 1500))).value();
  }
  broker.PowerCut();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(seconds(5)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("a", "b", "c", "d"));
}

// BROKER-77.
SIM_TEST(TimedDelivery, RecallsAMessageByItsHandle) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"recallMessageEnable", "true"}}));
  const RemotingCommand first =
      client.Ask(broker, SendRequest({.body = "a", .properties = InSeconds(5, "id-a")}));
  Send(client, broker, {.body = "b", .properties = InSeconds(5, "id-b")});
  const std::string handle(first.ext_fields.Find("recallHandle").value_or(""));
  EXPECT_EQ(wire::RecallHandle::Parse(handle)->uniq_id, "id-a");

  EXPECT_EQ(client.CodeOf(broker, RecallRequest(handle, "TBW102")),
            ResponseCode::kIllegalOperation);
  EXPECT_EQ(client.CodeOf(broker, RecallRequest("none")), ResponseCode::kIllegalOperation);
  EXPECT_EQ(client.CodeOf(broker, RecallRequest(handle, "nowhere")), ResponseCode::kTopicNotExist);
  const RemotingCommand recalled = client.Ask(broker, RecallRequest(handle));
  EXPECT_EQ(recalled.response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(recalled.ext_fields.Find("msgId"), "id-a");
  ctx.SleepFor(seconds(7)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("b"));
  EXPECT_EQ(client.CodeOf(broker, RecallRequest(handle)), ResponseCode::kIllegalOperation);
}

// BROKER-77.
SIM_TEST(TimedDelivery, TakesNoPropertiesFromTheFieldsOfARecall) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"recallMessageEnable", "true"}}));
  const RemotingCommand sent = client.Ask(broker, SendRequest({.properties = InSeconds(5, "id")}));
  auto handle = wire::RecallHandle::Parse(sent.ext_fields.Find("recallHandle").value()).value();
  const std::string odd = "P\x02" + Property("more", "1");
  RemotingCommand recall = RecallRequest(handle.ToString());
  recall.ext_fields.Set("producerGroup", odd);
  EXPECT_EQ(client.CodeOf(broker, recall), ResponseCode::kIllegalOperation);
  handle.uniq_id = odd;
  EXPECT_EQ(client.CodeOf(broker, RecallRequest(handle.ToString())),
            ResponseCode::kIllegalOperation);
}

// TIMER-46: a checkpoint is written before the recalled message is dropped.
SIM_TEST(TimedDelivery, BringsAMessageThatComesWhileTheLastOneIsDropped) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"recallMessageEnable", "true"}, {"timerFlushIntervalMs", "600000"}}));
  const runtime::Clock& clock = sim.runtime().clock();
  for (int round = 0; round < 10; ++round) {
    const int64_t due = (clock.WallNow().ms / 1000 + 3) * 1000;
    const RemotingCommand sent = client.Ask(
        broker, SendRequest({.properties = Property("TIMER_DELIVER_MS", std::to_string(due - 500)) +
                                           Property("UNIQ_KEY", std::to_string(round))}));
    client.Ask(broker, RecallRequest(sent.ext_fields.Find("recallHandle").value_or("")));
    ctx.SleepFor(milliseconds(due - clock.WallNow().ms - 1) + round * microseconds(300)).value();
    Send(client, broker, {.properties = InSeconds(1)});
    ctx.SleepFor(seconds(3)).value();
    ASSERT_THAT(VisibleBodies(client, broker), testing::SizeIs(round + 1));
  }
}

// BROKER-77: as with Java's broker, that is off unless it is wanted.
SIM_TEST(TimedDelivery, RecallsNothingUnlessItIsAllowed) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, RecallRequest("any")), ResponseCode::kNoPermission);
}

// BROKER-76.
SIM_TEST(TimedDelivery, SaysWhatWaits) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 3; ++i) Send(client, broker, {.properties = InSeconds(30)});
  ctx.SleepFor(seconds(2)).value();
  EXPECT_THAT(client.TextOf(broker, RawRequest(RequestCode::kGetTimerMetrics, {})),
              HasSubstr(R"("T":{"count":3,)"));
  EXPECT_THAT(client.TextOf(broker, RawRequest(RequestCode::kGetBrokerRuntimeInfo, {})),
              testing::AllOf(HasSubstr(R"("timerCongestNum":"3")"),
                             HasSubstr(R"("timerDueWithin_60s":"3")")));
  const std::string progress =
      client.TextOf(broker, RawRequest(RequestCode::kGetTimerCheckPoint, {}));
  EXPECT_EQ(store::DecodeTimerCheckpoint(AsBytes(progress))->queue_offset, QueueOffset{3});
}

// TIMER-37, BROKER-76.
SIM_TEST(TimedDelivery, KeepsTheLogOfAMessageThatWaits) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"fileReservedTime", "1"},
                                        {"deleteWhen",
                                         "00;01;02;03;04;05;06;07;08;09;10;11;12;13;"
                                         "14;15;16;17;18;19;20;21;22;23"}}));
  Send(client, broker, {.body = "late", .properties = InSeconds(7200)});
  const std::string large(100'000, 'x');
  for (int i = 0; i < 30; ++i) Send(client, broker, {.topic = "other", .body = large});
  ctx.SleepFor(minutes(119)).value();
  EXPECT_THAT(VisibleBodies(client, broker), IsEmpty());
  ctx.SleepFor(minutes(2)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("late"));
}

// TIMER-31.
SIM_TEST(TimedDelivery, BringsTheFirstMessageOfALogOnce) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"timerFlushIntervalMs", "60000"}}));
  Send(client, broker, {.properties = InSeconds(1)});
  ctx.SleepFor(seconds(3)).value();
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(seconds(3)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("hello"));
}

// BROKER-18. Each copy is sent back as soon as it is there.
SIM_TEST(TimedDelivery, BringsRetriesAsThePolicyOfTheirGroupSays) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"timerPrecisionMs", "100"}}));
  Send(client, broker, {});
  const auto seconds_waited = [&](const std::string& group, const std::string& policy) {
    client.Ask(broker,
               RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {},
                          R"({"groupName":")" + group + R"(","groupRetryPolicy":)" + policy + "}"));
    std::vector<int64_t> waited;
    for (int64_t i = 0, at = FirstMessageAt(client, broker); i < 3; ++i) {
      const Tick sent = ctx.Now();
      client.Ask(broker, wire::MakeRequest(
                             RequestCode::kConsumerSendMsgBack,
                             wire::ConsumerSendMsgBackRequestHeader{.offset = at, .group = group}));
      const RemotingCommand pulled = client.Ask(
          broker, PullRequestOf({.topic = "%RETRY%" + group, .offset = i, .suspend_ms = 35'000}));
      waited.push_back((ctx.Now() - sent + milliseconds(1)) / seconds(1));
      const auto copy = wire::DecodeStoredMessage(pulled.body.view());
      if (copy.has_value()) at = copy->physical_offset.value;
    }
    return waited;
  };
  EXPECT_THAT(seconds_waited("E", R"({"type":"EXPONENTIAL","exponentialRetryPolicy":)"
                                  R"({"initial":2000,"multiplier":3,"max":15000}})"),
              ElementsAre(2, 6, 15));
  EXPECT_THAT(seconds_waited("C", R"({"customizedRetryPolicy":{"next":[1,1,4000,7000]}})"),
              ElementsAre(4, 7, 7));
}

// BROKER-106: the due copy has two properties more than the message that waits.
SIM_TEST(TimedDelivery, BringsEachMessageThatItHasTakenWhateverItsProperties) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  size_t taken = 0;
  for (size_t size = 32'500; size < 32'700; size += 10) {
    const std::string properties = InSeconds(2) + Property("big", std::string(size, 'x'));
    taken += Send(client, broker, {.properties = properties}) >= 0 ? 1 : 0;
  }
  ASSERT_GE(taken, 7U);
  ctx.SleepFor(seconds(4)).value();
  const std::string last =
      PulledProperties(client, broker, {.offset = static_cast<int64_t>(taken) - 1});
  EXPECT_EQ(wire::PropertiesView(last).Find("big").value_or("").size(), 32'490 + 10 * taken);
}

// BROKER-108.
SIM_TEST(TimedDelivery, TakesTheNewTimeOfAMessageThatIsSentAgain) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {.properties = InSeconds(1)});
  ctx.SleepFor(seconds(3)).value();
  Send(client, broker,
       {.topic = "U", .properties = PulledProperties(client, broker, {}) + InSeconds(10)});
  ctx.SleepFor(seconds(9)).value();
  EXPECT_THAT(VisibleBodies(client, broker, "U"), IsEmpty());
  ctx.SleepFor(seconds(3)).value();
  EXPECT_THAT(VisibleBodies(client, broker, "U"), ElementsAre("hello"));
}

}  // namespace
}  // namespace rmq::broker
