// The proxy's settings, ports, stop and bounds.
#include <array>
#include <list>

#include "http/gzip.h"
#include "proxy/proxy.h"
#include "remoting/server.h"
#include "runtime/connection_limiter.h"
#include "runtime/dial.h"
#include "scenarios/proxy_scenario.h"
#include "sim/disk.h"
#include "tls/endpoint_context.h"
#include "tls/tls_network.h"
#include "tls/tls_stream.h"

namespace rmq::simtest {
namespace {

using namespace std::string_literals;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::SizeIs;

enum FrameType : char { kData = 0, kHeaders = 1, kReset = 3, kSettings = 4, kPing = 6 };
constexpr char kEndOfHeaders = 4;

std::string Frame(FrameType type, char flags, uint32_t stream, std::string_view payload) {
  std::string frame;
  AppendBigEndian(frame, static_cast<uint32_t>(payload.size() << 8 | static_cast<size_t>(type)));
  frame += flags;
  AppendBigEndian(frame, stream);
  return frame.append(payload);
}

std::string Preface() {
  return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(kSettings, 0, 0, "");
}

std::string BeginCall(uint32_t stream, const std::string& method) {
  const std::array<std::pair<std::string, std::string>, 7> fields = {
      {{":method", "POST"},
       {":scheme", "http"},
       {":authority", "mq"},
       {":path", std::string(proxy::kServicePath) + method},
       {std::string(proxy::kClientIdHeader), "raw"},
       {"grpc-timeout", "30S"},
       {"content-type", "application/grpc"}}};
  std::string block;
  for (const auto& [name, value] : fields) {
    block +=
        "\0"s + static_cast<char>(name.size()) + name + static_cast<char>(value.size()) + value;
  }
  return Frame(kHeaders, kEndOfHeaders, stream, block);
}

std::string BeginSend(uint32_t stream) {
  return BeginCall(stream, "SendMessage");
}

// A consumer of the first proxy that asks for one message, and reads nothing.
std::unique_ptr<runtime::Stream> ReceiveWithoutReading(ProxyScenario& s) {
  constexpr char kEndOfStream = 1;
  v2::ReceiveMessageRequest request;
  request.mutable_group()->set_name(ProxyScenario::kGroup);
  request.mutable_message_queue()->mutable_topic()->set_name(Scenario::kTopic);
  request.mutable_message_queue()->set_id(-1);
  request.mutable_filter_expression()->set_type(v2::TAG);
  request.mutable_filter_expression()->set_expression("*");
  request.set_batch_size(1);
  proxy::SetDuration(*request.mutable_invisible_duration(), minutes(10));
  proxy::SetDuration(*request.mutable_long_polling_timeout(), milliseconds(500));
  std::string message;
  proxy::AppendMessage(message, request);
  auto stream =
      runtime::Dial(s.limited, s.sim().runtime().network(), s.proxies->address(0)).value();
  const std::string bytes =
      Preface() + BeginCall(1, "ReceiveMessage") + Frame(kData, kEndOfStream, 1, message);
  runtime::WriteFully(s.limited, *stream, AsBytes(bytes)).value();
  return stream;
}

// Whether the first proxy answers a ping that follows `bytes`.
bool AnswersAfter(ProxyScenario& s, const std::string& bytes) {
  Context limited = s.ctx().WithTimeout(seconds(5));
  const auto stream =
      runtime::Dial(limited, s.sim().runtime().network(), s.proxies->address(0)).value();
  const std::string all = bytes + Frame(kPing, 0, 0, "pingpong");
  if (!runtime::WriteFully(limited, *stream, AsBytes(all)).has_value()) return false;
  std::string received;
  while (!received.contains("pingpong")) {
    std::array<std::byte, 4096> buffer{};
    const Result<size_t> read = runtime::ReadSome(limited, *stream, buffer);
    EXPECT_TRUE(limited.Check().has_value()) << "neither an answer nor a refusal";
    if (read.value_or(0) == 0) return false;
    received += AsText(Slice(buffer).first(*read));
  }
  return true;
}

bool ServesWithTls(ProxyScenario& s, bool tls) {
  proxy::TestClient client(s.sim().runtime(), {.address = s.proxies->address(0), .tls = tls});
  const auto sent = client.Send(s.limited, s.Order(std::string(300'000, 'x')));
  return sent.has_value() && sent->status().code() == v2::OK;
}

// A send that has announced `size` bytes, and has written `written` of them.
auto BeginMessage(ProxyScenario& s, size_t size, size_t written = 0) {
  auto stream = s.first->Open(s.limited, "SendMessage").value();
  std::string begin;
  http2::AppendMessagePrefix(begin, size);
  stream->call().Write(begin + std::string(written, 'x'));
  return stream;
}

// Two limiters with one total, as two threads have them.
class SharedLimiters {
 public:
  struct Connection {
    std::unique_ptr<runtime::ConnectionLimiter::Slot> slot;  // null: it is closed
    std::optional<size_t> held_bytes;
  };

  SharedLimiters(runtime::Executor& executor, size_t total)
      : limits_{.total = total, .shared = std::make_shared<runtime::ConnectionCounts>()},
        limiters_{{{executor, limits_}, {executor, limits_}}} {}

  Connection& AddStranger(uint8_t limiter, size_t held_bytes = 0) {
    Connection& added = connections_.emplace_back(
        limiters_.at(limiter).Admit(IpAddress::V4(192, 0, 2, limiter)), held_bytes);
    if (added.slot == nullptr) return added;
    limiters_.at(limiter).Watch(*added.slot, {.held_bytes = [&added] { return added.held_bytes; },
                                              .close = [&added] { added.slot.reset(); }});
    return added;
  }
  // A letter for each connection, the oldest first: o is open, and x is closed.
  [[nodiscard]] std::string States() const {
    std::string states;
    for (const Connection& each : connections_) states += each.slot == nullptr ? 'x' : 'o';
    return states;
  }

 private:
  const runtime::ConnectionLimits limits_;
  std::array<runtime::ConnectionLimiter, 2> limiters_;
  std::list<Connection> connections_;
};

// PROXY-1.
TEST(ProxyConfig, IsReadAsPeopleSaveItAndNamesWhatIsWrong) {
  proxy::ProxyConfig config;
  const auto ignored = proxy::ReadProxyConfig(
      "\xEF\xBB\xBF{\r\n  // ours\r\n  \"GrpcServerPort\": \"9081\",\r\n  \"tlsKeyPath\": null,\r\n"
      "  \"grpcThreadPoolNums\": 16,\r\n}\r\n",
      config);
  EXPECT_THAT(ignored.value(), ElementsAre("grpcThreadPoolNums"));
  EXPECT_EQ(config.grpc_port, 9081);
  const auto fault = [&](std::string_view json) {
    return std::string(proxy::ReadProxyConfig(json, config).error().message());
  };
  EXPECT_EQ(fault(R"({"grpcServerPort": 70000})"), "grpcServerPort: not a number from 0 to 65535");
  EXPECT_THAT(fault(R"({"enableACL": true})"), HasSubstr("enableACL: "));
}

// CONFIG-20.
TEST(ProxyConfig, TakesZeroForNoLimitAndDropsBlanksAroundATextThatIsNoPassword) {
  proxy::ProxyConfig config;
  const auto read = proxy::ReadProxyConfig(
      R"({"maxMessageSize": 0, "maxMessageGroupSize": 0, "maxDelayTimeMills": -1,
          "maxTransactionRecoverySecond": 0, "grpcServerPort": "", "proxyMode": "",
          "rocketMQClusterName": " shop ", "tlsKeyPassword": " 1 ", "trace_on": true})",
      config);
  ASSERT_TRUE(read.has_value()) << read.error().message();
  EXPECT_EQ(config.max_body_bytes, 256 << 20);
  EXPECT_EQ(config.max_message_group_bytes, INT32_MAX);
  EXPECT_EQ(config.max_delay_ms, INT64_MAX);
  EXPECT_EQ(config.max_transaction_recovery_seconds, INT32_MAX);
  EXPECT_EQ(config.grpc_port, 8081);
  EXPECT_EQ(config.mode, "cluster");
  EXPECT_EQ(config.cluster, "shop");
  EXPECT_EQ(config.tls_key_password, " 1 ");
  EXPECT_TRUE(config.trace);
}

// CONFIG-19.
TEST(ProxyConfig, RefusesAProtectionThatWouldDoNothing) {
  for (const std::string member :
       {R"("authenticationEnable": true)", R"("aclEnable": "true")", R"("useTLS": true)",
        R"("bindAdress": "127.0.0.1")", R"("tlsCertsPath": "a.pem")",
        R"("authorizationProvider": "com.example.Ldap")"}) {
    proxy::ProxyConfig config;
    const auto read = proxy::ReadProxyConfig("{" + member + "}", config);
    EXPECT_THAT(read.has_value() ? "" : read.error().message(),
                HasSubstr(member.substr(1, member.find('"', 1) - 1)));
  }
}

// CONFIG-20.
SIM_TEST(ProxyLimits, MaxInvisibleTimeMillsBoundsAReceiveAndAChange) {
  ProxyScenario s(ctx, sim, [](proxy::ProxyConfig& config) {
    proxy::ReadProxyConfig(R"({"maxInvisibleTimeMills": 60000})", config).value();
  });
  s.Put(s.Order("a"));
  ASSERT_EQ(s.Take(*s.first, seconds(1), seconds(61)).status.code(), v2::ILLEGAL_INVISIBLE_TIME);
  const v2::Message message = s.Take(*s.first, seconds(1), seconds(60)).messages.at(0);
  EXPECT_EQ(
      s.first->ChangeInvisible(s.limited, ProxyScenario::kGroup, message, seconds(61)).value(),
      v2::ILLEGAL_INVISIBLE_TIME);
}

// ACCESS-38.
SIM_TEST_OPTIONS(ProxyLimits, TheLogSaysOnceThatANamespaceSeparatesNothing, 1,
                 sim::WithWarnings()) {
  ProxyScenario s(ctx, sim);
  v2::Message message = s.Order("a");
  message.mutable_topic()->set_resource_namespace("tenant-1");
  s.Put(message);
  s.Put(message);
  EXPECT_THAT(sim::TheWarnings().lines, Contains(HasSubstr("namespace tenant-1")).Times(1));
}

// PROXY-2.
SIM_TEST_OPTIONS(ProxyPorts, TakeTlsAndPlainTextAsTheModeSays, 1, sim::WithWarnings()) {
  ProxyScenario s(ctx, sim);
  EXPECT_TRUE(ServesWithTls(s, false));
  EXPECT_FALSE(ServesWithTls(s, true));
  for (const std::string_view mode : {proxy::kTlsPermissive, proxy::kTlsEnforcing}) {
    proxy::ProxyConfig config = SimulatedProxyConfig(s.cluster().name_server_list());
    config.tls_mode = mode;
    FleetOptions options = Proxies(config);
    options.machine = mode;
    for (size_t i = 0; i < s.proxies->size(); ++i) s.proxies->Kill(i);
    s.proxies.emplace(sim, s.oracle(), options);
    s.SleepFor(seconds(1));
    EXPECT_TRUE(ServesWithTls(s, true)) << mode;
    EXPECT_EQ(ServesWithTls(s, false), mode == proxy::kTlsPermissive);
  }
  EXPECT_THAT(sim::TheWarnings().lines, Contains(HasSubstr("it speaks without TLS")));
}

// CONN-2.
SIM_TEST_OPTIONS(ProxyPorts, WarnOfUndecodableBytesOnceASecond, 1, sim::WithWarnings()) {
  ProxyScenario s(ctx, sim);
  std::vector<std::string>& warnings = sim::TheWarnings().lines;
  warnings.clear();
  for (int i = 0; i < 5; ++i) {
    const auto stream =
        runtime::Dial(s.limited, sim.runtime().network(), s.proxies->address(0)).value();
    runtime::WriteFully(s.limited, *stream, AsBytes("GET / HTTP/1.1\r\n\r\n"s)).value();
    s.SleepFor(milliseconds(100));
  }
  EXPECT_THAT(warnings, ElementsAre(HasSubstr("closed: ")));
}

// PROXY-2.
SIM_TEST_OPTIONS(ProxyPorts, WarnOfFailedHandshakesAndNotOfProbes, 1, sim::WithWarnings()) {
  ProxyScenario s(ctx, sim,
                  [](proxy::ProxyConfig& config) { config.tls_mode = proxy::kTlsEnforcing; });
  const auto dial = [&] {
    return runtime::Dial(s.limited, sim.runtime().network(), s.proxies->address(0)).value();
  };
  const auto shake_hands = [&](const tls::EndpointContext& context) {
    return tls::ShakeHands(s.limited, context, dial(),
                           {.now = sim.runtime().clock().WallNow(), .host = "mq"});
  };
  const auto warnings = [&](seconds after) {
    s.SleepFor(after);
    std::vector<std::string> lines = std::exchange(sim::TheWarnings().lines, {});
    std::erase_if(lines, [](const std::string& line) { return !line.contains("refused"); });
    return lines;
  };
  dial()->Abort();
  const auto probe = shake_hands(tls::EndpointContext::ForTrustingClient().value()).value();
  s.SleepFor(seconds(1));
  probe->Abort();
  EXPECT_THAT(warnings(seconds(1)), testing::IsEmpty());

  const tls::Identity other = tls::MakeIdentity("mq", sim.runtime().clock().WallNow()).value();
  const auto distrusting =
      tls::EndpointContext::Create({.checks_certificate = true}, {}, other.certificates).value();
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(shake_hands(distrusting).has_value());
  EXPECT_THAT(warnings(seconds(11)), ElementsAre(HasSubstr("is refused: TLS: tlsv1 alert")));

  const auto quitter = dial();
  runtime::WriteFully(s.limited, *quitter, AsBytes("\x16\3\1\1"s)).value();
  quitter->CloseWrite();
  EXPECT_THAT(warnings(seconds(1)), ElementsAre(HasSubstr("gave up (4 refused so far)")));
}

// PROXY-2.
SIM_TEST_OPTIONS(ProxyPorts, KeepTheirCertificateWhenItsKeyIsReplacedByAnother, 1,
                 sim::WithWarnings()) {
  ProxyScenario s(ctx, sim, [](proxy::ProxyConfig& config) {
    config.tls_mode = proxy::kTlsPermissive;
    config.tls_certificate_path = "/cert.pem";
    config.tls_key_path = "/key.pem";
  });
  EXPECT_THAT(s.Findings(), Contains(HasSubstr("tlsCertPath: ")));
  const WallTime now = sim.runtime().clock().WallNow();
  const tls::Identity identity = tls::MakeIdentity("mq", now).value();
  sim::Disk& disk = s.proxies->machine(0).disk();
  disk.WriteFile("/cert.pem", identity.certificates);
  disk.WriteFile("/key.pem", identity.key);
  s.proxies->Start(0);
  s.SleepFor(seconds(1));
  EXPECT_TRUE(ServesWithTls(s, true));

  disk.WriteFile("/key.pem", tls::MakeIdentity("mq", now).value().key);
  s.SleepFor(seconds(6));
  EXPECT_THAT(sim::TheWarnings().lines, Contains(HasSubstr("TLS keeps its old certificate")));
  EXPECT_TRUE(ServesWithTls(s, true));
}

// PROXY-2, CONN-25.
SIM_TEST(ProxyPorts, PassOverOnePreambleOfALoadBalancer) {
  ProxyScenario s(ctx, sim);
  const std::string line = "PROXY TCP4 192.0.2.1 192.0.2.2 40000 8081\r\n";
  const std::string binary = "\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c"s + std::string(12, '\1');
  EXPECT_TRUE(AnswersAfter(s, line + Preface()));
  EXPECT_TRUE(AnswersAfter(s, binary + Preface()));
  EXPECT_FALSE(AnswersAfter(s, line + binary + Preface()));
  EXPECT_FALSE(AnswersAfter(s, "PROXY " + std::string(5000, 'x') + "\r\n" + Preface()));
}

// The answer to a request that follows a balancer's preamble, in TLS if `context` is given.
std::string AnswerBehindABalancer(Context& ctx, sim::Simulation& sim, const std::string& address,
                                  const wire::RemotingCommand& request,
                                  const tls::EndpointContext* context = nullptr) {
  Context limited = ctx.WithTimeout(seconds(1));
  auto stream = runtime::Dial(limited, sim.runtime().network(), address).value();
  runtime::WriteFully(limited, *stream, AsBytes("PROXY TCP4 192.0.2.1 192.0.2.2 40000 20003\r\n"))
      .value();
  if (context != nullptr) {
    auto secured = tls::ShakeHands(limited, *context, std::move(stream), {.host = "mq"});
    if (!secured.has_value()) return secured.error().ToString();
    stream = *std::move(secured);
  }
  static_cast<void>(runtime::WriteFully(limited, *stream, AsBytes(wire::EncodeFrame(request))));
  std::array<std::byte, 1024> buffer{};
  std::string answer;
  while (const size_t count = runtime::ReadSome(limited, *stream, buffer).value_or(0)) {
    answer += AsText(Slice(buffer).first(count));
  }
  return answer;
}

wire::RemotingCommand RouteOfOrders() {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kGetRouteInfoByTopic);
  request.ext_fields.Set("topic", Scenario::kTopic);
  return request;
}

// CONN-24.
SIM_TEST(RemotingPorts, ReadAPreambleBeforeTls) {
  struct PeerTeller final : remoting::RequestHandler {
    void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                       wire::RemotingCommand request) override {
      connection->Reply(request, wire::MakeResponse(request, wire::ResponseCode::kSuccess,
                                                    connection->peer().ToString()));
    }
    void ConnectionClosed(remoting::Connection&) override {}
  } handler;
  const auto context = tls::EndpointContext::ForTrustingClient().value();
  const tls::Settings settings{.remoting_mode = tls::Mode::kEnforcing};
  tls::RunWithTls(ctx, sim.runtime(), tls::Role::kServer, settings, [&](runtime::Runtime& secured) {
    for (const bool is_trusted : {true, false}) {
      const auto server =
          remoting::Server::Listen(
              ctx, secured, {sim.test_machine().ip(), 0}, handler,
              {.is_trusted_balancer = [is_trusted](const IpAddress&) { return is_trusted; }})
              .value();
      EXPECT_THAT(
          AnswerBehindABalancer(ctx, sim, server->local().ToString(), RouteOfOrders(), &context),
          HasSubstr(is_trusted ? "192.0.2.1:40000" : sim.test_machine().ip().ToString()));
      server->Close(ctx);
    }
    return Result<void>();
  }).value();
}

// PROXY-30, CONN-24.
SIM_TEST(ProxyPorts, NameTheConfiguredAddressInRoutesOrElseTheOneThatWasDialed) {
  ProxyScenario s(ctx, sim);
  const auto context = tls::EndpointContext::ForTrustingClient().value();
  int fleets = 0;
  const auto route_with = [&](const std::string& keys) {
    proxy::ProxyConfig config = SimulatedProxyConfig(s.cluster().name_server_list());
    EXPECT_THAT(proxy::ReadProxyConfig(keys, config).value(), testing::IsEmpty());
    config.tls_mode = proxy::kTlsEnforcing;
    FleetOptions options = Proxies(config);
    const std::string machine = fmt::format("fleet{}", ++fleets);
    options.machine = machine;
    for (size_t i = 0; i < s.proxies->size(); ++i) s.proxies->Kill(i);
    s.proxies.emplace(sim, s.oracle(), options);
    s.SleepFor(seconds(1));
    return AnswerBehindABalancer(ctx, sim, s.proxies->address(0), RouteOfOrders(), &context);
  };
  EXPECT_THAT(route_with(R"({"localServeAddr": "outer"})"), HasSubstr("outer:8081"));
  EXPECT_THAT(route_with(R"({"localServeAddr": "outer", "remotingAccessAddr": "mq:18080"})"),
              HasSubstr("mq:18080"));
  EXPECT_THAT(route_with(R"({"trustedBalancers": "0.0.0.0/0"})"), HasSubstr("192.0.2.2:20003"));
  const std::string untrusted = route_with("{}");
  EXPECT_THAT(untrusted, HasSubstr(s.proxies->address(0)));
}

std::string GzipOf(const std::string& text) {
  return http::Gzip(text, http::GzipFor::kSpeed).value();
}

std::string SendRequestOf(const std::string& body) {
  v2::SendMessageRequest request;
  *request.add_messages() = ProxyScenario::Order(body);
  return request.SerializeAsString();
}

// The code of the answer to a send whose message has the flag for compression, or the call's error.
std::string SendCompressed(ProxyScenario& s, const std::string& encoding,
                           const std::string& packed) {
  proxy::TestClientOptions options{.address = s.proxies->address(0)};
  options.encoding = encoding;
  proxy::TestClient client(s.sim().runtime(), options);
  const auto stream = client.Open(s.limited, "SendMessage").value();
  std::string framed;
  http2::AppendMessagePrefix(framed, packed.size());
  framed.front() = 1;
  stream->call().Write(framed + packed);
  stream->call().Finish();
  const auto answer = stream->Next(s.limited);
  if (!answer.has_value()) return answer.error().message();
  v2::SendMessageResponse response;
  EXPECT_TRUE(response.ParseFromString(answer->value()));
  return fmt::to_string(static_cast<int>(response.status().code()));
}

// PROXY-31. The second body does not compress, and needs more than a stream's window.
SIM_TEST(ProxyPorts, ServeACallInGzip) {
  ProxyScenario s(ctx, sim);
  std::string noise(400'000, '\0');
  sim.runtime().random().Fill("test: body", std::as_writable_bytes(std::span(noise)));
  noise.replace(0, 20, 20, 'n');  // for the message's id
  for (const std::string& body : {std::string(500'000, 'x'), noise}) {
    EXPECT_EQ(SendCompressed(s, "gzip", GzipOf(SendRequestOf(body))), "20000");
    EXPECT_TRUE(BodiesIn(s.Take(*s.first)) == std::vector{body});
  }
}

// PROXY-31.
SIM_TEST(ProxyBounds, RefuseGzipThatIsDamagedOrExpandsTooFar) {
  ProxyScenario s(ctx, sim, [](proxy::ProxyConfig& config) {
    config.max_body_bytes = 256 << 10;  // A request may have 1.5 MiB.
    config.max_buffered_bytes = 1 << 20;
  });
  const std::string good = GzipOf(SendRequestOf("it"));
  std::string huge = GzipOf(std::string(2 << 20, 'x'));
  EXPECT_THAT(SendCompressed(s, "gzip", huge), HasSubstr("8: the message has 2097152 bytes"));
  huge.replace(huge.size() - 4, 4, "\1\0\0\0"s);  // It claims one byte.
  EXPECT_EQ(SendCompressed(s, "gzip", huge), "13: the message can't be unpacked as gzip");
  EXPECT_THAT(SendCompressed(s, "gzip", "plain"), HasSubstr("13: the message can't"));
  EXPECT_EQ(SendCompressed(s, "gzip", GzipOf(std::string(1'200'000, 'x'))), "8: out of memory");
  EXPECT_THAT(SendCompressed(s, "snappy", good), HasSubstr("12: "));
  EXPECT_THAT(SendCompressed(s, "", good), HasSubstr("13: "));
  EXPECT_EQ(SendCompressed(s, "gzip", good), "20000");
}

// PROXY-8.
TEST(Gunzip, JoinsAllMembers) {
  EXPECT_EQ(http2::Gunzip(GzipOf("one ") + GzipOf("two"), 100), "one two");
}

// PROXY-7.
SIM_TEST(ProxyPorts, AnswerHeldPollsAtAStop) {
  ProxyScenario s(ctx, sim);
  const auto telemetry = s.first->Open(s.limited, "Telemetry").value();
  runtime::TaskGroup stopper(ctx);
  stopper.Spawn("stop", [&](Context& own) {
    own.SleepFor(seconds(1)).value();
    s.proxies->Stop(0);
  });
  const Tick began = ctx.Now();
  EXPECT_EQ(s.Take(*s.first, seconds(20)).status.code(), v2::MESSAGE_NOT_FOUND);
  stopper.Wait();
  EXPECT_EQ(telemetry->Next(s.limited).error().message(), "14: the proxy stops");
  EXPECT_TRUE(WaitUntil(ctx, seconds(10), [&] { return !s.proxies->Runs(0); }));
  EXPECT_LT(ctx.Now() - began, seconds(2));
}

// PROXY-19.
SIM_TEST(ProxyPorts, ServeARemotingClientThatKnowsTheProxyAlone) {
  ProxyScenario s(ctx, sim);
  const std::string address = s.proxies->machine(0).ip().ToString() + ":8080";
  const auto client =
      client::ClientInstance::Create(sim.runtime(), {.name_servers = address}).value();
  const auto producer = client::Producer::Create(*client, {.group = "far"}).value();
  EXPECT_TRUE(
      producer->Send(ctx, {.topic = Scenario::kTopic, .body = Bytes::Copy("it")}).has_value());
  EXPECT_THAT(client::CreateTopic(ctx, *client, address, {.topic_name = "other"}).error().message(),
              HasSubstr("a proxy does not serve"));
  EXPECT_THAT(BodiesIn(s.Take(*s.second)), ElementsAre("it"));
  s.proxies->Kill(0);
  EXPECT_FALSE(
      producer->Send(ctx, {.topic = Scenario::kTopic, .body = Bytes::Copy("x")}).has_value());
  producer->Close(ctx);
  client->Close(ctx);
}

// PROXY-19.
SIM_TEST(ProxyPorts, KeepARouteThatARemotingClientUsesWhileNoNameServerIsUp) {
  ProxyScenario s(ctx, sim);
  const auto succeeds = [&](size_t proxy, wire::RequestCode code) {
    wire::RemotingCommand request = wire::MakeRequest(code);
    request.ext_fields.Set("bname", Cluster::BrokerName(0));
    request.ext_fields.Set("topic", Scenario::kTopic);
    request.ext_fields.Set("queueId", "0");
    const auto answer = s.client().Call(ctx, s.proxies->address(proxy), std::move(request));
    return answer.has_value() && answer->response_code() == wire::ResponseCode::kSuccess;
  };
  EXPECT_TRUE(succeeds(0, wire::RequestCode::kGetMaxOffset));
  EXPECT_TRUE(succeeds(1, wire::RequestCode::kGetRouteInfoByTopic));
  for (int i = 0; i < s.cluster().name_server_count(); ++i) s.cluster().KillNameServer(i);
  for (int i = 0; i < 3; ++i) {
    s.SleepFor(minutes(4));
    EXPECT_TRUE(succeeds(0, wire::RequestCode::kGetMaxOffset));
    succeeds(1, wire::RequestCode::kGetRouteInfoByTopic);  // An idle producer asks for no more.
  }
  EXPECT_TRUE(succeeds(1, wire::RequestCode::kGetMaxOffset));
}

// PROXY-20.
SIM_TEST(ProxyBounds, CloseAConnectionThatIsSilentOrBreaksTheProtocolOrFloodsResets) {
  ProxyScenario s(ctx, sim);
  const auto silent =
      runtime::Dial(s.limited, sim.runtime().network(), s.proxies->address(0)).value();
  std::array<std::byte, 1> byte{};
  Context patient = ctx.WithTimeout(seconds(11));
  EXPECT_EQ(runtime::ReadSome(patient, *silent, byte).value_or(0), 0);
  EXPECT_TRUE(patient.Check().has_value());

  EXPECT_FALSE(AnswersAfter(s, Preface() + Frame(kData, 0, 0, "no stream")));
  const auto resets = [](uint32_t count) {
    std::string bytes = Preface();
    for (uint32_t stream = 1; stream < 2 * count; stream += 2) {
      bytes += BeginSend(stream) + Frame(kReset, 0, stream, "\0\0\0\x08"s);
    }
    return bytes;
  };
  EXPECT_TRUE(AnswersAfter(s, resets(4900)));
  EXPECT_FALSE(AnswersAfter(s, resets(5100)));
  EXPECT_EQ(s.Put(s.Order("it")).status().code(), v2::OK);
}

// PROXY-21.
SIM_TEST(ProxyBounds, RefuseARequestThatIsTooLargeOrTooSlow) {
  ProxyScenario s(ctx, sim);
  const Tick began = ctx.Now();
  EXPECT_THAT(BeginMessage(s, 1 << 30)->Next(s.limited).error().message(),
              HasSubstr("8: the message has 1073741824 bytes"));
  EXPECT_LT(ctx.Now() - began, seconds(1));
  EXPECT_THAT(BeginMessage(s, 100, 50)->Next(s.limited).error().message(),
              HasSubstr("4: the message has not arrived in time"));
  EXPECT_LT(ctx.Now() - began, seconds(40));
}

// PROXY-22.
SIM_TEST(ProxyBounds, RefuseRequestsBeyondTheBudgetAndServeAgainWhenItIsFree) {
  ProxyScenario s(ctx, sim,
                  [](proxy::ProxyConfig& config) { config.max_buffered_bytes = 1 << 20; });
  const auto kept = BeginMessage(s, 4 << 20, 700'000);
  s.SleepFor(seconds(2));
  EXPECT_EQ(BeginMessage(s, 4 << 20, 700'000)->Next(s.limited).error().message(),
            "8: out of memory");
  kept->call().Cancel();
  EXPECT_EQ(s.Put(s.Order(std::string(700'000, 'x'))).status().code(), v2::OK);
  EXPECT_THAT(s.Take(*s.first).messages, SizeIs(1));
}

// PROXY-22.
SIM_TEST(ProxyBounds, ConsumersThatReadNothingShutOutNeitherProducersNorOtherConsumers) {
  ProxyScenario s(ctx, sim,
                  [](proxy::ProxyConfig& config) { config.max_buffered_bytes = 1 << 20; });
  for (const char letter : {'a', 'b', 'c', 'd'}) s.Put(s.Order(std::string(700'000, letter)));
  std::vector<std::unique_ptr<runtime::Stream>> stuck;
  for (int i = 0; i < 3; ++i) {
    stuck.push_back(ReceiveWithoutReading(s));
    s.SleepFor(milliseconds(200));
  }
  const auto sent = s.first->Send(s.limited, s.Order(std::string(700'000, 'e')));
  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_EQ(sent->status().code(), v2::OK);
  EXPECT_FALSE(s.Take(*s.first, seconds(5)).messages.empty());
}

// PROXY-23, ACCESS-18. Machines have consecutive addresses, so each gets another thread.
SIM_TEST(ProxyThreads, ShareTheLimitOnConnectionsAndDisplaceEachOthersStrangers) {
  ProxyScenario s(ctx, sim, [](proxy::ProxyConfig& config) {
    config.worker_count = 4;
    config.max_connections = 2;
  });
  int open_strangers = 0;
  const auto stay_silent = [&](Context& own, runtime::Runtime& runtime) {
    Context limited = own.WithTimeout(minutes(1));
    const auto stream = runtime::Dial(limited, runtime.network(), s.proxies->address(0)).value();
    ++open_strangers;
    std::array<std::byte, 1> byte{};
    static_cast<void>(runtime::ReadSome(limited, *stream, byte));
    --open_strangers;
  };
  int served = 0;
  const auto send_and_stay = [&](Context& own, runtime::Runtime& runtime) {
    Context limited = own.WithTimeout(seconds(20));
    proxy::TestClient client(runtime, {.address = s.proxies->address(0)});
    if (client.Send(limited, s.Order("a")).has_value()) ++served;
    static_cast<void>(limited.SleepUntil(kNever));
  };
  sim::Machine& outside = sim.AddMachine("outside");
  for (const char* name : {"one", "two"}) sim.Start(outside, name, stay_silent);
  s.SleepFor(seconds(1));
  for (int user = 1; user <= 3; ++user) {
    sim.Start(sim.AddMachine(fmt::format("user-{}", user)), "user", send_and_stay);
    s.SleepFor(seconds(2));
    EXPECT_EQ(served, std::min(user, 2));
    EXPECT_EQ(open_strangers, 2 - served);
  }
  s.SleepFor(seconds(20));
}

// PROXY-23.
SIM_TEST(ProxyThreads, KeepTheLimitWhenAStrangerThatWasToMakeRoomAuthenticates) {
  SharedLimiters limiters(ctx.executor(), 2);
  auto& first = limiters.AddStranger(0);
  auto& second = limiters.AddStranger(0);
  auto& third = limiters.AddStranger(1);
  third.slot->Trust();
  first.held_bytes = second.held_bytes = std::nullopt;
  ctx.SleepFor(milliseconds(150)).value();
  ASSERT_EQ(limiters.States(), "oxo");

  third.slot.reset();
  limiters.AddStranger(0).slot->Trust();
  limiters.AddStranger(1);
  ctx.SleepFor(seconds(11)).value();
  EXPECT_EQ(limiters.States(), "oxxox");
}

// PROXY-23. Without access control a connection is a stranger until it shows its protocol.
SIM_TEST_SEEDS(ProxyThreads, KeepTheLimitWhenStrangersThatWereToMakeRoomShowTheirProtocol, 4) {
  ProxyScenario s(ctx, sim, [](proxy::ProxyConfig& config) {
    config.worker_count = 4;
    config.max_connections = 2;
  });
  int open = 0;
  const auto start = [&](sim::Machine& machine, const std::string& name, milliseconds dials,
                         milliseconds speaks, const std::string& bytes) {
    sim.Start(machine, name, [&, dials, speaks, bytes](Context& own, runtime::Runtime& runtime) {
      Context limited = own.WithTimeout(seconds(20));
      const Tick began = own.Now();
      limited.SleepUntil(began + dials).value();
      const auto stream = runtime::Dial(limited, runtime.network(), s.proxies->address(0)).value();
      ++open;
      limited.SleepUntil(began + speaks).value();
      static_cast<void>(runtime::WriteFully(limited, *stream, AsBytes(bytes)));
      std::array<std::byte, 256> buffer{};
      while (runtime::ReadSome(limited, *stream, buffer).value_or(0) > 0) {
      }
      --open;
    });
  };
  sim::Machine& slow = sim.AddMachine("slow");
  sim::Machine& quick = sim.AddMachine("quick");
  const std::string remoting = "\0\0\1\0"s;  // the length of a frame
  start(slow, "grpc", milliseconds(0), milliseconds(1060), Preface());
  start(slow, "remoting", milliseconds(0), milliseconds(1060), remoting);
  for (const char* name : {"one", "two"}) {
    start(quick, name, milliseconds(1030), milliseconds(1030), Preface());
  }
  s.SleepFor(seconds(2));
  EXPECT_LE(open, 2);
  EXPECT_GE(open, 1);
  s.SleepFor(seconds(20));
}

// PROXY-23, ACCESS-18.
SIM_TEST(ProxyThreads, LetStrangersHoldWhatOtherThreadsLeaveAndAnEvenShareInAnyCase) {
  SharedLimiters limiters(ctx.executor(), 100);
  const auto states_after = [&](uint8_t limiter, int strangers) {
    for (int i = 0; i < strangers; ++i) limiters.AddStranger(limiter, 16 << 20);
    ctx.SleepFor(milliseconds(350)).value();
    return limiters.States();
  };
  EXPECT_EQ(states_after(0, 5), "xoooo");
  EXPECT_EQ(states_after(1, 1), "xxoooo");
  EXPECT_EQ(states_after(1, 2), "xxxooxoo");
  ctx.SleepFor(seconds(11)).value();  // All are closed, and their bytes count no more.
  EXPECT_EQ(states_after(1, 4), "xxxxxxxxoooo");
}

}  // namespace
}  // namespace rmq::simtest
