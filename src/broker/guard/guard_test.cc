// Access control at a single broker: spec/access.md.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "access/delegation.h"
#include "access/refusal_log.h"
#include "broker/guard/refusal_counts.h"
#include "broker/pop/pop_for_test.h"
#include "metrics/scrape_for_test.h"
#include "runtime/dial.h"
#include "wire/access_bodies.h"
#include "wire/client_headers.h"
#include "wire/config_description.h"
#include "wire/message_id.h"
#include "wire/message_sys_flag.h"
#include "wire/route_data.h"

namespace rmq::broker {
namespace {

using access::Credentials;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

constexpr ResponseCode kServed = ResponseCode::kSuccess;
constexpr ResponseCode kRefused = ResponseCode::kNoPermission;
const Credentials kNobody;
const Credentials kRoot{"root", "root-secret"};
const Credentials kAlice{"alice", "alice-secret"};

KeyValues ClosedWith(KeyValues keys = {}) {
  keys.insert(keys.begin(),
              {{"authenticationEnabled", "true"},
               {"authorizationEnabled", "true"},
               {"initAuthenticationUser", R"({"username":"root","password":"root-secret"})"}});
  return keys;
}

RemotingCommand Signed(const Credentials& user, RemotingCommand request) {
  if (!user.empty()) access::SignerFor(user)(request);
  return request;
}

RemotingCommand UserRequest(RequestCode code, const wire::UserInfo& user) {
  return RawRequest(code, {{"username", user.username}}, wire::EncodeUserInfo(user));
}

// With the topics T and Secret, a message in each, and Alice, who may do nothing.
struct ClosedBroker {
  ClosedBroker(Context& context, sim::Simulation& sim, KeyValues keys = {})
      : ctx(context), world(sim), broker(sim), client(ctx, sim) {
    EXPECT_TRUE(broker.StartAndWait(ctx, ClosedWith(std::move(keys))));
    for (const std::string topic : {"T", "Secret"}) {
      EXPECT_EQ(CodeOf(kRoot, CreateTopicRequest(topic, 1)), kServed);
      EXPECT_EQ(CodeOf(kRoot, SendRequest({.topic = topic, .body = "in " + topic})), kServed);
    }
    EXPECT_EQ(
        CodeOf(kRoot, UserRequest(RequestCode::kAuthCreateUser, {kAlice.name, kAlice.secret})),
        kServed);
  }

  RemotingCommand Ask(const Credentials& user, RemotingCommand request) {
    return client.Ask(broker, Signed(user, std::move(request)));
  }
  ResponseCode CodeOf(const Credentials& user, RemotingCommand request) {
    return Ask(user, std::move(request)).response_code();
  }
  std::string TextOf(const Credentials& user, RemotingCommand request) {
    return std::string(Ask(user, std::move(request)).body.text());
  }
  // From the broker's own machine, which calls it at `ip`.
  RemotingCommand AskLocally(const Credentials& user, const RemotingCommand& request,
                             const IpAddress& ip = IpAddress::Loopback()) {
    const Endpoint at{.ip = ip, .port = Endpoint::Parse(broker.address()).value().port};
    RemotingCommand response;
    sim::Process& tool =
        world.Start(broker.machine(), "tool", [&](Context& own, runtime::Runtime& runtime) {
          remoting::Client local(runtime, nullptr);
          Context timed = own.WithTimeout(seconds(5));
          response = local.Call(timed, at.ToString(), Signed(user, request)).value();
          local.Close(own);
        });
    world.WaitForEnd(ctx, tool).value();
    return response;
  }
  std::string LocalTextOf(const Credentials& user, const RemotingCommand& request) {
    return std::string(AskLocally(user, request).body.text());
  }
  void Allow(const std::string& resource, std::vector<std::string> actions,
             std::vector<std::string> sources = {}) {
    const wire::AclInfo acl{"User:alice",
                            {{"", {{resource, std::move(actions), std::move(sources), "Allow"}}}}};
    EXPECT_EQ(CodeOf(kRoot, RawRequest(RequestCode::kAuthCreateAcl, {}, wire::EncodeAclInfo(acl))),
              kServed);
  }
  RemotingCommand AskToDeny(const std::string& resource, std::vector<std::string> actions) {
    const wire::AclInfo acl{"User:alice", {{"", {{resource, std::move(actions), {}, "Deny"}}}}};
    return Ask(kRoot, RawRequest(RequestCode::kAuthCreateAcl, {}, wire::EncodeAclInfo(acl)));
  }
  void Deny(const std::string& resource, std::vector<std::string> actions) {
    EXPECT_EQ(AskToDeny(resource, std::move(actions)).response_code(), kServed);
  }
  // Whether a lookup of the key "k" shows Alice the body.
  bool Finds(const std::string& topic, std::string_view body) {
    return TextOf(kAlice,
                  RawRequest(RequestCode::kQueryMessage, {{"topic", topic},
                                                          {"key", "k"},
                                                          {"maxNum", "32"},
                                                          {"beginTimestamp", "0"},
                                                          {"endTimestamp", "9000000000000"}}))
        .contains(body);
  }
  std::string FirstOffsetOf(const std::string& topic) {
    const RemotingCommand pulled = Ask(kRoot, PullRequestOf({.topic = topic}));
    return fmt::to_string(
        wire::DecodeStoredMessage(pulled.body.view()).value().physical_offset.value);
  }
  void Restart(KeyValues keys) {
    broker.Kill();
    client.Disconnect(broker);
    EXPECT_TRUE(broker.StartAndWait(ctx, ClosedWith(std::move(keys))));
  }

  Context& ctx;
  sim::Simulation& world;
  TestBroker broker;
  TestClient client;
};

// ACCESS-3.
SIM_TEST(Guard, AnUnknownUserAndAWrongSecretGetOneAnswer) {
  ClosedBroker b(ctx, sim);
  EXPECT_EQ(b.Ask({"alice", "guess"}, SendRequest({})).remark,
            b.Ask({"eve", "guess"}, SendRequest({})).remark);
  EXPECT_EQ(b.CodeOf({"eve", ""}, SendRequest({})), kRefused);
  EXPECT_EQ(b.CodeOf({"root", ""}, SendRequest({})), kRefused);
}

// METRICS-32, ACCESS-44.
SIM_TEST(Guard, CountsRefusalsByUserAndReasonAndMakesNoSeriesOfUnknownNames) {
  ClosedBroker b(ctx, sim, {{"metricsExporterType", "PROM"}, {"sendRateLimits", "Topic:Slow=1"}});
  const auto scrape = [&] {
    return metrics::Scrape(ctx, sim.runtime(), {b.broker.machine().ip(), 5557});
  };
  const auto status = [&] {
    return b.TextOf(kRoot, RawRequest(RequestCode::kGetBrokerRuntimeInfo, {}));
  };
  b.Ask(kRoot, PullRequestOf({.group = "G"}));
  b.Ask(kNobody, SendRequest({}));
  b.Ask(kAlice, SendRequest({}));
  for (int i = 0; i < 3; ++i) {
    b.Ask({"alice", "guess"}, PullRequestOf({.group = "G"}));
    b.Ask({fmt::format("eve{}", i), "guess"}, PullRequestOf({.group = fmt::format("eve{}", i)}));
    b.Ask(kRoot, SendRequest({.topic = "Slow"}));
  }
  const metrics::Scraped page = scrape();
  constexpr std::string_view kName = "rocketmq_refused_requests_total";
  EXPECT_EQ(page.Sum(kName, {R"(reason="unsigned")", R"(user="")"}), 1);
  EXPECT_EQ(page.Sum(kName, {R"(reason="no_permission")", R"(user="alice")"}), 1);
  EXPECT_EQ(page.Sum(kName, {R"(reason="wrong_password")", R"(user="alice")"}), 3);
  EXPECT_EQ(page.Sum(kName, {R"(reason="unknown_user")", R"(user="")"}), 3);
  EXPECT_EQ(page.Sum(kName, {R"(reason="rate_limit")", R"(user="root")"}), 2);
  EXPECT_THAT(page.series, testing::Each(testing::Key(Not(HasSubstr("eve0")))));
  EXPECT_THAT(status(), AllOf(HasSubstr(R"("accessRefusals.G.wrong_password.alice":"3")"),
                              HasSubstr(R"("accessRefusals..unknown_user.":"3")")));
  ctx.SleepFor(seconds(61)).value();
  EXPECT_THAT(status(), Not(HasSubstr("accessRefusals.")));
}

// ACCESS-44.
TEST(RefusalCounts, HasABoundedNumberOfKeys) {
  RefusalCounts counts;
  for (int i = 0; i < 2000; ++i)
    counts.Add(RefusalReason::kDisabled, fmt::to_string(i), "", Tick{});
  std::map<std::string, std::string> status;
  counts.Describe(status, Tick{});
  EXPECT_EQ(status.size(), 200U);
}

// CONN-16: a connection does not sign its probe.
SIM_TEST(Guard, AnswersTheProbeOfAnIdleConsumer) {
  ClosedBroker b(ctx, sim);
  EXPECT_EQ(b.CodeOf(kNobody, RawRequest(RequestCode::kCheckClientConfig, {}, "{}")), kServed);
  EXPECT_EQ(b.CodeOf(kNobody, RawRequest(RequestCode::kCheckClientConfig, {}, R"({"group":"G"})")),
            kRefused);
}

// LITE-11.
SIM_TEST(Guard, ALiteTopicHasTheRightsOfItsParentAndALightQueueItsOwn) {
  ClosedBroker b(ctx, sim, {{"enableLmq", "true"}, {"enableMultiDispatch", "true"}});
  b.Allow("Topic:T", {"Pub", "Sub"});
  b.Allow("Group:G", {"Sub"});
  for (const std::string parent : {"T", "Secret"}) {
    EXPECT_EQ(b.CodeOf(kRoot, CreateTopicWith(parent, "+message.type=LITE")), kServed);
    b.Ask(kRoot, SendRequest({.topic = parent, .properties = Property("__LITE_TOPIC", "a")}));
  }
  EXPECT_THAT(BodiesOf(b.Ask(kAlice, PullRequestOf({.topic = "%LMQ%$T$a"}))), ElementsAre("hello"));
  EXPECT_EQ(b.CodeOf(kAlice, PullRequestOf({.topic = "%LMQ%$Secret$a"})), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(RequestCode::kLiteSubscriptionCtl, {},
                                        R"({"subscriptionSet":[{"group":"G","topic":"Secret"}]})")),
            kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(RequestCode::kPurgeTopic, {{"topic", "T"}})), kRefused);
  const RemotingCommand send =
      SendRequest({.properties = Property("INNER_MULTI_DISPATCH", "%LMQ%x")});
  EXPECT_EQ(b.CodeOf(kAlice, send), kRefused);
  b.Allow("Topic:%LMQ%x", {"Pub"});
  EXPECT_EQ(b.CodeOf(kAlice, send), kServed);
}

