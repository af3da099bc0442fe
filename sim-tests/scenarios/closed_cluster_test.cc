// A cluster with access control on, and each of its ports: spec/access.md.
#include "access/signature.h"
#include "broker/guard/request_rules.h"
#include "console/desk.h"
#include "console/routes.h"
#include "ha/link.h"
#include "harness/cluster/filter_fleet.h"
#include "harness/cluster/proxies.h"
#include "namesrv/name_server.h"
#include "proxy/client_for_test.h"
#include "runtime/dial.h"
#include "wire/access_bodies.h"
#include "wire/json_bean.h"
#include "wire/pull_headers.h"
#include "wire/route_data.h"
#include "wire/survey.h"

namespace rmq::simtest {
namespace {

namespace v2 = proxy::v2;
using access::Credentials;
using testing::HasSubstr;
using testing::Not;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

constexpr const char* kSecretBody = "the-secret-order";
constexpr const char* kSecretGroup = "billing";
constexpr int32_t kEndOfRequestCodes = 3100;
const Credentials kStranger;
const Credentials kGuesser{"inner", "guess"};
const Credentials kUnknownUser{"eve", "inner-secret"};
const Credentials kGuest{"guest", "guest-secret"};  // It has all rights on other names.
const Credentials kOwner{"owner", "owner-secret"};  // It has all rights, but is no Super user.

struct RemotingPort {
  enum Kind { kNameServer, kBroker, kFilterServer, kProxy } kind;
  std::string address;
};

// All servers. The topic of the Scenario has one message, which is secret.
class ClosedCluster : public Scenario {
 public:
  // `keys` are for the broker and the Filter Servers.
  ClosedCluster(Context& ctx, sim::Simulation& sim, KeyValues keys = {},
                proxy::ProxyConfig proxy_keys = SimulatedProxyConfig(""))
      : Scenario(
            ctx, sim,
            {.name_servers = 1, .brokers = 1, .broker_keys = WithMetrics(keys), .closed = true}),
        limited(ctx.WithTimeout(hours(1))),
        caller_(sim.runtime(), nullptr) {
    Begin();
    EXPECT_TRUE(Send(kSecretBody));
    AddUser(kGuest, {"Topic:other", "Group:other"});
    AddUser(kOwner, {"*"});
    proxy_keys.name_servers = cluster().name_server_list();
    proxy_keys.inner_user = cluster().credentials();
    proxies.emplace(sim, oracle(), Proxies(proxy_keys));
    filter_servers.emplace(cluster(), oracle(), std::move(keys));
    SleepFor(seconds(2));
  }
  ~ClosedCluster() {
    caller_.Close(ctx());
    for (const size_t i : {0U, 1U}) {
      proxies->Kill(i);
      filter_servers->Kill(i);
    }
  }

  std::string BrokerAt(uint16_t port) { return Endpoint{machine().ip(), port}.ToString(); }
  std::vector<RemotingPort> RemotingPorts() {
    return {{RemotingPort::kNameServer, cluster().name_server_address(0)},
            {RemotingPort::kBroker, BrokerAt(10911)},
            {RemotingPort::kBroker, BrokerAt(10909)},
            {RemotingPort::kFilterServer, filter_servers->address(0)},
            {RemotingPort::kProxy, Endpoint{proxies->machine(0).ip(), 8080}.ToString()},
            {RemotingPort::kProxy, proxies->address(0)}};
  }

  RemotingCommand Ask(const Credentials& user, const std::string& address,
                      RemotingCommand request) {
    if (!user.empty()) access::SignerFor(user)(request);
    return caller_.Call(limited, address, std::move(request)).value();
  }
  RemotingCommand AskAsRoot(RemotingCommand request) {
    return Ask(cluster().credentials(), BrokerAt(10911), std::move(request));
  }
  remoting::Client& caller() { return caller_; }

  Context limited;
  std::optional<Fleet> proxies;
  std::optional<FilterFleet> filter_servers;

