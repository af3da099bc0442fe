// The broker and its NameServers: BROKER-41 to BROKER-43.
#include "broker/cluster/registration.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "remoting/server.h"
#include "runtime/forwarding_runtime.h"
#include "wire/checksum.h"
#include "wire/message_id.h"
#include "wire/namesrv_headers.h"
#include "wire/register_broker_body.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::StartsWith;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

// As little of a NameServer as a broker needs.
class FakeNameServer final : public remoting::RequestHandler {
 public:
  FakeNameServer(Context& ctx, sim::Simulation& sim, uint16_t port) : ctx_(ctx), sim_(sim) {
    server_ = remoting::Server::Listen(ctx, sim.runtime(), {sim.test_machine().ip(), port}, *this)
                  .value();
  }
  ~FakeNameServer() override { server_->Close(ctx_); }

  std::string address() const { return server_->local().ToString(); }
  void DropConnections() {
    for (const auto& connection : std::exchange(connections_, {})) connection->Close();
  }
  // Answers what came while it was silent.
  void SpeakAgain() {
    silent = false;
    for (const auto& [connection, request] : std::exchange(unanswered_, {})) {
      connection->Reply(request, wire::MakeResponse(request, answer));
    }
  }

  // The time of each registration since the start of the simulation, in ms.
  std::vector<int64_t> times;
  wire::RegisterBrokerRequestHeader last;
  wire::RegisterBrokerBody last_body;
  int unregistered = 0;
  ResponseCode answer = ResponseCode::kSuccess;
  std::string order_topics;  // the body of its answers to registrations
  bool silent = false;
  bool closes = false;
  bool takes_changes = false;
  bool refuses_changes = false;

  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     RemotingCommand request) override {
    if (connections_.empty() || connections_.back() != connection) {
      connections_.push_back(connection);
    }
    if (request.request_code() == RequestCode::kRegisterBroker) {
      times.push_back((sim_.Now() - Tick{}).count() / 1'000'000);
      last = wire::DecodeHeader<wire::RegisterBrokerRequestHeader>(request).value();
      EXPECT_EQ(last.body_crc32, wire::MessageBodyCrc(request.body.view()));
      last_body =
          wire::DecodeRegisterBrokerBody(request.body.view(), last.compressed, request.version)
              .value();
    }
    if (request.request_code() == RequestCode::kUnregisterBroker) ++unregistered;
    if (closes) return connection->Close();
    if (silent) {
      unanswered_.emplace_back(connection, request);
    } else {
      RemotingCommand response = wire::MakeResponse(request, answer);
      response.body = Bytes::Copy(order_topics);
      if (takes_changes) response.ext_fields.Set(wire::kTakesChangesField, true);
      if (refuses_changes && request.ext_fields.Find(wire::kChangesSinceField).has_value()) {
        response = wire::MakeResponse(request, ResponseCode::kQueryNotFound);
      }
      connection->Reply(request, std::move(response));
    }
  }
  void ConnectionClosed(remoting::Connection&) override {}

 private:
  Context& ctx_;
  sim::Simulation& sim_;
  std::unique_ptr<remoting::Server> server_;
  std::vector<std::shared_ptr<remoting::Connection>> connections_;
  std::vector<std::pair<std::shared_ptr<remoting::Connection>, RemotingCommand>> unanswered_;
};

const std::map<std::string, wire::TopicConfig>& TopicsOf(const FakeNameServer& server) {
  return server.last_body.topic_config_serialize_wrapper.topic_config_table;
}

// NS-41. The second NameServer is Apache's.
SIM_TEST(Registration, OfALargeTableHasOnlyTheChangesIfTheNameServerTakesThem) {
  FakeNameServer ours(ctx, sim, 9876);
  FakeNameServer apaches(ctx, sim, 9877);
  ours.takes_changes = true;
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(
      broker.StartAndWait(ctx, {{"namesrvAddr", ours.address() + ";" + apaches.address()}}));
  for (int i = 0; i < 300; ++i) client.Ask(broker, CreateTopicRequest(fmt::format("t{}", i)));
  EXPECT_THAT(TopicsOf(ours), testing::ElementsAre(testing::Key("t299")));
  EXPECT_GT(TopicsOf(apaches).size(), 300U);

  ctx.SleepFor(seconds(30)).value();
  EXPECT_GT(TopicsOf(ours).size(), 300U);
  ours.refuses_changes = true;
  client.Ask(broker, CreateTopicRequest("last"));
  EXPECT_GT(TopicsOf(ours).size(), 300U);
  EXPECT_TRUE(TopicsOf(ours).contains("last"));
}

