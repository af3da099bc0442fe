// Sends that arrive in one read: BROKER-138, STORE-105, ACCESS-45.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "access/signature.h"
#include "broker/broker_for_test.h"
#include "remoting/remoting_for_test.h"
#include "wire/access_bodies.h"

namespace rmq::broker {
namespace {

// Writes all requests at once. Their opaques are their positions.
class Pipeline {
 public:
  Pipeline(Context& ctx, sim::Simulation& sim, const TestBroker& broker,
           const std::vector<wire::RemotingCommand>& requests)
      : ctx_(ctx),
        stream_(sim.runtime().network().Connect(ctx, *Endpoint::Parse(broker.address())).value()),
        count_(requests.size()) {
    std::string frames;
    for (size_t i = 0; i < requests.size(); ++i) {
      frames += remoting::FrameOf(requests[i], static_cast<int32_t>(i));
    }
    runtime::WriteFully(ctx, *stream_, AsBytes(frames)).value();
  }

  wire::RemotingCommand NextAnswer() {
    Context timed = ctx_.WithTimeout(seconds(30));
    return remoting::ReadFrame(timed, *stream_).value();
  }
  // For each request the name of its code, or "at" and the queue offset.
  std::vector<std::string> Outcomes() {
    std::vector<std::string> outcomes(count_);
    for (size_t i = 0; i < count_; ++i) {
      const wire::RemotingCommand answer = NextAnswer();
      outcomes.at(answer.opaque) = answer.code == 0
                                       ? fmt::format("at {}", Number(answer, "queueOffset"))
                                       : wire::ResponseCodeName(answer.response_code());
    }
    return outcomes;
  }

 private:
  Context& ctx_;
  std::unique_ptr<runtime::Stream> stream_;
  size_t count_;
};

wire::RemotingCommand SendWithId(SendSpec spec) {
  spec.properties += Property("UNIQ_KEY", "0123456789ABCDEF");
  return SendRequest(spec);
}

SIM_TEST_SEEDS(RunOfSends, GivesEachSendItsOwnOutcome, /*seeds=*/10) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"maxMessageSize", "100"}}));
  wire::RemotingCommand unusual = SendWithId({.body = "d"});
  unusual.ext_fields.Set("h", "+0");
  Pipeline pipeline(ctx, sim, broker,
                    {SendWithId({.body = "a"}), SendWithId({.queue_id = 99}),
                     SendWithId({.body = std::string(101, 'x')}), SendRequest({.body = "b"}),
                     SendWithId({.topic = "U"}), SendWithId({.topic = "SCHEDULE_TOPIC_XXXX"}),
                     SendWithId({.body = "c"}), unusual, SendWithId({.body = "e"})});
  EXPECT_THAT(pipeline.Outcomes(),
              testing::ElementsAre("at 0", "INVALID_PARAMETER", "MESSAGE_ILLEGAL", "at 1", "at 0",
                                   "NO_PERMISSION", "at 2", "at 3", "at 4"));
  EXPECT_THAT(VisibleBodies(client, broker), testing::ElementsAre("a", "b", "c", "d", "e"));
  auto status = RuntimeInfo(client, broker);
  EXPECT_THAT(status["request_310_SEND_MESSAGE_V2"], testing::StartsWith("count=9 failed=3"));
  EXPECT_EQ(status["sendThreadPoolQueueSize"], "0");
}

SIM_TEST_SEEDS(RunOfSends, KeepsItsOrderAcrossLogFilesAndNetworkExecutors, /*seeds=*/10) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"mappedFileSizeCommitLog", "8192"},
                                        {"serverSelectorThreads", "1"},
                                        {"serverSelectorAfter", "0"}}));
  std::vector<wire::RemotingCommand> sends;
  std::vector<std::string> expected;
  for (int i = 0; i < 300; ++i) {
    sends.push_back(SendWithId({.body = std::string(500, 'x')}));
    expected.push_back(fmt::format("at {}", i));
  }
  EXPECT_EQ(Pipeline(ctx, sim, broker, sends).Outcomes(), expected);
  EXPECT_EQ(Send(client, broker, {}), 300);
}

SIM_TEST(RunOfSends, AnswersWaitFalseBeforeTheSync) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}}));
  Send(client, broker, {});
  Pipeline pipeline(
      ctx, sim, broker,
      {SendWithId({}), SendWithId({.properties = Property("WAIT", "false")}), SendWithId({})});
  EXPECT_EQ(pipeline.NextAnswer().opaque, 1);
}

SIM_TEST(RunOfSends, CountsItsOwnSendsAgainstTheCapacity) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"sendThreadPoolQueueCapacity", "2"}}));
  Send(client, broker, {});
  EXPECT_THAT(
      Pipeline(ctx, sim, broker, {SendWithId({}), SendWithId({}), SendWithId({})}).Outcomes(),
      testing::ElementsAre("at 1", "at 2", "SYSTEM_BUSY"));
}

SIM_TEST_SEEDS(RunOfSends, LendsNoSendTheRightsOfAnother, /*seeds=*/10) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"authenticationEnabled", "true"},
            {"authorizationEnabled", "true"},
            {"initAuthenticationUser", R"({"username":"root","password":"secret"})"}}));
  const auto by = [](const std::string& name, wire::RemotingCommand request,
                     const std::string& secret = "secret") {
    access::SignerFor({name, secret})(request);
    return request;
  };
  for (const std::string name : {"ann", "bob"}) {
    client.Ask(broker,
               by("root", RawRequest(wire::RequestCode::kAuthCreateUser, {{"username", name}},
                                     wire::EncodeUserInfo({name, "secret"}))));
  }
  const wire::AclInfo acl{"User:ann", {{"", {{"Topic:T", {"Pub"}, {}, "Allow"}}}}};
  client.Ask(broker, by("root", RawRequest(wire::RequestCode::kAuthCreateAcl, {},
                                           wire::EncodeAclInfo(acl))));
  const wire::RemotingCommand send = SendWithId({});
  // The first one ends the time in which the connection is a stranger's.
  Pipeline pipeline(ctx, sim, broker,
                    {by("root", send), by("ann", send), by("ann", SendWithId({.topic = "U"})),
                     by("bob", send), by("ann", send, "wrong"), send, by("ann", send)});
  EXPECT_THAT(pipeline.Outcomes(),
              testing::ElementsAre("at 0", "at 1", "NO_PERMISSION", "NO_PERMISSION",
                                   "NO_PERMISSION", "NO_PERMISSION", "at 2"));
}

}  // namespace
}  // namespace rmq::broker