// LITE-11.
SIM_TEST(Guard, ARetryNeedsNoRightOnTheLightQueuesOfItsMessage) {
  ClosedBroker b(ctx, sim, {{"enableLmq", "true"}, {"enableMultiDispatch", "true"}});
  b.Allow("Group:G", {"Sub"});
  const RemotingCommand retry =
      SendRequest({.topic = "%RETRY%G", .properties = Property("INNER_MULTI_DISPATCH", "%LMQ%x")});
  EXPECT_EQ(b.CodeOf(kAlice, retry), kServed);
}

// LITE-11.
SIM_TEST(Guard, BindingAConsumerGroupNeedsARightOnTheParentTopic) {
  ClosedBroker b(ctx, sim);
  b.Allow("Group:G", {"All"});
  b.Allow("Topic:T", {"Sub"});
  const auto bound_to = [](std::string_view parent) {
    return fmt::format(R"({{"groupName":"G","attributes":{{"+lite.bind.topic":"{}"}}}})", parent);
  };
  const RequestCode update = RequestCode::kUpdateAndCreateSubscriptionGroup;
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(update, {}, bound_to("Secret"))), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroupList, {},
                                        R"({"groupConfigList":[)" + bound_to("Secret") + "]}")),
            kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(update, {}, bound_to("T"))), kServed);
}

// LITE-11.
SIM_TEST(Guard, ARequestAboutABoundConsumerGroupNeedsItsRightOnTheParentTopic) {
  ClosedBroker b(ctx, sim);
  b.Allow("Group:*", {"All"});
  EXPECT_EQ(b.CodeOf(kRoot, CreateTopicWith("Secret", "+message.type=LITE")), kServed);
  EXPECT_EQ(b.CodeOf(kRoot,
                     RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {},
                                R"({"groupName":"G","attributes":{"+lite.bind.topic":"Secret"}})")),
            kServed);
  const std::vector<RemotingCommand> requests = {
      RawRequest(RequestCode::kGetLiteGroupInfo, {{"group", "G"}, {"topK", "10"}}),
      RawRequest(RequestCode::kTriggerLiteDispatch, {{"group", "G"}}),
      RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "G"}}),
      RawRequest(RequestCode::kQueryTopicsByConsumer, {{"group", "G"}}),
      RawRequest(RequestCode::kCloneGroupOffset, {{"srcGroup", "G"}, {"destGroup", "H"}})};
  for (const RemotingCommand& request : requests) {
    EXPECT_EQ(b.CodeOf(kAlice, request), kRefused) << request.code;
  }
  b.Allow("Topic:Secret", {"Get", "Update"});
  for (const RemotingCommand& request : requests) {
    EXPECT_EQ(b.CodeOf(kAlice, request), kServed) << request.code;
  }
}

// ACCESS-8.
SIM_TEST(Guard, AnswersTheCreationOfAnExistingUserAsApacheDoes) {
  ClosedBroker b(ctx, sim);
  const RemotingCommand answer =
      b.Ask(kRoot, UserRequest(RequestCode::kAuthCreateUser, {kAlice.name, "another"}));
  EXPECT_EQ(answer.response_code(), kRefused);
  EXPECT_EQ(answer.remark, "The user is existed: " + kAlice.name);
}

// JSON-8.
SIM_TEST(Guard, RefusesAUsernameThatWouldMakeTheTableUnreadable) {
  ClosedBroker b(ctx, sim);
  EXPECT_THAT(b.Ask(kRoot, UserRequest(RequestCode::kAuthCreateUser, {"@type", "secret"})).remark,
              HasSubstr("@type is reserved"));
}

// ACCESS-6.
SIM_TEST(Guard, AProducerAndAConsumerNeedTheirTopicAndGroupAlone) {
  ClosedBroker b(ctx, sim, {{"traceTopicEnable", "true"}});
  EXPECT_THAT(b.Ask(kAlice, SendRequest({})).remark,
              AllOf(HasSubstr("Pub on Topic:T"), HasSubstr("no policy matches")));
  b.Allow("Topic:T", {"Pub", "Sub"});
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, PullRequestOf({})), kRefused);
  b.Allow("Group:G", {"Sub"});
  EXPECT_THAT(BodiesOf(b.Ask(kAlice, PullRequestOf({}))), ElementsAre("in T", "hello"));
  EXPECT_EQ(b.CodeOf(kAlice, HeartbeatRequest(ConsumerHeartbeat("c", "G", "%RETRY%G"))), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, HeartbeatRequest(ConsumerHeartbeat("c", "G", "Secret"))), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({.topic = "%RETRY%G"})), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({.topic = "RMQ_SYS_TRACE_TOPIC"})), kServed);
  for (const char* topic : {"%RETRY%H", "%DLQ%G", "RMQ_SYS_TRACE_TOPIC", "SCHEDULE_TOPIC_XXXX"}) {
    EXPECT_THAT(b.Ask(kAlice, PullRequestOf({.topic = topic})).remark, HasSubstr("no policy"))
        << topic;
  }
}

// ACCESS-7.
SIM_TEST(Guard, AnOffsetReachesNoMessageOfAnotherTopic) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:T", {"Pub", "Sub"});
  b.Allow("Group:G", {"Sub"});
  const auto at = [](RequestCode code, const std::string& offset) {
    return RawRequest(code, {{"topic", "T"},
                             {"originTopic", "T"},
                             {"group", "G"},
                             {"delayLevel", "-1"},
                             {"offset", offset},
                             {"producerGroup", ""},
                             {"tranStateTableOffset", "0"},
                             {"commitOrRollback", "8"},
                             {"msgId", ""},
                             {"commitLogOffset", offset}});
  };
  const RemotingCommand half =
      b.Ask(kRoot, SendRequest({.topic = "Secret", .properties = Property("TRAN_MSG", "true")}));
  const auto half_id = wire::OffsetMessageId::Parse(half.ext_fields.Find("msgId").value()).value();
  for (const RequestCode code : {RequestCode::kViewMessageById, RequestCode::kConsumerSendMsgBack,
                                 RequestCode::kEndTransaction}) {
    const std::string secret = code == RequestCode::kEndTransaction
                                   ? fmt::to_string(half_id.physical_offset.value)
                                   : b.FirstOffsetOf("Secret");
    EXPECT_THAT(b.Ask(kAlice, at(code, secret)).remark, HasSubstr("on Topic:Secret"));
    for (const std::string& odd : {"+" + secret, " " + secret, secret + " "}) {
      EXPECT_NE(b.CodeOf(kAlice, at(code, odd)), kServed) << odd;
    }
  }
  EXPECT_EQ(b.CodeOf(kAlice, at(RequestCode::kViewMessageById, b.FirstOffsetOf("T"))), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, at(RequestCode::kConsumerSendMsgBack, b.FirstOffsetOf("T"))), kServed);
}