// BROKER-41.
SIM_TEST(Registration, TellsEveryNameServerAllTopicsAndAgainEveryPeriod) {
  FakeNameServer one(ctx, sim, 9876);
  FakeNameServer two(ctx, sim, 9877);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"namesrvAddr", one.address() + ";" + two.address()}, {"brokerId", "0"}}));
  ctx.SleepFor(seconds(1)).value();
  for (FakeNameServer* server : {&one, &two}) {
    EXPECT_EQ(server->times.size(), 1U);
    EXPECT_EQ(server->last.broker_name, "broker-a");
    EXPECT_EQ(server->last.cluster_name, "c");
    EXPECT_EQ(server->last.broker_addr, broker.address());
    EXPECT_TRUE(TopicsOf(*server).contains("TBW102"));
  }
  ctx.SleepFor(seconds(60)).value();
  EXPECT_EQ(one.times.size(), 3U);  // 30 s
}

// BROKER-90: Java's brokers write this value into each file that they rewrite, and register it only
// where slaves stand in. Registrations come every 30 s.
SIM_TEST(Registration, NamesNoTimeAfterWhichTheBrokerIsForgotten) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"namesrvAddr", server.address()}, {"brokerNotActiveTimeoutMillis", "10000"}}));
  ctx.SleepFor(seconds(1)).value();
  ASSERT_EQ(server.times.size(), 1U);
  EXPECT_FALSE(server.last.heartbeat_timeout_millis.has_value());
}

// BROKER-91: a slave that is told an address at which nobody listens looks healthy and stays empty.
SIM_TEST(Registration, AnnouncesThePortForSlavesIfItListensThere) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(server.last.ha_server_addr, broker.machine().ip().ToString() + ":10912");

  ASSERT_TRUE(broker.StopAndWait(ctx));
  sim.Start(broker.machine(), "other", [](Context& own, runtime::Runtime& runtime) {
    const auto taken = runtime.network().Listen(own, {IpAddress::Any(), 10912});
    static_cast<void>(own.SleepFor(seconds(5)));
  });
  ctx.SleepFor(seconds(1)).value();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(server.last.ha_server_addr, "");
}

// BROKER-92: what `mqadmin updateOrderConf` has stored. A drained broker refuses such topics alone.
SIM_TEST(Registration, LearnsWhichTopicsAreInOrder) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  client.Ask(broker, CreateTopicRequest("ordered"));
  client.Ask(broker, CreateTopicRequest("other"));
  server.order_topics = R"({"table":{"ordered":"broker-a:4","unknown":"broker-a:4"}})";
  ctx.SleepFor(seconds(31)).value();
  EXPECT_TRUE(TopicsOf(server).at("ordered").order);
  EXPECT_FALSE(TopicsOf(server).at("other").order);
  client.Ask(broker, ConfigRequest("brokerPermission=4\n"));
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "ordered"})), ResponseCode::kNoPermission);
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "other"})), ResponseCode::kSuccess);
  const size_t before = server.times.size();
  ctx.SleepFor(seconds(31)).value();
  EXPECT_EQ(server.times.size(), before + 1);  // It is no change any more.
}

// BROKER-41: what a former slave's file says. Without a master nobody could send.
SIM_TEST(Registration, IsThatOfAMaster) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"namesrvAddr", server.address()}, {"brokerId", "1"}, {"brokerRole", "SYNC_MASTER"}}));
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(server.last.broker_id, 0);
}

// BROKER-41.
SIM_TEST(Registration, IsNotThatOfASecondMasterIfASlavesFileLacksItsRole) {
  TestBroker broker(sim);
  ASSERT_FALSE(broker.StartAndWait(ctx, {{"brokerId", "1"}}));
  EXPECT_TRUE(broker.error()->message().contains("brokerId=1 needs brokerRole=SLAVE"));
}

