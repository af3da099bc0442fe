// Filter Servers between our broker and its consumers: spec/filter/filter-server.md.
#include "filtersrv/filter_server.h"
#include "access/signature.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/filter_fleet.h"
#include "scenarios/member.h"
#include "scenarios/scenario.h"
#include "wire/access_bodies.h"
#include "wire/json_bean.h"
#include "wire/pull_headers.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

// One broker with one queue and two Filter Servers, and consumers that talk as Java's do.
class Market : public Scenario {
 public:
  Market(Context& ctx, sim::Simulation& sim, KeyValues keys = {}, bool closed = false,
         KeyValues broker_keys = QuietDisk())
      : Scenario(ctx, sim,
                 {.name_servers = 1,
                  .brokers = 1,
                  .broker_keys = std::move(broker_keys),
                  .closed = closed}),
        filters(cluster(), oracle(), std::move(keys)) {
    Begin(/*queues=*/1);
    SleepFor(seconds(2));
  }

  BrokerAt broker() { return {Cluster::BrokerName(0), cluster().broker_address(0)}; }
  RemotingCommand Ask(const std::string& address, RemotingCommand request) {
    return client().Call(ctx(), address, std::move(request), seconds(30)).value();
  }
  void Offer(const std::string& tag) {
    EXPECT_TRUE(Send(ctx(), fmt::format("{}-{}", tag, offers_++), Queue(), tag));
  }
  void Subscribe(const std::string& group, const std::string& condition) {
    wire::HeartbeatData heartbeat{.client_id = "java"};
    heartbeat.consumer_data_set.push_back({.group_name = group,
                                           .subscription_data_set = {{.class_filter_mode = true,
                                                                      .sub_string = condition,
                                                                      .sub_version = ++version_,
                                                                      .topic = kTopic}}});
    RemotingCommand request = wire::MakeRequest(RequestCode::kHeartBeat);
    request.body = Bytes::Copy(wire::ToJson(heartbeat));
    Ask(broker().address, std::move(request));
  }
  // As our consumers do, which bring their SQL filter with each pull.
  void Join(remoting::Client& member, const std::string& id, const std::string& condition) {
    RemotingCommand request = wire::MakeRequest(RequestCode::kHeartBeat);
    request.body = Bytes::Copy(wire::ToJson(wire::HeartbeatData{
        .client_id = id,
        .consumer_data_set = {{.group_name = "ours",
                               .subscription_data_set = {{.expression_type = "SQL92",
                                                          .sub_string = condition,
                                                          .sub_version = ++version_,
                                                          .topic = kTopic}}}}}));
    EXPECT_EQ(member.Call(ctx(), broker().address, std::move(request)).value().code, 0);
  }
  // The answer's code, its next offset and its messages: "0 3 red-0 red-2".
  std::string Pull(const std::string& group, int64_t offset, const std::string& at = "",
                   const std::string& condition = "") {
    const wire::PullMessageRequestHeader pull{
        .consumer_group = group,
        .topic = kTopic,
        .queue_offset = offset,
        .max_msg_nums = 32,
        .sys_flag = wire::kPullSuspendsFlag | wire::kPullAtFilterServerFlag |
                    (condition.empty() ? 0 : wire::kPullHasSubscriptionFlag),
        .suspend_timeout_millis = 100,
        .subscription = condition,
        .expression_type = condition.empty() ? "" : "SQL92"};
    const RemotingCommand answer = Ask(at.empty() ? filters.address(0) : at,
                                       wire::MakeRequest(RequestCode::kPullMessage, pull));
    std::string text =
        fmt::format("{} {}", answer.code, answer.ext_fields.Find("nextBeginOffset").value_or("-"));
    const auto messages = client::DecodeMessages(answer.body, "").value();
    for (const auto& message : messages) text += " " + IdOf(message->body);
    return text;
  }
  std::vector<std::string> Listed() {
    SleepFor(seconds(2));
    auto table = client().routes().Refresh(ctx(), kTopic).value()->data().filter_server_table;
    return table[broker().address];
  }
  int PullsAtTheBroker() {
    const auto status =
        Ask(broker().address, wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo));
    const std::string row =
        wire::FromJson<wire::KVTable>(status.body)->table["request_11_PULL_MESSAGE"];
    return std::stoi(row.substr(row.find('=') + 1));
  }

  void CreateUser(const wire::UserInfo& user) {
    RemotingCommand create =
        wire::MakeRequest(RequestCode::kAuthCreateUser, wire::UserRequestHeader{user.username});
    create.body = Bytes::Copy(wire::EncodeUserInfo(user));
    ASSERT_EQ(Ask(broker().address, std::move(create)).code, 0);
  }
  ResponseCode PullAs(const access::Credentials& user, const std::string& group) {
    remoting::Client other(cluster().sim().runtime(), nullptr);
    other.SignWith(access::SignerFor(user));
    const wire::PullMessageRequestHeader pull{.consumer_group = group,
                                              .topic = kTopic,
                                              .max_msg_nums = 32,
                                              .sys_flag = wire::kPullAtFilterServerFlag};
    const auto answer =
        other.Call(ctx(), filters.address(0), wire::MakeRequest(RequestCode::kPullMessage, pull));
    other.Close(ctx());
    return answer.value().response_code();
  }

  FilterFleet filters;

 private:
  int offers_ = 0;
  int64_t version_ = 0;
};