// BROKER-25, STORE-13.
SIM_TEST(Guard, FindsTheTopicOfAMessageBehindAnUnsyncedChangeOfATopic) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:T", {"Pub", "Sub", "Get"});
  b.broker.disk().SetThrottle(0, 4000);  // A sync of a page takes a second.
  std::optional<RemotingCommand> created;
  b.client.AskAsync(b.broker, Signed(kRoot, CreateTopicRequest("Other")), created);
  ctx.SleepFor(milliseconds(10)).value();
  const RemotingCommand sent = b.Ask(kAlice, SendRequest({}));
  ASSERT_FALSE(created.has_value());
  const auto id = wire::OffsetMessageId::Parse(sent.ext_fields.Find("msgId").value()).value();
  const RemotingCommand view =
      RawRequest(RequestCode::kViewMessageById,
                 {{"topic", "T"}, {"offset", fmt::to_string(id.physical_offset.value)}});
  EXPECT_EQ(b.CodeOf(kAlice, view), kServed);
}

// ACCESS-7, BROKER-105. After a power cut any message may lie where a half message was.
SIM_TEST(Guard, ACommitWhoseHalfMessageWasOverwrittenIsCountedAsDropped) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:T", {"Pub"});
  const RemotingCommand half =
      b.Ask(kRoot, SendRequest({.topic = "Secret", .properties = Property("TRAN_MSG", "true")}));
  const auto half_id = wire::OffsetMessageId::Parse(half.ext_fields.Find("msgId").value()).value();
  const int64_t plain = std::stoll(b.FirstOffsetOf("Secret"));
  for (const int64_t offset : {plain, plain + 1, half_id.physical_offset.value, plain + 100'000}) {
    wire::EndTransactionRequestHeader commit{
        .topic = "T",
        .producer_group = "P",
        .commit_log_offset = offset,
        .commit_or_rollback = static_cast<int32_t>(wire::TransactionType::kCommit),
        .msg_id = "lost"};
    commit.tran_state_table_offset = 1;
    EXPECT_EQ(b.CodeOf(kAlice, wire::MakeRequest(RequestCode::kEndTransaction, commit)),
              offset == half_id.physical_offset.value ? ResponseCode::kNoPermission
                                                      : ResponseCode::kSystemError);
    commit.topic = "Secret";
    EXPECT_EQ(b.CodeOf(kAlice, wire::MakeRequest(RequestCode::kEndTransaction, commit)),
              ResponseCode::kNoPermission);
  }
  EXPECT_THAT(b.TextOf(kRoot, wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo)),
              HasSubstr(R"("droppedMessages":"4")"));
}

// BROKER-ADMIN-12.
SIM_TEST(Guard, AConsumerSeesNoSignatureOfAnOperator) {
  ClosedBroker b(ctx, sim);
  b.Allow("*", {"Sub"});
  ASSERT_EQ(b.CodeOf(kAlice, HeartbeatRequest(ConsumerHeartbeat("c", "G", "T"))), kServed);
  access::Proxied proxied{.source = IpAddress::V4(192, 168, 7, 1), .proxy_user = kRoot.name};
  proxied.signature = access::SigningKey(kRoot.secret).SignText(proxied.SignedText());
  RemotingCommand request =
      RawRequest(RequestCode::kGetConsumerRunningInfo, {{"consumerGroup", "G"}, {"clientId", "c"}});
  request.ext_fields.Set(access::kProxiedField, proxied.ToString());
  ASSERT_EQ(b.CodeOf(kRoot, request), kServed);
  std::vector<std::string_view> keys;
  for (const auto field : b.client.asked().back().ext_fields) keys.push_back(field.key);
  EXPECT_THAT(keys, testing::UnorderedElementsAre("consumerGroup", "clientId"));
}

// ACCESS-6.
SIM_TEST(Guard, NoPolicyAllowsASendToTheTimerTopic) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:rmq*", {"Pub"});
  const SendSpec timer{.topic = "rmq_sys_wheel_timer",
                       .properties = Property("TIMER_OUT_MS", "1") +
                                     Property("REAL_TOPIC", "Secret") + Property("REAL_QID", "0")};
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest(timer)), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest(timer, RequestCode::kSendReplyMessageV2)), kRefused);
  ctx.SleepFor(seconds(3)).value();
  EXPECT_THAT(BodiesOf(b.Ask(kRoot, PullRequestOf({.topic = "Secret"}))), ElementsAre("in Secret"));
}

// ACCESS-7.
SIM_TEST(Guard, HandsAConsumerNoMessageOfADeniedTopic) {
  ClosedBroker b(ctx, sim);
  b.Allow("*", {"Sub"});
  b.Deny("Topic:Secret", {"All"});
  ASSERT_EQ(b.CodeOf(kAlice, HeartbeatRequest(ConsumerHeartbeat("c", "G", "T"))), kServed);
  const auto hand_over = [&](const std::string& topic) {
    const RemotingCommand sent = b.Ask(kRoot, SendRequest({.topic = topic}));
    const std::string id(sent.ext_fields.Find("msgId").value());
    return b.CodeOf(kAlice, RawRequest(RequestCode::kConsumeMessageDirectly,
                                       {{"consumerGroup", "G"}, {"clientId", "c"}, {"msgId", id}}));
  };
  EXPECT_EQ(hand_over("T"), kServed);
  EXPECT_EQ(hand_over("Secret"), kRefused);
  b.Allow("*", {"Get"});
  EXPECT_EQ(hand_over("T"), kRefused);  // ACCESS-26
}

// ACCESS-5.
SIM_TEST(Guard, ADenyOfSubKeepsATopicFromLookups) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:*", {"All"});
  b.Deny("Topic:Secret", {"Pub", "Sub"});
  for (const std::string topic : {"T", "Secret"}) {
    b.Ask(kRoot,
          SendRequest({.topic = topic, .body = "keyed", .properties = Property("KEYS", "k")}));
    EXPECT_EQ(b.Finds(topic, "keyed"), topic == "T");
    EXPECT_EQ(b.CodeOf(kAlice, RawRequest(RequestCode::kViewMessageById,
                                          {{"offset", b.FirstOffsetOf(topic)}})),
              topic == "T" ? kServed : kRefused);
  }
}

// ACCESS-5.
SIM_TEST(Guard, AReaderWhoIsDeniedPubGetsTheRouteOfAProxy) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:*", {"Pub", "Sub"});
  const auto gets_route = [&] {
    access::Question question{.user = "alice"};
    question.Add(access::ResourceType::kTopic, "T", access::kPub | access::kSub);
    return wire::FromJson<access::Verdict>(b.Ask(kRoot, access::MakeQuestionRequest(question)).body)
        .value()
        .allowed;
  };
  b.Deny("Topic:T", {"Pub"});
  EXPECT_TRUE(gets_route());
  b.Deny("Topic:T", {"Pub", "Sub"});
  EXPECT_FALSE(gets_route());
}

// ACCESS-25.
SIM_TEST(Guard, ADenyIsObeyedOrRefused) {
  ClosedBroker b(ctx, sim);
  b.Allow("*", {"All"});
  b.Deny(" topic : T ", {" pub"});
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kRefused);
  ASSERT_EQ(b.CodeOf(kAlice, SendRequest({.topic = "%RETRY%G"})), kServed);
  b.Deny("Topic:%RETRY%G", {"Sub"});
  EXPECT_EQ(b.CodeOf(kAlice, PullRequestOf({.topic = "%RETRY%G"})), kRefused);
  for (const std::string resource : {"Topic:a,b", "Topic:a *", "Group:a\xc2\xa0", "Group:%RETRY%G",
                                     "Namespace:n", "Cluster:c"}) {
    EXPECT_THAT(b.AskToDeny(resource, {"Pub", "Sub"}).remark, HasSubstr("would have no effect"))
        << resource;
    b.Allow(resource, {"Pub", "Sub"});
  }
}

// ACCESS-26.
SIM_TEST(Guard, OnlyItsUserTakesAProducerOutOfItsGroup) {
  ClosedBroker b(ctx, sim);
  TestClient producer(ctx, sim);
  producer.Ask(b.broker,
               Signed(kRoot, HeartbeatRequest({.client_id = "p", .producer_data_set = {{"P"}}})));
  for (const Credentials& user : {kAlice, kRoot}) {
    b.Ask(user,
          RawRequest(RequestCode::kUnregisterClient, {{"clientID", "p"}, {"producerGroup", "P"}}));
    EXPECT_EQ(b.CodeOf(kRoot, RawRequest(RequestCode::kGetProducerConnectionList,
                                         {{"producerGroup", "P"}})) == kServed,
              user.name == kAlice.name);
  }
}

