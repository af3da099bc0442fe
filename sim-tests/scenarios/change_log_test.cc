// The log says who has changed what, at each kind of server and on each way to it.
#include "access/delegation.h"
#include "client/admin/admin.h"
#include "scenarios/replica_scenario.h"
#include "wire/access_bodies.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::ContainsRegex;
using testing::ElementsAre;
using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;
using wire::RequestCode;

class WholeLog final : public sim::LogSink {
 public:
  void Write(Tick, std::string_view, runtime::LogLevel, std::string_view,
             std::string_view line) override {
    lines.emplace_back(line);
  }
  std::vector<std::string> lines;
};

WholeLog& TheWholeLog() {
  static WholeLog log;
  return log;
}

sim::SimulationOptions WithWholeLog() {
  TheWholeLog().lines.clear();
  sim::SimulationOptions options;
  options.log_sink = &TheWholeLog();
  return options;
}

// A controller pair, and the operator Ann on the test's machine.
struct AuditedGroup : ReplicaScenario {
  AuditedGroup(Context& context, sim::Simulation& simulation)
      : ReplicaScenario(context, simulation,
                        {.mode = GroupMode::kController,
                         .size = 2,
                         .keys = {{"initAuthenticationUser",
                                   R"({"username":"ann","password":"ann-s3cret"})"}}}),
        ctx(context),
        master(Begin()),
        ann(fmt::format(" by User:ann at {}:", simulation.test_machine().ip().ToString())) {}

  // The one line that the request leaves in the logs of all servers.
  std::string LineOf(const std::string& address, RequestCode code, const KeyValues& fields,
                     std::string_view body = {}) {
    wire::RemotingCommand request = wire::MakeRequest(code);
    for (const auto& [key, value] : fields) request.ext_fields.Set(key, value);
    request.body = Bytes::Copy(body);
    access::SignerFor({"ann", "ann-s3cret"})(request);
    EXPECT_TRUE(client().Call(ctx, address, std::move(request)).has_value());
    const std::vector<std::string> lines = TakeLines(code);
    EXPECT_EQ(lines.size(), 1U) << testing::PrintToString(lines);
    return lines.empty() ? "" : lines.front();
  }
  static std::vector<std::string> TakeLines(RequestCode code) {
    std::vector<std::string> lines = std::exchange(TheWholeLog().lines, {});
    EXPECT_THAT(lines, testing::Each(Not(HasSubstr("s3cret"))));
    std::erase_if(lines,
                  [&](const auto& line) { return !line.starts_with(wire::RequestCodeName(code)); });
    return lines;
  }
  std::string At(int member) { return group().broker_at(member).address; }

  Context& ctx;
  const int master;
  const std::string ann;
};

// ACCESS-42.
SIM_TEST_OPTIONS(ChangeLog, NamesUserAddressAndThingAtEachServer, 1, WithWholeLog()) {
  AuditedGroup g(ctx, sim);
  TheWholeLog().lines.clear();
  const std::string broker = g.At(g.master);
  EXPECT_THAT(g.LineOf(broker, RequestCode::kUpdateAndCreateSubscriptionGroup, {},
                       R"({"groupName":"audit"})"),
              AllOf(HasSubstr(" groupName audit" + g.ann), EndsWith(": SUCCESS")));
  EXPECT_THAT(g.LineOf(broker, RequestCode::kUpdateAndCreateTopicList, {},
                       R"({"topicConfigList":[{"topicName":"a"},{"topicName":"b"}]})"),
              HasSubstr(" topicName a,b" + g.ann));
  EXPECT_THAT(g.LineOf(broker, RequestCode::kInvokeBrokerToResetOffset,
                       {{"topic", "orders"}, {"group", "billing"}, {"timestamp", "7"}}),
              HasSubstr(" topic orders group billing timestamp 7" + g.ann));
  EXPECT_THAT(g.LineOf(broker, RequestCode::kUpdateBrokerConfig, {}, "traceOn=false"),
              HasSubstr(" keys traceOn" + g.ann));
  EXPECT_THAT(g.LineOf(g.name_servers().name_server_list(), RequestCode::kWipeWritePermOfBroker,
                       {{"brokerName", "broker-a"}}),
              HasSubstr(" brokerName broker-a" + g.ann));
  EXPECT_THAT(g.LineOf(g.group().controllers().address(0), RequestCode::kUpdateControllerConfig, {},
                       "enableElectUncleanMaster=true"),
              HasSubstr(" keys enableElectUncleanMaster" + g.ann));
}

