// The users and policies of closed brokers count at a NameServer (ACCESS-31, ACCESS-32).
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>

#include "access/delegation.h"
#include "access/options.h"
#include "broker/broker.h"
#include "namesrv/name_server.h"
#include "remoting/client.h"
#include "remoting/server.h"
#include "scenarios/scenario.h"
#include "wire/access_bodies.h"
#include "wire/json_bean.h"

namespace rmq::simtest {
namespace {

const access::Credentials kFirstAdmin{"admin", "first-secret"};
const access::Credentials kClerk{"clerk", "clerk-secret"};
constexpr wire::ResponseCode kDoneThere = wire::ResponseCode::kSuccess;
constexpr wire::ResponseCode kDeniedThere = wire::ResponseCode::kNoPermission;

wire::RemotingCommand RequestWithFields(wire::RequestCode code, const KeyValues& fields,
                                        const std::string& body = {}) {
  wire::RemotingCommand request = wire::MakeRequest(code);
  for (const auto& [key, value] : fields) request.ext_fields.Set(key, value);
  request.body = Bytes::Copy(body);
  return request;
}

// A closed NameServer, and brokers with the same keys.
class GuardedNameServer {
 public:
  GuardedNameServer(Context& ctx, sim::Simulation& sim, const KeyValues& keys = {})
      : ctx_(ctx), sim_(sim), caller_(sim.runtime(), nullptr) {
    sim::Machine& machine = sim.AddMachine("namesrv");
    address_ = Endpoint{machine.ip(), 9876}.ToString();
    processes_["namesrv"] = &sim.Start(
        machine, "namesrv", [all = ClosedKeysAnd(keys)](Context& own, runtime::Runtime& on) {
          EXPECT_TRUE(namesrv::RunNameServer(own, on, {.overrides = all}).has_value());
        });
    Wait(seconds(1));
  }
  ~GuardedNameServer() {
    caller_.Close(ctx_);
    for (const auto& [name, process] : processes_) sim_.Kill(*process);
  }
  GuardedNameServer(const GuardedNameServer&) = delete;
  GuardedNameServer& operator=(const GuardedNameServer&) = delete;

  // Returns its address.
  std::string StartBroker(const std::string& name, const KeyValues& keys = {}) {
    KeyValues all = ClosedKeysAnd(SmallFiles());
    all.insert(all.end(),
               {{"brokerName", name}, {"namesrvAddr", address_}, {"storePathRootDir", "/store"}});
    all.insert(all.end(), keys.begin(), keys.end());
    sim::Machine& machine = sim_.AddMachine(name);
    processes_[name] = &sim_.Start(machine, "broker", [all](Context& own, runtime::Runtime& on) {
      broker::BrokerOptions options;
      options.overrides = all;
      EXPECT_TRUE(broker::RunBroker(own, on, std::move(options)).has_value());
    });
    Wait(seconds(3));
    return Endpoint{machine.ip(), 10911}.ToString();
  }
  void KillBroker(const std::string& name) {
    sim_.Kill(*processes_.extract(name).mapped());
    Wait(seconds(1));
  }
  void Wait(seconds time) { ctx_.SleepFor(time).value(); }

  void Tell(const std::string& broker, wire::RequestCode code, const wire::UserInfo& user) {
    Tell(broker,
         RequestWithFields(code, {{"username", user.username}}, wire::EncodeUserInfo(user)));
  }
  void Tell(const std::string& broker, wire::RemotingCommand request) {
    EXPECT_EQ(CodeAt(broker, SimulatedInnerUser(), std::move(request)), kDoneThere);
  }
  void AllowClerk(const std::string& broker, const std::string& resource, const char* action) {
    const wire::AclInfo acl{"User:clerk", {{"", {{resource, {action}, {}, "Allow"}}}}};
    Tell(broker,
         RequestWithFields(wire::RequestCode::kAuthCreateAcl, {}, wire::EncodeAclInfo(acl)));
  }