// ACCESS-20.
SIM_TEST(FilterServer, ServesThoseAloneWhomItsBrokerWouldServe) {
  Market market(ctx, sim, {}, /*closed=*/true);
  market.Subscribe("reds", "TAGS = 'red'");
  market.Offer("red");
  EXPECT_EQ(market.Pull("reds", 0), "0 1 red-0");
  market.CreateUser({"alice", "secret"});
  for (const access::Credentials& user :
       {access::Credentials(), {"inner", "guess"}, {"alice", "secret"}}) {
    EXPECT_EQ(market.PullAs(user, "reds"), ResponseCode::kNoPermission) << user.name;
  }
}

// ACCESS-20.
SIM_TEST(FilterServer, RefusesStrangersByItsOwnKeyInFrontOfAnOpenBroker) {
  const KeyValues::value_type root = {"initAuthenticationUser",
                                      R"({"username":"root","password":"top"})"};
  Market market(ctx, sim, {root, {"authenticationEnabled", "true"}}, /*closed=*/false, {root});
  market.CreateUser({"alice", "secret"});
  market.Subscribe("reds", "TAGS = 'red'");
  market.Offer("red");
  EXPECT_EQ(market.PullAs({"alice", "secret"}, "reds"), ResponseCode::kSuccess);
  EXPECT_EQ(market.PullAs({"alice", "guess"}, "reds"), ResponseCode::kNoPermission);
  EXPECT_EQ(market.PullAs({}, "reds"), ResponseCode::kNoPermission);
}

// ACCESS-10, ACCESS-20.
SIM_TEST_OPTIONS(FilterServer, InLogOnlyModeLogsWhomItWouldRefuseInFrontOfAnOpenBroker, 1,
                 sim::WithWarnings()) {
  const KeyValues::value_type root = {"initAuthenticationUser",
                                      R"({"username":"root","password":"top"})"};
  Market market(ctx, sim, {root, {"authenticationEnabled", "true"}, {"accessLogOnly", "true"}},
                /*closed=*/false, {root});
  market.CreateUser({"alice", "secret"});
  market.Subscribe("reds", "TAGS = 'red'");
  market.Offer("red");
  sim::TheWarnings().lines.clear();
  EXPECT_EQ(market.PullAs({"alice", "secret"}, "reds"), ResponseCode::kSuccess);
  EXPECT_THAT(sim::TheWarnings().lines, IsEmpty());
  EXPECT_EQ(market.PullAs({}, "reds"), ResponseCode::kSuccess);
  EXPECT_THAT(sim::TheWarnings().lines, testing::Contains(HasSubstr("would refuse PULL_MESSAGE")));
}

// ACCESS-20.
SIM_TEST(FilterServer, InLogOnlyModeServesStrangersOfAnOpenBrokerThatLacksTheInnerUser) {
  Market market(ctx, sim,
                {{"initAuthenticationUser", R"({"username":"root","password":"top"})"},
                 {"authenticationEnabled", "true"},
                 {"accessLogOnly", "true"}});
  market.Subscribe("reds", "TAGS = 'red'");
  market.Offer("red");
  EXPECT_EQ(market.PullAs({}, "reds"), ResponseCode::kSuccess);
}

// ACCESS-20.
SIM_TEST(FilterServer, InLogOnlyModeStillRefusesThoseWhomItsBrokerRefuses) {
  Market market(ctx, sim, {{"accessLogOnly", "true"}}, /*closed=*/true);
  market.Subscribe("reds", "TAGS = 'red'");
  market.Offer("red");
  EXPECT_EQ(market.Pull("reds", 0), "0 1 red-0");
  EXPECT_EQ(market.PullAs({}, "reds"), ResponseCode::kNoPermission);
}