 private:
  static KeyValues WithMetrics(KeyValues keys) {
    keys.insert(keys.end(), {{"metricsExporterType", "PROM"}, {"enablePropertyFilter", "true"}});
    return keys;
  }
  void AddUser(const Credentials& user, const std::vector<std::string>& resources) {
    RemotingCommand create =
        wire::MakeRequest(RequestCode::kAuthCreateUser, wire::UserRequestHeader{user.name});
    create.body = Bytes::Copy(wire::EncodeUserInfo({user.name, user.secret}));
    EXPECT_EQ(AskAsRoot(create).code, 0);
    for (const std::string& resource : resources) {
      RemotingCommand allow = wire::MakeRequest(RequestCode::kAuthCreateAcl);
      allow.body = Bytes::Copy(
          wire::EncodeAclInfo({"User:" + user.name, {{"", {{resource, {"All"}, {}, "Allow"}}}}}));
      EXPECT_EQ(AskAsRoot(allow).code, 0);
    }
  }

  remoting::Client caller_;
};

RemotingCommand PullOfTheSecret() {
  wire::PullMessageRequestHeader pull;
  pull.consumer_group = kSecretGroup;
  pull.topic = Scenario::kTopic;
  pull.max_msg_nums = 32;
  pull.sys_flag = wire::kPullHasSubscriptionFlag;
  pull.expression_type = "SQL92";
  pull.subscription = "nothing IS NULL";
  return wire::MakeRequest(RequestCode::kPullMessage, pull);
}

RemotingCommand RouteOfTheSecret() {
  RemotingCommand request = wire::MakeRequest(RequestCode::kGetRouteInfoByTopic);
  request.ext_fields.Set("topic", Scenario::kTopic);
  return request;
}

// It names the secret's topic, group and offset in each way that any request has.
RemotingCommand AboutTheSecret(RequestCode code, int64_t offset) {
  RemotingCommand request = PullOfTheSecret();
  request.code = static_cast<int32_t>(code);
  request.body = Bytes::Copy(std::string_view(
      R"({"topic":"orders","consumerGroup":"billing","groupName":"billing",)"
      R"("consumerDataSet":[{"groupName":"billing"}],"acks":[{"c":"billing","t":"orders"}],)"
      R"("topicConfigList":[{"topicName":"orders"}],"groupConfigList":[{"groupName":"billing"}]})"));
  request.ext_fields.Set("b", Scenario::kTopic);
  request.ext_fields.Set("bname", Cluster::BrokerName(0));
  for (const char* field : {"offset", "commitLogOffset"}) request.ext_fields.Set(field, offset);
  for (const char* field : {"tranStateTableOffset", "commitOrRollback", "msgId", "producerGroup"})
    request.ext_fields.Set(field, "0");
  for (const char* field : {"group", "groupName", "srcGroup", "destGroup"})
    request.ext_fields.Set(field, kSecretGroup);
  return request;
}

// What docs/security.md leaves open, and requests that name nothing to protect.
bool IsOpen(RemotingPort::Kind kind, RequestCode code, const Credentials& user) {
  using enum RequestCode;
  const auto is_among = [&](std::initializer_list<RequestCode> codes) {
    return std::ranges::count(codes, code) > 0;
  };
  if (kind == RemotingPort::kNameServer) {
    return is_among({kGetRouteInfoByTopic, kGetBrokerClusterInfo, kGetBrokerMemberGroup,
                     kGetTopicsByCluster, kGetSystemTopicListFromNs, kGetAllTopicListFromNameServer,
                     kGetUnitTopicList, kGetHasUnitSubTopicList, kGetHasUnitSubUnunitTopicList,
                     kGetKvConfig, kGetKvListByNamespace});
  }
  if (kind == RemotingPort::kProxy && code == kGetRouteInfoByTopic) return true;
  return code == kCheckClientConfig && user.name == kGuest.name;
}

void WalkRequestCodesWithoutTheRight(ClosedCluster& s, const RemotingPort& port, int64_t offset) {
  for (int32_t number = 0; number < kEndOfRequestCodes; ++number) {
    const auto code = static_cast<RequestCode>(number);
    const RemotingCommand request = AboutTheSecret(code, offset);
    for (const Credentials& user : {kStranger, kGuest, kGuesser, kUnknownUser}) {
      const RemotingCommand answer = s.Ask(user, port.address, request);
      SCOPED_TRACE(fmt::format("{} at {} as '{}'", number, port.address, user.name));
      if (answer.response_code() == ResponseCode::kRequestCodeNotSupported) {
        // A broker refuses a stranger's unknown codes too.
        EXPECT_TRUE(port.kind != RemotingPort::kBroker || user.name == kGuest.name);
        break;
      }
      EXPECT_THAT(answer.body.text(), Not(HasSubstr(kSecretBody)));
      EXPECT_EQ(answer.response_code() != ResponseCode::kNoPermission,
                IsOpen(port.kind, code, user))
          << answer.remark;
      EXPECT_TRUE(answer.body.empty() || IsOpen(port.kind, code, user));
      EXPECT_THAT(answer.remark, Not(HasSubstr("can't be read")));
    }
  }
}

// Returns how many codes the server has. None may be refused.
int WalkRequestCodesWithTheRight(ClosedCluster& s, const std::string& address,
                                 const Credentials& user) {
  int served = 0;
  for (int32_t number = 0; number < kEndOfRequestCodes; ++number) {
    const RemotingCommand answer =
        s.Ask(user, address, AboutTheSecret(static_cast<RequestCode>(number), 0));
    EXPECT_NE(answer.response_code(), ResponseCode::kNoPermission) << number << " at " << address;
    if (answer.response_code() != ResponseCode::kRequestCodeNotSupported) ++served;
  }
  return served;
}

template <typename Request>
std::string NamingTheSecret() {
  Request request;
  if constexpr (requires { request.mutable_topic(); })
    request.mutable_topic()->set_name(Scenario::kTopic);
  if constexpr (requires { request.mutable_group(); })
    request.mutable_group()->set_name(kSecretGroup);
  if constexpr (requires { request.mutable_message_queue(); })
    request.mutable_message_queue()->mutable_topic()->set_name(Scenario::kTopic);
  if constexpr (requires { request.add_messages(); })
    *request.add_messages() = proxy::MakeTestMessage(Scenario::kTopic, "id", "forged");
  return request.SerializeAsString();
}

void WalkGrpcCalls(ClosedCluster& s, const std::string& address, const Credentials& user) {
  SCOPED_TRACE(fmt::format("gRPC at {} as '{}'", address, user.name));
  const bool is_refused = user.name != kOwner.name;
  proxy::TestClient client(s.sim().runtime(), {.address = address, .credentials = user});
  const std::pair<std::string_view, std::string> calls[] = {
      {"QueryRoute", NamingTheSecret<v2::QueryRouteRequest>()},
      {"QueryAssignment", NamingTheSecret<v2::QueryAssignmentRequest>()},
      {"SendMessage", NamingTheSecret<v2::SendMessageRequest>()},
      {"RecallMessage", NamingTheSecret<v2::RecallMessageRequest>()},
      {"EndTransaction", NamingTheSecret<v2::EndTransactionRequest>()},
      {"ReceiveMessage", NamingTheSecret<v2::ReceiveMessageRequest>()},
      {"AckMessage", NamingTheSecret<v2::AckMessageRequest>()},
      {"ChangeInvisibleDuration", NamingTheSecret<v2::ChangeInvisibleDurationRequest>()},
      {"ForwardMessageToDeadLetterQueue",
       NamingTheSecret<v2::ForwardMessageToDeadLetterQueueRequest>()},
      {"Heartbeat", NamingTheSecret<v2::HeartbeatRequest>()},
      {"NotifyClientTermination", NamingTheSecret<v2::NotifyClientTerminationRequest>()}};
  for (const auto& [method, request] : calls) {
    v2::StatusResponse response;
    response.ParseFromString(client.CallRaw(s.limited, method, request).value().at(0));
    EXPECT_EQ(response.status().code() == v2::UNAUTHORIZED, is_refused) << method;
  }
  v2::TelemetryCommand settings;
  settings.mutable_settings()->mutable_subscription()->mutable_group()->set_name(kSecretGroup);
  const auto stream = client.Open(s.limited, "Telemetry").value();
  stream->call().Write(proxy::Framed(settings));
  EXPECT_EQ(stream->Next(s.limited).has_value(), !is_refused);
}

void WalkOtherPortsAsAStranger(ClosedCluster& s) {
  runtime::Runtime& runtime = s.sim().runtime();
  const std::string replication = s.BrokerAt(10912);
  EXPECT_FALSE(ha::Link::Connect(s.limited, runtime.network(), replication, seconds(3), 0)
                   .value()
                   .ReadOffset(s.limited)
                   .has_value());
  EXPECT_FALSE(ha::Link::Connect(s.limited, runtime.network(), replication, seconds(3))
                   .value()
                   .Call(s.limited, {.type = ha::RequestType::kDescribe,
                                     .group = Cluster::BrokerName(0),
                                     .member = "stranger",
                                     .sender = ha::Sender{.cluster = "sim"}})
                   .has_value());

  auto metrics = http::Client::Connect(s.limited, runtime, {s.machine().ip(), 5557}).value();
  EXPECT_THAT(metrics.Get(s.limited, "/metrics").value().body,
              testing::AllOf(HasSubstr("rocketmq_ready"), Not(HasSubstr("secret"))));
  EXPECT_EQ(metrics.Post(s.limited, "/metrics", "").value().status, 405);

  Desk desk(s, {.listen = {IpAddress::Any(), console::kDefaultPort},
                .credentials = s.cluster().credentials()});
  for (const console::Route& route : console::Routes()) {
    if (route.needs == console::Route::Needs::kNoLogin) continue;
    EXPECT_EQ(desk.Call(route.method, route.path).status(), 401) << route.path;
  }
  EXPECT_EQ(desk.Get("topics", {{"Authorization", "Bearer " + desk.token()}}).status(), 200);
}

// ACCESS-3, ACCESS-6, ACCESS-13, ACCESS-16, ACCESS-20.
SIM_TEST(ClosedCluster, EachRequestAtEachPortNeedsAUserAndARight) {
  ClosedCluster s(ctx, sim);
  const RemotingCommand pulled = s.AskAsRoot(PullOfTheSecret());
  const int64_t offset =
      wire::DecodeStoredMessage(pulled.body.view()).value().physical_offset.value;
  const auto log_end_and_route = [&] {
    s.SleepFor(seconds(15));
    const RemotingCommand facts =
        s.AskAsRoot(wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo));
    const RemotingCommand route =
        s.Ask(kStranger, s.cluster().name_server_address(0), RouteOfTheSecret());
    return wire::FromJson<wire::KVTable>(facts.body).value().table.at("commitLogMaxOffset") +
           std::string(route.body.text());
  };
  const std::string before = log_end_and_route();
  for (const RemotingPort& port : s.RemotingPorts()) {
    // The first request keeps the connection open for the strangers' requests too.
    const RemotingCommand answer = s.Ask(kOwner, port.address, PullOfTheSecret());
    EXPECT_EQ(answer.body.text().contains(kSecretBody), port.kind != RemotingPort::kNameServer)
        << port.address << ": " << answer.remark;
    WalkRequestCodesWithoutTheRight(s, port, offset);
    if (port.kind != RemotingPort::kProxy) continue;
    for (const Credentials& user : {kGuest, kStranger, kGuesser, kUnknownUser})
      WalkGrpcCalls(s, port.address, user);
  }
  WalkOtherPortsAsAStranger(s);
  EXPECT_EQ(log_end_and_route(), before);

