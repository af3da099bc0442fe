// The brokers' users and policies through the Console.
#include "console/desk.h"
#include "console/routes.h"
#include "console/users.h"
#include "harness/cluster/simulated_tls.h"
#include "runtime/replace_file.h"
#include "wire/base64.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr std::string_view kNewShop = R"({"name": "shop", "password": "first-s3cret"})";
constexpr std::string_view kMaySend =
    R"({"resource": "topic:ord*", "actions": ["pub"], "decision": "Allow"})";

// Whether a broker takes a message of the user shop.
bool ShopMaySend(Scenario& s, const std::string& password, int broker) {
  const auto client = *client::ClientInstance::Create(
      s.sim().runtime(),
      {.name_servers = s.cluster().name_server_list(), .credentials = {"shop", password}});
  const auto producer = *client::Producer::Create(*client, {.group = "shop", .retries = 0});
  const client::Message message{.topic = Scenario::kTopic, .body = Bytes::Copy("paid")};
  const bool sent =
      producer->Send(s.ctx(), message, {.queue = Scenario::Queue(0, broker)}).has_value();
  producer->Close(s.ctx());
  client->Close(s.ctx());
  return sent;
}

// CONSOLE-54.
SIM_TEST(Acl, EachChangeOfAUserTakesEffectOnAllMasters) {
  Scenario s(ctx, sim, {.brokers = 2, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = SimulatedInnerUser()});
  const auto brokers_that_take = [&](const std::string& password) {
    return int{ShopMaySend(s, password, 0)} + int{ShopMaySend(s, password, 1)};
  };

  EXPECT_THAT(desk.Call("POST", "acl/users", kNewShop).Each("results", "ok"),
              ElementsAre("true", "true"));
  EXPECT_EQ(desk.Call("POST", "acl/users", kNewShop).status(), 409);
  EXPECT_EQ(brokers_that_take("first-s3cret"), 0);
  desk.Call("PUT", "acl/users/shop/entry", kMaySend);
  EXPECT_EQ(brokers_that_take("first-s3cret"), 2);
  const Answer shop = desk.Get("acl/users/shop");
  EXPECT_THAT(shop.Each("entries", "resource"), ElementsAre("Topic:ord*"));
  EXPECT_THAT(shop.Each("entries.0.brokers"), ElementsAre("broker-a", "broker-b"));
  EXPECT_THAT(shop.Each("differences"), IsEmpty());

  desk.Call("PATCH", "acl/users/shop", R"({"enabled": false})");
  EXPECT_EQ(brokers_that_take("first-s3cret"), 0);
  const Answer shops = desk.Get("acl/users?q=hop");
  EXPECT_THAT(shops.Each("items", "name"), ElementsAre("shop"));
  EXPECT_THAT(shops.Each("items", "enabled"), ElementsAre("false"));
  desk.Call("PATCH", "acl/users/shop", R"({"enabled": true, "password": "second-s3cret"})");
  EXPECT_EQ(brokers_that_take("first-s3cret"), 0);
  EXPECT_EQ(brokers_that_take("second-s3cret"), 2);
  desk.Call("DELETE", "acl/users/shop/entry", R"({"resource": "Topic:ord*"})");
  EXPECT_EQ(brokers_that_take("second-s3cret"), 0);
  EXPECT_EQ(desk.Call("DELETE", "acl/users/shop/entry", R"({"resource": "*"})").status(), 404);
  EXPECT_EQ(desk.Call("DELETE", "acl/users/shop")["ok"], "true");
  EXPECT_EQ(desk.Get("acl/users/shop").status(), 404);
  EXPECT_THAT(desk.Get("audit").Each("items", "action"),
              ElementsAre("user.delete", "policy.delete", "user.change", "user.change",
                          "policy.set", "user.create"));
}

