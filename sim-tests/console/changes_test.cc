// Changes made through the Console, against their effects.
#include "broker/broker.h"
#include "client/admin/admin.h"
#include "client/consumer/simple_consumer.h"
#include "console/desk.h"
#include "console/json.h"
#include "console/setting_rules.h"
#include "wire/json_bean.h"
#include "wire/namesrv_headers.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// "keys.17."
std::string KeyNamed(const Answer& config, std::string_view name) {
  const auto names = config.Each("keys", "name");
  return fmt::format("keys.{}.", std::ranges::find(names, name) - names.begin());
}

// CONFIG-9, CONSOLE-10.
SIM_TEST(Config, IsDescribedChangedOnOneBrokerAndThenDrifts) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);

  const Answer changed =
      desk.Call("PATCH", "config/brokers",
                fmt::format(R"({{"set": {{"maxMessageSize": 1024}}, "servers": ["{}"]}})",
                            s.cluster().broker_address(1)));

  EXPECT_EQ(changed["results.0.changes.0.before"], "4194304");
  EXPECT_EQ(changed["results.0.changes.0.effect"], "live");
  s.SetPadding(2000);
  EXPECT_TRUE(s.Send("a", Scenario::Queue(0, 0)));
  EXPECT_FALSE(s.Send("b", Scenario::Queue(0, 1)));
  const Answer config = desk.Get("config/brokers");
  const std::string size = KeyNamed(config, "maxMessageSize");
  EXPECT_EQ(config[size + "type"] + config[size + "default"] + config[size + "drift"],
            "int4194304true");
  EXPECT_THAT(config.Each(size + "values", "origin"), ElementsAre("default", "update"));
  EXPECT_THAT(config.Each(KeyNamed(config, "flushDiskType") + "oneOf"),
              ElementsAre("ASYNC_FLUSH", "SYNC_FLUSH"));
  EXPECT_EQ(config[KeyNamed(config, "brokerPermission") + "max"], "7");
  EXPECT_EQ(config[KeyNamed(config, "brokerName") + "drift"], "false");
  EXPECT_EQ(config[KeyNamed(config, "configBlackList") + "locked"], "true");
}

// CONSOLE-120.
SIM_TEST(Config, KeysThatTheManualSetsApartDoNotDrift) {
  const GroupShape three{.mode = GroupMode::kDLedger, .size = 3};
  Scenario s(ctx, sim, {.shapes = {three, three}});
  s.cluster().StartAll();
  s.SleepFor(seconds(10));  // The members elect their leaders.
  Desk desk(s);
  const auto drifts_after = [&](std::string_view key, std::string_view value, size_t member) {
    const std::string address = s.cluster().broker_address(s.cluster().NodesOf(0)[member]);
    const std::string body =
        fmt::format(R"({{"set": {{"{}": "{}"}}, "servers": ["{}"]}})", key, value, address);
    EXPECT_EQ(desk.Call("PATCH", "config/brokers", body)["ok"], "true");
    const Answer config = desk.Get("config/brokers");
    return config[KeyNamed(config, key) + "drift"];
  };

  EXPECT_EQ(drifts_after("brokerElectionPriority", "1", 0), "false");
  EXPECT_EQ(drifts_after("retiredReplicaIds", "gone", 0), "false");
  EXPECT_EQ(drifts_after("preferredLeaderId", "n1", 0), "true");
  EXPECT_EQ(drifts_after("preferredLeaderId", "n1", 1), "true");
  EXPECT_EQ(drifts_after("preferredLeaderId", "n1", 2), "false");
}

// CONSOLE-49. A NameServer that runs a controller has these keys.
TEST(SettingRules, TheIdOfAControllerBelongsToOneServer) {
  EXPECT_TRUE(console::IsPerServerKey("controllerDLegerSelfId"));
  EXPECT_TRUE(console::IsPerServerKey("jRaftServerId"));
}