// The group H gets a retry or a dead letter of T and one of Secret, each with the key "k". Returns
// a request that views the copy of Secret.
RemotingCommand SendBackBoth(ClosedBroker& b, const std::string& delay_level) {
  for (const std::string topic : {"Secret", "T"}) {
    const RemotingCommand sent = b.Ask(
        kRoot,
        SendRequest({.topic = topic, .body = "of " + topic, .properties = Property("KEYS", "k")}));
    const auto id = wire::OffsetMessageId::Parse(sent.ext_fields.Find("msgId").value()).value();
    EXPECT_EQ(b.CodeOf(kRoot, RawRequest(RequestCode::kConsumerSendMsgBack,
                                         {{"group", "H"},
                                          {"offset", fmt::to_string(id.physical_offset.value)},
                                          {"delayLevel", delay_level}})),
              kServed);
  }
  b.ctx.SleepFor(seconds(3)).value();
  return RawRequest(RequestCode::kViewMessageById,
                    {{"offset", b.FirstOffsetOf(delay_level == "-1" ? "%DLQ%H" : "%RETRY%H")}});
}

// ACCESS-27.
SIM_TEST(Guard, GetOnAGroupShowsOnlyTheRetriesOfTopicsThatTheUserMayRead) {
  ClosedBroker b(ctx, sim);
  const RemotingCommand view = SendBackBoth(b, "1");
  b.Allow("Group:H", {"Get"});
  b.Allow("Topic:T", {"Get"});
  EXPECT_TRUE(b.Finds("%RETRY%H", "of T"));
  EXPECT_FALSE(b.Finds("%RETRY%H", "of Secret"));
  EXPECT_THAT(b.Ask(kAlice, view).remark, HasSubstr("on Topic:Secret"));
  b.Allow("Group:H", {"Sub"});
  EXPECT_TRUE(b.Finds("%RETRY%H", "of Secret"));
  EXPECT_EQ(b.CodeOf(kAlice, view), kServed);
}

// ACCESS-27.
SIM_TEST(Guard, ARightOnAllTopicsOpensNoDeadLetterOfADeniedOne) {
  ClosedBroker b(ctx, sim);
  const RemotingCommand view = SendBackBoth(b, "-1");
  const RemotingCommand pull = PullRequestOf({.topic = "%DLQ%H"});
  b.Allow("Group:G", {"Sub"});
  b.Allow("Topic:*", {"All"});
  EXPECT_EQ(b.CodeOf(kAlice, pull), kServed);
  b.Deny("Topic:Sec*", {"Sub"});
  EXPECT_EQ(b.CodeOf(kAlice, pull), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, view), kRefused);
  EXPECT_TRUE(b.Finds("%DLQ%H", "of T"));
  EXPECT_FALSE(b.Finds("%DLQ%H", "of Secret"));

  b.Allow("Group:H", {"Sub"});
  EXPECT_EQ(b.CodeOf(kAlice, pull), kServed);
  b.Deny("Group:H", {"Sub"});
  b.Allow("Topic:%DLQ%H", {"Sub"});
  EXPECT_EQ(b.CodeOf(kAlice, pull), kServed);
}

// ACCESS-27.
SIM_TEST(Guard, TheSystemsTopicsShowNoMessageOfADeniedTopic) {
  ClosedBroker b(ctx, sim, {{"traceTopicEnable", "true"}});
  b.Allow("*", {"All"});
  const std::string shared[] = {"SCHEDULE_TOPIC_XXXX", "rmq_sys_wheel_timer",
                                "RMQ_SYS_TRANS_HALF_TOPIC", "TRANS_CHECK_MAX_TIME_TOPIC",
                                "RMQ_SYS_TRACE_TOPIC"};
  for (const bool is_denied : {false, true}) {
    if (is_denied) b.Deny("Topic:Secret", {"All"});
    for (const std::string& topic : shared) {
      for (const auto& read : {PullRequestOf({.topic = topic}), PopRequestOf({.topic = topic})}) {
        EXPECT_EQ(b.Ask(kAlice, read).remark.contains("Deny All on Topic:Secret"), is_denied)
            << topic;
      }
    }
  }
  b.Allow("Topic:RMQ_SYS_TRACE_TOPIC", {"Sub"});
  EXPECT_NE(b.CodeOf(kAlice, PullRequestOf({.topic = "RMQ_SYS_TRACE_TOPIC"})), kRefused);
}

// ACCESS-7, ACCESS-27.
SIM_TEST(Guard, AGivenUpTransactionBelongsToItsTopic) {
  ClosedBroker b(ctx, sim,
                 {{"transactionCheckInterval", "1000"},
                  {"transactionTimeOut", "0"},
                  {"transactionCheckMax", "1"}});
  b.Allow("*", {"All"});
  b.Deny("Topic:Secret", {"All"});
  b.Ask(kRoot, HeartbeatRequest({.client_id = "p", .producer_data_set = {{"P"}}}));
  const RemotingCommand half =
      b.Ask(kRoot, SendRequest({.topic = "Secret",
                                .body = "undecided",
                                .properties = Property("TRAN_MSG", "true") +
                                              Property("PGROUP", "P") + Property("KEYS", "k")}));
  EXPECT_EQ(
      b.CodeOf(kAlice, RawRequest(RequestCode::kResumeCheckHalfMessage,
                                  {{"topic", "T"},
                                   {"msgId", std::string(half.ext_fields.Find("msgId").value())}})),
      kRefused);
  ctx.SleepFor(seconds(4)).value();
  EXPECT_FALSE(b.Finds("RMQ_SYS_TRANS_HALF_TOPIC", "undecided"));
  EXPECT_FALSE(b.Finds("TRANS_CHECK_MAX_TIME_TOPIC", "undecided"));
  b.Allow("Topic:Secret", {"Get"});
  EXPECT_TRUE(b.Finds("TRANS_CHECK_MAX_TIME_TOPIC", "undecided"));
}

// ACCESS-28.
SIM_TEST(Guard, TheRightToSendTracesAndRepliesGivesWayToADeny) {
  ClosedBroker b(ctx, sim, {{"traceTopicEnable", "true"}});
  const RemotingCommand sends[] = {
      SendRequest({.topic = "RMQ_SYS_TRACE_TOPIC"}),
      SendRequest({.topic = "c_REPLY_TOPIC"}, RequestCode::kSendReplyMessageV2)};
  const wire::AclInfo of_plain_file{"User:alice",
                                    {{"Default", {{"Topic:*", {"Pub", "Sub"}, {}, "Deny"}}}}};
  b.Ask(kRoot, RawRequest(RequestCode::kAuthCreateAcl, {}, wire::EncodeAclInfo(of_plain_file)));
  for (const RemotingCommand& send : sends) EXPECT_NE(b.CodeOf(kAlice, send), kRefused);
  b.Deny("*", {"All"});
  for (const RemotingCommand& send : sends) EXPECT_EQ(b.CodeOf(kAlice, send), kRefused);
}

// ACCESS-29.
SIM_TEST(Guard, OnlyAProducerWithPubOnTheTopicNowIsAskedAboutAHalfMessage) {
  ClosedBroker b(ctx, sim,
                 {{"transactionCheckInterval", "1000"},
                  {"transactionTimeOut", "0"},
                  {"transactionCheckMax", "10"}});
  TestClient alice(ctx, sim);
  alice.Ask(b.broker,
            Signed(kAlice, HeartbeatRequest({.client_id = "a", .producer_data_set = {{"P"}}})));
  b.Ask(kRoot, SendRequest({.topic = "Secret",
                            .properties = Property("TRAN_MSG", "true") + Property("PGROUP", "P")}));
  const auto is_asked_within = [&](seconds time) {
    const size_t before = alice.asked(RequestCode::kCheckTransactionState);
    ctx.SleepFor(time).value();
    return alice.asked(RequestCode::kCheckTransactionState) > before;
  };
  b.Allow("Topic:T", {"Pub"});
  EXPECT_FALSE(is_asked_within(seconds(12)));
  b.Allow("Topic:Secret", {"Pub"});
  EXPECT_TRUE(is_asked_within(seconds(2)));
  b.Ask(kRoot, UserRequest(RequestCode::kAuthDeleteUser, {"alice"}));
  EXPECT_FALSE(is_asked_within(seconds(2)));
  b.Ask(kRoot, UserRequest(RequestCode::kAuthCreateUser, {"alice", "of another Alice"}));
  b.Allow("Topic:Secret", {"Pub"});
  EXPECT_FALSE(is_asked_within(seconds(2)));

  b.Ask(kRoot, HeartbeatRequest({.client_id = "owner", .producer_data_set = {{"P"}}}));
  ctx.SleepFor(seconds(2)).value();
  EXPECT_GT(b.client.asked(RequestCode::kCheckTransactionState), 0U);
}