// CONSOLE-54.
SIM_TEST(Acl, ABrokerThatMissedChangesDiffersUntilTheUserIsCopied) {
  const SimulatedTls tls(sim);
  Scenario s(ctx, sim, {.brokers = 2, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = SimulatedInnerUser()});
  desk.Call("POST", "acl/users", kNewShop);
  const std::string_view denial =
      R"({"resource": "Topic:orders", "actions": ["All"], "decision": "Deny"})";
  desk.Call("PUT", "acl/users/shop/entry", denial);
  ASSERT_TRUE(s.StopBroker(1));
  desk.Watch(seconds(5));

  EXPECT_THAT(desk.Call("PUT", "acl/users/shop/entry", kMaySend).Each("results", "ok"),
              ElementsAre("true", "false"));
  EXPECT_THAT(desk.Get("audit")["items.0.note"], HasSubstr("broker-b"));
  EXPECT_THAT(desk.Get("acl/users").Each("missing", "server"), ElementsAre("broker-b"));
  desk.Call("DELETE", "acl/users/shop/entry", R"({"resource": "Topic:orders"})");
  desk.Call("PATCH", "acl/users/shop", R"({"password": "second-s3cret"})");
  desk.Call("POST", "acl/users", R"({"name": "till", "password": "third-s3cret"})");
  ASSERT_TRUE(s.StartBroker(1));
  desk.Watch(seconds(10));
  EXPECT_THAT(desk.Get("acl/users?q=shop").Each("items.0.differences"),
              ElementsAre("policies", "password"));
  EXPECT_THAT(desk.Get("acl/users/till").Each("differences"), ElementsAre("presence"));
  EXPECT_EQ(desk.Call("POST", "acl/users/till/copy", R"({"from": "broker-b"})").status(), 409);

  for (const std::string path : {"acl/users/shop", "acl/users/till"}) {
    EXPECT_EQ(desk.Call("POST", path + "/copy", R"({"from": "broker-a"})")["ok"], "true");
    EXPECT_THAT(desk.Get(path).Each("differences"), IsEmpty());
  }
  EXPECT_TRUE(ShopMaySend(s, "second-s3cret", 1));
}

// CONSOLE-54, ACCESS-82.
SIM_TEST(Acl, AUserIsNotCopiedWithoutItsPassword) {
  Scenario s(ctx, sim, {.brokers = 2, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = SimulatedInnerUser()});
  desk.Call("POST", "acl/users", kNewShop);
  const Answer copy = desk.Call("POST", "acl/users/shop/copy", R"({"from": "broker-a"})");
  EXPECT_EQ(copy.status(), 409);
  EXPECT_THAT(copy.reply().body, HasSubstr("does not show the password of shop"));
}

// CONSOLE-14.
SIM_TEST(Acl, AConsoleWithAUserAsksForThatUsersPasswordOnLoopback) {
  Scenario s(ctx, sim, {.brokers = 1, .closed = true});
  s.Begin();
  const access::Credentials user = SimulatedInnerUser();
  Desk desk(s, {.credentials = user});
  const auto status_with = [&](const http::Fields& headers) {
    return http::Get(ctx, sim.runtime(), desk.address(), "/api/v1/acl/users", headers)
        .value()
        .status;
  };
  EXPECT_EQ(status_with({}), 401);
  EXPECT_EQ(status_with({{"Authorization", "Basic " + wire::ToBase64(user.name + ":guess")}}), 401);
  const std::string login =
      fmt::format(R"({{"user":"{}","password":"{}"}})", user.name, user.secret);
  EXPECT_EQ(desk.Call("POST", "session", login)["role"], "admin");
}