// CONSOLE-10.
SIM_TEST(Config, ARefusalNamesTheServerAndTheReason) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);

  EXPECT_THAT(desk.Call("PATCH", "config/brokers",
                        R"({"set": {"flushDiskType": "SOON"}})")["results.1.note"],
              HasSubstr("SYNC_FLUSH"));
  EXPECT_THAT(desk.Call("PATCH", "config/brokers",
                        R"({"set": {"fileReservedTime": 1, "colour": "red"}})")["results.0.note"],
              HasSubstr("no key 'colour'"));
  s.cluster().KillBroker(1);
  const Answer half = desk.Call("PATCH", "config/brokers", R"({"set": {"fileReservedTime": 2}})");
  EXPECT_EQ(half["ok"], "false");
  EXPECT_THAT(half.Each("results", "ok"), ElementsAre("true", "false"));
  EXPECT_EQ(half["results.0.changes.0.before"], "72");
  EXPECT_THAT(desk.Call("PATCH", "config/nameservers", R"({"set": {"orderMessageEnable": true}})")
                  .Each("results", "changes.0.after"),
              ElementsAre("true", "true"));
}

// CONSOLE-10.
SIM_TEST(Config, ASecretIsNeitherShownNorNotedNorOverwrittenByItsMask) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const auto set = [&](std::string_view value) {
    return desk.Call("PATCH", "config/brokers",
                     fmt::format(R"({{"set": {{"metricsGrpcExporterHeader": "{}"}}}})", value));
  };

  const Answer changed = set("key:sesame");
  EXPECT_EQ(changed["results.0.changes.0.after"], "(hidden)");
  for (const Answer& shown : {changed, desk.Get("config/brokers"), desk.Get("audit")}) {
    EXPECT_FALSE(shown.reply().body.contains("sesame"));
  }
  EXPECT_EQ(set("(hidden)").status(), 400);
}

// CONSOLE-10.
SIM_TEST(Config, AKeyOfTheNextStartSaysSoAndSurvivesAPowerCut) {
  Scenario s(ctx, sim, {.brokers = 0});
  s.cluster().StartAll();
  sim::Machine& machine = sim.AddMachine("own");
  const auto start = [&](bool first) -> sim::Process& {
    return sim.Start(machine, "broker", [&s, first](Context& own, runtime::Runtime& runtime) {
      if (first)
        WriteTestFile(own, runtime.files(), "/etc/broker.conf",
                      "namesrvAddr=" + s.cluster().name_server_list());
      (void)broker::RunBroker(own, runtime,
                              {.config_file = "/etc/broker.conf", .overrides = SmallFiles()});
    });
  };
  start(true);
  s.SleepFor(seconds(3));
  Desk desk(s);

  const Answer changed =
      desk.Call("PATCH", "config/brokers", R"({"set": {"messageDelayLevel": "1s 2s"}})");
  const std::string key = KeyNamed(desk.Get("config/brokers"), "messageDelayLevel") + "values.0.";
  EXPECT_THAT(changed["results.0.note"], HasSubstr("from the next start on"));
  EXPECT_THAT(desk.Get("config/brokers")[key + "running"], HasSubstr("1s 5s"));
  sim.PowerCut(machine);
  sim::Process& again = start(false);
  desk.Watch(seconds(20));
  EXPECT_EQ(desk.Get("config/brokers")[key + "running"], "1s 2s");
  sim.Kill(again);
}