// ACCESS-30. The operator's requests are those of the Console's resend.
SIM_TEST(Guard, AGroupReadsAndAcknowledgesItsPopRetryTopic) {
  ClosedBroker b(ctx, sim);
  const std::string retries = "%RETRY%G_T";
  b.Allow("Group:G", {"Sub"});
  b.Allow("Topic:T", {"Sub"});
  EXPECT_EQ(b.CodeOf(kAlice, HeartbeatRequest(ConsumerHeartbeat("c", "G", retries))), kServed);
  EXPECT_NE(b.CodeOf(kAlice, CommittedRequest("G", retries, 0)), kRefused);
  ASSERT_EQ(DeliveriesOf(b.Ask(kAlice, PopRequestOf({.invisible_time = 60'000}))).size(), 1U);
  b.Ask(kRoot, CreateTopicRequest(retries, 1));
  ASSERT_EQ(b.CodeOf(kRoot, CommitRequest("G", retries, 0, 0)), kServed);
  b.Ask(kRoot, SendRequest({.topic = retries, .body = "resent"}));

  const std::vector<TestDelivery> popped = DeliveriesOf(b.Ask(kAlice, PopRequestOf()));
  ASSERT_EQ(popped.size(), 1U);
  EXPECT_EQ(b.CodeOf(kAlice, wire::MakeRequest(RequestCode::kAckMessage, AckHeaderOf(popped[0]))),
            kServed);
  EXPECT_THAT(BodiesOf(b.Ask(kAlice, PullRequestOf({.topic = retries}))), ElementsAre("resent"));
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(RequestCode::kGetMaxOffset,
                                        {{"topic", retries}, {"queueId", "0"}})),
            kServed);
  const RemotingCommand pulled = b.Ask(kRoot, PullRequestOf({.topic = retries}));
  const std::string offset = fmt::to_string(FirstPulled(pulled).physical_offset.value);
  EXPECT_EQ(
      b.CodeOf(kAlice, RawRequest(RequestCode::kConsumerSendMsgBack,
                                  {{"group", "G"}, {"offset", offset}, {"delayLevel", "-1"}})),
      kServed);
}

// ACCESS-30.
SIM_TEST(Guard, ThePopRetryTopicsNameOpensNoRetriesOfARealGroup) {
  ClosedBroker b(ctx, sim);
  const std::string retries = "%RETRY%G_T";
  b.Allow("Group:G", {"All"});
  b.Allow("Group:G_T", {"Get", "Update"});
  b.Allow("Topic:T", {"Sub"});
  b.Ask(kRoot, SendRequest({.topic = retries, .body = "of G_T"}));
  ASSERT_EQ(b.CodeOf(kRoot, CommitRequest("G_T", retries, 0, 0)), kServed);

  EXPECT_EQ(b.CodeOf(kAlice, HeartbeatRequest(ConsumerHeartbeat("c", "G", retries))), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, PullRequestOf({.topic = retries})), kRefused);
  // With an offset in that topic, pops of T would read it.
  EXPECT_EQ(b.CodeOf(kAlice, CommitRequest("G", retries, 0, 0)), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(RequestCode::kCloneGroupOffset,
                                        {{"srcGroup", "G_T"}, {"destGroup", "G"}})),
            kRefused);
  EXPECT_THAT(BodiesOf(b.Ask(kAlice, PopRequestOf())), ElementsAre("in T"));

  ASSERT_EQ(b.CodeOf(kRoot, RawRequest(RequestCode::kDeleteSubscriptionGroup,
                                       {{"groupName", "G_T"}, {"cleanOffset", "true"}})),
            kServed);
  EXPECT_EQ(b.CodeOf(kAlice, PullRequestOf({.topic = retries})), kRefused);
}

// ACCESS-30, POP-17.
SIM_TEST(Guard, AGroupMayDeadLetterWhatItPopsUntilTheGroupOfThatNameConsumes) {
  ClosedBroker b(ctx, sim);
  const std::string retries = "%RETRY%G_T";
  b.Allow("Group:G", {"Sub"});
  b.Allow("Topic:T", {"Sub"});
  ASSERT_EQ(DeliveriesOf(b.Ask(kAlice, PopRequestOf({.invisible_time = 60'000}))).size(), 1U);
  b.Ask(kRoot, SendRequest({.topic = retries, .body = "of G"}));  // It makes the group G_T.
  EXPECT_EQ(b.CodeOf(kAlice, CommitRequest("G", retries, 0, 0)), kRefused);
  ASSERT_EQ(b.CodeOf(kRoot, CommitRequest("G", retries, 0, 0)), kServed);
  ASSERT_THAT(BodiesOf(b.Ask(kAlice, PopRequestOf())), ElementsAre("of G"));

  const RemotingCommand send_back =
      RawRequest(RequestCode::kConsumerSendMsgBack,
                 {{"group", "G"}, {"offset", b.FirstOffsetOf(retries)}, {"delayLevel", "-1"}});
  EXPECT_EQ(b.CodeOf(kAlice, send_back), kServed);
  ASSERT_EQ(b.CodeOf(kRoot, CommitRequest("G_T", "T", 0, 0)), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, send_back), kRefused);
}

// ACCESS-7, BROKER-25. The body of a message is a record that names its own place in the log.
SIM_TEST(Guard, TakesNoRecordWithinABodyForAMessage) {
  ClosedBroker b(ctx, sim);
  b.Allow("*", {"All"});
  const auto send_record_of = [&](std::string_view topic) {
    const auto state = wire::FromJson<wire::KVTable>(
        b.TextOf(kRoot, wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo)));
    constexpr int64_t kBodyAt = 88;
    const CommitLogOffset at{std::stoll(state->table.at("commitLogMaxOffset")) + kBodyAt};
    const std::string properties = Property("REAL_TOPIC", "T") + Property("REAL_QID", "0");
    const wire::MessageToStore inner{
        .topic = topic, .properties = properties, .physical_offset = at};
    std::string record(wire::StoredMessageSize(inner), '\0');
    wire::EncodeStoredMessage(inner, std::as_writable_bytes(std::span(record)));
    const RemotingCommand sent = b.Ask(kAlice, SendRequest({.body = record}));
    const auto outer = wire::OffsetMessageId::Parse(sent.ext_fields.Find("msgId").value_or(""));
    EXPECT_EQ(outer.value().physical_offset + kBodyAt, at);
    return at;
  };
  const std::string offset = fmt::to_string(send_record_of("T").value);
  const RemotingCommand view =
      RawRequest(RequestCode::kViewMessageById, {{"topic", "T"}, {"offset", offset}});
  const RemotingCommand send_back =
      RawRequest(RequestCode::kConsumerSendMsgBack,
                 {{"group", "G"}, {"offset", offset}, {"delayLevel", "-1"}});
  for (const Credentials& user : {kAlice, kRoot}) {
    EXPECT_EQ(b.CodeOf(user, view), ResponseCode::kSystemError);
    EXPECT_EQ(b.CodeOf(user, send_back), ResponseCode::kSystemError);
  }

  const wire::OffsetMessageId id{.physical_offset = send_record_of("TRANS_CHECK_MAX_TIME_TOPIC")};
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(RequestCode::kResumeCheckHalfMessage,
                                        {{"topic", "T"}, {"msgId", id.ToString()}})),
            ResponseCode::kSystemError);
}

// ACCESS-6.
SIM_TEST(Guard, ChecksEachTopicInTheListOfConsumeStats) {
  ClosedBroker b(ctx, sim);
  b.Allow("Group:G", {"Get"});
  b.Allow("Topic:T", {"Get"});
  const auto stats_of = [&](const std::string& list) {
    return b.CodeOf(kAlice, RawRequest(RequestCode::kGetConsumeStats,
                                       {{"consumerGroup", "G"}, {"topicList", list}}));
  };
  EXPECT_EQ(stats_of("T;"), kServed);
  EXPECT_EQ(stats_of("T;Secret"), kRefused);
}

// ACCESS-6.
SIM_TEST(Guard, ClonesOnlyTheOffsetsOfAGroupThatTheUserMaySee) {
  ClosedBroker b(ctx, sim);
  b.Allow("Group:Copy", {"Update"});
  b.Allow("Group:G", {"Get"});
  const auto clone = [&](const std::string& source) {
    return b.CodeOf(kAlice, RawRequest(RequestCode::kCloneGroupOffset,
                                       {{"srcGroup", source}, {"destGroup", "Copy"}}));
  };
  EXPECT_EQ(clone("G"), kServed);
  EXPECT_EQ(clone("Secret"), kRefused);
}

// BROKER-25. A record within a body may have any later byte of the log as its topic size.
SIM_TEST(Guard, QuotesNoByteOfARecordThatCannotBeDecoded) {
  ClosedBroker b(ctx, sim);
  const auto state = wire::FromJson<wire::KVTable>(
      b.TextOf(kRoot, wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo)));
  constexpr int64_t kBodyAt = 88;
  const CommitLogOffset at{std::stoll(state->table.at("commitLogMaxOffset")) + kBodyAt};
  const wire::MessageToStore inner{.topic = "T", .physical_offset = at};
  std::string record(wire::StoredMessageSize(inner), '\0');
  wire::EncodeStoredMessage(inner, std::as_writable_bytes(std::span(record)));
  record[kBodyAt] = 123;
  ASSERT_EQ(b.CodeOf(kRoot, SendRequest({.body = record})), kServed);

  const RemotingCommand view =
      RawRequest(RequestCode::kViewMessageById, {{"offset", fmt::to_string(at.value)}});
  EXPECT_THAT(b.Ask(kAlice, view).remark, AllOf(HasSubstr("Corruption"), Not(HasSubstr(" 123 "))));
}

// BROKER-25.
SIM_TEST(Guard, SaysWhyAMessageCannotBeViewed) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:T", {"Get"});
  const RemotingCommand view =
      RawRequest(RequestCode::kViewMessageById, {{"topic", "T"}, {"offset", b.FirstOffsetOf("T")}});
  ASSERT_TRUE(b.broker.StopAndWait(ctx));
  const std::string log = "/store/commitlog/00000000000000000000";
  b.broker.disk().RotBit(log, b.broker.disk().ReadFile(log).value().find("in T"), 0).value();
  b.broker.disk().DropCache();
  b.Restart({});
  const std::string remark = b.Ask(kRoot, view).remark;
  ASSERT_THAT(remark, HasSubstr(": "));
  EXPECT_EQ(b.Ask(kAlice, view).remark, remark);
}

