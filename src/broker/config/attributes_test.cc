// What the attributes of topics and groups do.
#include <gmock/gmock.h>

#include "broker/broker_for_test.h"
#include "wire/subscription_group_config.h"

namespace rmq::broker {
namespace {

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