  // Each request has a connection of its own.
  wire::ResponseCode CodeOf(const access::Credentials& user, wire::RequestCode code,
                            const KeyValues& fields, const std::string& body = {}) {
    caller_.Disconnect(address_);
    return CodeAt(address_, user, RequestWithFields(code, fields, body));
  }
  wire::ResponseCode PutsKey(const access::Credentials& user, const std::string& space = "n",
                             const std::string& key = "k") {
    return CodeOf(user, wire::RequestCode::kPutKvConfig,
                  {{"namespace", space}, {"key", key}, {"value", "v"}});
  }
  wire::ResponseCode DeletesTopic(const access::Credentials& user, const std::string& topic) {
    return CodeOf(user, wire::RequestCode::kDeleteTopicInNamesrv, {{"topic", topic}});
  }
  wire::ResponseCode Registers(const access::Credentials& user, const std::string& broker,
                               KeyValues fields = {}) {
    fields.insert(fields.end(), {{"brokerName", "by-hand"},
                                 {"brokerAddr", broker},
                                 {"clusterName", "DefaultCluster"},
                                 {"haServerAddr", broker},
                                 {"brokerId", "0"}});
    return CodeOf(user, wire::RequestCode::kRegisterBroker, fields);
  }
  // Over the connection of the last request.
  wire::ResponseCode CodeOverLast(const access::Credentials& user, wire::RequestCode code) {
    return CodeAt(address_, user, wire::MakeRequest(code));
  }

 private:
  static KeyValues ClosedKeysAnd(const KeyValues& keys) {
    KeyValues all = {
        {"authenticationEnabled", "true"},
        {"authorizationEnabled", "true"},
        {"initAuthenticationUser", R"({"username":"admin","password":"first-secret"})"},
        {"innerClientAuthenticationCredentials", access::InnerUserJson(SimulatedInnerUser())}};
    all.insert(all.end(), keys.begin(), keys.end());
    return all;
  }
  wire::ResponseCode CodeAt(const std::string& address, const access::Credentials& user,
                            wire::RemotingCommand request) {
    if (!user.empty()) access::SignerFor(user)(request);
    Context timed = ctx_.WithTimeout(seconds(5));
    return caller_.Call(timed, address, std::move(request)).value().response_code();
  }