// CONSOLE-49.
SIM_TEST(Config, AKeyOfOneServerIsRefusedForSeveral) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);

  for (const std::string_view setting :
       {R"("brokerRole": "SLAVE")", R"("brokerId": 1)", R"("brokerName": "x")",
        R"("listenPort": 9)", R"("brokerIP1": "10.0.0.9")", R"("storePathRootDir": "/x")",
        R"("dLegerSelfId": "n0")", R"("haMasterAddress": "a:1")", R"("acceptDataLoss": true)"}) {
    const Answer refused = desk.Call(
        "PATCH", "config/brokers", fmt::format(R"({{"set": {{"traceOn": false, {}}}}})", setting));
    EXPECT_THAT(refused["error.cause"], HasSubstr("one server at a time")) << setting;
  }
  EXPECT_EQ(desk.Call("PATCH", "config/nameservers", R"({"set": {"listenPort": 9}})").status(),
            400);
  const Answer config = desk.Get("config/brokers");
  EXPECT_THAT(config.Each(KeyNamed(config, "traceOn") + "values", "value"),
              ElementsAre("true", "true"));
  EXPECT_EQ(config[KeyNamed(config, "brokerRole") + "perServer"], "true");
  EXPECT_EQ(config[KeyNamed(config, "namesrvAddr") + "perServer"], "false");
  EXPECT_EQ(desk.Call("PATCH", "config/brokers",
                      fmt::format(R"({{"set": {{"listenPort": 9}}, "servers": ["{}"]}})",
                                  s.cluster().broker_address(1)))["ok"],
            "true");
}

// CONSOLE-50.
SIM_TEST(Config, APreviewSaysWhatADangerousValueWillDoAndChangesNothing) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const auto warnings = [&](std::string_view setting) {
    return desk.Call("POST", "config/brokers/preview", fmt::format(R"({{"set": {{{}}}}})", setting))
        .Each("warnings", "text");
  };

  EXPECT_THAT(warnings(R"("brokerRole": "SLAVE")"), ElementsAre(HasSubstr("stops being")));
  EXPECT_THAT(warnings(R"("fileReservedTime": 1)"), ElementsAre(HasSubstr("deleted")));
  EXPECT_THAT(warnings(R"("brokerPermission": 4)"), ElementsAre(HasSubstr("Producers")));
  EXPECT_THAT(warnings(R"("storePathRootDir": "/x")"), ElementsAre(HasSubstr("not moved")));
  EXPECT_THAT(warnings(R"("acceptDataLoss": "TRUE")"), ElementsAre(HasSubstr("acknowledged")));
  EXPECT_THAT(warnings(R"("fileReservedTime": 100, "brokerName": "broker-a")"), IsEmpty());
  EXPECT_THAT(desk.Get("audit").Each("items"), IsEmpty());
  EXPECT_TRUE(s.Send("a"));
}

SIM_TEST(Broker, IsNoTargetOfProducersWhileItIsNotWritable) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const std::string path = "brokers/" + s.cluster().broker_address(0);
  const auto permission_in_route = [&] {
    s.SleepFor(seconds(1));
    return client::LookUpTopicRoute(ctx, s.client(), "orders").value().queue_datas.at(0).perm;
  };

  desk.Call("PUT", path + "/writable", R"({"writable": false})");
  EXPECT_EQ(desk.Get(path)["findings.0.code"], "not_writable");
  EXPECT_EQ(permission_in_route(), 4);
  desk.Call("PUT", path + "/writable", R"({"writable": true})");
  EXPECT_EQ(permission_in_route(), 6);
}

// CONSOLE-89.
SIM_TEST(Topics, ALiteGroupLagsInItsLiteTopicsUntilTheirParentIsPurged) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "topics", R"({"name": "chats", "type": "LITE"})");
  client::CreateGroup(
      ctx, s.client(), s.cluster().broker_address(0),
      {.attributes = {{"+lite.bind.topic", "chats"}, {"+lite.sub.wildcard", "true"}},
       .group_name = "all"})
      .value();
  for (const std::string body : {"a1", "b1", "b2"}) {
    SendToQueue(ctx, s.client(), s.cluster().broker_at(0), "chats", 0, body,
                LiteProperties(body, body.substr(0, 1)))
        .value();
  }
  desk.Watch(seconds(20));
  const Answer group = desk.Get("groups/all");
  EXPECT_EQ(group["lag"], "3");
  EXPECT_GT(group.Number("lagSeconds"), 10);
  EXPECT_THAT(group.Each("lite.deepest", "name"), testing::ElementsAre("b", "a"));
  EXPECT_EQ(desk.Get("topics/chats")["consumers.0.lag"], "3");

  EXPECT_EQ(desk.Call("DELETE", "topics/chats/messages")["ok"], "true");
  desk.Watch(seconds(20));
  EXPECT_EQ(desk.Get("topics/chats")["messages"], "0");
  EXPECT_EQ(desk.Get("groups/all")["lag"], "0");
}