// FILTERSRV-8.
SIM_TEST_OPTIONS(FilterServer, WarnsOfNoKeyOfItsBroker, 1, sim::WithWarnings()) {
  const filtersrv::FilterServerOptions options{.overrides = {{"brokerName", "a"},
                                                             {"namesrvAddr", "ns:9876"},
                                                             {"fsServerWorkerThreads", "8"}},
                                               .keys_of_brokers = {"brokerName", "namesrvAddr"}};
  ASSERT_TRUE(filtersrv::DescribeFilterServerConfig(ctx, sim.runtime(), options).has_value());
  EXPECT_THAT(sim::TheWarnings().lines,
              ElementsAre("keys without effect here: fsServerWorkerThreads"));
}

// ACCESS-20.
SIM_TEST(FilterServer, CountsUnsignedFieldsOfRequestsThatWaitForTheirCheck) {
  Market market(ctx, sim, {}, /*closed=*/true);
  sim.Pause(market.cluster().broker(0), seconds(4));
  RemotingCommand request = wire::MakeRequest(RequestCode::kPullMessage);
  request.header_type = wire::HeaderType::kRocketmq;
  request.ext_fields.Set(access::kProxiedField, std::string(2'000'000, 'x'));
  remoting::Client stranger(sim.runtime(), nullptr);
  std::vector<std::string> remarks;
  for (int i = 0; i < 9; ++i) {
    stranger.CallAsync(market.filters.address(0), request, seconds(10),
                       [&](const Result<RemotingCommand>& answer) {
                         if (answer.has_value()) remarks.push_back(answer->remark);
                       });
  }
  market.SleepFor(seconds(3));
  EXPECT_THAT(remarks, ElementsAre("too many requests wait for their check"));
  stranger.Close(ctx);
  market.SleepFor(seconds(2));
}

// FILTERSRV-1, FILTERSRV-2.
SIM_TEST(FilterServer, IsInRoutesWhileItLivesAndThenTheBrokerIs) {
  Market market(ctx, sim);
  EXPECT_THAT(market.Listed(), ElementsAre(market.filters.address(0), market.filters.address(1)));
  market.filters.Kill(0);
  EXPECT_THAT(market.Listed(), ElementsAre(market.filters.address(1)));
  market.filters.Kill(1);
  EXPECT_THAT(market.Listed(), IsEmpty());
  market.Subscribe("g", "TAGS = 'red'");
  EXPECT_THAT(market.Listed(), ElementsAre(market.broker().address));
  for (const char* tag : {"blue", "red"}) market.Offer(tag);
  EXPECT_EQ(market.Pull("g", 0, market.broker().address), "0 2 red-1");
  market.filters.Start(0);
  EXPECT_THAT(market.Listed(), ElementsAre(market.filters.address(0)));
}

// MEMBERS-13.
SIM_TEST(FilterServer, PassesNoMessageForAMemberThatHasJustCome) {
  Market market(ctx, sim);
  remoting::Client old(sim.runtime(), nullptr);
  remoting::Client fresh(sim.runtime(), nullptr);
  const std::string red = "TAGS = 'red'";
  market.Join(old, "old", red);
  EXPECT_EQ(market.Pull("ours", 0, "", red), "19 0");
  market.Join(fresh, "new", "TAGS = 'blue'");
  market.Offer("blue");
  market.SleepFor(milliseconds(100));
  EXPECT_EQ(market.Pull("ours", 0, "", red), "14 -");
  old.Close(ctx);
  fresh.Close(ctx);
}

// FILTERSRV-5.
SIM_TEST(FilterServer, ReadsAQueueOnceForAllGroups) {
  Market market(ctx, sim);
  for (const std::string group : {"red", "blue", "green"}) {
    market.Subscribe(group, "TAGS = '" + group + "'");
    EXPECT_EQ(market.Pull(group, 0), "19 0");
  }
  const int before = market.PullsAtTheBroker();
  for (const char* tag : {"red", "blue", "red"}) market.Offer(tag);
  EXPECT_EQ(market.Pull("green", 0), "20 3");
  EXPECT_EQ(market.Pull("red", 0), "0 3 red-0 red-2");
  EXPECT_EQ(market.Pull("blue", 0), "0 3 blue-1");
  EXPECT_EQ(market.PullsAtTheBroker() - before, 2);  // The one that was held, and one for the rest.
}