  Context& ctx_;
  sim::Simulation& sim_;
  remoting::Client caller_;
  std::string address_;
  std::map<std::string, sim::Process*> processes_;
};

// ACCESS-32.
SIM_TEST(NameServerAccess, TheOldPasswordOfAChangedAdminNoLongerCounts) {
  GuardedNameServer s(ctx, sim);
  EXPECT_EQ(s.PutsKey(kFirstAdmin), kDoneThere);
  const std::string broker = s.StartBroker("broker-a");
  s.StartBroker("broker-b");  // It keeps the old password.
  EXPECT_EQ(s.PutsKey(kFirstAdmin), kDoneThere);
  s.Tell(broker, wire::RequestCode::kAuthUpdateUser, {"admin", "second-secret"});
  EXPECT_EQ(s.PutsKey(kFirstAdmin), kDeniedThere);
  EXPECT_EQ(s.PutsKey({"admin", "second-secret"}), kDoneThere);
  s.Tell(broker, wire::RequestCode::kAuthUpdateUser, {"admin", "first-secret"});
  EXPECT_EQ(s.PutsKey(kFirstAdmin), kDoneThere);
}

// ACCESS-32.
SIM_TEST(NameServerAccess, ADeletedAdminStaysOutWhileTheBrokersAreDown) {
  GuardedNameServer s(ctx, sim);
  const std::string broker = s.StartBroker("broker-a");
  s.Tell(broker, wire::RequestCode::kAuthDeleteUser, {"admin"});
  s.Wait(seconds(6));
  s.KillBroker("broker-a");
  EXPECT_EQ(s.PutsKey(kFirstAdmin), kDeniedThere);
  EXPECT_EQ(s.Registers(kFirstAdmin, broker), kDeniedThere);
  EXPECT_EQ(s.PutsKey(SimulatedInnerUser()), kDoneThere);
}

// ACCESS-32.
SIM_TEST(NameServerAccess, AFirstUserThatNoBrokerKnowsStillCounts) {
  GuardedNameServer s(ctx, sim);
  s.StartBroker("broker-a", {{"initAuthenticationUser", R"({"username":"root","password":"x"})"}});
  EXPECT_EQ(s.PutsKey(kFirstAdmin), kDoneThere);
}

// ACCESS-31.
SIM_TEST(NameServerAccess, AUserOfTheBrokersDoesWhatItsPoliciesAllow) {
  using enum wire::RequestCode;
  GuardedNameServer s(ctx, sim);
  const std::string broker = s.StartBroker("broker-a");
  s.Tell(broker, kAuthCreateUser, {kClerk.name, kClerk.secret});
  s.AllowClerk(broker, "Topic:own", "All");
  EXPECT_EQ(s.DeletesTopic(kClerk, "own"), kDoneThere);
  EXPECT_EQ(s.DeletesTopic({"clerk", "a guess"}, "own"), kDeniedThere);
  EXPECT_EQ(s.DeletesTopic(kClerk, "other"), kDeniedThere);
  EXPECT_EQ(s.PutsKey(kClerk, "ORDER_TOPIC_CONFIG", "own"), kDoneThere);
  EXPECT_EQ(s.PutsKey(kClerk, "n", "own"), kDeniedThere);

  s.AllowClerk(broker, "Cluster:DefaultCluster", "Get");
  EXPECT_EQ(s.CodeOf(kClerk, kGetNamesrvConfig, {}), kDoneThere);
  EXPECT_EQ(s.CodeOf(kClerk, kWipeWritePermOfBroker, {{"brokerName", "broker-a"}}), kDeniedThere);
  s.AllowClerk(broker, "Cluster:DefaultCluster", "Update");
  EXPECT_EQ(s.CodeOf(kClerk, kWipeWritePermOfBroker, {{"brokerName", "broker-a"}}), kDoneThere);
  EXPECT_EQ(s.CodeOf(kClerk, kUpdateNamesrvConfig, {}, "enableTopicList=false"), kDoneThere);
  EXPECT_EQ(s.Registers(kClerk, broker), kDeniedThere);
}

// NS-33.
SIM_TEST(NameServerAccess, OnlyAnOperatorOfItsClusterForgetsAGroup) {
  GuardedNameServer s(ctx, sim);
  const std::string own = s.StartBroker("broker-a");
  s.StartBroker("broker-b");
  const std::string other = s.StartBroker("broker-c", {{"brokerClusterName", "Other"}});
  s.KillBroker("broker-b");
  const auto forgets = [&](const access::Credentials& user) {
    return s.CodeOf(user, wire::RequestCode::kCleanBrokerData,
                    {{"clusterName", "DefaultCluster"}, {"brokerName", "broker-b"}});
  };
  s.Tell(other, wire::RequestCode::kAuthCreateUser, {kClerk.name, kClerk.secret, "Super"});
  s.Tell(own, wire::RequestCode::kAuthCreateUser, {kClerk.name, kClerk.secret});
  EXPECT_EQ(forgets({}), kDeniedThere);
  EXPECT_EQ(forgets(kClerk), kDeniedThere);
  s.AllowClerk(own, "Cluster:DefaultCluster", "Update");
  EXPECT_EQ(forgets(kClerk), kDoneThere);
}

// ACCESS-31. Each broker has a topic with its own name.
SIM_TEST(NameServerAccess, OneBrokersUserDeletesNoRouteOfAnother) {
  GuardedNameServer s(ctx, sim);
  const std::string broker = s.StartBroker("broker-a");
  s.StartBroker("broker-b");
  s.Tell(broker, wire::RequestCode::kAuthCreateUser, {kClerk.name, kClerk.secret, "Super"});
  EXPECT_EQ(s.DeletesTopic(kClerk, "broker-b"), kDeniedThere);
  EXPECT_EQ(s.DeletesTopic(kClerk, "broker-a"), kDoneThere);
}

// ACCESS-21, ACCESS-31. Anybody can make a Super user at the open broker.
SIM_TEST(NameServerAccess, AnOpenBrokerOpensNothing) {
  GuardedNameServer s(ctx, sim, {{"routeAuthenticationEnabled", "true"}});
  const auto reads_lists = [&] {
    return s.CodeOf(kClerk, wire::RequestCode::kGetAllTopicListFromNameServer, {});
  };
  const std::string open = s.StartBroker("broker-a", {{"accessLogOnly", "true"}});
  s.Tell(open, wire::RequestCode::kAuthCreateUser, {kClerk.name, kClerk.secret, "Super"});
  EXPECT_EQ(s.PutsKey(kClerk), kDeniedThere);
  EXPECT_EQ(reads_lists(), kDoneThere);

  const std::string closed = s.StartBroker("broker-b");
  EXPECT_EQ(s.PutsKey(kClerk), kDeniedThere);
  EXPECT_EQ(s.DeletesTopic(kClerk, "broker-a"), kDeniedThere);
  EXPECT_EQ(reads_lists(), kDeniedThere);
  s.Tell(closed, wire::RequestCode::kAuthCreateUser, {kClerk.name, kClerk.secret, "Super"});
  EXPECT_EQ(s.DeletesTopic(kClerk, "broker-a"), kDoneThere);
  EXPECT_EQ(reads_lists(), kDoneThere);
}

// Responds to questions without a proof of the inner secret.
struct BrokerWithoutProofs final : remoting::RequestHandler {
  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override {
    const auto question = wire::FromJson<access::Question>(request.body).value();
    wire::RemotingCommand answer = wire::MakeResponse(request, kDoneThere, "");
    answer.body = Bytes::Copy(fmt::format(R"({{"allowed":{},"reason":"a reason"}})",
                                          is_open || question.user == kClerk.name));
    connection->Reply(request, std::move(answer));
  }
  void ConnectionClosed(remoting::Connection&) override {}

