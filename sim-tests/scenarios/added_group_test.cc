// A topic spreads to a group of brokers that its consumer groups have never met. They keep their
// order and their backlog there, without a catalog.
#include "client/admin/admin_call.h"
#include "client/consumer/simple_consumer.h"
#include "remoting/server.h"
#include "scenarios/mqadmin_desk.h"
#include "scenarios/proxy_scenario.h"
#include "wire/namesrv_headers.h"
#include "wire/offset_headers.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// The topic "ledger" is at broker-b alone. The added broker-a is the first in each route, and no
// message counts as recent.
class GrowingCluster : public ProxyScenario {
 public:
  static constexpr const char* kLedger = "ledger";
  static constexpr int kAdded = 0;
  static constexpr int kOld = 1;

  GrowingCluster(Context& own, sim::Simulation& simulation)
      : ProxyScenario(own, simulation, {},
                      {.broker_keys = {{"accessMessageInMemoryMaxRatio", "0"}}}) {
    AddTopicAt(kOld);
  }

  std::string Admin(const std::string& line) {
    const MqadminRun run = RunMqadmin(ctx(), sim(), cluster().name_server_list(), line);
    EXPECT_EQ(run.code, 0) << line << ": " << run.err;
    return run.out;
  }
  std::string AdminAt(int broker, const std::string& line) {
    return Admin(line + " -b " + cluster().broker_address(broker));
  }
  // As Apache's updateTopic does it.
  void AddTopicAt(int broker) {
    AdminAt(broker, "updateTopic -t ledger -r 1 -w 1 -a +message.type=MIXED");
    SleepFor(seconds(40));
    v2::QueryRouteRequest route;  // The proxy learns of it.
    route.mutable_topic()->set_name(kLedger);
    first->Call<v2::QueryRouteResponse>(limited, "QueryRoute", route).value();
  }
  void Write(int broker, std::initializer_list<std::string_view> bodies) {
    for (const std::string_view body : bodies) {
      client::Message message{.topic = kLedger, .body = Bytes::Copy(body)};
      message.properties.Set("__SHARDINGKEY", "customer-7");
      const MessageQueue queue{.topic = kLedger, .broker_name = Cluster::BrokerName(broker)};
      producer().Send(ctx(), message, {.queue = queue}).value();
    }
    SleepFor(seconds(5));
  }
  std::vector<std::string> GrpcTake(int broker) {
    return BodiesIn(first
                        ->Receive(limited, {.group = kGroup,
                                            .topic = kLedger,
                                            .broker = Cluster::BrokerName(broker),
                                            .invisible = minutes(10),
                                            .poll = seconds(1)})
                        .value());
  }
  // What a member that begins at the last offset gets in its life.
  std::vector<std::string> RunSimpleConsumer() {
    const auto member = client::SimpleConsumer::Create(client(), {.group = kGroup}).value();
    member->Subscribe(kLedger, "*").value();
    member->Start(ctx()).value();
    std::vector<std::string> bodies;
    for (int round = 0; round < 4; ++round) {
      const auto deliveries = member->Receive(ctx(), {32, minutes(10), seconds(1)}).value();
      for (const auto& delivery : deliveries) {
        bodies.emplace_back(delivery.message->body.text());
        member->Ack(ctx(), delivery.receipt).value();
      }
    }
    member->Close(ctx());
    return bodies;
  }
  std::vector<std::string> RunPushConsumer(
      wire::ConsumeFromWhere from = wire::ConsumeFromWhere::kLastOffset) {
    std::vector<std::string> bodies;
    const auto note = [&](Context&, std::span<const client::MessagePtr> messages, auto&) {
      for (const auto& message : messages) bodies.emplace_back(message->body.text());
      return client::ConsumeResult::kSuccess;
    };
    const auto member =
        client::PushConsumer::Create(client(), {.group = kGroup, .from = from}, note).value();
    member->Subscribe(kLedger, "*").value();
    member->Start(ctx()).value();
    SleepFor(seconds(45));
    member->Close(ctx());
    std::ranges::sort(bodies);
    return bodies;
  }
  wire::SubscriptionGroupConfig GroupAt(int broker) {
    return client::FetchGroupConfig(ctx(), client(), cluster().broker_address(broker), kGroup)
        .value();
  }
};