// BROKER-66: as Java does; clients look the name up.
SIM_TEST(Registration, AnnouncesTheNameOfAHostAsItIs) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  sim.RegisterHost("as-debian-has-it", {IpAddress::V4(127, 0, 1, 1)});  // in /etc/hosts
  for (const std::string name : {"broker-a", "not_yet.known", "as-debian-has-it"}) {
    broker.disk().Wipe();
    ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}, {"brokerIP1", name}}));
    ctx.SleepFor(seconds(1)).value();
    EXPECT_EQ(server.last.broker_addr, name + ":10911");
    EXPECT_EQ(broker.announced(), name + ":10911");
    const wire::RemotingCommand sent = client.Ask(broker, SendRequest({}));
    const wire::OffsetMessageId id{{broker.machine().ip(), 10911},
                                   CommitLogOffset{FirstMessageAt(client, broker)}};
    EXPECT_EQ(sent.ext_fields.Find("msgId"), id.ToString());
    ASSERT_TRUE(broker.StopAndWait(ctx));
  }
}

// BROKER-41.
// Else a wrong address shows only where clients miss their topics.
SIM_TEST_OPTIONS(Registration, WarnsOfANameServerThatWasNeverReached, 1, WithWarnings()) {
  TheWarnings().lines.clear();
  TestBroker broker(sim);
  const std::string nobody = Endpoint{sim.test_machine().ip(), 9876}.ToString();
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", nobody}}));
  ctx.SleepFor(seconds(5)).value();
  EXPECT_THAT(TheWarnings().lines, ElementsAre(StartsWith("NameServer " + nobody +
                                                          ": clients do not find this broker")));
}

// A machine whose network is not up yet.
class OfflineRuntime final : public runtime::ForwardingRuntime, runtime::Network {
 public:
  using ForwardingRuntime::ForwardingRuntime;

  runtime::Network& network() override { return *this; }

 private:
  Result<std::unique_ptr<runtime::Listener>> Listen(Context& ctx, Endpoint at) override {
    return ForwardingRuntime::network().Listen(ctx, at);
  }
  Result<std::unique_ptr<runtime::Stream>> Connect(Context&, Endpoint) override {
    return Fail(ErrorCode::kConnectionReset);
  }
  Result<std::vector<IpAddress>> Resolve(Context&, std::string_view) override {
    return Fail(ErrorCode::kUnavailable);
  }
  IpAddress LocalAddress() const override { return IpAddress::Loopback(); }
};

// BROKER-66: as when it is started at the boot, before the machine has got its address.
SIM_TEST_OPTIONS(Registration, WarnsIfOthersCanNotReachItsAddress, 1, WithWarnings()) {
  sim::Process& broker = sim.Start(sim.AddMachine("b"), "broker", [](Context& own, auto& runtime) {
    OfflineRuntime offline(runtime);
    BrokerOptions options;
    options.overrides = {{"mappedFileSizeCommitLog", "1048576"}};
    EXPECT_TRUE(RunBroker(own, offline, std::move(options)).has_value());
  });
  ctx.SleepFor(seconds(5)).value();
  sim.Stop(broker);
  ASSERT_TRUE(sim.WaitForEnd(ctx, broker).has_value());
  EXPECT_THAT(TheWarnings().lines,
              testing::Contains(StartsWith("clients on other machines do not find this broker")));
}

// BROKER-64.
SIM_TEST(Registration, OfVeryManyTopicsFitsAFrame) {
  std::string topics = R"({"dataVersion":{"counter":1,"stateVersion":0,"timestamp":1},)"
                       R"("topicConfigTable":{)";
  constexpr int kCount = 100'000;
  for (int i = 0; i < kCount; ++i) {
    topics +=
        fmt::format(R"({}"topic-{}":{{"topicName":"topic-{}","perm":6}})", i > 0 ? "," : "", i, i);
  }
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  broker.disk().WriteFile("store/config/topics.json", topics + "}}");
  broker.Start({{"namesrvAddr", server.address()}});
  broker.process().set_step_bound({.most_work = 3 * kCount});  // A start takes one step (STEP-2).
  ctx.SleepFor(seconds(2)).value();
  ASSERT_EQ(server.times.size(), 1U);
  EXPECT_TRUE(server.last.compressed);
  EXPECT_GT(TopicsOf(server).size(), kCount);
}