  bool is_open = false;
};

// ACCESS-31.
SIM_TEST(NameServerAccess, AVerdictCountsOnlyIfItsBrokerRefusesACallerWithoutAName) {
  GuardedNameServer s(ctx, sim);
  BrokerWithoutProofs mock;
  const auto server =
      remoting::Server::Listen(ctx, sim.runtime(), {sim.test_machine().ip(), 0}, mock).value();
  EXPECT_EQ(s.Registers(SimulatedInnerUser(), server->local().ToString()), kDoneThere);
  EXPECT_EQ(s.CodeOverLast(kClerk, wire::RequestCode::kGetNamesrvConfig), kDoneThere);
  mock.is_open = true;
  EXPECT_EQ(s.CodeOverLast(kClerk, wire::RequestCode::kGetNamesrvConfig), kDeniedThere);
  server->Close(ctx);
}

// ACCESS-57. A broker has registered, and a server without the secret has its address.
SIM_TEST(NameServerAccess, AVerdictNeedsAProofIfItsBrokerHasAskedForOne) {
  GuardedNameServer s(ctx, sim);
  BrokerWithoutProofs mock;
  const auto server =
      remoting::Server::Listen(ctx, sim.runtime(), {sim.test_machine().ip(), 0}, mock).value();
  const std::string address = server->local().ToString();
  const KeyValues asks_for_proof = {{"serverNonce", "a nonce"}};
  EXPECT_EQ(s.Registers(SimulatedInnerUser(), address, asks_for_proof), kDoneThere);
  EXPECT_EQ(s.CodeOverLast(kClerk, wire::RequestCode::kGetNamesrvConfig),
            wire::ResponseCode::kSystemError);
  // A registration such as Apache's asks for no proof.
  EXPECT_EQ(s.Registers(SimulatedInnerUser(), address), kDoneThere);
  EXPECT_EQ(s.CodeOverLast(kClerk, wire::RequestCode::kGetNamesrvConfig), kDoneThere);
  // A broker that signs as the first user may not have the NameServer's inner secret.
  EXPECT_EQ(s.Registers(kFirstAdmin, address, asks_for_proof), kDoneThere);
  EXPECT_EQ(s.CodeOverLast(kClerk, wire::RequestCode::kGetNamesrvConfig), kDoneThere);
  server->Close(ctx);
}

}  // namespace
}  // namespace rmq::simtest