constexpr int kAddedBroker = GrowingCluster::kAdded;
constexpr int kOldBroker = GrowingCluster::kOld;

// POP-25.
SIM_TEST(AddedGroup, AnOrderlyGrpcGroupStaysOrderly) {
  GrowingCluster s(ctx, sim);
  s.AdminAt(kOldBroker, "updateSubGroup -g billing -o true -r 4");
  s.AddTopicAt(kAddedBroker);
  s.Write(kAddedBroker, {"first"});

  EXPECT_THAT(s.GrpcTake(kAddedBroker), ElementsAre("first"));
  s.Write(kAddedBroker, {"second"});
  EXPECT_THAT(s.GrpcTake(kAddedBroker), IsEmpty());
  EXPECT_EQ(s.GroupAt(kAddedBroker), s.GroupAt(kOldBroker));
}

// POP-25.
SIM_TEST(AddedGroup, ARemotingGroupKeepsItsSettingsAndItsConsumeMode) {
  GrowingCluster s(ctx, sim);
  s.AdminAt(kOldBroker, "updateSubGroup -g billing -o true -r 4");
  s.AdminAt(kOldBroker, "setConsumeMode -g billing -t ledger -m POP");
  s.AddTopicAt(kAddedBroker);

  s.RunSimpleConsumer();

  EXPECT_EQ(s.GroupAt(kAddedBroker), s.GroupAt(kOldBroker));
  const auto modes =
      client::AskServer(ctx, s.client(), s.cluster().broker_address(kAddedBroker),
                        wire::MakeRequest(wire::RequestCode::kGetAllMessageRequestMode), "modes");
  EXPECT_THAT(std::string(modes.value().body.text()), testing::HasSubstr(R"("mode":"POP")"));
}