// CONSOLE-22.
SIM_TEST(Topics, AreMadeChangedAndDeleted) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  const auto at_broker = [&](int number) {
    return client::FetchTopicConfig(ctx, s.client(), s.cluster().broker_address(number), "refunds");
  };

  desk.Call("POST", "topics",
            R"({"name": "refunds", "readQueues": 3, "type": "FIFO", "brokers": ["broker-b"]})");
  EXPECT_EQ(desk.Get("topics/refunds")["type"], "FIFO");
  EXPECT_FALSE(at_broker(0).has_value());
  EXPECT_EQ(desk.Call("POST", "topics", R"({"name": "refunds"})")["error.code"], "conflict");
  EXPECT_EQ(desk.Call("POST", "topics", R"({"name": "a b"})")["error.code"], "bad_request");

  desk.Call("PATCH", "topics/refunds",
            R"({"writeQueues": 5, "brokers": ["broker-a", "broker-b"]})");
  for (const int number : {0, 1}) {
    wire::TopicConfig config = at_broker(number).value();
    EXPECT_EQ(fmt::format("{} {} {}", config.read_queue_nums, config.write_queue_nums,
                          config.attributes["message.type"]),
              "3 5 FIFO");
  }
  EXPECT_EQ(desk.Get("topics/refunds")["findings.0.code"], "unread_queues");

  EXPECT_EQ(desk.Call("DELETE", "topics/refunds")["ok"], "true");
  EXPECT_EQ(desk.Get("topics/refunds").status(), 404);
  EXPECT_FALSE(client::LookUpTopicRoute(ctx, s.client(), "refunds").has_value());
  EXPECT_EQ(desk.Call("DELETE", "topics/TBW102").status(), 409);
}

// CONSOLE-22.
SIM_TEST(Topics, OfWhichOnlyARouteIsLeftAreDeletedAgain) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const std::string broker = s.cluster().broker_address(0);
  client::DeleteTopicInBroker(ctx, s.client(), broker, "orders").value();
  s.SleepFor(seconds(1));
  // Apache's servers keep the route (NS-30). Ours have removed it, so it is put back.
  wire::RemotingCommand leftover =
      wire::MakeRequest(wire::RequestCode::kRegisterTopicInNamesrv,
                        wire::RegisterTopicRequestHeader{.topic = "orders"});
  leftover.body = Bytes::Copy(wire::ToJson(wire::TopicRouteData{
      .queue_datas = {
          {.broker_name = "broker-a", .perm = wire::kPermRead, .read_queue_nums = 1}}}));
  for (int server = 0; server < s.cluster().name_server_count(); ++server) {
    s.client().Call(ctx, s.cluster().name_server_address(server), leftover).value();
  }
  ASSERT_TRUE(client::LookUpTopicRoute(ctx, s.client(), "orders").has_value());

  EXPECT_EQ(desk.Call("DELETE", "topics/orders")["ok"], "true");

  EXPECT_FALSE(client::LookUpTopicRoute(ctx, s.client(), "orders").has_value());
  EXPECT_EQ(desk.Call("DELETE", "topics/orders").status(), 404);
}