// CONSOLE-75.
SIM_TEST(Acl, AFormerPasswordWorksUntilItIsEnded) {
  Scenario s(ctx, sim, {.brokers = 2, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = SimulatedInnerUser()});
  desk.Call("POST", "acl/users", kNewShop);
  desk.Call("PUT", "acl/users/shop/entry", kMaySend);
  EXPECT_EQ(desk.Call("PATCH", "acl/users/shop",
                      R"({"password": "second-s3cret", "keepFormerPasswordSeconds": 3600})")["ok"],
            "true");
  EXPECT_TRUE(ShopMaySend(s, "first-s3cret", 1));
  EXPECT_TRUE(ShopMaySend(s, "second-s3cret", 1));
  EXPECT_NEAR(desk.Get("acl/users/shop").Number("brokers.1.user.formerPasswordUntil"),
              static_cast<double>(sim.runtime().clock().WallNow().ms) + 3'600'000, 60'000);
  desk.Call("PATCH", "acl/users/shop", R"({"keepFormerPasswordSeconds": 0})");
  EXPECT_FALSE(ShopMaySend(s, "first-s3cret", 1));
  EXPECT_EQ(desk.Get("acl/users/shop")["brokers.1.user.formerPasswordUntil"], "absent");
}

// CONSOLE-76.
SIM_TEST(Acl, AGroupWhoseConsumersAreRefusedIsNotCalledTooSlow) {
  Scenario s(ctx, sim, {.brokers = 1, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = SimulatedInnerUser()});
  desk.Call("POST", "acl/users", R"({"name": "shop", "password": "first", "type": "Super"})");
  const auto client = *client::ClientInstance::Create(
      sim.runtime(),
      {.name_servers = s.cluster().name_server_list(), .credentials = {"shop", "first"}});
  const auto consumer = *client::PushConsumer::Create(
      *client, {.group = "billing"},
      [](Context&, auto, client::ConsumeContext&) { return client::ConsumeResult::kSuccess; });
  ASSERT_TRUE(consumer->Subscribe(Scenario::kTopic, "*").has_value());
  ASSERT_TRUE(consumer->Start(ctx).has_value());
  int sent = 0;
  const auto findings_after = [&](int rounds) {
    for (int i = 0; i < rounds; ++i) {
      SendNumbered(s, 5, Scenario::Queue(), 5 * sent++);
      desk.Watch(seconds(5));
    }
    return desk.Get("groups/billing").Each("findings", "text");
  };
  EXPECT_THAT(findings_after(3), IsEmpty());

  desk.Call("PATCH", "acl/users/shop", R"({"password": "second"})");
  const auto refused = ElementsAre(
      "broker-a refuses requests of this consumer group: User:shop signs with a wrong password.");
  EXPECT_THAT(findings_after(8), refused);
  EXPECT_THAT(findings_after(40), refused);  // Its membership has expired.
  EXPECT_THAT(desk.Get("brokers/" + s.cluster().node_at(0).address).Each("findings", "code"),
              ElementsAre("clients_refused"));

  desk.Call("PATCH", "acl/users/shop", R"({"password": "first"})");
  EXPECT_THAT(findings_after(20), IsEmpty());
  consumer->Close(ctx);
  client->Close(ctx);
}

// CONSOLE-76.
SIM_TEST(Acl, AGroupThatARateLimitHoldsBackIsNotToldToAddMembers) {
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"pullRateLimits", "Group:billing=1"}}});
  s.Begin();
  Desk desk(s);
  const Reader reader(s, {.group = "billing"});
  for (int i = 0; i < 60; ++i) {
    SendNumbered(s, 100, Scenario::Queue(), 100 * i);
    desk.Watch(seconds(1));
  }
  EXPECT_THAT(
      desk.Get("groups/billing").Each("findings", "text"),
      ElementsAre("broker-a refuses requests of this consumer group: they exceed a rate limit."));
}

