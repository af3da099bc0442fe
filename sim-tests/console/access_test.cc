// Who gets into the Console, and what they may do there.
#include "console/desk.h"
#include "console/routes.h"
#include "console/users.h"
#include "wire/base64.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using Needs = console::Route::Needs;

constexpr Endpoint kEverywhere{IpAddress::Any(), 8082};
const std::pair<std::string, std::string> kScript{"X-Requested-With", "test"};

// The statuses of all routes that change something, or of all others.
std::set<int> StatusesOfRoutes(Desk& desk, bool changing, const http::Fields& headers) {
  std::set<int> statuses;
  for (const console::Route& route : console::Routes()) {
    if (route.changes() != changing || route.needs == Needs::kNoLogin) continue;
    statuses.insert(desk.Call(route.method, route.path, "", headers).status());
  }
  return statuses;
}

Answer LogIn(Desk& desk, std::string_view user, std::string_view password) {
  return desk.Call("POST", "session",
                   fmt::format(R"({{"user": "{}", "password": "{}"}})", user, password));
}

http::Fields WithCookieOf(const Answer& login) {
  const std::string_view cookie = login.reply().header("Set-Cookie").value_or("");
  return {{"X-Requested-With", login["csrfToken"]},
          {"Cookie", std::string(cookie.substr(0, cookie.find(';')))}};
}

console::ConsoleOptions WithAnnAndBob(Context& ctx, sim::Simulation& sim) {
  console::PutUser(ctx, sim.runtime(), "/etc/users", "ann", "password of ann", "operator").value();
  console::PutUser(ctx, sim.runtime(), "/etc/users", "bob", "password of bob", "").value();
  return {.users_file = "/etc/users"};
}

// CONSOLE-43, HTTP-9. The body is announced, and only its begin is sent.
SIM_TEST(Access, ALargeBodyIsNotReadWithoutALogin) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s, WithAnnAndBob(ctx, sim));
  const auto status_of = [&](std::string_view path, std::string_view framing) {
    auto client = http::Client::Connect(ctx, sim.runtime(), desk.address()).value();
    const std::string head = fmt::format(
        "POST {} HTTP/1.1\r\nHost: console\r\nX-Requested-With: test\r\n{}", path, framing);
    client.Write(ctx, head + std::string(5000, ' ')).value();
    return client.ReadReply(ctx).value().status;
  };
  const std::string_view length = "Content-Length: 8000000\r\n\r\n";
  const std::string message = fmt::format(R"({{"body": "{}"}})", std::string(100'000, 'x'));

  EXPECT_EQ(status_of("/api/v1/topics/orders/messages", length), 401);
  EXPECT_EQ(status_of("/api/v1/session", length), 401);
  EXPECT_EQ(status_of("/index.html", length), 401);
  EXPECT_EQ(status_of("/api/v1/session", "Transfer-Encoding: chunked\r\n\r\n700000\r\n"), 401);
  EXPECT_EQ(desk.Call("POST", "topics/orders/messages", message)["error.code"], "login_required");
  const http::Fields ann = WithCookieOf(LogIn(desk, "ann", "password of ann"));
  EXPECT_EQ(desk.Call("POST", "topics/orders/messages", message, ann)["sent.0.status"], "SEND_OK");
}

// CONSOLE-14.
SIM_TEST(Access, BeyondLoopbackOnlyTheTokenOfTheFirstStartGetsIn) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s, {.listen = kEverywhere});
  const std::string token = desk.token();
  desk.Restart();

  EXPECT_EQ(desk.token(), "");
  EXPECT_EQ(StatusesOfRoutes(desk, false, {kScript}), std::set{401});
  EXPECT_EQ(StatusesOfRoutes(desk, true, {kScript}), std::set{401});
  EXPECT_EQ(desk.Get("audit").status(), 401);
  EXPECT_THAT(desk.Get("session").Each("nameServers"), IsEmpty());
  EXPECT_EQ(desk.Get("topics", {{"Authorization", "Bearer "}}).status(), 401);
  EXPECT_EQ(desk.Get("topics", {{"Authorization", "Bearer " + token}}).status(), 200);
  const Answer login = desk.Call("POST", "session", R"({"token": ")" + token + "\"}");
  EXPECT_THAT(std::string(login.reply().header("Set-Cookie").value()),
              HasSubstr("HttpOnly; SameSite=Strict"));
  EXPECT_EQ(desk.Get("topics", WithCookieOf(login)).status(), 200);
  desk.Call("DELETE", "session", "", WithCookieOf(login));
  EXPECT_EQ(desk.Get("topics", WithCookieOf(login)).status(), 401);
}