SIM_TEST(Registration, APeriodIsBetweenTenSecondsAndAMinute) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"namesrvAddr", server.address()}, {"registerNameServerPeriod", "1"}}));
  ctx.SleepFor(seconds(25)).value();
  EXPECT_EQ(server.times.size(), 3U);
}

// BROKER-41.
SIM_TEST(Registration, ANameThatIsNotFoundHoldsUpNoOtherNameServer) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", "unknown:9876;" + server.address()},
                                        {"fetchNameSrvAddrByDnsLookup", "true"}}));
  ctx.SleepFor(seconds(6)).value();
  EXPECT_EQ(server.times.size(), 1U);
}

// BROKER-41: as with a headless service of Kubernetes.
SIM_TEST(Registration, GoesToEachAddressOfAName) {
  sim.RegisterHost("name-servers", {IpAddress::Loopback()});
  FakeNameServer near(ctx, sim, 9876);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"namesrvAddr", "name-servers:9876"}, {"fetchNameSrvAddrByDnsLookup", "true"}}));
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(near.times.size(), 0U);
  sim.RegisterHost("name-servers", {sim.test_machine().ip()});
  ctx.SleepFor(seconds(121)).value();
  EXPECT_GE(near.times.size(), 1U);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  EXPECT_EQ(near.unregistered, 1);
}

// BROKER-41: a new topic is known at once.
SIM_TEST(Registration, RegistersAsSoonAsATopicHasChanged) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ctx.SleepFor(seconds(2)).value();
  EXPECT_EQ(server.times.size(), 1U);
  const wire::DataVersion before = server.last_body.topic_config_serialize_wrapper.data_version;
  client.Ask(broker, CreateTopicRequest("T"));
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_EQ(server.times.size(), 2U);
  EXPECT_TRUE(TopicsOf(server).contains("T"));
  EXPECT_GT(server.last_body.topic_config_serialize_wrapper.data_version, before);
}

// BROKER-41: not only after the next period.
// BROKER-68: whoever has made a topic looks for its route next.
SIM_TEST(Registration, ANewTopicIsKnownBeforeItsMakerHasAnAnswer) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("made", 4)), ResponseCode::kSuccess);
  EXPECT_TRUE(TopicsOf(server).contains("made"));
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "sent"})), ResponseCode::kSuccess);
  EXPECT_TRUE(TopicsOf(server).contains("sent"));
  // One that hangs is not waited for in vain.
  server.silent = true;
  const Tick before = ctx.Now();
  EXPECT_EQ(client.CodeOf(broker, SendRequest({.topic = "late"})), ResponseCode::kSuccess);
  EXPECT_LT(ctx.Now() - before, seconds(2));
}

// BROKER-68: nor is one that has gone, or that is no longer named.
SIM_TEST(Registration, ANewTopicWaitsForNoNameServerThatIsGone) {
  FakeNameServer server(ctx, sim, 9876);
  FakeNameServer going(ctx, sim, 9877);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(
      broker.StartAndWait(ctx, {{"namesrvAddr", server.address() + ";" + going.address()}}));
  const auto time_to_make = [&](std::string_view topic) {
    ctx.SleepFor(seconds(5)).value();
    const Tick before = ctx.Now();
    EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest(topic)), ResponseCode::kSuccess);
    return ctx.Now() - before;
  };
  going.closes = true;
  going.DropConnections();
  EXPECT_LT(time_to_make("made"), milliseconds(500));
  going.closes = false;
  ctx.SleepFor(seconds(5)).value();
  client.Ask(broker, ConfigRequest("namesrvAddr=" + server.address() + "\n"));
  EXPECT_LT(time_to_make("made-later"), milliseconds(500));
}