SIM_TEST(Topics, AreListedInPagesInEitherOrder) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  for (const char* name : {"page-a", "page-b", "page-c", "page-d"}) {
    desk.Call("POST", "topics", fmt::format(R"({{"name": "{}"}})", name));
  }

  const Answer middle = desk.Get("topics?q=page-&sort=name&offset=1&limit=2");
  EXPECT_THAT(middle.Each("items", "name"), ElementsAre("page-b", "page-c"));
  EXPECT_EQ(middle["total"], "4");
  EXPECT_THAT(desk.Get("topics?q=page-&sort=-name&offset=3").Each("items", "name"),
              ElementsAre("page-a"));
}

// CONSOLE-22.
SIM_TEST(Groups, AreMadeChangedAndDeletedOnceTheirMembersHaveLeft) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);

  desk.Call("POST", "groups", R"({"name": "billing", "retryMaxTimes": 3})");
  desk.Call("PATCH", "groups/billing", R"({"retryQueueNums": 2})");
  const auto config =
      client::FetchGroupConfig(ctx, s.client(), s.cluster().broker_address(0), "billing").value();
  EXPECT_EQ(std::pair(config.retry_max_times, config.retry_queue_nums), std::pair(3, 2));
  {
    const Reader reader(s, {.group = "billing"});
    s.SleepFor(seconds(1));
    EXPECT_EQ(desk.Call("DELETE", "groups/billing").status(), 409);
  }
  s.SleepFor(seconds(1));
  EXPECT_EQ(desk.Call("DELETE", "groups/billing")["ok"], "true");
  EXPECT_THAT(desk.Get("groups?q=billing").Each("items"), IsEmpty());
  EXPECT_THAT(desk.Get("topics?kind=retry&q=billing").Each("items"), IsEmpty());
}

// CONSOLE-22.
SIM_TEST(Groups, KeepTheirDeadLettersUntilEachBrokerHasDeletedThem) {
  Scenario s(ctx, sim, {});
  s.Begin();
  const std::string first = s.cluster().broker_address(0);
  client::CreateTopic(ctx, s.client(), first, {.topic_name = "%DLQ%billing"}).value();
  Desk desk(s);
  desk.Call("POST", "groups", R"({"name": "billing"})");
  s.cluster().KillBroker(1);

  EXPECT_EQ(desk.Call("DELETE", "groups/billing")["ok"], "false");
  EXPECT_TRUE(client::FetchTopicConfig(ctx, s.client(), first, "%DLQ%billing").has_value());

  ASSERT_TRUE(s.StartBroker(1));
  desk.Watch(seconds(10));
  EXPECT_EQ(desk.Call("DELETE", "groups/billing")["ok"], "true");
  EXPECT_FALSE(client::FetchTopicConfig(ctx, s.client(), first, "%DLQ%billing").has_value());
}

// CONSOLE-62.
SIM_TEST(Changes, FailAtABrokerThatTheConsoleHasNeverReached) {
  Scenario s(ctx, sim, {});
  s.Begin();
  for (const int number : {0, 1}) {
    client::CreateGroup(ctx, s.client(), s.cluster().broker_address(number),
                        {.group_name = "billing"})
        .value();
  }
  sim.Partition({&sim.test_machine()}, {&s.machine(1)});
  Desk desk(s);

  EXPECT_THAT(desk.Call("POST", "groups/billing/reset", R"({"topic": "orders", "to": "latest"})")
                  .Each("missing", "server"),
              ElementsAre("broker-b"));
  for (const char* path : {"topics/orders/messages", "search?q=key"})
    EXPECT_THAT(desk.Get(path).Each("missing", "server"), ElementsAre("broker-b")) << path;
  EXPECT_EQ(desk.Call("PATCH", "topics/orders", R"({"perm": "R"})")["ok"], "false");
  EXPECT_EQ(desk.Call("PATCH", "groups/billing", R"({"consumeEnable": false})")["ok"], "false");
  EXPECT_EQ(desk.Call("PUT", "groups/billing/retries", R"({"type": "LEVELS"})")["ok"], "false");
  EXPECT_EQ(desk.Call("DELETE", "groups/billing")["ok"], "false");
  EXPECT_EQ(desk.Call("DELETE", "topics/orders")["ok"], "false");
  EXPECT_TRUE(client::LookUpTopicRoute(ctx, s.client(), "orders").has_value());
  sim.Heal();
}