// CONSOLE-15.
SIM_TEST(Access, AViewerLooksAndAnOperatorChanges) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s, WithAnnAndBob(ctx, sim));
  const http::Fields bob = WithCookieOf(LogIn(desk, "bob", "password of bob"));
  const http::Fields ann = {kScript, {"Authorization", "Basic YW5uOnBhc3N3b3JkIG9mIGFubg=="}};

  EXPECT_EQ(desk.Get("topics/orders/messages", bob).status(), 200);
  EXPECT_EQ(StatusesOfRoutes(desk, true, bob), std::set{403});
  EXPECT_EQ(desk.Call("POST", "topics", R"({"name": "refunds"})", ann)["ok"], "true");
  EXPECT_EQ(desk.Get("audit", bob)["items.0.user"], "ann");
  EXPECT_EQ(LogIn(desk, "ann", "a guess").status(), 401);  // Her password is remembered by now.
  EXPECT_EQ(LogIn(desk, "eve", "password of ann").status(), 401);
  EXPECT_EQ(LogIn(desk, "ann", "password of ann\\u0000x").status(), 401);
}

// CONSOLE-15.
SIM_TEST(Access, OnlyAnAdminChangesSettingsAndDeletes) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  console::PutUser(ctx, sim.runtime(), "/etc/users", "ada", "password of ada", "Admin").value();
  Desk desk(s, WithAnnAndBob(ctx, sim));
  const http::Fields ann = WithCookieOf(LogIn(desk, "ann", "password of ann"));
  const http::Fields ada = WithCookieOf(LogIn(desk, "ada", "password of ada"));
  const std::string_view setting = R"({"set": {"fileReservedTime": "1"}})";

  EXPECT_EQ(desk.Call("PATCH", "config/brokers", setting, ann)["error.remedy"],
            "That needs the role admin.");
  EXPECT_EQ(desk.Call("DELETE", "topics/orders", "", ann).status(), 403);
  EXPECT_EQ(desk.Call("DELETE", "brokers/" + s.cluster().broker_at(0).address, "", ann).status(),
            403);
  EXPECT_EQ(desk.Call("PATCH", "config/brokers", setting, ada)["ok"], "true");
  EXPECT_EQ(desk.Call("DELETE", "topics/orders", "", ada)["ok"], "true");
}

// CONSOLE-16.
SIM_TEST(Access, AChangeWithACookieNeedsTheTokenOfThatSession) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s, WithAnnAndBob(ctx, sim));
  const http::Fields own = WithCookieOf(LogIn(desk, "ann", "password of ann"));
  const http::Fields other = WithCookieOf(LogIn(desk, "ann", "password of ann"));
  const std::string_view topic = R"({"name": "refunds"})";

  EXPECT_EQ(desk.Call("POST", "topics", topic, {kScript, own[1]}).status(), 403);
  EXPECT_EQ(desk.Call("POST", "topics", topic, {other[0], own[1]}).status(), 403);
  EXPECT_EQ(desk.Call("POST", "topics", topic, own)["ok"], "true");
}