// ACCESS-9.
SIM_TEST(Guard, AHeldPollGetsNoMessageAfterItsUserIsDisabled) {
  ClosedBroker b(ctx, sim);
  b.Allow("*", {"Sub"});
  std::optional<RemotingCommand> pulled;
  std::optional<RemotingCommand> popped;
  b.client.AskAsync(b.broker, Signed(kAlice, PullRequestOf({.offset = 1, .suspend_ms = 20'000})),
                    pulled);
  wire::PopMessageRequestHeader pop{.consumer_group = "P"};
  ASSERT_EQ(b.CodeOf(kAlice, PopRequestOf(pop)), kServed);
  pop.poll_time = 5000;
  pop.born_time = sim.runtime().clock().WallNow().ms;
  b.client.AskAsync(b.broker, Signed(kAlice, PopRequestOf(pop)), popped);
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  ASSERT_FALSE(pulled.has_value() || popped.has_value());

  EXPECT_EQ(b.CodeOf(kRoot, UserRequest(RequestCode::kAuthUpdateUser,
                                        {.username = "alice", .user_status = "disable"})),
            kServed);
  EXPECT_EQ(b.CodeOf(kRoot, SendRequest({})), kServed);
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  ASSERT_TRUE(pulled.has_value() && popped.has_value());
  EXPECT_TRUE(pulled->body.empty());
  EXPECT_TRUE(popped->body.empty());
  EXPECT_EQ(b.Ask(kAlice, PullRequestOf({})).remark, "User:alice is disabled");
}

// ACCESS-6.
SIM_TEST(Guard, RecoveryNeedsARightOnTheCluster) {
  ClosedBroker b(ctx, sim);
  const RemotingCommand list = RawRequest(RequestCode::kListRecoverable, {});
  const RemotingCommand recover = RawRequest(RequestCode::kRecover, {}, R"({"id":"x"})");
  const RemotingCommand discard = RawRequest(RequestCode::kDiscardRecoverable, {}, R"({"id":"x"})");
  b.Allow("Topic:*", {"All"});
  EXPECT_EQ(b.CodeOf(kAlice, list), kRefused);
  b.Allow("Cluster:*", {"Get"});
  EXPECT_EQ(b.CodeOf(kAlice, list), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, recover), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, discard), kRefused);
  b.Allow("Cluster:*", {"Update"});
  EXPECT_THAT(b.Ask(kAlice, recover).remark, HasSubstr("nothing to recover"));
  EXPECT_THAT(b.Ask(kAlice, discard).remark, HasSubstr("nothing to recover"));
}

// ACCESS-8, ACCESS-12.
SIM_TEST(Guard, UsersOutliveAKillAndNoSecretIsStoredOrShown) {
  ClosedBroker b(ctx, sim);
  b.Allow("Cluster:*", {"Get", "Update"});
  b.Restart({});
  const RemotingCommand get_alice = UserRequest(RequestCode::kAuthGetUser, {"alice"});
  EXPECT_THAT(b.LocalTextOf(kRoot, get_alice), HasSubstr("alice-secret"));
  EXPECT_THAT(b.LocalTextOf(kAlice, get_alice),
              AllOf(HasSubstr("alice"), Not(HasSubstr("secret"))));
  EXPECT_THAT(b.LocalTextOf(kAlice, wire::MakeRequest(RequestCode::kAuthListUser)),
              AllOf(HasSubstr("root"), Not(HasSubstr("secret"))));
  for (const auto& fields : {KeyValues{}, KeyValues{{std::string(wire::kDescribeField), "true"}}}) {
    EXPECT_THAT(b.TextOf(kRoot, RawRequest(RequestCode::kGetBrokerConfig, fields)),
                AllOf(HasSubstr("initAuthenticationUser"), Not(HasSubstr("root-secret"))));
  }
  EXPECT_NE(b.CodeOf(kRoot, ConfigRequest("authenticationEnabled=false")), kServed);
  ASSERT_TRUE(b.broker.StopAndWait(ctx));
  for (const char* file : {"/store/config/tables", "/store/commitlog/00000000000000000000"}) {
    EXPECT_THAT(b.broker.disk().ReadFile(file).value(),
                AllOf(HasSubstr("sealedPassword"), Not(HasSubstr("alice-secret"))))
        << file;
  }
}

// ACCESS-82.
SIM_TEST(Guard, SendsNoPasswordToAnotherMachineInPlainText) {
  ClosedBroker b(ctx, sim);
  for (RemotingCommand request : {UserRequest(RequestCode::kAuthGetUser, {"alice"}),
                                  wire::MakeRequest(RequestCode::kAuthListUser)}) {
    EXPECT_THAT(b.TextOf(kRoot, request), AllOf(HasSubstr("alice"), Not(HasSubstr("secret"))));
    request.ext_fields.Set("needsPasswords", true);
    EXPECT_THAT(b.Ask(kRoot, request).remark, HasSubstr("only over TLS"));
    EXPECT_THAT(b.LocalTextOf(kRoot, request), HasSubstr("alice-secret"));
    EXPECT_THAT(b.AskLocally(kRoot, request, b.broker.machine().ip()).body.text(),
                HasSubstr("alice-secret"));
  }
}

// ACCESS-82: a balancer on another machine may name a client on its own loopback.
SIM_TEST(Guard, BehindABalancerAnAddressDoesNotProveThatAClientIsLocal) {
  ClosedBroker b(ctx, sim, {{"trustedBalancers", "192.0.2.7"}});
  EXPECT_THAT(b.LocalTextOf(kRoot, wire::MakeRequest(RequestCode::kAuthListUser)),
              AllOf(HasSubstr("alice"), Not(HasSubstr("secret"))));
}

// ACCESS-83.
SIM_TEST(Guard, WithAuthenticationAloneAdministrationNeedsASuperUserOrAPolicy) {
  ClosedBroker b(ctx, sim, {{"authorizationEnabled", "false"}});
  const RemotingCommand deletion = RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", "T"}});
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, PullRequestOf({})), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, CommitRequest("G", "T", 0, 1)), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(RequestCode::kGetBrokerConfig, {})), kServed);
  EXPECT_THAT(b.Ask(kAlice, ConfigRequest("fileReservedTime=1")).remark,
              HasSubstr("no permission for Update on Cluster:c"));
  EXPECT_EQ(b.CodeOf(kAlice, CreateTopicRequest("T", 2)), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, deletion), kRefused);

  b.Allow("Topic:T", {"Delete"});
  EXPECT_EQ(b.CodeOf(kAlice, deletion), kServed);
  EXPECT_EQ(b.CodeOf(kRoot, ConfigRequest("fileReservedTime=100")), kServed);
}

// ACCESS-83: a NameServer asks this before it deletes a route.
SIM_TEST(Guard, WithAuthenticationAloneAQuestionAboutAdministrationNeedsAPolicy) {
  ClosedBroker b(ctx, sim, {{"authorizationEnabled", "false"}});
  const auto alice_may = [&](access::Actions actions) {
    access::Question question{.user = "alice"};
    question.Add(access::ResourceType::kTopic, "T", actions);
    return wire::FromJson<access::Verdict>(b.Ask(kRoot, access::MakeQuestionRequest(question)).body)
        .value()
        .allowed;
  };
  EXPECT_TRUE(alice_may(access::kPub));
  EXPECT_FALSE(alice_may(access::kDelete));
  b.Allow("Topic:T", {"Delete"});
  EXPECT_TRUE(alice_may(access::kDelete));
}

