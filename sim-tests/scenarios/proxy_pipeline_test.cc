// Sends and acks of gRPC clients that reach a proxy in one read, and are served without a fiber.
#include "scenarios/proxy_scenario.h"

namespace rmq::simtest {
namespace {

using GrpcStream = std::shared_ptr<proxy::TestClient::Stream>;

// It does not wait for the response, so the calls that a test begins in a row leave together.
GrpcStream BeginCall(ProxyScenario& s, std::string_view method,
                     const google::protobuf::MessageLite& request) {
  GrpcStream stream = s.first->Open(s.limited, method).value();
  stream->call().Write(proxy::Framed(request));
  stream->call().Finish();
  return stream;
}

template <typename Response>
Response ResponseOf(ProxyScenario& s, const GrpcStream& stream) {
  Response response;
  EXPECT_TRUE(response.ParseFromString(stream->Next(s.limited).value().value_or("")));
  return response;
}

GrpcStream BeginSend(ProxyScenario& s, std::string_view topic, const std::string& body) {
  v2::SendMessageRequest request;
  v2::Message& message = *request.add_messages() = proxy::MakeTestMessage(topic, body, body);
  message.mutable_system_properties()->set_message_group("customer-7");
  return BeginCall(s, "SendMessage", request);
}

// PROXY-9. The first sends wait for the lookup of their topic, and the later ones find it known.
SIM_TEST_SEEDS(ProxyPipeline, KeepsTheOrderOfSendsWhileTheirTopicIsLookedUp, /*seeds=*/5) {
  ProxyScenario s(ctx, sim);
  s.SetType("ledger", "FIFO");
  std::vector<GrpcStream> sends;
  for (int i = 0; i < 100; ++i) {
    sends.push_back(BeginSend(s, "ledger", std::to_string(i)));
    s.SleepFor(microseconds(100));
  }
  for (int i = 0; i < 100; ++i) {
    const auto response = ResponseOf<v2::SendMessageResponse>(s, sends[i]);
    ASSERT_EQ(response.status().code(), v2::OK) << response.status().message();
    EXPECT_EQ(response.entries(0).offset(), i);
  }
}

SIM_TEST(ProxyPipeline, GivesEachSendOfOneReadItsOwnStatus) {
  ProxyScenario s(ctx, sim);
  s.SetType("ledger", "FIFO");
  s.SetType("plain", "NORMAL");
  const std::vector<GrpcStream> sends = {
      BeginSend(s, "ledger", "a"), BeginSend(s, "plain", "b"), BeginSend(s, "no topic", "c"),
      BeginCall(s, "SendMessage", v2::SendMessageRequest()), BeginSend(s, "ledger", "d")};
  std::vector<v2::Code> codes;
  codes.reserve(sends.size());
  for (const GrpcStream& send : sends) {
    codes.push_back(ResponseOf<v2::SendMessageResponse>(s, send).status().code());
  }
  EXPECT_THAT(codes, testing::ElementsAre(v2::OK, v2::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE,
                                          v2::ILLEGAL_TOPIC, v2::BAD_REQUEST, v2::OK));
}

// The first proxy has not looked the topic up yet.
SIM_TEST(ProxyPipeline, GivesEachEntryOfAnAckItsOwnStatus) {
  ProxyScenario s(ctx, sim);
  s.Take(*s.second);
  s.second->Send(s.limited, ProxyScenario::Order("a")).value();
  const proxy::Received received = s.Take(*s.second, seconds(2), seconds(10));
  ASSERT_THAT(BodiesIn(received), testing::ElementsAre("a"));

  v2::AckMessageRequest ack;
  ack.mutable_group()->set_name(ProxyScenario::kGroup);
  ack.mutable_topic()->set_name(Scenario::kTopic);
  const GrpcStream without_entries = BeginCall(s, "AckMessage", ack);
  ack.add_entries()->set_receipt_handle("no handle");
  const GrpcStream only_bad = BeginCall(s, "AckMessage", ack);
  ack.add_entries()->set_receipt_handle(received.messages[0].system_properties().receipt_handle());
  const GrpcStream both = BeginCall(s, "AckMessage", ack);

  EXPECT_EQ(ResponseOf<v2::AckMessageResponse>(s, without_entries).status().code(),
            v2::BAD_REQUEST);
  EXPECT_EQ(ResponseOf<v2::AckMessageResponse>(s, only_bad).status().code(),
            v2::INVALID_RECEIPT_HANDLE);
  const auto mixed = ResponseOf<v2::AckMessageResponse>(s, both);
  ASSERT_EQ(mixed.status().code(), v2::MULTIPLE_RESULTS);
  EXPECT_EQ(mixed.entries(0).status().code(), v2::INVALID_RECEIPT_HANDLE);
  EXPECT_EQ(mixed.entries(1).status().code(), v2::OK);
  EXPECT_THAT(s.Take(*s.second, seconds(15)).messages, testing::IsEmpty());
}

}  // namespace
}  // namespace rmq::simtest