// CONSOLE-14.
SIM_TEST(Access, TheLoginsOfOneUserEndNoSessionOfAnother) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, WithAnnAndBob(ctx, sim));
  const http::Fields ann = WithCookieOf(LogIn(desk, "ann", "password of ann"));
  const http::Fields bob = WithCookieOf(LogIn(desk, "bob", "password of bob"));

  for (int i = 0; i < 1000; ++i) LogIn(desk, "bob", "password of bob");

  EXPECT_EQ(desk.Get("topics", ann).status(), 200);
  EXPECT_EQ(desk.Get("topics", bob).status(), 401);
}

// CONSOLE-30. The browser tests check the document, and all answers against it.
SIM_TEST(OpenApi, HasEachRouteWithItsShapes) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s);

  const Answer document = desk.Get("openapi.json");

  EXPECT_EQ(document["error.cause"], "absent");
  EXPECT_EQ(document["paths./topics/{topic}.delete.description"], "Needs the role admin.");
  EXPECT_EQ(
      document["paths./topics/{topic}.get.responses.200.content.application/json.schema.$ref"],
      "#/components/schemas/Topic");
  EXPECT_EQ(document["components.schemas.Topic.properties.messages.anyOf.1.type"], "null");
}

// CONSOLE-15.
SIM_TEST(Access, AReadOnlyConsoleChangesNothing) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s, {.read_only = true});

  EXPECT_EQ(desk.Get("session")["role"], "viewer");
  EXPECT_EQ(StatusesOfRoutes(desk, true, {kScript}), std::set{403});
}

// CONSOLE-14.
SIM_TEST(Access, ANewPasswordEndsSessionsAndTheirStreams) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s, WithAnnAndBob(ctx, sim));
  const http::Fields bob = WithCookieOf(LogIn(desk, "bob", "password of bob"));
  http::Client stream = desk.Listen("stream", bob);

  console::PutUser(ctx, sim.runtime(), "/etc/users", "bob", "another password", "").value();
  int events = 0;
  while (events < 100 && stream.NextEvent(ctx).has_value()) ++events;

  EXPECT_LT(events, 10);
  EXPECT_EQ(desk.Get("topics", bob).status(), 401);
  EXPECT_EQ(LogIn(desk, "bob", "password of bob").status(), 401);
  EXPECT_EQ(LogIn(desk, "bob", "another password").status(), 200);
}

// CONSOLE-14.
SIM_TEST(Access, ASessionEndsAfterTwelveHours) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, WithAnnAndBob(ctx, sim));
  const http::Fields bob = WithCookieOf(LogIn(desk, "bob", "password of bob"));

  s.SleepFor(hours(12) - minutes(1));
  EXPECT_EQ(desk.Get("topics", bob).status(), 200);
  s.SleepFor(minutes(2));
  EXPECT_EQ(desk.Get("topics", bob).status(), 401);
}

// CONSOLE-14.
SIM_TEST(Access, AFileOfUsersThatBecomesUnreadableEndsTheSessions) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, WithAnnAndBob(ctx, sim));
  const http::Fields bob = WithCookieOf(LogIn(desk, "bob", "password of bob"));
  EXPECT_EQ(desk.Get("topics", bob).status(), 200);

  WriteTestFile(ctx, sim.files(), "/etc/users", "bob");
  s.SleepFor(seconds(6));
  EXPECT_EQ(desk.Get("topics", bob).status(), 401);
}

// CONSOLE-15. The tests above believe what a route says that it needs.
TEST(Access, OfAllRoutesThatAreNoGetOnlyPreviewsAreForViewers) {
  for (const console::Route& route : console::Routes()) {
    EXPECT_EQ(route.changes(), route.method != "GET" && route.path != "groups/{group}/reset" &&
                                   route.path != "config/{servers}/preview" &&
                                   route.path != "session")
        << route.method << " " << route.path;
  }
}

// CONSOLE-17.
SIM_TEST(Access, AfterFiveWrongLoginsAnAddressWaitsAMinute) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s, WithAnnAndBob(ctx, sim));
  for (int i = 0; i < 5; ++i) EXPECT_EQ(LogIn(desk, "ann", "a guess").status(), 401);

  EXPECT_EQ(LogIn(desk, "ann", "password of ann").status(), 429);
  s.SleepFor(minutes(1));
  EXPECT_EQ(LogIn(desk, "ann", "password of ann").status(), 200);
}