// ACCESS-42.
SIM_TEST_OPTIONS(ChangeLog, NamesTheClientOfAReplicaOrOfAProxy, 1, WithWholeLog()) {
  AuditedGroup g(ctx, sim);
  EXPECT_THAT(g.LineOf(g.At(1 - g.master), RequestCode::kDeleteTopicInBroker, {{"topic", "old"}}),
              AllOf(HasSubstr(" topic old" + g.ann), EndsWith(" through a replica: SUCCESS")));
  const access::Proxied proxied{.source = IpAddress::V4(192, 168, 7, 1), .proxy_user = "inner"};
  const access::Proof proof{.user = "bob", .signed_text = "now", .signature = "AB"};
  EXPECT_THAT(g.LineOf(g.At(g.master), RequestCode::kDeleteTopicInBroker,
                       {{"topic", "old"},
                        {std::string(access::kProxiedField), proxied.ToString()},
                        {std::string(access::kProofField), proof.ToString()}}),
              ContainsRegex(" by User:bob at 192.168.7.1 through a proxy at 10[.]"));
}

// ACCESS-42.
SIM_TEST_OPTIONS(ChangeLog, HasNoSecret, 1, WithWholeLog()) {
  AuditedGroup g(ctx, sim);
  const std::string broker = g.At(g.master);
  EXPECT_THAT(g.LineOf(broker, RequestCode::kAuthCreateUser, {{"username", "bob"}},
                       wire::EncodeUserInfo({"bob", "s3cret", "Super"})),
              HasSubstr(" username bob userType Super password (hidden)" + g.ann));
  g.LineOf(broker, RequestCode::kAuthUpdateUser, {{"username", "bob"}}, R"({"password": s3cret)");
  EXPECT_THAT(
      g.LineOf(
          broker, RequestCode::kAuthCreateAcl, {},
          wire::EncodeAclInfo({"User:bob", {{"", {{"Topic:a", {"Pub", "Sub"}, {}, "Allow"}}}}})),
      HasSubstr(" subject User:bob resource Topic:a actions Pub,Sub decision Allow" + g.ann));
  EXPECT_THAT(g.LineOf(broker, RequestCode::kUpdateBrokerConfig, {}, "formerInnerSecretKey=s3cret"),
              EndsWith(": NO_PERMISSION"));
  g.LineOf(g.name_servers().name_server_list(), RequestCode::kPutKvConfig,
           {{"namespace", "n"}, {"key", "k"}, {"value", "s3cret"}});
}

// ACCESS-43.
SIM_TEST_OPTIONS(ChangeLog, HasTheOffsetsThatOperatorsSetAndNotThoseOfConsumers, 1,
                 WithWholeLog()) {
  AuditedGroup g(ctx, sim);
  g.SendMany(g.master, "m", 3);
  ASSERT_EQ(g.Commit(g.master, 1), wire::ResponseCode::kSuccess);
  ASSERT_TRUE(client::UpdateConsumerOffset(ctx, g.client(), g.At(g.master), "billing",
                                           {"orders", "broker-a", 0}, QueueOffset{2})
                  .has_value());
  EXPECT_THAT(AuditedGroup::TakeLines(RequestCode::kUpdateConsumerOffset),
              ElementsAre(HasSubstr(" group billing queueId 0 commitOffset 2 by (unsigned) at ")));
}

}  // namespace
}  // namespace rmq::simtest