// BROKER-68: Java's consumers look for the route of their retry topic when they are told, or have
// the answer, and next after 20 s.
SIM_TEST(Registration, ANewRetryTopicIsKnownBeforeItsGroupHearsOfIt) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ctx.SleepFor(seconds(1)).value();
  server.silent = true;
  std::optional<RemotingCommand> answer;
  client.AskAsync(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")), answer);
  ctx.SleepFor(milliseconds(500)).value();
  EXPECT_FALSE(answer.has_value());
  EXPECT_EQ(client.asked(RequestCode::kNotifyConsumerIdsChanged), 0U);
  server.SpeakAgain();
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_TRUE(TopicsOf(server).contains("%RETRY%G"));
  EXPECT_TRUE(answer.has_value());
  EXPECT_EQ(client.asked(RequestCode::kNotifyConsumerIdsChanged), 1U);
}

// BROKER-41: the NameServers move while the broker runs.
SIM_TEST(Registration, FollowsTheConfiguration) {
  FakeNameServer old(ctx, sim, 9876);
  FakeNameServer next(ctx, sim, 9877);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", old.address()}}));
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  const auto change = [&](const std::string& list) {
    EXPECT_EQ(client.CodeOf(broker, ConfigRequest("namesrvAddr=" + list + "\n")),
              ResponseCode::kSuccess);
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  };
  change(old.address() + ";" + next.address());
  EXPECT_EQ(next.times.size(), 1U);
  change(next.address());
  EXPECT_EQ(old.unregistered, 1);
  const size_t before = old.times.size();
  change(old.address());
  EXPECT_EQ(old.times.size(), before + 1);
  EXPECT_EQ(next.unregistered, 1);
}

// BROKER-41: it has not answered the farewell yet.
SIM_TEST(Registration, ComesBackToANameServerThatIsNamedAgainSoon) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ctx.SleepFor(seconds(1)).value();
  server.silent = true;
  client.Ask(broker, ConfigRequest("namesrvAddr=\n"));
  client.Ask(broker, ConfigRequest("namesrvAddr=" + server.address() + "\n"));
  EXPECT_EQ(server.unregistered, 1);
  const size_t before = server.times.size();
  server.SpeakAgain();
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(server.times.size(), before + 1);
}

// BROKER-68: what it is told next would bring the topic back to a NameServer that forgets it.
SIM_TEST(Registration, ADeletionIsAnsweredWhenNameServersKnowIt) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  client.Ask(broker, CreateTopicRequest("T"));
  server.silent = true;
  std::optional<RemotingCommand> deleted;
  client.AskAsync(broker, RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", "T"}}), deleted);
  ctx.SleepFor(milliseconds(500)).value();
  EXPECT_FALSE(deleted.has_value());
  server.SpeakAgain();
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_TRUE(deleted.has_value());
}

SIM_TEST(Registration, RegistersATopicThatIsMadeWhileAnotherIsRegistered) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ctx.SleepFor(seconds(1)).value();
  server.silent = true;
  client.Ask(broker, CreateTopicRequest("one"));
  ctx.SleepFor(milliseconds(100)).value();
  client.Ask(broker, CreateTopicRequest("two"));
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_FALSE(TopicsOf(server).contains("two"));
  server.SpeakAgain();
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_TRUE(TopicsOf(server).contains("two"));
  const size_t registered = server.times.size();
  ctx.SleepFor(seconds(5)).value();
  EXPECT_EQ(server.times.size(), registered);
}

// BROKER-41: NameServers drop the routes of a broker whose connection ends; waiting for the next
// period would leave clients without it for half a minute.
SIM_TEST(Registration, RegistersSoonAfterAConnectionToANameServerWasLost) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ctx.SleepFor(seconds(2)).value();
  EXPECT_EQ(server.times.size(), 1U);
  server.DropConnections();
  ctx.SleepFor(seconds(2)).value();
  EXPECT_EQ(server.times.size(), 2U);
}