// CONSOLE-55.
SIM_TEST(Acl, NoPasswordIsInAnAnswerOrInTheAudit) {
  const SimulatedTls tls(sim);
  Scenario s(ctx, sim, {.brokers = 2, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = SimulatedInnerUser()});
  std::string told;
  const auto call = [&](std::string_view method, std::string_view path, std::string_view body) {
    told += desk.Call(method, path, body).reply().body;
  };

  call("POST", "acl/users", kNewShop);
  call("POST", "acl/users", kNewShop);
  call("POST", "acl/users", R"({"name": "with blank", "password": "s3cret"})");
  call("POST", "acl/users", R"({"name": "torn", "password": s3cret)");
  call("PATCH", "acl/users/shop", R"({"password": ["s3cret"]})");
  call("PATCH", "acl/users/shop", R"({"password": "second-s3cret"})");
  call("POST", "acl/users/shop/copy", R"({"from": "broker-a"})");
  for (const char* path : {"acl", "acl/users", "acl/users/shop"}) call("GET", path, "");
  call("DELETE", "acl/users/shop", R"({"password": "s3cret"})");
  call("DELETE", "acl/users/shop", "");
  call("GET", "audit", "");
  told += runtime::ReadWholeFile(ctx, sim.files(), "/console/audit.jsonl").value();

  EXPECT_THAT(told, HasSubstr(R"*("after":{"password":"(hidden)"})*"));
  EXPECT_THAT(told, Not(HasSubstr("s3cret")));
}

// CONSOLE-54.
SIM_TEST(Acl, IsForAdminsAlone) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  console::PutUser(ctx, sim.runtime(), "/etc/users", "ann", "password of ann", "operator").value();
  Desk desk(s, {.users_file = "/etc/users"});
  const http::Fields ann = {{"X-Requested-With", "test"},
                            {"Authorization", "Basic " + wire::ToBase64("ann:password of ann")}};

  std::vector<int> statuses;
  for (const console::Route& route : console::Routes()) {
    if (route.path.starts_with("acl"))
      statuses.push_back(desk.Call(route.method, route.path, "", ann).status());
  }
  EXPECT_EQ(statuses, std::vector(10, 403));
}

// CONSOLE-56.
SIM_TEST(Acl, TheConsoleDoesNotLockItselfOut) {
  const KeyValues first_user = {
      {"initAuthenticationUser", R"({"username":"admin","password":"s3cret"})"}};
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = first_user, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = {"admin", "s3cret"}});

  EXPECT_EQ(desk.Call("PATCH", "acl/users/admin", R"({"enabled": false})").status(), 409);
  EXPECT_EQ(desk.Call("DELETE", "acl/users/admin").status(), 409);
  EXPECT_EQ(desk.Get("acl")["brokers.0.consoleIsSuper"], "true");
}

// CONSOLE-56.
SIM_TEST(Acl, SaysWhenTheConsolesUserIsRefusedOrIsNotSuper) {
  Scenario s(ctx, sim, {.brokers = 1, .closed = true});
  s.Begin();
  Desk admin(s, {.credentials = SimulatedInnerUser()});
  Desk shop(s, {.listen = {IpAddress::Loopback(), 8083}, .credentials = {"shop", "first-s3cret"}});
  EXPECT_THAT(shop.Get("acl").Each("refusing"), ElementsAre("broker-a"));

  admin.Call("POST", "acl/users", kNewShop);
  admin.Call("PUT", "acl/users/shop/entry",
             R"({"resource": "*", "actions": ["Get", "List"], "decision": "Allow"})");
  shop.Watch(seconds(5));
  const Answer acl = shop.Get("acl");
  EXPECT_EQ(acl["consoleUser"], "shop");
  EXPECT_EQ(acl["brokers.0.mode"], "enforced");
  EXPECT_EQ(acl["brokers.0.consoleIsSuper"], "false");
  EXPECT_THAT(
      shop.Call("POST", "acl/users", R"({"name": "till", "password": "x"})")["results.0.note"],
      HasSubstr("is no Super user"));
}

