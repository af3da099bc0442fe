// Alert rules, and a webhook on the test's machine.
#include "console/desk.h"
#include "http/post.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr const char* kHookUrl = "http://127.0.0.1:9000/hook?key=secret";

class Hook {
 public:
  Hook(Context& ctx, sim::Simulation& sim) : ctx_(ctx) {
    const auto take = [this](Context&, const http::Request& request) {
      EXPECT_EQ(request.target, "/hook?key=secret");
      if (status == 200) posts.emplace_back(http::Reply{.body = request.body});
      return http::TextResponse(status, "");
    };
    server_ = http::Server::Listen(ctx, sim.runtime(), {IpAddress::Loopback(), 9000}, take).value();
  }
  ~Hook() { server_->Close(ctx_); }

  // "firing billing", …
  std::vector<std::string> News() const {
    std::vector<std::string> news;
    for (const Answer& post : posts)
      news.push_back(post["alerts.0.state"] + " " + post["alerts.0.name"]);
    return news;
  }

  int status = 200;
  std::vector<Answer> posts;

 private:
  Context& ctx_;
  std::unique_ptr<http::Server> server_;
};

void SetBillingTo(Desk& desk, int offset) {
  const std::string move = fmt::format(
      R"({{"queues": [{{"topic": "orders", "broker": "broker-a", "queue": 0, "to": "{}"}}]}})",
      offset);
  EXPECT_EQ(desk.Call("PUT", "groups/billing/offsets", move)["ok"], "true");
}

// CONSOLE-33, CONSOLE-34. No page is open meanwhile.
SIM_TEST(Alerts, ARuleFiresOnceAfterItsTimeAndIsResolved) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  SendNumbered(s, 20);
  Hook hook(ctx, sim);
  Desk desk(s, {.webhook = kHookUrl});
  desk.Call("DELETE", "alerts/rule", R"({"name": "errors"})");
  desk.Call(
      "PUT", "alerts/rule",
      R"({"name": "late", "when": "lag", "subject": "bill*", "above": 10, "forSeconds": 600})");
  desk.Call("PUT", "alerts/rule", R"({"name": "others", "when": "lag", "subject": "shipping"})");
  desk.Call("POST", "groups", R"({"name": "billing"})");
  SetBillingTo(desk, 1);
  s.SleepFor(minutes(9));
  SetBillingTo(desk, 10);  // A lag of 10 is not above 10: the time begins anew.
  s.SleepFor(seconds(20));
  SetBillingTo(desk, 1);
  s.SleepFor(minutes(9));
  EXPECT_THAT(hook.News(), IsEmpty());
  EXPECT_THAT(desk.Get("alerts").Each("items", "state"), ElementsAre("pending"));

  s.SleepFor(minutes(10));
  ASSERT_THAT(hook.News(), ElementsAre("firing billing"));
  EXPECT_EQ(hook.posts[0]["text"], "[firing] late: billing: lag is 19, above 10.");

  SetBillingTo(desk, 20);
  s.SleepFor(seconds(20));
  EXPECT_THAT(hook.News(), ElementsAre("firing billing", "resolved billing"));
}

// CONSOLE-33, CONSOLE-51.
SIM_TEST(Alerts, ABrokersDeathIsResolvedOnlyWhenItIsForgotten) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Hook hook(ctx, sim);
  Desk desk(s, {.webhook = kHookUrl});
  const std::string address = s.cluster().broker_at(1).address;

  s.cluster().KillBroker(1);
  s.SleepFor(hours(1));
  EXPECT_THAT(hook.News(), ElementsAre("firing " + address));

  desk.Call("DELETE", "brokers/" + address);
  s.SleepFor(seconds(20));
  EXPECT_THAT(hook.News(), ElementsAre("firing " + address, "resolved " + address));
}