// ACCESS-8.
SIM_TEST(Guard, AUserOfTheConfigurationStaysDeletedAndTheInnerUserStays) {
  const KeyValues keys = {
      {"innerClientAuthenticationCredentials", R"({"accessKey":"inner","secretKey":"one"})"}};
  ClosedBroker b(ctx, sim, keys);
  const Credentials inner{"inner", "one"};
  EXPECT_THAT(b.Ask(kRoot, UserRequest(RequestCode::kAuthDeleteUser, {"inner"})).remark,
              HasSubstr("is the inner user"));
  EXPECT_THAT(b.LocalTextOf(kRoot, UserRequest(RequestCode::kAuthGetUser, {"inner"})),
              Not(HasSubstr("one")));
  EXPECT_EQ(b.CodeOf(inner, UserRequest(RequestCode::kAuthDeleteUser, {"root"})), kServed);
  b.Restart(keys);
  EXPECT_EQ(b.CodeOf(kRoot, SendRequest({})), kRefused);
  EXPECT_EQ(b.CodeOf(inner, SendRequest({})), kServed);
}

// ACCESS-12.
SIM_TEST(Guard, PasswordsAreSealedAgainForANewInnerSecret) {
  const auto inner = [](std::string_view secret, const std::string& former = "") {
    return KeyValues{{"innerClientAuthenticationCredentials",
                      fmt::format(R"({{"accessKey":"inner","secretKey":"{}"}})", secret)},
                     {"formerInnerSecretKey", former}};
  };
  ClosedBroker b(ctx, sim, inner("one"));
  b.Allow("Topic:T", {"Pub"});
  b.Restart(inner("two"));
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kRefused);
  EXPECT_EQ(b.CodeOf({"alice", ""}, SendRequest({})), kRefused);
  b.Restart(inner("two", "one"));
  EXPECT_EQ(b.CodeOf({"inner", "one"}, SendRequest({})), kServed);
  EXPECT_EQ(b.CodeOf({"root", "one"}, SendRequest({})), kRefused);
  ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());
  b.Restart(inner("two"));
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kServed);
  EXPECT_EQ(b.CodeOf({"inner", "one"}, SendRequest({})), kRefused);
}

const Credentials kNewAlice{"alice", "alice-second"};

RemotingCommand NewPassword(const std::string& password, std::optional<seconds> keep,
                            const std::string& user = "alice") {
  wire::UserInfo info{user, password};
  if (keep.has_value()) info.keep_former_password_ms = keep->count() * 1000;
  return UserRequest(RequestCode::kAuthUpdateUser, info);
}

std::optional<int64_t> FormerPasswordUntil(ClosedBroker& b) {
  return wire::DecodeUserInfo(b.TextOf(kRoot, UserRequest(RequestCode::kAuthGetUser, {"alice"})))
      .value()
      .former_password_until;
}

// ACCESS-39.
SIM_TEST(Guard, AFormerPasswordWorksForItsPeriodAlsoAfterAKill) {
  ClosedBroker b(ctx, sim);
  const int64_t now = sim.runtime().clock().WallNow().ms;
  // The second one comes through a replica.
  for (int i = 0; i < 2; ++i)
    ASSERT_EQ(b.CodeOf(kRoot, NewPassword(kNewAlice.secret, seconds(60))), kServed);
  b.Allow("Topic:T", {"Pub"});
  b.Ask(kRoot,
        UserRequest(RequestCode::kAuthUpdateUser, {.username = "alice", .user_type = "Normal"}));
  b.Restart({});
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kServed);
  EXPECT_EQ(b.CodeOf(kNewAlice, SendRequest({})), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({.topic = "Secret"})), kRefused);
  EXPECT_THAT(FormerPasswordUntil(b).value_or(0) - now,
              AllOf(testing::Ge(59'000), testing::Le(65'000)));
  for (const std::string& path : b.broker.disk().ListFiles())
    EXPECT_FALSE(b.broker.disk().ReadFile(path)->contains(kAlice.secret)) << path;

  ctx.SleepFor(seconds(65)).value();
  EXPECT_EQ(b.Ask(kAlice, SendRequest({})).remark, access::kBadSignatureRemark);
  EXPECT_EQ(b.CodeOf(kNewAlice, SendRequest({})), kServed);
  EXPECT_EQ(FormerPasswordUntil(b), std::nullopt);
}

// ACCESS-40.
SIM_TEST(Guard, AFormerPasswordEndsWhenTheOperatorSaysSoAndNeverReturns) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:T", {"Pub"});
  const auto working = [&] {
    std::string passwords;
    for (const std::string password : {"1", "2", "3", "4", "5"}) {
      if (b.CodeOf({"alice", password}, SendRequest({})) == kServed) passwords += password;
    }
    return passwords;
  };
  b.Ask(kRoot, NewPassword("1", std::nullopt));
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kRefused);
  b.Ask(kRoot, NewPassword("2", hours(1)));
  b.Ask(kRoot, NewPassword("3", seconds(10)));
  b.Ask(kRoot, NewPassword("", hours(1)));
  ctx.SleepFor(seconds(20)).value();
  EXPECT_EQ(working(), "23");
  b.Ask(kRoot, NewPassword("", seconds(0)));
  EXPECT_EQ(working(), "3");
  EXPECT_THAT(b.Ask(kRoot, NewPassword("", hours(1))).remark, HasSubstr("no former password"));
  b.Ask(kRoot, NewPassword("4", hours(1)));
  b.Ask(kRoot, NewPassword("5", std::nullopt));
  EXPECT_EQ(working(), "5");
  EXPECT_THAT(b.Ask(kRoot, NewPassword("1", seconds(-1))).remark, HasSubstr("must be from 0 to"));
  b.Ask(kRoot, NewPassword("4", hours(1)));
  b.Ask(kRoot,
        UserRequest(RequestCode::kAuthUpdateUser, {.username = "alice", .user_status = "disable"}));
  EXPECT_EQ(working(), "");
}

// ACCESS-12, ACCESS-39. The first user's password comes from the configuration.
SIM_TEST(Guard, AFormerPasswordIsSealedAgainForANewInnerSecret) {
  const auto inner = [](std::string_view secret, const std::string& former = "") {
    return KeyValues{{"innerClientAuthenticationCredentials",
                      fmt::format(R"({{"accessKey":"inner","secretKey":"{}"}})", secret)},
                     {"formerInnerSecretKey", former}};
  };
  ClosedBroker b(ctx, sim, inner("one"));
  b.Ask(kRoot, NewPassword("root-second", hours(1), "root"));
  b.Restart(inner("two", "one"));
  ctx.SleepFor(seconds(2)).value();
  b.Restart(inner("two"));
  EXPECT_EQ(b.CodeOf(kRoot, SendRequest({})), kServed);
  EXPECT_EQ(b.CodeOf({"root", "root-second"}, SendRequest({})), kServed);
}

// ACCESS-29, ACCESS-39.
SIM_TEST(Guard, AProducerWithAFormerPasswordIsAskedAboutHalfMessagesUntilThatEnds) {
  ClosedBroker b(ctx, sim,
                 {{"transactionCheckInterval", "1000"},
                  {"transactionTimeOut", "0"},
                  {"transactionCheckMax", "100"}});
  b.Allow("Topic:T", {"Pub"});
  TestClient alice(ctx, sim);
  const RemotingCommand heartbeat =
      Signed(kAlice, HeartbeatRequest({.client_id = "a", .producer_data_set = {{"P"}}}));
  const auto is_asked = [&] {
    const size_t before = alice.asked(RequestCode::kCheckTransactionState);
    ctx.SleepFor(seconds(3)).value();
    return alice.asked(RequestCode::kCheckTransactionState) > before;
  };
  alice.Ask(b.broker, heartbeat);
  b.Ask(kRoot, SendRequest({.properties = Property("TRAN_MSG", "true") + Property("PGROUP", "P")}));
  b.Ask(kRoot, NewPassword(kNewAlice.secret, seconds(20)));
  EXPECT_TRUE(is_asked());
  alice.Ask(b.broker, heartbeat);
  EXPECT_TRUE(is_asked());
  ctx.SleepFor(seconds(20)).value();
  EXPECT_FALSE(is_asked());
}