// The statuses of logins of ann that are all sent before the first one is answered.
std::vector<int> LogInAtOnce(Context& ctx, Desk& desk, const std::vector<std::string>& passwords) {
  std::vector<int> statuses;
  runtime::TaskGroup logins(ctx);
  for (const std::string& password : passwords) {
    logins.Spawn("login", [&](Context& own) {
      const std::string header = "Basic " + wire::ToBase64("ann:" + password);
      statuses.push_back(desk.GetOn(own, "topics", {{"Authorization", header}}).status());
    });
  }
  logins.Wait();
  return statuses;
}

// CONSOLE-17.
SIM_TEST(Access, ManyFirstCallsAtOnceWithTheRightPasswordAllGetIn) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, WithAnnAndBob(ctx, sim));

  EXPECT_THAT(LogInAtOnce(ctx, desk, std::vector<std::string>(100, "password of ann")),
              testing::Each(200));
}

// CONSOLE-17.
SIM_TEST(Access, OfManyWrongPasswordsAtOnceOnlyFiveAreTried) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, WithAnnAndBob(ctx, sim));

  const auto statuses = LogInAtOnce(ctx, desk, std::vector<std::string>(100, "a guess"));

  EXPECT_EQ(std::ranges::count(statuses, 401), 5);
  EXPECT_EQ(std::ranges::count(statuses, 429), 95);
}

// CONSOLE-61.
SIM_TEST(Access, ManyConnectionsFromOneAddressLeaveThoseOfAnotherOpen) {
  Scenario s(ctx, sim, {.brokers = 0});
  const Desk desk(s, {.listen = kEverywhere});
  const Endpoint loopback{IpAddress::Loopback(), kEverywhere.port};
  auto other = http::Client::Connect(ctx, sim.runtime(), loopback).value();
  ASSERT_TRUE(other.Get(ctx, "/livez").has_value());

  std::vector<http::Client> many;
  for (int i = 0; i < 300; ++i) {
    many.push_back(http::Client::Connect(ctx, sim.runtime(), desk.address()).value());
    ASSERT_EQ(many.back().Get(ctx, "/livez").value().status, 200);
  }

  EXPECT_TRUE(other.Get(ctx, "/livez").has_value());
}

// CONSOLE-48.
SIM_TEST(Access, LivezNeedsNeitherALoginNorACluster) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, {.listen = kEverywhere});
  s.cluster().KillNameServer(0);

  EXPECT_EQ(desk.Get("/livez").status(), 200);
  EXPECT_EQ(desk.Get("/livez").reply().body, "alive\n");
}

// CONSOLE-16.
SIM_TEST(Access, APageOfAnotherSiteNeitherReadsNorChanges) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);

  for (const auto& foreign : http::Fields{{"Host", "other.example:8082"},
                                          {"Host", "localhost.other.example"},
                                          {"Origin", "http://other.example"},
                                          {"Origin", "http://127.0.0.1:9000"},
                                          {"Origin", "null"},
                                          {"Sec-Fetch-Site", "cross-site"},
                                          {"Sec-Fetch-Site", "same-site"},
                                          {"X-Forwarded-For", "10.9.9.9"}}) {
    EXPECT_EQ(desk.Get("topics", {foreign}).status(), 403) << foreign.second;
    EXPECT_EQ(desk.Call("DELETE", "topics/orders", "", {foreign, kScript}).status(), 403)
        << foreign.second;
  }
  EXPECT_EQ(StatusesOfRoutes(desk, true, {}), std::set{403});
  EXPECT_EQ(
      desk.Get("topics/orders", {{"Host", "localhost:8082"}, {"Origin", "http://localhost:8082"}})
          .status(),
      200);
}