// FILTERSRV-6.
SIM_TEST(FilterServer, AsksTheBrokerForWhatHasMadeRoom) {
  Market market(ctx, sim, {{"filterServerCacheSize", "1"}});
  market.Subscribe("g", "TAGS = 'red'");
  EXPECT_EQ(market.Pull("g", 0), "19 0");
  market.Offer("red");
  market.SleepFor(seconds(1));
  const int before = market.PullsAtTheBroker();
  EXPECT_EQ(market.Pull("g", 0), "0 1 red-0");
  EXPECT_EQ(market.PullsAtTheBroker() - before, 1);
}

// FILTERSRV-4.
SIM_TEST(FilterServer, FollowsNewConditionsAndResets) {
  Market market(ctx, sim);
  market.Subscribe("g", "TAGS = 'red'");
  EXPECT_EQ(market.Pull("g", 0), "19 0");
  for (const char* tag : {"red", "blue"}) market.Offer(tag);
  market.Subscribe("g", "TAGS = 'blue'");
  market.SleepFor(seconds(5));
  EXPECT_EQ(market.Pull("g", 0), "0 2 blue-1");
  EXPECT_EQ(market.Pull("g", 0), "0 2 blue-1");  // From memory.
  ResetToBegin(ctx, market.client(), market.broker(), Scenario::kTopic, "g").value();
  market.SleepFor(seconds(5));
  EXPECT_EQ(market.Pull("g", 2), "21 0");
}

// FILTERSRV-3, M37: "red-0" is lost, and its offset given again.
SIM_TEST(FilterServer, LeavesReadersToABrokerThatHasLostMessages) {
  Market market(ctx, sim);
  market.Subscribe("g", "TAGS = 'red'");
  market.Offer("red");
  EXPECT_EQ(market.Pull("g", 0), "0 1 red-0");
  market.CutPowerLosingEverythingPending();
  market.cluster().PowerCutBroker(0);
  ASSERT_TRUE(market.StartBroker());
  market.Offer("red");
  EXPECT_EQ(market.Pull("unknown", 0, market.broker().address), "24 -");
  market.Subscribe("g", "TAGS = 'red'");
  market.SleepFor(seconds(20));
  EXPECT_EQ(market.Pull("g", 1), "14 -");
  EXPECT_THAT(market.Listed(), ElementsAre(market.broker().address));
  EXPECT_EQ(market.Pull("g", 1, market.broker().address), "21 0");
}

// FILTERSRV-7.
SIM_TEST(FilterServer, RunsNoClasses) {
  Market market(ctx, sim);
  for (const std::string& at : {market.filters.address(0), market.broker().address}) {
    RemotingCommand request = wire::MakeRequest(RequestCode::kRegisterMessageFilterClass);
    request.ext_fields.Set("className", "price > 1");
    EXPECT_EQ(market.Ask(at, request).response_code(), ResponseCode::kSuccess);
    request.ext_fields.Set("className", "com.shop.Filter");
    EXPECT_THAT(market.Ask(at, request).remark, HasSubstr("at character 4"));
  }
}

// CLIENT-11, ORACLE-37.
SIM_TEST(FilterServer, ServesOurConsumersWhichGoOnWithoutIt) {
  Market market(ctx, sim);
  std::deque<TestConsumer> members;
  for (const MessageId& group : Numbered("group", 10)) {
    members.emplace_back(market,
                         client::PushConsumerOptions{.group = group, .use_filter_servers = true});
    members.back().consumer().SubscribeWhere(Scenario::kTopic, "TAGS = 'red'").value();
  }
  market.SleepFor(seconds(3));
  const int before = market.PullsAtTheBroker();
  for (const char* tag : {"blue", "red"}) market.Offer(tag);
  market.SleepFor(milliseconds(100));
  EXPECT_LE(market.PullsAtTheBroker() - before, 2);
  for (const size_t number : {0, 1}) market.filters.Kill(number);
  for (const char* tag : {"blue", "red"}) market.Offer(tag);
  market.SleepFor(milliseconds(100));
  for (const TestConsumer& member : members)
    EXPECT_THAT(member.got(), ElementsAre("red-1", "red-3"));
  EXPECT_THAT(members.front().consumer().SubscribeWhere("t", "a >").error().message(),
              HasSubstr("the SQL filter for t: at character 4"));
}

}  // namespace
}  // namespace rmq::simtest
