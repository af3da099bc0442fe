// Each broker checks the callers of a proxy itself, whatever another broker says (ACCESS-13).
// "broker-a" is closed. A second broker, whose name sorts before or behind it, has other keys and
// no users.
#include "access/delegation.h"
#include "broker/broker.h"
#include "scenarios/proxy_scenario.h"
#include "wire/access_bodies.h"
#include "wire/header_codec.h"

namespace rmq::simtest {
namespace {

const access::Credentials kMember{"member", "member-secret"};
const access::Credentials kImpostor{"member", "a guess"};
const KeyValues kOpenKeys = {{"authenticationEnabled", "false"}, {"authorizationEnabled", "false"}};
const KeyValues kLogOnlyKeys = {{"accessLogOnly", "true"}};
constexpr const char* kSharedTopic = "shared";

// Only the closed broker has kTopic. Both have kSharedTopic.
class MixedCluster : public ProxyScenario {
 public:
  MixedCluster(Context& ctx, sim::Simulation& sim, const std::string& name, const KeyValues& keys)
      : ProxyScenario(ctx, sim,
                      [](proxy::ProxyConfig& config) { config.inner_user = SimulatedInnerUser(); },
                      {.brokers = 1, .closed = true}),
        member(ClientOf(kMember)) {
    KeyValues all = cluster().BrokerKeys(0);
    all.insert(all.end(), {{"brokerName", name}, {"migrateAuthFromV1Enabled", "false"}});
    all.insert(all.end(), keys.begin(), keys.end());
    sim.Start(sim.AddMachine(name), "broker", [all](Context& own, runtime::Runtime& on) {
      broker::BrokerOptions options;
      options.overrides = all;
      EXPECT_TRUE(broker::RunBroker(own, on, std::move(options)).has_value());
    });
    SleepFor(seconds(3));
    SetType(kSharedTopic, "MIXED");
    TellClosed(wire::RequestCode::kAuthCreateUser,
               wire::EncodeUserInfo({kMember.name, kMember.secret}));
    TellClosed(wire::RequestCode::kAuthCreateAcl,
               wire::EncodeAclInfo({"User:member", {{"", {{"*", {"Pub", "Sub"}, {}, "Allow"}}}}}));
  }

  // All have the same client id.
  proxy::TestClient ClientOf(const access::Credentials& user) {
    return {sim().runtime(), {.address = proxies->address(0), .credentials = user}};
  }
  void TellClosed(wire::RequestCode code, const std::string& body = {}) {
    wire::RemotingCommand request = wire::MakeRequest(code, wire::UserRequestHeader{kMember.name});
    request.body = Bytes::Copy(body);
    EXPECT_EQ(client().Call(limited, cluster().broker_address(0), request).value().code, 0);
  }
  // One message for each queue, so two go to the closed broker.
  void SendToAllQueues(proxy::TestClient& by, v2::MessageType type = v2::NORMAL) {
    for (const char* id : {"0", "1", "2", "3"}) {
      v2::Message message = proxy::MakeTestMessage(kSharedTopic, id, id);
      message.mutable_system_properties()->set_message_type(type);
      EXPECT_EQ(by.Send(limited, message).value().status().code(), v2::OK);
    }
  }
  // As a push consumer.
  proxy::Received TakeFromClosed(proxy::TestClient& by) {
    return by.Receive(limited, {.group = kGroup, .topic = kSharedTopic, .broker = "broker-a"})
        .value();
  }
  auto OpenProducerStream(proxy::TestClient& by) {
    auto stream = by.Open(limited, "Telemetry").value();
    v2::TelemetryCommand command;
    command.mutable_settings()->mutable_publishing()->add_topics()->set_name(kSharedTopic);
    stream->call().Write(proxy::Framed(command));
    stream->Next(limited).value();
    return stream;
  }
  // Of the checks that have arrived.
  int CountChecksOfClosed(proxy::TestClient::Stream& stream) {
    Context briefly = ctx().WithTimeout(seconds(1));
    int count = 0;
    while (const auto command = stream.Next(briefly).value_or(std::nullopt)) {
      if (command->contains("broker-a")) ++count;
    }
    return count;
  }
  wire::ResponseCode CodeAt(const std::string& address, const access::Credentials& user,
                            wire::RemotingCommand request) {
    remoting::Client caller(sim().runtime(), nullptr);
    caller.SignWith(access::SignerFor(user));
    const auto answer = caller.Call(limited, address, std::move(request));
    caller.Close(ctx());
    return answer.value().response_code();
  }

