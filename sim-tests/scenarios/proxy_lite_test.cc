// Lite topics, repeated sends and new topics, for gRPC clients of our proxies.
#include "scenarios/proxy_scenario.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using testing::UnorderedElementsAreArray;

// The topic is a parent on two brokers.
struct LiteScenario : ProxyScenario {
  LiteScenario(Context& own, sim::Simulation& simulation)
      : ProxyScenario(own, simulation, {}, {.brokers = 2}) {
    SetType(kTopic, "LITE");
  }
  void Bind(const std::string& model) {
    for (const int broker : {0, 1}) {
      client::CreateGroup(ctx(), client(), cluster().broker_address(broker),
                          {.attributes = {{"+lite.bind.topic", kTopic}, {"+lite.sub.model", model}},
                           .group_name = kGroup})
          .value();
    }
    SleepFor(seconds(1));
  }
  v2::Code PutLite(const std::string& lite_topic, const std::string& body) {
    v2::Message message = Order(body);
    message.mutable_system_properties()->set_lite_topic(lite_topic);
    return Put(message).status().code();
  }
  v2::Code Subscribe(proxy::TestClient& by, const std::vector<std::string>& lite_topics) {
    v2::SyncLiteSubscriptionRequest request;
    request.mutable_topic()->set_name(kTopic);
    request.mutable_group()->set_name(kGroup);
    request.mutable_lite_topic_set()->Add(lite_topics.begin(), lite_topics.end());
    return by.Call<v2::StatusResponse>(limited, "SyncLiteSubscription", request)->status().code();
  }
  v2::TelemetryCommand Next(proxy::TestClient::Stream& stream) {
    v2::TelemetryCommand command;
    EXPECT_TRUE(command.ParseFromString(stream.Next(limited).value().value()));
    return command;
  }
  std::shared_ptr<proxy::TestClient::Stream> Introduce(v2::ClientType type) {
    auto stream = first->Open(limited, "Telemetry").value();
    v2::TelemetryCommand command;
    command.mutable_settings()->set_client_type(type);
    v2::Subscription& subscription = *command.mutable_settings()->mutable_subscription();
    subscription.mutable_group()->set_name(kGroup);
    subscription.add_subscriptions()->mutable_topic()->set_name(kTopic);
    stream->call().Write(proxy::Framed(command));
    return stream;
  }
};

// PROXY-35
SIM_TEST(ProxyLite, ASimpleConsumerGetsItsLiteTopicsFromAllBrokers) {
  LiteScenario s(ctx, sim);
  s.Bind("Shared");
  const std::vector<std::string> mine = Numbered("mine", 8);
  EXPECT_EQ(s.Subscribe(*s.first, mine), v2::OK);
  EXPECT_EQ(s.PutLite("other", "other"), v2::OK);
  EXPECT_EQ(s.PutLite("a/b", "x"), v2::ILLEGAL_LITE_TOPIC);
  EXPECT_EQ(s.Subscribe(*s.first, {std::string(65, 'x')}), v2::ILLEGAL_LITE_TOPIC);

  for (int round = 0; round < 2; ++round) {
    for (const std::string& name : mine) EXPECT_EQ(s.PutLite(name, name), v2::OK);
    std::vector<std::string> got;
    std::set<std::string> hosts;
    for (auto taken = s.Take(*s.first); !taken.messages.empty(); taken = s.Take(*s.first)) {
      for (const v2::Message& message : taken.messages) {
        got.push_back(message.system_properties().lite_topic());
        hosts.insert(message.system_properties().store_host());
        EXPECT_EQ(message.system_properties().queue_offset(), round);
        EXPECT_THAT(message.user_properties(), IsEmpty());
        EXPECT_EQ(s.second->Ack(s.limited, s.kGroup, message).value(), v2::OK);
      }
    }
    EXPECT_THAT(got, UnorderedElementsAreArray(mine));
    EXPECT_THAT(hosts, SizeIs(2));
  }
}

