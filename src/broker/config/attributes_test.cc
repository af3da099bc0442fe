// What the attributes of topics and groups do.
#include <gmock/gmock.h>

#include "broker/broker_for_test.h"
#include "wire/subscription_group_config.h"

namespace rmq::broker {
namespace {

// RETAIN-14. The broker's time is lowered after the topic has got its own.
SIM_TEST(Attributes, ReserveTimeKeepsMessagesBeyondFileReservedTime) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  broker.WriteConfigFile("fileReservedTime=1\n");
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"mappedFileSizeCommitLog", "8192"},
                                        {"maxMessageSize", "4096"},
                                        {"scrubBytesPerSecond", "0"},
                                        {"deleteWhen", ""}}));
  ASSERT_EQ(client.CodeOf(broker, CreateTopicWith("T", "+reserve.time=1")),
            wire::ResponseCode::kSuccess);
  ASSERT_EQ(client.CodeOf(broker, ConfigRequest("fileReservedTime=0\n")),
            wire::ResponseCode::kSuccess);
  for (int i = 0; i < 20; ++i) ASSERT_EQ(Send(client, broker, {.body = std::string(2000, 'x')}), i);
  const auto first_kept_after = [&](seconds time) {
    ctx.SleepFor(time).value();
    client.Disconnect(broker);
    client.Ask(broker, wire::MakeRequest(wire::RequestCode::kDeleteExpiredCommitLog));
    ctx.SleepFor(seconds(20)).value();
    return Number(client.Ask(broker, RawRequest(wire::RequestCode::kGetMinOffset,
                                                {{"topic", "T"}, {"queueId", "0"}})),
                  "offset");
  };
  EXPECT_EQ(first_kept_after(minutes(2)), 0);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(first_kept_after(minutes(2)), 0);
  EXPECT_GT(first_kept_after(hours(1)), 0);
}

// BROKER-ADMIN-3.
SIM_TEST_OPTIONS(Attributes, TheAnswerAndTheLogNameOneWithoutEffect, 1, WithWarnings()) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(client.Ask(broker, CreateTopicWith("T", "+message.type=FIFO")).remark, "");
  const wire::SubscriptionGroupConfig group{.attributes = {{"+priority.factor", "50"}},
                                            .group_name = "G"};
  EXPECT_EQ(client
                .Ask(broker, RawRequest(wire::RequestCode::kUpdateAndCreateSubscriptionGroup, {},
                                        wire::ToJson(group)))
                .remark,
            "group G: priority.factor has no effect at this broker");
  EXPECT_THAT(TheWarnings().lines,
              testing::Contains("group G: priority.factor has no effect at this broker"));
  EXPECT_EQ(client.CodeOf(broker, CreateTopicWith("T", "+reserve.time=7-20")),
            wire::ResponseCode::kSystemError);
}

}  // namespace
}  // namespace rmq::broker