SIM_TEST(Changes, ATopicOptsOutOfSyncFlushAndInAgain) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  for (const std::string wanted : {"false", "true", "false"}) {
    const std::string change = fmt::format(R"({{"asyncFlush": {}}})", wanted);
    EXPECT_EQ(desk.Call("PATCH", "topics/orders", change)["ok"], "true");
    EXPECT_EQ(desk.Get("topics/orders")["configs.0.asyncFlush"], wanted);
  }
}

// CONSOLE-62.
SIM_TEST(Changes, ReachABrokerThatHasGotTheTopicOrGroupSinceTheLastPoll) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  const std::string second = s.cluster().broker_address(1);
  const std::array<std::string, 4> changes[] = {{"PATCH", "topics", "a", R"({"perm": "R"})"},
                                                {"DELETE", "topics", "b", "{}"},
                                                {"PATCH", "groups", "c", R"({"retryMaxTimes": 1})"},
                                                {"PUT", "groups", "d", R"({"type": "LEVELS"})"}};

  for (const auto& [method, kind, name, body] : changes) {
    desk.Call("POST", kind, fmt::format(R"({{"name": "{}", "brokers": ["broker-a"]}})", name));
    client::CreateTopic(ctx, s.client(), second, {.topic_name = name}).value();
    client::CreateGroup(ctx, s.client(), second, {.group_name = name}).value();
    s.SleepFor(milliseconds(300));
    const std::string path = fmt::format("{}/{}{}", kind, name, method == "PUT" ? "/retries" : "");
    EXPECT_THAT(desk.Call(method, path, body).Each("results", "server"),
                testing::Contains("broker-b"))
        << path;
  }
}

std::string RowsOfPreview(const Answer& preview, std::string_view more = "") {
  const auto json = wire::ParseJson(preview.reply().body).value();
  return fmt::format(R"({{"queues": {}{}}})", console::Json::Of(*json.root().Find("queues")).text(),
                     more);
}

// CONSOLE-12.
SIM_TEST(Reset, SetsWhatThePreviewSaidThoughMoreHasComeSince) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "groups", R"({"name": "billing"})");
  SendNumbered(s, 4);
  SendNumbered(s, 2, Scenario::Queue(1, 1));

  const Answer preview =
      desk.Call("POST", "groups/billing/reset", R"({"topic": "orders", "to": "latest"})");
  EXPECT_THAT(preview.Each("queues", "change"), ElementsAre("4", "0", "0", "2"));
  EXPECT_EQ(preview["lagBefore"] + " " + preview["lagAfter"], "6 0");
  EXPECT_THAT(desk.Get("groups/billing").Each("queueList"), IsEmpty());
  SendNumbered(s, 1, Scenario::Queue(), 77);
  EXPECT_EQ(desk.Call("PUT", "groups/billing/offsets", RowsOfPreview(preview))["ok"], "true");

  EXPECT_EQ(desk.Get("groups/billing").Each("queueList", "committed"),
            preview.Each("queues", "to"));
  EXPECT_EQ(
      desk.Call("PUT", "groups/billing/offsets", RowsOfPreview(preview, R"(, "strict": true)"))
          .status(),
      409);
  const Reader reader(s, {.group = "billing"});
  s.SleepFor(seconds(15));
  EXPECT_THAT(reader.bodies, ElementsAre("m77"));
}

// CONSOLE-12.
SIM_TEST(Reset, LeavesOutQueuesThatAreOnlyWritten) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "groups", R"({"name": "billing"})");
  desk.Call("PATCH", "topics/orders", R"({"writeQueues": 3})");

  const Answer preview =
      desk.Call("POST", "groups/billing/reset", R"({"topic": "orders", "to": "latest"})");

  EXPECT_THAT(preview.Each("queues", "queue"), ElementsAre("0", "1"));
  EXPECT_EQ(desk.Call("PUT", "groups/billing/offsets", RowsOfPreview(preview))["ok"], "true");
}

