#include "broker/produce/reply_processor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "wire/message_properties.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

constexpr std::string_view kReplyTopic = "DefaultCluster_REPLY_TOPIC";

RemotingCommand ReplyTo(std::string_view client_id) {
  return SendRequest(
      {.topic = std::string(kReplyTopic),
       .body = "42",
       .properties = Property("REPLY_TO_CLIENT", client_id) + Property("CORRELATION_ID", "7")},
      RequestCode::kSendReplyMessageV2);
}

// BROKER-99, BROKER-100.
SIM_TEST(Replies, GoToTheClientThatHasAsked) {
  TestBroker broker(sim);
  TestClient requester(ctx, sim);
  TestClient consumer(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"brokerClusterName", "DefaultCluster"}}));
  wire::HeartbeatData heartbeat{.client_id = "requester"};
  heartbeat.producer_data_set.push_back({.group_name = "P"});
  requester.Ask(broker, HeartbeatRequest(heartbeat));

  EXPECT_EQ(consumer.CodeOf(broker, ReplyTo("requester")), ResponseCode::kSuccess);
  ASSERT_EQ(requester.asked(RequestCode::kPushReplyMessageToClient), 1U);
  const RemotingCommand& pushed = requester.asked().back();
  EXPECT_EQ(pushed.body.text(), "42");
  const auto header = wire::DecodeHeader<wire::ReplyMessageRequestHeader>(pushed).value();
  const wire::PropertiesView properties(header.properties);
  EXPECT_EQ(properties.Find("CORRELATION_ID"), "7");
  EXPECT_TRUE(properties.Find("PUSH_REPLY_TIME").has_value());
  EXPECT_THAT(BodiesOf(consumer.Ask(broker, PullRequestOf({.topic = std::string(kReplyTopic)}))),
              ElementsAre("42"));
}

// BROKER-100.
SIM_TEST(Replies, PassTheChecksOfASend) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"brokerClusterName", "DefaultCluster"}}));
  const auto code_of = [&](const SendSpec& spec) {
    return client.CodeOf(broker, SendRequest(spec, RequestCode::kSendReplyMessageV2));
  };
  EXPECT_EQ(code_of({.topic = "RMQ_SYS_TRANS_OP_HALF_TOPIC"}), ResponseCode::kNoPermission);
  EXPECT_EQ(code_of({.topic = std::string(kReplyTopic), .queue_id = 7}),
            ResponseCode::kInvalidParameter);
  EXPECT_EQ(code_of({.topic = std::string(kReplyTopic),
                     .properties = Property("TIMER_DELAY_SEC", "999999999")}),
            ResponseCode::kMessageIllegal);
}

// BROKER-99.
SIM_TEST(Replies, SayThatNobodyTakesThem) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"brokerClusterName", "DefaultCluster"}, {"storeReplyMessageEnable", "false"}}));
  const RemotingCommand answer = client.Ask(broker, ReplyTo("gone"));
  EXPECT_EQ(answer.response_code(), ResponseCode::kSystemError);
  EXPECT_THAT(answer.remark, HasSubstr("channel of <gone> not found"));
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = std::string(kReplyTopic)}))),
              IsEmpty());
}

}  // namespace
}  // namespace rmq::broker
