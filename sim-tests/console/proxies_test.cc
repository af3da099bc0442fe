// What the Console shows of proxies, and the figures of topics, sends and retries.
#include "broker/stats/fine_times.h"
#include "console/desk.h"
#include "scenarios/proxy_scenario.h"
#include "wire/json_bean.h"
#include "wire/proxy_report.h"

namespace rmq::simtest {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;

std::string PageOfProxy(ProxyScenario& s, size_t number) {
  return "proxies/" + s.proxies->address(number);
}

// PROXY-34, CONSOLE-65.
SIM_TEST(ConsoleProxies, AreListedWithTheirClientsAndCalls) {
  ProxyScenario s(ctx, sim, {}, {.brokers = 2});
  Desk desk(s);
  for (int i = 0; i < 30; ++i) s.Put(s.Order("it"));
  s.Take(*s.second);
  desk.Watch(seconds(8));

  EXPECT_THAT(desk.Get("proxies").Each("items", "state"), ElementsAre("up", "up"));
  const Answer first = desk.Get(PageOfProxy(s, 0));
  EXPECT_EQ(first["address"], s.proxies->address(0));
  EXPECT_EQ(first["producers"], "1");
  EXPECT_EQ(first["grpcConnections"], "1");
  EXPECT_GT(first.Number("callRate"), 1);
  EXPECT_EQ(first.Number("failureRate"), 0);
  const Answer second = desk.Get(PageOfProxy(s, 1));
  EXPECT_EQ(second["consumers"], "1");
  EXPECT_EQ(second["clients.0.group"], "billing");
  EXPECT_EQ(desk.Get("proxies/none:1").status(), 404);
  EXPECT_EQ(desk.Get("overview")["proxies.1.state"], "up");
}

// CONSOLE-66.
SIM_TEST(ConsoleProxies, OneThatIsKilledIsAnErrorUntilItIsBack) {
  ProxyScenario s(ctx, sim);
  Desk desk(s);
  s.proxies->Kill(0);
  s.SleepFor(minutes(1));
  desk.Restart();
  desk.Watch(seconds(3));
  EXPECT_EQ(desk.Get(PageOfProxy(s, 0))["producers"], "null");
  EXPECT_EQ(desk.Get("overview")["alarms.0.code"], "proxy_down");
  EXPECT_EQ(desk.Get("overview")["alarms.0.kind"], "proxy");

  s.proxies->Start(0);
  desk.Watch(seconds(5));
  EXPECT_THAT(desk.Get("proxies").Each("items", "state"), ElementsAre("up", "up"));

  s.proxies->Kill(0);
  s.SleepFor(minutes(61));
  EXPECT_THAT(desk.Get("proxies").Each("items", "state"), ElementsAre("up"));
}

// CONSOLE-66.
SIM_TEST(ConsoleProxies, OneThatIsStoppedIsAnAlarmOnlyIfItWasTheLast) {
  ProxyScenario s(ctx, sim);
  Desk desk(s);
  s.proxies->Stop(0);
  desk.Watch(minutes(1));
  EXPECT_EQ(desk.Get(PageOfProxy(s, 0))["findings.0.code"], "proxy_stopped");
  EXPECT_THAT(desk.Get("overview").Each("alarms", "code"), IsEmpty());

  s.proxies->Stop(1);
  desk.Watch(seconds(5));
  EXPECT_THAT(desk.Get("overview").Each("alarms", "code"), Contains("proxy_stopped"));
  s.SleepFor(minutes(16));
  EXPECT_EQ(desk.Get("proxies")["total"], "0");
}

// CONSOLE-66, CONSOLE-67.
SIM_TEST(ConsoleProxies, AreNotBlamedForTheSilenceOfTheOnlyBroker) {
  ProxyScenario s(ctx, sim);
  Desk desk(s);
  s.Put(s.Order("early"));
  desk.Watch(seconds(5));
  s.cluster().KillBroker(0);
  desk.Watch(minutes(1));
  EXPECT_THAT(desk.Get("proxies").Each("items", "state"), ElementsAre("unknown", "unknown"));

  for (int i = 0; i < 10; ++i) {
    Context brief = ctx.WithTimeout(seconds(2));
    EXPECT_NE(s.first->Send(brief, s.Order("lost")).value().status().code(), v2::OK);
  }
  ASSERT_TRUE(s.StartBroker());
  for (int i = 0; i < 12; ++i) {
    desk.Watch(seconds(1));
    EXPECT_THAT(desk.Get("proxies").Each("items", "state"), testing::Not(Contains("down")));
  }
  EXPECT_THAT(desk.Get(PageOfProxy(s, 0)).Each("findings", "code"), ElementsAre("proxy_failing"));
  desk.Watch(seconds(80));
  EXPECT_THAT(desk.Get(PageOfProxy(s, 0)).Each("findings", "code"), IsEmpty());
}

// CONSOLE-65.
SIM_TEST(ConsoleProxies, ABrokerRefusesAReportThatIsNone) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  const auto is_taken = [&](const std::string& body) {
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo);
    request.ext_fields.Set(wire::kProxyReportField, "true");
    request.body = Bytes::Copy(body);
    return s.client().Call(ctx, s.cluster().broker_address(0), request).value().code == 0;
  };
  EXPECT_FALSE(is_taken("{"));
  EXPECT_FALSE(is_taken("{}"));
  EXPECT_FALSE(is_taken(wire::ToJson(wire::ProxyReport{.id = std::string(70'000, 'x')})));
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(is_taken(wire::ToJson(wire::ProxyReport{.id = fmt::format("p{}", i)})));
  }
  Desk desk(s);
  EXPECT_EQ(desk.Get("proxies")["total"], "256");
  EXPECT_EQ(desk.Get("proxies/p0").status(), 404);
}

// CONSOLE-68.
SIM_TEST(ConsoleFigures, HaveTheBytesOfATopicAndTheP99OfSends) {
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"mappedFileSizeCommitLog", "1048576"}}});
  s.Begin();
  Desk desk(s);
  const std::string broker = "brokers/" + s.cluster().broker_address(0);
  s.SetPadding(2000);
  for (int i = 0; i < 24; ++i) {
    ASSERT_TRUE(s.Send(fmt::format("m{}", i)));
    desk.Watch(seconds(1));
  }
  const Answer topic = desk.Get("topics/orders");
  EXPECT_NEAR(topic.Number("inBytesRate") / topic.Number("inRate"), 2200, 200);
  EXPECT_EQ(desk.Get("topics?sort=-inBytesRate")["items.0.name"], "orders");
  EXPECT_GT(desk.Get(broker).Number("sendP99Ms"), 0);

  desk.Watch(seconds(25));
  EXPECT_EQ(desk.Get("topics/orders").Number("inBytesRate"), 0);
  EXPECT_EQ(desk.Get(broker)["sendP99Ms"], "null");
}