// CONSOLE-12.
SIM_TEST(Reset, MovesAMemberThatRunsBackToATime) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader reader(s, {.group = "billing", .concurrency = 1});
  SendNumbered(s, 2);
  s.SleepFor(seconds(1));
  const int64_t time = sim.runtime().clock().WallNow().ms;
  SendNumbered(s, 1, Scenario::Queue(), 2);
  s.SleepFor(seconds(6));

  const Answer preview =
      desk.Call("POST", "groups/billing/reset", fmt::format(R"({{"to": {}}})", time));
  desk.Call("PUT", "groups/billing/offsets", RowsOfPreview(preview));
  s.SleepFor(seconds(30));

  EXPECT_THAT(reader.bodies, ElementsAre("m0", "m1", "m2", "m2"));
  EXPECT_THAT(
      desk.Call("PUT", "groups/billing/offsets",
                R"({"queues": [{"topic": "orders", "broker": "broker-a", "queue": 0, "to": "9"}]})")
          ["error.cause"],
      HasSubstr("from 0 to 3"));
}

// CONSOLE-12.
SIM_TEST(Reset, OfAGroupThatPopsBeginsAtItsFirstMessageWithoutAnAck) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  SendNumbered(s, 3);
  const auto member = client::SimpleConsumer::Create(s.client(), {.group = "billing"}).value();
  member->Subscribe(Scenario::kTopic, "*").value();
  member->Start(ctx).value();
  const auto popped = member->Receive(ctx, {.wait = seconds(5)}).value();
  for (const size_t i : {1, 2}) member->Ack(ctx, popped.at(i).receipt).value();
  member->Close(ctx);
  Desk desk(s);

  const Answer preview = desk.Call("POST", "groups/billing/reset", R"({"to": "latest"})");

  EXPECT_EQ(preview["queues.0.from"], "0");
  EXPECT_EQ(preview["lagBefore"], "1");
  const std::string strict = RowsOfPreview(preview, R"(, "strict": true)");
  EXPECT_EQ(desk.Call("PUT", "groups/billing/offsets", strict)["ok"], "true");
}

// CONSOLE-12.
SIM_TEST(Reset, IsOneChangeAtEachReplicaGroupAndIsUndoneWhole) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "groups", R"({"name": "billing"})");
  for (const int broker : {0, 1}) {
    for (const int queue : {0, 1}) SendNumbered(s, 2 + queue, Scenario::Queue(queue, broker));
  }
  const auto committed = [&] { return desk.Get("groups/billing").Each("queueList", "committed"); };
  const Answer preview =
      desk.Call("POST", "groups/billing/reset", R"({"topic": "orders", "to": "latest"})");
  s.SleepFor(seconds(1));
  SendNumbered(s, 1, Scenario::Queue(), 77);

  desk.Call("PUT", "groups/billing/offsets", RowsOfPreview(preview));

  EXPECT_THAT(committed(), ElementsAre("2", "3", "2", "3"));
  const Answer changes = desk.Get("recoverable");
  ASSERT_THAT(changes.Each("items", "broker"),
              testing::UnorderedElementsAre("broker-a", "broker-b"));
  for (const std::string item : {"items.0.", "items.1."}) {
    EXPECT_EQ(changes[item + "queues"], "2");
    desk.Call("POST", "recoverable/" + changes[item + "broker"] + "/" + changes[item + "id"]);
  }
  EXPECT_THAT(committed(), ElementsAre("0", "0", "0", "0"));
}