// PROXY-35, LITE-5.
SIM_TEST(ProxyLite, SettingsFitTheGroupAndADisplacedClientIsTold) {
  LiteScenario s(ctx, sim);
  EXPECT_THAT(s.Next(*s.Introduce(v2::LITE_PUSH_CONSUMER)).status().message(),
              HasSubstr("--attributes +lite.bind.topic=orders"));
  s.Bind("Exclusive");
  EXPECT_EQ(s.Next(*s.Introduce(v2::PUSH_CONSUMER)).status().code(), v2::ILLEGAL_CONSUMER_GROUP);
  const auto stream = s.Introduce(v2::LITE_PUSH_CONSUMER);
  EXPECT_EQ(s.Next(*stream).settings().subscription().lite_subscription_quota(), 2000);

  EXPECT_EQ(s.Subscribe(*s.first, {"a"}), v2::OK);
  s.SleepFor(seconds(1));
  EXPECT_EQ(s.Subscribe(*s.second, {"a"}), v2::OK);
  EXPECT_EQ(s.Next(*stream).notify_unsubscribe_lite_command().lite_topic(), "a");
  s.PutLite("a", "one");
  EXPECT_THAT(BodiesIn(s.Take(*s.first)), IsEmpty());
  EXPECT_THAT(BodiesIn(s.Take(*s.second)), ElementsAre("one"));
}

// PROXY-36
SIM_TEST(ProxyDedup, ARepeatThroughAnotherProxyReachesTheSameBroker) {
  ProxyScenario s(ctx, sim, {}, {.brokers = 2});
  client::CreateTopicInCluster(ctx, s.client(), "sim",
                               {.attributes = {{"+dedup.window", "10m"}},
                                .read_queue_nums = 1,
                                .topic_name = s.kTopic,
                                .write_queue_nums = 1})
      .value();
  s.SleepFor(seconds(1));
  const std::vector<std::string> bodies = Numbered("m", 12);
  for (const std::string& body : bodies) EXPECT_EQ(s.Put(s.Order(body)).status().code(), v2::OK);
  EXPECT_EQ(s.second->Send(s.limited, s.Order(bodies[0])).value().status().code(), v2::OK);
  s.cluster().KillBroker(1);
  s.SleepFor(seconds(6));
  s.second->Send(s.limited, s.Order(bodies[0])).value();  // The proxy fetches the route again.
  s.SleepFor(seconds(1));
  s.cluster().StartBroker(1);
  for (const std::string& body : bodies | std::views::reverse) {
    EXPECT_EQ(s.second->Send(s.limited, s.Order(body)).value().status().code(), v2::OK);
  }
  s.SleepFor(seconds(1));
  std::vector<std::string> got;
  for (int i = 0; i < 3; ++i) std::ranges::copy(BodiesIn(s.Take(*s.first)), back_inserter(got));
  EXPECT_THAT(got, UnorderedElementsAreArray(bodies));
}

// PROXY-37
SIM_TEST(ProxyNewTopic, IsMadeByItsFirstSendIfTheKeyIsSet) {
  ProxyScenario s(ctx, sim, [](proxy::ProxyConfig& config) { config.auto_create_topics = true; });
  v2::QueryRouteRequest request;
  request.mutable_topic()->set_name("fresh");
  request.mutable_endpoints()->add_addresses()->set_host("mq.example");
  EXPECT_THAT(
      s.first->Call<v2::QueryRouteResponse>(s.limited, "QueryRoute", request)->message_queues(),
      SizeIs(4));
  EXPECT_EQ(s.Take(*s.first, seconds(1), minutes(1), "fresh").status.code(), v2::TOPIC_NOT_FOUND);
  EXPECT_EQ(s.Put(proxy::MakeTestMessage("fresh", "id", "one")).status().code(), v2::OK);
  s.SleepFor(seconds(2));
  EXPECT_THAT(BodiesIn(s.Take(*s.first, seconds(1), minutes(1), "fresh")), ElementsAre("one"));
}

}  // namespace
}  // namespace rmq::simtest