// POP-25.
SIM_TEST(AddedGroup, APopWaitsForABrokerThatIsSlowToTellTheSettings) {
  GrowingCluster s(ctx, sim);
  s.AdminAt(kOldBroker, "updateSubGroup -g billing -o true");
  s.AddTopicAt(kAddedBroker);
  s.Write(kAddedBroker, {"first"});
  sim.Pause(s.cluster().broker(kOldBroker), seconds(4));
  const wire::PopMessageRequestHeader pop{
      .consumer_group = "billing", .topic = "ledger", .invisible_time = 600'000, .poll_time = 5000};
  const auto pops = [&] {
    return s.client()
        .Call(ctx, s.cluster().broker_address(kAddedBroker),
              wire::MakeRequest(wire::RequestCode::kPopMessage, pop), seconds(10))
        .value()
        .response_code();
  };

  EXPECT_EQ(pops(), wire::ResponseCode::kSuccess);
  s.Write(kAddedBroker, {"second"});
  EXPECT_EQ(pops(), wire::ResponseCode::kPollingTimeout);
}

// POP-25, CURSOR-6.
SIM_TEST(AddedGroup, ABrokerThatHangsHoldsANewGroupUpForALimitedTime) {
  GrowingCluster s(ctx, sim);
  s.AddTopicAt(kAddedBroker);
  s.Write(kAddedBroker, {"old", "last"});
  sim.Pause(s.cluster().broker(kOldBroker), minutes(10));
  const wire::PopMessageRequestHeader pop{
      .consumer_group = "billing", .topic = "ledger", .invisible_time = 600'000};
  const Tick began = ctx.Now();

  Bytes messages;
  EXPECT_TRUE(WaitUntil(ctx, seconds(45), [&] {
    messages = s.client()
                   .Call(ctx, s.cluster().broker_address(kAddedBroker),
                         wire::MakeRequest(wire::RequestCode::kPopMessage, pop), seconds(10))
                   .value()
                   .body;
    return !messages.empty();
  }));

  EXPECT_GE(ctx.Now() - began, seconds(30));
  EXPECT_EQ(AsText(wire::DecodeStoredMessage(messages.view()).value().body), "last");
}

// POP-25.
SIM_TEST(AddedGroup, TheProxyFindsAGroupThatNoBrokerOfItsTopicHas) {
  GrowingCluster s(ctx, sim);
  s.AdminAt(kAddedBroker, "updateSubGroup -g billing -o true");
  v2::QueryAssignmentRequest request;
  request.mutable_group()->set_name("billing");
  request.mutable_topic()->set_name("ledger");
  v2::Address& own = *request.mutable_endpoints()->add_addresses();
  own.set_host("proxy");
  own.set_port(8081);

  const auto answer =
      s.first->Call<v2::QueryAssignmentResponse>(s.limited, "QueryAssignment", request).value();

  ASSERT_EQ(answer.assignments_size(), 1) << answer.status().message();
  EXPECT_EQ(answer.assignments(0).message_queue().id(), 0);  // -1 for a group without order
}

// CURSOR-6.
SIM_TEST(AddedGroup, AGrpcGroupThatPausedKeepsItsBacklog) {
  GrowingCluster s(ctx, sim);
  EXPECT_THAT(s.GrpcTake(kOldBroker), IsEmpty());
  s.AddTopicAt(kAddedBroker);
  s.Write(kAddedBroker, {"1", "2", "3"});

  EXPECT_THAT(s.GrpcTake(kAddedBroker), ElementsAre("1", "2", "3"));
}

// CURSOR-6.
SIM_TEST(AddedGroup, ARemotingPopGroupThatPausedKeepsItsBacklogAlsoAfterRestarts) {
  GrowingCluster s(ctx, sim);
  EXPECT_THAT(s.RunSimpleConsumer(), IsEmpty());
  s.AddTopicAt(kAddedBroker);
  s.Write(kAddedBroker, {"1", "2", "3"});
  for (const int broker : {kOldBroker, kAddedBroker}) {
    ASSERT_TRUE(s.StopBroker(broker));
    ASSERT_TRUE(s.StartBroker(broker));
  }
  s.SleepFor(seconds(40));

  EXPECT_THAT(s.RunSimpleConsumer(), ElementsAre("1", "2", "3"));
}

// CURSOR-6.
SIM_TEST(AddedGroup, APushConsumerThatPausedKeepsItsBacklog) {
  GrowingCluster s(ctx, sim);
  EXPECT_THAT(s.RunPushConsumer(), IsEmpty());
  s.AddTopicAt(kAddedBroker);
  s.Write(kAddedBroker, {"1", "2", "3"});

  EXPECT_THAT(s.RunPushConsumer(), ElementsAre("1", "2", "3"));
}

// CURSOR-6, seed 459314403039. The first question leaves a connection that the power cut kills.
SIM_TEST(AddedGroup, AsksABrokerThatHasLostPowerOnANewConnection) {
  GrowingCluster s(ctx, sim);
  s.AddTopicAt(kAddedBroker);
  s.Write(kAddedBroker, {"1"});
  const auto query_for = [&](const std::string& group) {
    const wire::QueryConsumerOffsetRequestHeader header{.consumer_group = group,
                                                        .topic = GrowingCluster::kLedger};
    return s.client()
        .Call(s.limited, s.cluster().broker_address(kAddedBroker),
              wire::MakeRequest(wire::RequestCode::kQueryConsumerOffset, header))
        .value()
        .response_code();
  };
  ASSERT_EQ(query_for("before"), wire::ResponseCode::kQueryNotFound);
  s.cluster().PowerCutBroker(kOldBroker);
  ASSERT_TRUE(s.StartBroker(kOldBroker));
  s.SleepFor(seconds(1));

  EXPECT_EQ(query_for("after"), wire::ResponseCode::kQueryNotFound);
}

// A broker of the cluster without inspections, as Apache's. Only the consumer group
// "paused" has an offset there.
class EarlierBroker final : public remoting::RequestHandler {
 public:
  explicit EarlierBroker(Scenario& s)
      : ctx_(s.ctx()),
        server_(remoting::Server::Listen(ctx_, s.sim().runtime(), {s.sim().test_machine().ip(), 0},
                                         *this)
                    .value()) {
    const std::string address = server_->local().ToString();
    wire::RegisterBrokerRequestHeader header;
    header.broker_name = "earlier";
    header.broker_addr = header.ha_server_addr = address;
    header.cluster_name = "sim";
    client::TellServer(ctx_, s.client(), s.cluster().name_server_address(1),
                       wire::MakeRequest(wire::RequestCode::kRegisterBroker, header), "register")
        .value();
  }
  ~EarlierBroker() override { server_->Close(ctx_); }

  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override {
    const bool is_unknown = request.request_code() == wire::RequestCode::kQueryConsumerOffset &&
                            request.ext_fields.Find("consumerGroup") != "paused";
    connection->Reply(request, wire::MakeResponse(request,
                                                  is_unknown ? wire::ResponseCode::kQueryNotFound
                                                             : wire::ResponseCode::kSuccess,
                                                  ""));
  }
  void ConnectionClosed(remoting::Connection& /*connection*/) override {}

 private:
  Context& ctx_;
  std::unique_ptr<remoting::Server> server_;
};

// CURSOR-6.
SIM_TEST(AddedGroup, AnOffsetAtApachesBrokerSaysThatTheGroupHasBegun) {
  GrowingCluster s(ctx, sim);
  EarlierBroker earlier(s);
  s.AddTopicAt(kAddedBroker);
  s.Write(kAddedBroker, {"1", "2"});
  const auto first_popped_by = [&](const std::string& group) {
    const wire::PopMessageRequestHeader pop{
        .consumer_group = group, .topic = "ledger", .invisible_time = 600'000};
    const auto answer = s.client().Call(ctx, s.cluster().broker_address(kAddedBroker),
                                        wire::MakeRequest(wire::RequestCode::kPopMessage, pop));
    return std::string(AsText(wire::DecodeStoredMessage(answer.value().body.view()).value().body));
  };

  EXPECT_EQ(first_popped_by("paused"), "1");
  EXPECT_EQ(first_popped_by("new"), "2");
}

// CURSOR-6. It has an offset at one broker when it comes to the other.
SIM_TEST(AddedGroup, ANewGroupBeginsAtAllBrokersAtOnce) {
  GrowingCluster s(ctx, sim);
  s.AddTopicAt(kAddedBroker);
  s.Write(kOldBroker, {"b1", "b2"});
  s.Write(kAddedBroker, {"a1", "a2"});

  EXPECT_THAT(s.GrpcTake(kOldBroker), ElementsAre("b2"));
  s.Write(kAddedBroker, {"a3", "a4"});
  EXPECT_THAT(s.GrpcTake(kAddedBroker), ElementsAre("a2", "a3", "a4"));
}

void ExpectNewPushConsumerBegins(Context& ctx, sim::Simulation& sim, bool from_first) {
  GrowingCluster s(ctx, sim);
  s.AddTopicAt(kAddedBroker);
  s.Write(kOldBroker, {"b1", "b2"});
  s.Write(kAddedBroker, {"a1", "a2"});

  EXPECT_EQ(s.RunPushConsumer(from_first ? wire::ConsumeFromWhere::kFirstOffset
                                         : wire::ConsumeFromWhere::kLastOffset)
                .size(),
            from_first ? 4U : 0U);
}

// CURSOR-6.
SIM_TEST(AddedGroup, ANewPushConsumerStillBeginsAtTheEnd) {
  ExpectNewPushConsumerBegins(ctx, sim, /*from_first=*/false);
}

// CURSOR-6.
SIM_TEST(AddedGroup, ANewPushConsumerFromTheFirstOffsetGetsEverything) {
  ExpectNewPushConsumerBegins(ctx, sim, /*from_first=*/true);
}

}  // namespace
}  // namespace rmq::simtest