  for (const RemotingPort& port : s.RemotingPorts()) {
    if (port.kind == RemotingPort::kProxy) WalkGrpcCalls(s, port.address, kOwner);
  }
  EXPECT_EQ(WalkRequestCodesWithTheRight(s, s.filter_servers->address(0), kOwner), 2);
  for (const RemotingPort& port : s.RemotingPorts()) {
    if (port.kind != RemotingPort::kBroker && port.kind != RemotingPort::kProxy) continue;
    for (const broker::RequestRule& rule : broker::kRequestRules) {
      SCOPED_TRACE(fmt::format("{} at {}", wire::RequestCodeName(rule.code), port.address));
      s.caller().Disconnect(port.address);  // As a member of the group it would be asked back.
      const RemotingCommand answer = s.Ask(kOwner, port.address, AboutTheSecret(rule.code, offset));
      const bool is_served = answer.response_code() != ResponseCode::kRequestCodeNotSupported;
      EXPECT_TRUE(is_served || port.kind != RemotingPort::kBroker);
      EXPECT_EQ(answer.remark.starts_with("User:owner"),
                is_served && rule.scope == broker::Scope::kSuperUser);
      EXPECT_THAT(answer.remark, Not(HasSubstr("signature failed")));
    }
  }
  EXPECT_GT(WalkRequestCodesWithTheRight(s, s.cluster().name_server_address(0),
                                         s.cluster().credentials()),
            20);
}

// ACCESS-39.
SIM_TEST(ClosedCluster, AFormerPasswordWorksAtEachPortUntilItEnds) {
  ClosedCluster s(ctx, sim);
  RemotingCommand update =
      wire::MakeRequest(RequestCode::kAuthUpdateUser, wire::UserRequestHeader{kOwner.name});
  update.body = Bytes::Copy(wire::EncodeUserInfo(
      {.username = kOwner.name, .password = "second", .keep_former_password_ms = 600'000}));
  ASSERT_EQ(s.AskAsRoot(update).code, 0);
  const auto ports_that_serve = [&](const Credentials& user) {
    return std::ranges::count_if(s.RemotingPorts(), [&](const RemotingPort& port) {
      return port.kind != RemotingPort::kNameServer &&
             s.Ask(user, port.address, PullOfTheSecret()).response_code() !=
                 ResponseCode::kNoPermission;
    });
  };
  EXPECT_EQ(ports_that_serve(kOwner), 5);
  WalkGrpcCalls(s, s.proxies->address(0), kOwner);
  s.SleepFor(seconds(600));
  EXPECT_EQ(ports_that_serve(kOwner), 0);
  EXPECT_EQ(ports_that_serve({kOwner.name, "second"}), 5);
}

// --- ACCESS-18 ---

using StreamPtr = std::unique_ptr<runtime::Stream>;

StreamPtr DialAndWrite(ClosedCluster& s, const std::string& address, std::string_view bytes) {
  StreamPtr stream = runtime::Dial(s.limited, s.sim().runtime().network(), address).value();
  if (!bytes.empty()) static_cast<void>(runtime::WriteFully(s.limited, *stream, AsBytes(bytes)));
  return stream;
}

bool StaysOpen(ClosedCluster& s, runtime::Stream& stream) {
  Context briefly = s.ctx().WithTimeout(milliseconds(300));
  std::array<std::byte, 1024> bytes{};
  Result<size_t> read = 1;
  while (read.value_or(0) > 0) read = runtime::ReadSome(briefly, stream, bytes);
  return !read.has_value() && read.error().code() == ErrorCode::kDeadlineExceeded;
}

std::string UnfinishedFrame(size_t body_bytes) {
  RemotingCommand request = RouteOfTheSecret();
  request.body = Bytes::Copy(std::string(body_bytes, 'x'));
  std::string frame = wire::EncodeFrame(request);
  frame.pop_back();
  return frame;
}

SIM_TEST(ClosedCluster, AStrangerHasTenSecondsUnlessItOnlyAsksForRoutes) {
  ClosedCluster s(ctx, sim);
  for (const RemotingPort& port : s.RemotingPorts()) {
    SCOPED_TRACE(port.address);
    const StreamPtr asking = DialAndWrite(s, port.address, wire::EncodeFrame(RouteOfTheSecret()));
    const StreamPtr slow = DialAndWrite(s, port.address, UnfinishedFrame(10));
    s.Ask(kOwner, port.address, PullOfTheSecret());
    s.SleepFor(seconds(8));
    EXPECT_TRUE(StaysOpen(s, *slow));
    s.SleepFor(seconds(3));
    EXPECT_FALSE(StaysOpen(s, *slow));
    EXPECT_EQ(StaysOpen(s, *asking),
              port.kind == RemotingPort::kNameServer || port.kind == RemotingPort::kProxy);
    EXPECT_TRUE(s.caller().Connected(port.address));
  }
}

SIM_TEST(ClosedCluster, AGrpcStrangerHasTenSeconds) {
  ClosedCluster s(ctx, sim);
  for (const Credentials& user : {kGuesser, kOwner}) {
    proxy::TestClient client(sim.runtime(),
                             {.address = s.proxies->address(0), .credentials = user});
    const auto unfinished = client.Open(s.limited, "SendMessage").value();
    ASSERT_TRUE(client.Heartbeat(s.limited).has_value());
    s.SleepFor(seconds(11));
    EXPECT_EQ(unfinished->call().finished(), user.name == kGuesser.name);
  }
}

SIM_TEST(ClosedCluster, TheOldestStrangersLoseTheirMemory) {
  ClosedCluster s(ctx, sim);
  const std::string frame = UnfinishedFrame(15 << 20);
  for (const RemotingPort& port : s.RemotingPorts()) {
    SCOPED_TRACE(port.address);
    const StreamPtr small = DialAndWrite(s, port.address, UnfinishedFrame(10));
    std::vector<StreamPtr> large(5);
    for (StreamPtr& stream : large) stream = DialAndWrite(s, port.address, frame);
    EXPECT_TRUE(StaysOpen(s, *large.back()));
    EXPECT_FALSE(StaysOpen(s, *large.front()));
    EXPECT_TRUE(StaysOpen(s, *small));
  }
}

SIM_TEST(ClosedCluster, AtAFullPortAStrangerMakesRoomForAUser) {
  constexpr int kLimit = 8;
  proxy::ProxyConfig proxy_keys = SimulatedProxyConfig("");
  proxy_keys.max_connections = kLimit;
  ClosedCluster s(ctx, sim, {{"maxConnections", fmt::to_string(kLimit)}}, proxy_keys);
  for (const RemotingPort& port : s.RemotingPorts()) {
    if (port.kind == RemotingPort::kNameServer) continue;
    SCOPED_TRACE(port.address);
    std::vector<StreamPtr> strangers(kLimit);
    for (StreamPtr& stream : strangers) stream = DialAndWrite(s, port.address, UnfinishedFrame(10));
    s.caller().Disconnect(port.address);
    s.SleepFor(seconds(1));
    EXPECT_THAT(s.Ask(kOwner, port.address, PullOfTheSecret()).body.text(), HasSubstr(kSecretBody));
    EXPECT_FALSE(StaysOpen(s, *strangers.front()));
    EXPECT_TRUE(StaysOpen(s, *strangers.back()));
  }
}

// Starts a second NameServer, and has the broker register there.
std::string AddNameServer(ClosedCluster& s, KeyValues keys) {
  std::ranges::move(s.cluster().AccessKeys(), std::back_inserter(keys));
  sim::Machine& machine = s.sim().AddMachine("second-namesrv");
  s.sim().Start(machine, "namesrv", [keys](Context& ctx, runtime::Runtime& runtime) {
    EXPECT_TRUE(namesrv::RunNameServer(ctx, runtime, {.overrides = keys}).has_value());
  });
  const std::string address = Endpoint{machine.ip(), 9876}.ToString();
  RemotingCommand update = wire::MakeRequest(RequestCode::kUpdateBrokerConfig);
  update.body =
      Bytes::Copy(fmt::format("namesrvAddr={};{}", s.cluster().name_server_list(), address));
  EXPECT_EQ(s.AskAsRoot(update).code, 0);
  s.SleepFor(seconds(3));
  return address;
}

SIM_TEST(ClosedCluster, AnAddressKeepsNoMoreConnectionsThanItsLimit) {
  proxy::ProxyConfig proxy_keys = SimulatedProxyConfig("");
  proxy_keys.max_connections_per_address = 4;
  const KeyValues keys = {{"maxConnectionsPerAddress", "4"}};
  ClosedCluster s(ctx, sim, keys, proxy_keys);
  for (const std::string& address : {AddNameServer(s, keys), s.BrokerAt(10909),
                                     s.filter_servers->address(0), s.proxies->address(0)}) {
    std::vector<StreamPtr> streams(6);
    for (StreamPtr& stream : streams) stream = DialAndWrite(s, address, UnfinishedFrame(10));
    EXPECT_EQ(std::ranges::count_if(streams, [&](auto& one) { return StaysOpen(s, *one); }), 4)
        << address;
  }
}

std::string PreambleOf(std::string_view client) {
  return fmt::format("PROXY TCP4 {} 192.0.2.200 40000 20003\r\n", client);
}

// CONN-24. The test's machine is the balancer.
SIM_TEST(ClosedCluster, BehindATrustedBalancerEachClientHasItsOwnLimit) {
  proxy::ProxyConfig proxy_keys = SimulatedProxyConfig("");
  proxy_keys.trusted_balancers = sim.test_machine().ip().ToString();
  proxy_keys.max_connections_per_address = 4;
  proxy_keys.worker_count = 2;
  const KeyValues keys = {{"trustedBalancers", proxy_keys.trusted_balancers},
                          {"maxConnectionsPerAddress", "4"}};
  ClosedCluster s(ctx, sim, keys, proxy_keys);
  for (const std::string& address : {AddNameServer(s, keys), s.BrokerAt(10909),
                                     s.filter_servers->address(0), s.proxies->address(0)}) {
    std::vector<StreamPtr> streams;
    for (const char last : std::string_view("1111122")) {
      const std::string preamble = PreambleOf(fmt::format("192.0.2.{}", last));
      streams.push_back(DialAndWrite(s, address, preamble + UnfinishedFrame(10)));
    }
    EXPECT_EQ(std::ranges::count_if(streams, [&](auto& one) { return StaysOpen(s, *one); }), 6)
        << address;
  }
}

// Whether a guest who may read the secret from 192.0.2.1 alone gets it at each port.
void ExpectPoliciesToSeeTheClient(Context& ctx, sim::Simulation& sim, const std::string& balancers,
                                  bool is_believed) {
  proxy::ProxyConfig proxy_keys = SimulatedProxyConfig("");
  proxy_keys.trusted_balancers = balancers;
  ClosedCluster s(ctx, sim, {{"trustedBalancers", balancers}}, proxy_keys);
  for (const char* resource : {"Topic:orders", "Group:billing"}) {
    RemotingCommand allow = wire::MakeRequest(RequestCode::kAuthCreateAcl);
    allow.body = Bytes::Copy(wire::EncodeAclInfo(
        {"User:" + kGuest.name, {{"", {{resource, {"Sub"}, {"192.0.2.1"}, "Allow"}}}}}));
    ASSERT_EQ(s.AskAsRoot(allow).code, 0);
  }
  RemotingCommand pull = PullOfTheSecret();
  pull.ext_fields.Set("bname", Cluster::BrokerName(0));
  access::SignerFor(kGuest)(pull);
  const auto answer_for = [&](std::string_view client, const std::string& address) {
    const StreamPtr stream = DialAndWrite(s, address, PreambleOf(client) + wire::EncodeFrame(pull));
    Context briefly = ctx.WithTimeout(milliseconds(500));
    std::array<std::byte, 1024> buffer{};
    std::string answer;
    while (const size_t count = runtime::ReadSome(briefly, *stream, buffer).value_or(0)) {
      answer += AsText(Slice(buffer).first(count));
    }
    return answer;
  };
  for (const RemotingPort& port : s.RemotingPorts()) {
    if (port.kind == RemotingPort::kNameServer) continue;
    SCOPED_TRACE(port.address);
    EXPECT_EQ(answer_for("192.0.2.1", port.address).contains(kSecretBody), is_believed);
    EXPECT_THAT(answer_for("192.0.2.2", port.address), HasSubstr(R"("code":16)"));
  }
}

// CONN-24.
SIM_TEST(ClosedCluster, PoliciesSeeTheClientThatATrustedBalancerNames) {
  ExpectPoliciesToSeeTheClient(ctx, sim, "fd00::/8, " + sim.test_machine().ip().ToString(), true);
}

// CONN-25.
SIM_TEST(ClosedCluster, PoliciesDoNotSeeTheClientThatAnyOtherBalancerNames) {
  ExpectPoliciesToSeeTheClient(ctx, sim, "192.0.2.0/24", false);
}

// CONSOLE-64.
SIM_TEST(ClosedCluster, BehindATrustedBalancerWrongLoginsLockOutOneClientAlone) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  console::ConsoleOptions options{.listen = {IpAddress::Any(), 8082}};
  options.trusted_balancers = sim.test_machine().ip().ToString();
  const Desk desk(s, std::move(options));
  const auto status_of = [&](std::string_view client, const std::string& token) {
    auto browser = http::Client::Connect(ctx, sim.runtime(), desk.address()).value();
    browser.Write(ctx, PreambleOf(client)).value();
    const auto reply = browser.Get(ctx, "/api/v1/topics", {{"Authorization", "Bearer " + token}});
    return reply.has_value() ? reply->status : 0;
  };
  for (int i = 0; i < 5; ++i) EXPECT_EQ(status_of("192.0.2.1", "wrong"), 401);
  EXPECT_EQ(status_of("192.0.2.1", desk.token()), 429);
  EXPECT_EQ(status_of("192.0.2.2", desk.token()), 200);
}

// CONSOLE-64.
SIM_TEST(ClosedCluster, AConsoleWithoutALoginServesNoBalancer) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  const Desk desk(s);
  auto browser = http::Client::Connect(ctx, sim.runtime(), desk.address()).value();
  browser.Write(ctx, PreambleOf("192.0.2.1")).value();
  EXPECT_FALSE(browser.Get(ctx, "/api/v1/topics").has_value());
  console::ConsoleOptions options;
  options.trusted_balancers = "127.0.0.1";
  EXPECT_TRUE(console::NeedsLogin(options));
}

// ACCESS-21.
SIM_TEST(ClosedCluster, AKeyClosesTheRoutesToAllButTheUsersOfTheBrokers) {
  proxy::ProxyConfig proxy_keys = SimulatedProxyConfig("");
  proxy_keys.route_authentication_enabled = true;
  ClosedCluster s(ctx, sim, {}, proxy_keys);
  const std::string name_server = AddNameServer(s, {{"routeAuthenticationEnabled", "true"}});
  const auto code_for = [&](const Credentials& user, const std::string& address) {
    return s.Ask(user, address, RouteOfTheSecret()).response_code();
  };
  for (const std::string& address : {name_server, s.proxies->address(0)}) {
    for (const Credentials& user : {kStranger, kGuesser, kUnknownUser})
      EXPECT_EQ(code_for(user, address), ResponseCode::kNoPermission)
          << address << " " << user.name;
    EXPECT_EQ(code_for(kGuest, address), ResponseCode::kSuccess) << address;
  }
  const RemotingCommand list = wire::MakeRequest(RequestCode::kGetAllTopicListFromNameServer);
  EXPECT_EQ(s.Ask(kStranger, name_server, list).response_code(), ResponseCode::kNoPermission);
  EXPECT_THAT(s.Ask(kGuest, name_server, list).body.text(), HasSubstr(s.kTopic));

  ASSERT_EQ(s.AskAsRoot(wire::MakeRequest(RequestCode::kAuthDeleteUser,
                                          wire::UserRequestHeader{kGuest.name}))
                .code,
            0);
  s.SleepFor(seconds(61));
  EXPECT_EQ(code_for(kGuest, name_server), ResponseCode::kNoPermission);

  // Without a broker only a connection that was checked before gets an answer.
  EXPECT_EQ(code_for(kOwner, name_server), ResponseCode::kSuccess);
  s.cluster().KillBroker(0);
  s.SleepFor(seconds(61));
  EXPECT_EQ(code_for(kOwner, name_server), ResponseCode::kTopicNotExist);
  s.caller().Disconnect(name_server);
  EXPECT_EQ(code_for(kOwner, name_server), ResponseCode::kSystemError);
}

// CONSOLE-65, PROXY-34.
SIM_TEST(ClosedCluster, OnlyASuperUserReportsAProxyAndOneWithoutAUserGivesUp) {
  ClosedCluster s(ctx, sim);
  const auto survey = [&] {
    RemotingCommand request = wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo);
    request.ext_fields.Set(wire::kSurveyField, "none");
    return wire::FromJson<wire::BrokerSurvey>(s.AskAsRoot(request).body).value();
  };
  const int64_t refusals = std::stoll(survey().status.at("accessRefusals"));
  Fleet userless(sim, s.oracle(), [&] {
    FleetOptions options = Proxies(SimulatedProxyConfig(s.cluster().name_server_list()));
    options.machine = "userless";
    options.count = 1;
    return options;
  }());
  s.SleepFor(minutes(3));
  userless.Kill(0);
  EXPECT_EQ(std::stoll(survey().status.at("accessRefusals")), refusals + 1);

  RemotingCommand report = wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo);
  report.ext_fields.Set(wire::kProxyReportField, "true");
  report.body = Bytes::Copy(wire::ToJson(wire::ProxyReport{.id = "other:8081"}));
  EXPECT_EQ(s.Ask(kOwner, s.BrokerAt(10911), report).response_code(), ResponseCode::kNoPermission);
  EXPECT_EQ(survey().proxies.value().rows.size(), 2U);
}

}  // namespace
}  // namespace rmq::simtest