// CONSOLE-12. No time gives the queues these offsets.
SIM_TEST(Reset, ToOffsetsOfTheOperatorsChoiceIsOneChange) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "groups", R"({"name": "billing"})");
  for (const int queue : {0, 1}) SendNumbered(s, 3, Scenario::Queue(queue));

  desk.Call("PUT", "groups/billing/offsets",
            R"({"queues": [{"topic": "orders", "broker": "broker-a", "queue": 0, "to": "1"},
                           {"topic": "orders", "broker": "broker-a", "queue": 1, "to": "2"}]})");

  EXPECT_THAT(desk.Get("groups/billing").Each("queueList", "committed"), ElementsAre("1", "2"));
  EXPECT_THAT(desk.Get("recoverable").Each("items", "queues"), ElementsAre("2"));
}

// CONSOLE-12.
SIM_TEST(Reset, ChangesNothingIfOneOfItsQueuesIsWrong) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "groups", R"({"name": "billing"})");
  SendNumbered(s, 4);
  const auto cause_with = [&](std::string_view broker, int queue, int to) {
    const std::string body = fmt::format(
        R"({{"queues": [{{"topic": "orders", "broker": "broker-a", "queue": 0, "to": "4"}},
                        {{"topic": "orders", "broker": "{}", "queue": {}, "to": "{}"}}]}})",
        broker, queue, to);
    return desk.Call("PUT", "groups/billing/offsets", body)["error.cause"];
  };

  EXPECT_THAT(cause_with("broker-b", 0, 9), HasSubstr("from 0 to 0"));
  EXPECT_THAT(cause_with("broker-a", 2, 0), HasSubstr("is no read queue"));
  EXPECT_THAT(cause_with("broker-a", 0, 1), HasSubstr("is named twice"));
  s.cluster().KillBroker(1);
  desk.Watch(seconds(5));
  EXPECT_THAT(cause_with("broker-b", 0, 0), HasSubstr("broker-b"));
  EXPECT_THAT(desk.Get("recoverable").Each("items"), IsEmpty());
}

// CONSOLE-18.
SIM_TEST(Audit, HasWhoBeforeAndAfterAndSurvivesARestart) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  desk.Call("PATCH", "topics/orders", R"({"readQueues": 4})");
  desk.Call("PATCH", "config/brokers", R"({"set": {"flushDiskType": "SOON"}})");
  desk.Restart();

  const Answer audit = desk.Get("audit");
  EXPECT_THAT(audit.Each("items", "action"), ElementsAre("config.change", "topic.change"));
  EXPECT_THAT(audit.Each("items", "ok"), ElementsAre("false", "true"));
  EXPECT_EQ(audit["items.1.user"] + audit["items.1.before.0.readQueues"] +
                audit["items.1.after.readQueues"],
            "local24");
}

// CONSOLE-110.
SIM_TEST(Recover, AnOrderFromAnOutdatedPageIsAConflict) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  SendNumbered(s, 3);
  desk.Call("DELETE", "topics/orders");
  const std::string path = "recoverable/broker-a/" + desk.Get("recoverable")["items.0.id"];
  desk.Call("POST", path);
  desk.Watch(seconds(10));

  EXPECT_EQ(desk.Call("POST", path).status(), 409);
  EXPECT_EQ(desk.Call("DELETE", path).status(), 409);
  EXPECT_THAT(desk.Get("recoverable").Each("items", "state"), ElementsAre("RECOVERED"));
}

// CONSOLE-110.
SIM_TEST(Recover, TheListHasPagesAndAFilter) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  for (const std::string topic : {"first", "second", "third"}) {
    desk.Call("POST", "topics", fmt::format(R"({{"name": "{}"}})", topic));
    desk.Call("DELETE", "topics/" + topic);
  }

  EXPECT_THAT(desk.Get("recoverable?offset=1&limit=1").Each("items", "topic"),
              ElementsAre("second"));
  EXPECT_THAT(desk.Get("recoverable?q=ir").Each("items", "topic"), ElementsAre("third", "first"));
}

}  // namespace
}  // namespace rmq::simtest