// CONSOLE-68.
TEST(FineTimes, TheP99IsAtMostAnEighthTooLong) {
  EXPECT_EQ(broker::FineTimes().P99(), std::nullopt);
  for (const int64_t us : {0, 7, 15, 16, 17, 1000, 1023, 1024, 40'000, 3'000'000}) {
    broker::FineTimes times;
    for (int i = 0; i < 98; ++i) times.Add(microseconds(us / 2));
    times.Add(microseconds(us));
    times.Add(hours(2));
    EXPECT_GE(times.P99().value().count(), us);
    EXPECT_LE(times.P99().value().count(), us + us / 8);
  }
}

// The level of the finding `retries` after a minute in which one message of so many has failed
// once.
std::string LevelOfRetries(Context& ctx, sim::Simulation& sim, int one_of) {
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"mappedFileSizeCommitLog", "1048576"}}});
  s.Begin();
  Desk desk(s);
  int count = 0;
  const Reader billing(s, {.group = "billing"}, [&](Context&, const client::MessageExt& message) {
    const bool fails = message.reconsume_times == 0 && count++ % one_of == 0;
    return fails ? client::ConsumeResult::kRetry : client::ConsumeResult::kSuccess;
  });
  for (int i = 0; i < 6; ++i) {
    SendNumbered(s, 50, Scenario::Queue(), 50 * i);
    desk.Watch(seconds(10));
  }
  const Answer group = desk.Get("groups/billing");
  EXPECT_THAT(group.Each("findings", "code"), ElementsAre("retries"));
  return group["findings.0.level"];
}

// CONSOLE-69.
SIM_TEST(ConsoleFigures, OneRetryInAHundredIsNoWarning) {
  EXPECT_EQ(LevelOfRetries(ctx, sim, 100), "info");
}

// CONSOLE-69.
SIM_TEST(ConsoleFigures, OneRetryInFourIsAWarning) {
  EXPECT_EQ(LevelOfRetries(ctx, sim, 4), "warning");
}

}  // namespace
}  // namespace rmq::simtest