// BROKER-41: a NameServer that comes late or refuses is asked again every second.
SIM_TEST(Registration, TriesAgainSoonAfterAFailure) {
  const std::string address = Endpoint{sim.test_machine().ip(), 9876}.ToString();
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", address}}));
  ctx.SleepFor(seconds(20)).value();
  FakeNameServer server(ctx, sim, 9876);
  server.answer = ResponseCode::kSystemError;
  ctx.SleepFor(seconds(3)).value();
  EXPECT_GE(server.times.size(), 2U);
  server.answer = ResponseCode::kSuccess;
  ctx.SleepFor(seconds(2)).value();
  const size_t until_success = server.times.size();
  ctx.SleepFor(seconds(20)).value();
  EXPECT_EQ(server.times.size(), until_success);
}

// BROKER-41: a proxy takes the connection, and has nobody behind it.
SIM_TEST(Registration, AsksANameServerThatHangsUpOnceASecondAndBothersNoOther) {
  FakeNameServer absent(ctx, sim, 9876);
  absent.closes = true;
  FakeNameServer good(ctx, sim, 9877);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", absent.address() + ";" + good.address()}}));
  ctx.SleepFor(seconds(9)).value();
  EXPECT_GE(absent.times.size(), 8U);
  EXPECT_LE(absent.times.size(), 11U);
  EXPECT_EQ(good.times.size(), 1U);
}

// BROKER-41, M25: one that does not answer delays no other.
SIM_TEST(Registration, ASilentNameServerDelaysNoOther) {
  FakeNameServer silent(ctx, sim, 9876);
  silent.silent = true;
  FakeNameServer good(ctx, sim, 9877);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", silent.address() + ";" + good.address()}}));
  ctx.SleepFor(seconds(1)).value();
  client.Ask(broker, CreateTopicRequest("T"));
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_TRUE(TopicsOf(good).contains("T"));
}

// BROKER-102. A registration itself waits for 24 s.
SIM_TEST(Registration, IsRepeatedSoonIfItsConnectionFallsSilentMeanwhile) {
  FakeNameServer server(ctx, sim, 9876);
  server.silent = true;
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ctx.SleepFor(seconds(6)).value();
  EXPECT_EQ(server.times.size(), 1U);
  ctx.SleepFor(seconds(4)).value();
  EXPECT_EQ(server.times.size(), 2U);
}

// BROKER-42.
SIM_TEST(Registration, NarrowsThePermissionsOfTopicsByTheBrokersOwn) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(
      broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}, {"brokerPermission", "4"}}));
  client.Ask(broker, CreateTopicRequest("T"));
  ctx.SleepFor(seconds(1)).value();
  ASSERT_TRUE(TopicsOf(server).contains("T"));
  EXPECT_EQ(TopicsOf(server).at("T").perm, wire::kPermRead);
}

// BROKER-42: NameServers take topics over only with a new version.
SIM_TEST(Registration, TellsAtOnceThatTheBrokersPermissionHasChanged) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  client.Ask(broker, CreateTopicRequest("T"));
  ctx.SleepFor(seconds(1)).value();
  const wire::DataVersion before = server.last_body.topic_config_serialize_wrapper.data_version;
  client.Ask(broker, RawRequest(RequestCode::kUpdateBrokerConfig, {}, "brokerPermission=4\n"));
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_EQ(TopicsOf(server).at("T").perm, wire::kPermRead);
  EXPECT_GT(server.last_body.topic_config_serialize_wrapper.data_version, before);
}

// BROKER-43.
SIM_TEST(Registration, SaysGoodbyeWhenItStopsInOrder) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ctx.SleepFor(seconds(1)).value();
  EXPECT_TRUE(broker.StopAndWait(ctx));
  EXPECT_EQ(server.unregistered, 1);
}

// BROKER-43: one that does not answer holds the stop up for 3 s.
SIM_TEST(Registration, ASilentNameServerDoesNotHoldUpTheStop) {
  FakeNameServer server(ctx, sim, 9876);
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"namesrvAddr", server.address()}}));
  ctx.SleepFor(seconds(1)).value();
  server.silent = true;
  const Tick before = ctx.Now();
  EXPECT_TRUE(broker.StopAndWait(ctx));
  EXPECT_LE(ctx.Now() - before, seconds(6));
}

}  // namespace
}  // namespace rmq::broker