// CONSOLE-33, CONSOLE-34.
SIM_TEST(Alerts, ABrokersDeathIsToldInOrderOnceTheWebhookIsBack) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Hook hook(ctx, sim);
  hook.status = 503;
  Desk desk(s, {.webhook = kHookUrl});

  s.cluster().KillBroker(0);
  s.SleepFor(minutes(2));
  s.StartBroker(0);
  s.SleepFor(minutes(1));
  const Answer meanwhile = desk.Get("alerts");
  hook.status = 200;
  s.SleepFor(minutes(5));

  EXPECT_EQ(meanwhile["webhook.why"], "it responded with 503");
  EXPECT_FALSE(meanwhile.reply().body.contains("secret"));
  const std::string broker = s.cluster().broker_address(0);
  ASSERT_THAT(hook.News(), ElementsAre("firing " + broker, "resolved " + broker));
  EXPECT_EQ(hook.posts[0]["alerts.0.code"], "broker_down");
}

// CONSOLE-33.
SIM_TEST(Alerts, AValueThatIsNotKnownResolvesNothing) {
  Scenario s(ctx, sim, {.brokers = 1, .disk = {.capacity_bytes = 64 << 20}});
  s.Begin();
  Hook hook(ctx, sim);
  Desk desk(s, {.webhook = kHookUrl});
  desk.Call("DELETE", "alerts/rule", R"({"name": "errors"})");
  desk.Call("PUT", "alerts/rule",
            R"({"name": "disk", "when": "diskPercent", "subject": "broker-a"})");
  SendNumbered(s, 20);
  s.SleepFor(minutes(1));

  s.cluster().KillBroker(0);
  s.SleepFor(minutes(2));

  EXPECT_THAT(hook.News(), ElementsAre("firing " + s.cluster().broker_address(0)));
}

// CONSOLE-33.
SIM_TEST(Alerts, RulesSurviveARestartAndAWrongOneIsNamed) {
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s);
  desk.Call("PUT", "alerts/rule", R"({"name": "dead", "when": "deadLetters"})");
  EXPECT_THAT(desk.Call("PUT", "alerts/rule",
                        R"({"name": "x", "when": "lag", "subject": "*a"})")["error.cause"],
              HasSubstr("subject"));

  desk.Restart();
  EXPECT_THAT(desk.Get("alerts").Each("rules", "name"), ElementsAre("dead", "errors"));

  WriteTestFile(ctx, sim.files(), "/console/alerts.json", R"([{"name": "a", "when": "rain"}])");
  desk.Restart();
  EXPECT_THAT(desk.ended().error().message(),
              HasSubstr("/console/alerts.json: rule 1: when is 'rain'"));
}

// CONSOLE-34.
TEST(Webhook, ItsUrlIsPlainHttpAndCanAddNoHeader) {
  const http::Url url = http::Url::Parse("HTTP://hooks.example?a=1#part").value();
  EXPECT_EQ(std::tie(url.host, url.port, url.target), std::tuple("hooks.example", 80, "/?a=1"));
  EXPECT_EQ(http::Url::Parse("http://[::1]:81/a").value().port, 81);
  for (const char* wrong : {"ftp://a/", "a", "http://", "http://a:b@c/", "http://a/x\r\nB: c"}) {
    EXPECT_FALSE(http::Url::Parse(wrong).has_value()) << wrong;
  }
}

// CONSOLE-33.
SIM_TEST(Alerts, ANewRuleReplacesNoneAndCanFire) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const auto status_of = [&](std::string_view method, std::string_view rule) {
    return desk.Call(method, "alerts/rule", rule).status();
  };

  EXPECT_EQ(status_of("POST", R"({"name": "errors", "when": "lag"})"), 409);
  EXPECT_EQ(status_of("PUT", R"({"name": "full", "when": "diskPercent", "above": 300})"), 400);
  EXPECT_EQ(status_of("POST", R"({"name": "late", "when": "lag"})"), 200);
  EXPECT_THAT(desk.Get("alerts").Each("rules", "when"), testing::ElementsAre("error", "lag"));
}

}  // namespace
}  // namespace rmq::simtest