// CONSOLE-16, CONSOLE-23.
SIM_TEST(Pages, AreBuiltInCompressedAndNeedNoLogin) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, {.login = true});

  const http::Reply page = desk.Get("/").reply();
  EXPECT_THAT(page.body, HasSubstr("<html"));
  EXPECT_THAT(std::string(page.header("Content-Security-Policy").value()),
              HasSubstr("default-src 'self';"));
  EXPECT_EQ(desk.Get("/", {{"If-None-Match", std::string(page.header("ETag").value())}}).status(),
            304);
  EXPECT_TRUE(
      desk.Get("/main.js", {{"Accept-Encoding", "gzip, br"}}).reply().body.starts_with("\x1f\x8b"));
  EXPECT_EQ(desk.Get("/../console/token").status(), 404);
}

// CONSOLE-14.
SIM_TEST(Users, AFileAsPeopleSaveItIsReadOrTheLineIsNamed) {
  const std::string hash = console::HashPassword(ctx, sim.runtime().random(), "secret").value();
  const auto read = [&](const std::string& text) {
    WriteTestFile(ctx, sim.files(), "/users", text);
    return console::ReadUsers(ctx, sim.runtime(), "/users");
  };

  const auto users =
      read("\xEF\xBB\xBF# ours\r\n\r\n ann : " + hash + " : Operator # the boss\r\nbob:" + hash)
          .value();
  EXPECT_EQ(users.at("ann").role, console::Role::kOperator);
  EXPECT_EQ(users.at("bob").role, console::Role::kViewer);
  EXPECT_TRUE(console::PasswordFits(ctx, "secret", users.at("ann").hash));
  EXPECT_NE(console::HashPassword(ctx, sim.runtime().random(), "secret").value(), hash);
  EXPECT_THAT(read("\nann:secret:operator").error().message(),
              HasSubstr("/users:2: not name:hash:role"));
  EXPECT_THAT(read("ann:" + hash + ":boss").error().message(),
              HasSubstr("/users:1: the role of ann"));
}

SIM_TEST(Users, ANewPasswordKeepsTheRoleUnlessOneIsNamed) {
  const auto put = [&](std::string_view role) {
    console::PutUser(ctx, sim.runtime(), "/users", "ann", "another password", role).value();
    return console::ReadUsers(ctx, sim.runtime(), "/users").value().at("ann").role;
  };
  WriteTestFile(ctx, sim.files(), "/users", "ann:old: Admin # on call\r\n");

  EXPECT_EQ(put(""), console::Role::kAdmin);
  EXPECT_EQ(put("viewer"), console::Role::kViewer);
}

// CONSOLE-47.
SIM_TEST(Users, AFileWithCarriageReturnsKeepsItsOtherUsersWhenOneIsChanged) {
  const std::string hash = console::HashPassword(ctx, sim.runtime().random(), "secret").value();
  WriteTestFile(ctx, sim.files(), "/users", "ann:" + hash + "\rbob:" + hash + "\r");

  console::PutUser(ctx, sim.runtime(), "/users", "ann", "another password", "admin").value();

  EXPECT_EQ(console::ReadUsers(ctx, sim.runtime(), "/users").value().size(), 2U);
}

// CONSOLE-47.
SIM_TEST(Access, TheFilesOfTokenAndAuditMayHaveBeenSavedByAnEditor) {
  Scenario s(ctx, sim, {.brokers = 0});
  const std::string hash = console::HashPassword(ctx, sim.runtime().random(), "sesame").value();
  WriteTestFile(ctx, sim.files(), "/console/token", "\xEF\xBB\xBF" + hash + "\r\n");
  WriteTestFile(ctx, sim.files(), "/console/audit.jsonl",
                "\xEF\xBB\xBF{\"action\": \"kv.set\"}\r{\"action\": \"kv.delete\"}\r");
  Desk desk(s, {.login = true});

  ASSERT_TRUE(desk.ended().has_value());
  EXPECT_THAT(desk.Get("audit", {{"Authorization", "Bearer sesame"}}).Each("items", "action"),
              testing::ElementsAre("kv.delete", "kv.set"));
}

}  // namespace
}  // namespace rmq::simtest