  proxy::TestClient member;
};

void ExpectOnlyItsUserAtTheClosedBroker(MixedCluster&& s) {
  s.SendToAllQueues(s.member);
  const proxy::Received held = s.TakeFromClosed(s.member);
  ASSERT_EQ(held.messages.size(), 2U);
  for (const access::Credentials& user : {access::Credentials(), kImpostor}) {
    SCOPED_TRACE(user.name);
    proxy::TestClient stranger = s.ClientOf(user);
    EXPECT_EQ(stranger.Send(s.limited, s.Order("a")).value().status().code(), v2::UNAUTHORIZED);
    EXPECT_EQ(s.Take(stranger).status.code(), v2::UNAUTHORIZED);
    EXPECT_EQ(s.TakeFromClosed(stranger).status.code(), v2::UNAUTHORIZED);
    EXPECT_EQ(stranger.Ack(s.limited, s.kGroup, held.messages[0]).value(), v2::UNAUTHORIZED);
    EXPECT_EQ(stranger.ChangeInvisible(s.limited, s.kGroup, held.messages[1], {}).value(),
              v2::UNAUTHORIZED);
    s.SendToAllQueues(stranger);  // The other broker takes all.
    EXPECT_EQ(stranger.Terminate(s.limited).value(), v2::OK);
  }
  // The member's leases are still renewed, and no message is new.
  for (int i = 0; i < 10; ++i) {
    s.SleepFor(seconds(10));
    EXPECT_THAT(BodiesIn(s.TakeFromClosed(s.member)), testing::IsEmpty());
  }
  EXPECT_EQ(s.member.Terminate(s.limited).value(), v2::OK);
  s.SleepFor(seconds(1));
  EXPECT_EQ(s.TakeFromClosed(s.member).messages.size(), 2U);
}

SIM_TEST(MixedAccess, AnOpenBrokerThatSortsFirstOpensNoOther) {
  ExpectOnlyItsUserAtTheClosedBroker({ctx, sim, "broker-0", kOpenKeys});
}

SIM_TEST(MixedAccess, AnOpenBrokerThatSortsLastStaysOpen) {
  ExpectOnlyItsUserAtTheClosedBroker({ctx, sim, "broker-z", kOpenKeys});
}

SIM_TEST(MixedAccess, ABrokerThatOnlyLogsOpensNoOther) {
  ExpectOnlyItsUserAtTheClosedBroker({ctx, sim, "broker-0", kLogOnlyKeys});
}

// ACCESS-24.
SIM_TEST(MixedAccess, ANewBrokerWithoutUsersLocksNoUserOut) {
  MixedCluster s(ctx, sim, "broker-0", {});
  EXPECT_EQ(s.member.Heartbeat(s.limited).value(), v2::OK);
  s.SendToAllQueues(s.member);
  EXPECT_EQ(s.Take(s.member, seconds(1), minutes(1), kSharedTopic).messages.size(), 4U);
}

// PROXY-12.
SIM_TEST(MixedAccess, HalfMessagesOfTheClosedBrokerReachOnlyItsUser) {
  MixedCluster s(ctx, sim, "broker-0", kOpenKeys);
  proxy::TestClient impostor = s.ClientOf(kImpostor);
  const auto own = s.OpenProducerStream(s.member);
  const auto forged = s.OpenProducerStream(impostor);
  const auto anonymous = s.OpenProducerStream(*s.first);
  s.SendToAllQueues(s.member, v2::TRANSACTION);
  s.SleepFor(seconds(100));
  EXPECT_EQ(s.CountChecksOfClosed(*forged), 0);
  EXPECT_EQ(s.CountChecksOfClosed(*anonymous), 0);
  EXPECT_GE(s.CountChecksOfClosed(*own), 2);
}

// ACCESS-9, PROXY-16. The second refusal is of a call that the proxy has not admitted.
SIM_TEST(MixedAccess, ARefusedChangeOfALeaseReturnsItsHandle) {
  MixedCluster s(ctx, sim, "broker-z", {});
  ASSERT_EQ(s.member.Send(s.limited, s.Order("a")).value().status().code(), v2::OK);
  v2::ChangeInvisibleDurationRequest change;
  change.mutable_topic()->set_name(s.kTopic);
  change.mutable_group()->set_name(s.kGroup);
  change.set_receipt_handle(s.Take(s.member).messages.at(0).system_properties().receipt_handle());
  s.TellClosed(wire::RequestCode::kAuthDeleteUser);
  for (proxy::TestClient* by : {&s.member, &*s.first}) {
    const auto answer =
        by->Call<v2::ChangeInvisibleDurationResponse>(s.limited, "ChangeInvisibleDuration", change);
    EXPECT_EQ(answer.value().status().code(), v2::UNAUTHORIZED);
    EXPECT_EQ(answer.value().receipt_handle(), change.receipt_handle());
  }
}

// ACCESS-3, PROXY-19.
SIM_TEST(MixedAccess, ARelayedHeartbeatIsRefusedIfAllBrokersRefuseIt) {
  MixedCluster s(ctx, sim, "broker-0", {});
  wire::RemotingCommand heartbeat = wire::MakeRequest(wire::RequestCode::kHeartBeat);
  heartbeat.body = Bytes::Copy(R"({"clientID":"c"})");
  EXPECT_EQ(s.CodeAt(s.proxies->address(0), kImpostor, heartbeat),
            wire::ResponseCode::kNoPermission);
  EXPECT_EQ(s.CodeAt(s.proxies->address(0), kMember, heartbeat), wire::ResponseCode::kSuccess);
}

SIM_TEST(MixedAccess, AProofCountsOnlyInARequestThatTheProxyHasSigned) {
  MixedCluster s(ctx, sim, "broker-z", {});
  access::SigningKey inner(SimulatedInnerUser().secret);
  access::Proxied proxied{.source = IpAddress::Any(), .proxy_user = SimulatedInnerUser().name};
  proxied.signature = inner.SignText(proxied.SignedText());
  const access::Proof proof{kMember.name, "now",
                            access::SigningKey(kMember.secret).SignText("now")};
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kGetTopicConfig);
  request.ext_fields.Set("topic", s.kTopic);
  request.ext_fields.Set(access::kProofField, proof.ToString());
  request.ext_fields.Set(access::kSignatureField, inner.Sign(request));
  const auto code = [&] { return s.CodeAt(s.cluster().broker_address(0), {}, request); };
  EXPECT_EQ(code(), wire::ResponseCode::kNoPermission);
  request.ext_fields.Set(access::kProxiedField, proxied.ToString());
  EXPECT_EQ(code(), wire::ResponseCode::kSuccess);
  request.ext_fields.Set("topic", kSharedTopic);
  EXPECT_EQ(code(), wire::ResponseCode::kNoPermission);
}

TEST(EmbeddedProxy, HasTheSwitchesThatItsBrokerEnforces) {
  access::Options broker{.authentication_enabled = true,
                         .authorization_enabled = true,
                         .log_only = true,
                         .inner_user = SimulatedInnerUser()};
  proxy::ProxyConfig config;
  config.AdoptAccess(broker);
  EXPECT_EQ(config.inner_user.name, "inner");
  EXPECT_EQ(config.access_level(), access::Level::kOpen);
  broker.log_only = false;
  config.AdoptAccess(broker);
  EXPECT_EQ(config.access_level(), access::Level::kAuthorization);
}

// WIRE-5. The proxy of release 0.2 sends this for a client without a user.
SIM_TEST(MixedAccess, ARequestOnBehalfOfAnEmptyNameIsRefused) {
  MixedCluster s(ctx, sim, "broker-z", {});
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kGetAllTopicConfig);
  request.header_type = wire::HeaderType::kRocketmq;
  request.ext_fields.Set(access::kOnBehalfOfField, "");
  EXPECT_EQ(s.CodeAt(s.cluster().broker_address(0), SimulatedInnerUser(), request),
            wire::ResponseCode::kNoPermission);
}

}  // namespace
}  // namespace rmq::simtest