// ACCESS-13.
SIM_TEST(Guard, OnlyASuperUserNamesAnotherSourceOrUser) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:T", {"Pub"}, {"192.168.7.0/24"});
  const auto through_proxy_of = [](const Credentials& proxy) {
    access::Proxied proxied{.source = IpAddress::V4(192, 168, 7, 1), .proxy_user = proxy.name};
    proxied.signature = access::SigningKey(proxy.secret).SignText(proxied.SignedText());
    RemotingCommand request = SendRequest({});
    request.ext_fields.Set(access::kProxiedField, proxied.ToString());
    return request;
  };
  EXPECT_EQ(b.CodeOf(kAlice, through_proxy_of(kRoot)), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, through_proxy_of(kAlice)), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, through_proxy_of({"root", "guess"})), kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, RawRequest(RequestCode::kExchangeBrokerHaInfo,
                                        {{"forwardedFor", "192.168.7.1:1"}})),
            kRefused);
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kRefused);
  RemotingCommand request = SendRequest({});
  request.ext_fields.Set(access::kOnBehalfOfField, "root");
  EXPECT_EQ(b.CodeOf(kAlice, request), kRefused);
  request.ext_fields.Set(access::kOnBehalfOfField, "alice");
  EXPECT_THAT(b.Ask(kRoot, request).remark, HasSubstr("onBehalfOf is not supported"));
}

// ACCESS-14.
SIM_TEST(Guard, SaysWhichPolicyDecides) {
  ClosedBroker b(ctx, sim);
  b.Allow("Topic:T*", {"Pub"});
  access::Question question{.user = "alice"};
  question.Add(access::ResourceType::kTopic, "T", access::kPub);
  const auto verdict =
      wire::FromJson<access::Verdict>(b.Ask(kRoot, access::MakeQuestionRequest(question)).body)
          .value();
  EXPECT_TRUE(verdict.allowed);
  EXPECT_EQ(verdict.reason, "the policy is Allow Pub on Topic:T* (Custom)");
}

// ACCESS-3, ACCESS-10.
SIM_TEST_OPTIONS(Guard, InLogOnlyModeServesAllAndLogsAtABoundedRate, 1, WithWarnings()) {
  ClosedBroker b(ctx, sim, {{"accessLogOnly", "true"}});
  TheWarnings().lines.clear();
  EXPECT_EQ(b.CodeOf({"eve\nforged", "x"}, SendRequest({})), kServed);
  EXPECT_THAT(TheWarnings().lines, ElementsAre(AllOf(HasSubstr("would refuse SEND_MESSAGE_V2"),
                                                     HasSubstr("User:eve?forged does not exist"))));
  for (int i = 0; i < 100; ++i) EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kServed);
  EXPECT_EQ(TheWarnings().lines.size(), 20U);
  EXPECT_THAT(b.LocalTextOf(kNobody, UserRequest(RequestCode::kAuthGetUser, {"root"})),
              Not(HasSubstr("secret")));
}

// ACCESS-18.
SIM_TEST(Guard, StrangersGetLittleTimeAndMemory) {
  ClosedBroker b(ctx, sim, {{"maxConnectionsPerAddress", "12"}});
  const auto dial = [&] {
    return runtime::Dial(ctx, sim.runtime().network(), b.broker.address()).value();
  };
  const auto is_open = [&](runtime::Stream& stream) {
    Context briefly = ctx.WithTimeout(milliseconds(200));
    std::array<std::byte, 1> byte{};
    const Result<size_t> read = runtime::ReadSome(briefly, stream, byte);
    return !read.has_value() && read.error().code() == ErrorCode::kDeadlineExceeded;
  };
  const auto silent = dial();
  std::string frame = wire::EncodeFrame(SendRequest({.body = std::string(15 << 20, 'x')}));
  frame.pop_back();
  std::vector<std::unique_ptr<runtime::Stream>> large;
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(runtime::WriteFully(ctx, *large.emplace_back(dial()), AsBytes(frame)).has_value());
  }
  EXPECT_TRUE(is_open(*large.back()));
  EXPECT_FALSE(is_open(*large.front()));
  EXPECT_TRUE(is_open(*silent));
  while (large.size() < 11) large.push_back(dial());
  EXPECT_TRUE(is_open(*large.back()));
  EXPECT_FALSE(is_open(*dial()));

  ASSERT_TRUE(ctx.SleepFor(seconds(11)).has_value());
  EXPECT_FALSE(is_open(*silent));
  EXPECT_TRUE(b.client.client().Connected(b.broker.address()));
}

// ACCESS-19.
SIM_TEST(Guard, HoldsUsersAndTopicsToTheirRates) {
  ClosedBroker b(ctx, sim);
  b.Allow("*", {"Pub"});
  EXPECT_THAT(b.Ask(kRoot, ConfigRequest("sendRateLimits=User:alice")).remark,
              HasSubstr("'User:alice' is not like"));
  ASSERT_EQ(b.CodeOf(kRoot, ConfigRequest("sendRateLimits=User:alice=2, Topic:*=3")), kServed);
  for (int second = 0; second < 2; ++second) {
    EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kServed);
    EXPECT_EQ(b.CodeOf(kAlice, SendRequest({})), kServed);
    const RemotingCommand third = b.Ask(kAlice, SendRequest({}));
    EXPECT_EQ(third.response_code(), ResponseCode::kSystemBusy);
    EXPECT_THAT(third.remark, HasSubstr("User:alice may send 2 times a second"));
    EXPECT_EQ(b.CodeOf(kRoot, SendRequest({})), kServed);
    EXPECT_THAT(b.Ask(kRoot, SendRequest({})).remark, HasSubstr("Topic:T may send 3"));
    EXPECT_EQ(b.CodeOf(kRoot, SendRequest({.topic = "Secret"})), kServed);
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  }
}

// ACCESS-19.
SIM_TEST(Guard, StoresNoReplyBeyondTheRateOfSends) {
  ClosedBroker b(ctx, sim, {{"sendRateLimits", "User:alice=1"}});
  b.Allow("Topic:T", {"Pub"});
  ASSERT_EQ(b.CodeOf(kAlice, SendRequest({})), kServed);
  EXPECT_EQ(b.CodeOf(kAlice, SendRequest({.body = "reply"}, RequestCode::kSendReplyMessageV2)),
            ResponseCode::kSystemBusy);
  EXPECT_THAT(BodiesOf(b.Ask(kRoot, PullRequestOf({}))), ElementsAre("in T", "hello"));
}

// ACCESS-23.
SIM_TEST(Guard, HoldsPullsAndPopsOfAGroupToTheirRate) {
  ClosedBroker b(ctx, sim);
  EXPECT_THAT(b.Ask(kRoot, ConfigRequest("sendRateLimits=Group:G=2")).remark,
              HasSubstr("in pullRateLimits"));
  ASSERT_EQ(b.CodeOf(kRoot, ConfigRequest("pullRateLimits=Group:G=2")), kServed);
  EXPECT_EQ(b.CodeOf(kRoot, PullRequestOf({})), kServed);
  EXPECT_EQ(b.CodeOf(kRoot, PopRequestOf({.consumer_group = "G"})), kServed);
  const RemotingCommand third = b.Ask(kRoot, PullRequestOf({}));
  EXPECT_EQ(third.response_code(), ResponseCode::kFlowControl);
  EXPECT_EQ(third.remark, "[RATE_LIMIT]Group:G may pull 2 times a second (pullRateLimits)");
  EXPECT_EQ(b.CodeOf(kRoot, PopRequestOf({.consumer_group = "G"})), ResponseCode::kSystemBusy);
  EXPECT_EQ(b.CodeOf(kRoot, PopRequestOf({.consumer_group = "H"})), kServed);
  EXPECT_EQ(b.CodeOf(kRoot, SendRequest({})), kServed);
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_EQ(b.CodeOf(kRoot, PullRequestOf({})), kServed);
}

// ACCESS-23.
SIM_TEST(Guard, HoldsPullsToTheRateOfTheirTopicWithoutAccessControl) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"pullRateLimits", "Topic:*=1"}}));
  ASSERT_EQ(client.CodeOf(broker, CreateTopicRequest("T", 1)), kServed);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kPullNotFound);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kFlowControl);
}

// ACCESS-10, ACCESS-15.
SIM_TEST(Guard, AclEnableEnforcesThePlainFile) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_FALSE(broker.StartAndWait(ctx, {{"authenticationEnabled", "true"}}));
  EXPECT_THAT(broker.error()->message(), HasSubstr("initAuthenticationUser"));
  broker.disk().WriteFile("/plain_acl.yml",
                          "accounts:\n- {accessKey: root, secretKey: root-secret, admin: true}\n"
                          "- {accessKey: alice, secretKey: alice-secret, topicPerms: [T=PUB]}\n");
  ASSERT_TRUE(
      broker.StartAndWait(ctx, {{"aclEnable", "true"}, {"plainAclPath", "/plain_acl.yml"}}));
  EXPECT_EQ(client.CodeOf(broker, Signed(kRoot, CreateTopicRequest("T"))), kServed);
  EXPECT_EQ(client.CodeOf(broker, Signed(kAlice, SendRequest({}))), kServed);
  EXPECT_EQ(client.CodeOf(broker, Signed(kAlice, PullRequestOf({}))), kRefused);
  EXPECT_EQ(client.CodeOf(broker, SendRequest({})), kRefused);
}

}  // namespace
}  // namespace rmq::broker