// CONSOLE-57.
SIM_TEST(Acl, ACheckNamesTheEntryThatDecidesAlsoBeforeItIsEnforced) {
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"accessLogOnly", "true"}}, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = SimulatedInnerUser()});
  desk.Call("POST", "acl/users", kNewShop);
  desk.Call("PUT", "acl/users/shop/entry", kMaySend);
  desk.Call("PUT", "acl/users/shop/entry",
            R"({"resource": "Topic:orders", "actions": ["Pub"], "decision": "Deny",
                "sourceIps": ["10.9.0.0/16"]})");
  const std::string check = "acl/check?user=shop&action=Pub&resource=Topic:orders";

  EXPECT_EQ(desk.Get("acl")["brokers.0.mode"], "log_only");
  EXPECT_EQ(desk.Get(check)["items.0.reason"], "the policy is Allow Pub on Topic:ord* (Custom)");
  const Answer denied = desk.Get(check + "&sourceIp=10.9.1.1");
  EXPECT_EQ(denied["items.0.allowed"], "false");
  EXPECT_EQ(denied["items.0.enforced"], "false");
  EXPECT_THAT(denied["items.0.reason"], HasSubstr("Deny Pub on Topic:orders from 10.9.0.0/16"));
  EXPECT_EQ(desk.Get(check + "*").status(), 400);
}

SIM_TEST(Acl, AWrongEntryIsRefusedByItsWord) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const auto cause = [&](std::string_view fields) {
    return desk.Call("PUT", "acl/users/shop/entry",
                     fmt::format(R"({{"decision": "Allow", {}}})", fields))["error.cause"];
  };

  EXPECT_THAT(cause(R"("resource": "Topik:a", "actions": ["Pub"])"), HasSubstr("'Topik:a'"));
  EXPECT_THAT(cause(R"("resource": "*", "actions": ["Send"])"), HasSubstr("'Send'"));
  EXPECT_EQ(cause(R"("resource": "*", "actions": ["Pub"], "sourceIps": [" "])"),
            "sourceIps has a blank address");
  EXPECT_EQ(cause(R"("resource": "*", "actions": ["Pub"])"), "there is no user shop");
}

// CONSOLE-119.
SIM_TEST(Acl, BrokersThatRefuseTheConsoleAreNotCalledDown) {
  Scenario s(ctx, sim, {.brokers = 2, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = {"shop", "wrong"}});
  desk.Watch(seconds(5));

  const Answer overview = desk.Get("overview");

  EXPECT_THAT(overview.Each("alarms", "code"), testing::Each("console_refused"));
  EXPECT_THAT(overview.Each("incidents", "cause.remedy"),
              ElementsAre(HasSubstr("ROCKETMQ_ACCESS_KEY")));
  EXPECT_THAT(overview.Each("brokers", "refused"), ElementsAre("true", "true"));
}

// CONSOLE-54.
SIM_TEST(Acl, AListOfResourcesIsAnEntryForEachAndAnImpossibleNameIsRefused) {
  Scenario s(ctx, sim, {.brokers = 1, .closed = true});
  s.Begin();
  Desk desk(s, {.credentials = SimulatedInnerUser()});
  desk.Call("POST", "acl/users", kNewShop);
  const auto allow = [&](std::string_view resource) {
    return desk.Call(
        "PUT", "acl/users/shop/entry",
        fmt::format(R"({{"resource": "{}", "actions": ["Pub"], "decision": "Allow"}})", resource));
  };

  EXPECT_EQ(allow("Topic:a,b").status(), 400);
  EXPECT_EQ(allow("Topic:a Topic:b").status(), 400);
  EXPECT_EQ(allow("Topic:drafts, Topic:orders")["ok"], "true");
  EXPECT_THAT(desk.Get("acl/users/shop").Each("entries", "resource"),
              ElementsAre("Topic:drafts", "Topic:orders"));
  EXPECT_TRUE(ShopMaySend(s, "first-s3cret", 0));
}

// CONSOLE-54.
SIM_TEST(Acl, ANameThatNoPathCanHoldIsRefused) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);

  EXPECT_EQ(desk.Call("POST", "acl/users", R"({"name": "..", "password": "x"})").status(), 400);
  EXPECT_EQ(desk.Call("POST", "acl/users", R"({"name": ".", "password": "x"})").status(), 400);
}

}  // namespace
}  // namespace rmq::simtest
