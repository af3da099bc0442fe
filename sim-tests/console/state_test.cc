// What the Console shows of a cluster, and what that costs the cluster.
#include "client/admin/admin.h"
#include "client/admin/admin_call.h"
#include "console/desk.h"
#include "console/history.h"
#include "console/load_meter.h"
#include "wire/survey.h"

namespace rmq::simtest {
namespace {

using client::ConsumeResult;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

wire::BrokerSurvey SurveyOf(Scenario& s, std::string_view since) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo);
  request.ext_fields.Set(wire::kSurveyField, since);
  return client::AskForBody<wire::BrokerSurvey>(s.ctx(), s.client(), s.cluster().broker_address(0),
                                                std::move(request), "survey")
      .value();
}

// The status has "request_28_…": "N requests, …".
int StatusRequests(Scenario& s) {
  auto status =
      client::FetchBrokerRuntimeInfo(s.ctx(), s.client(), s.cluster().broker_address(0)).value();
  const std::string& row = status["request_28_GET_BROKER_RUNTIME_INFO"];
  return std::stoi(row.substr(row.find_first_of("0123456789")));
}

// CONSOLE-1.
SIM_TEST(Survey, HoldsWhatHasChangedSinceTheLast) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  s.SleepFor(seconds(1));  // The first heartbeat of "readers" creates its group and retry topic.
  const wire::BrokerSurvey first = SurveyOf(s, "none");
  const wire::BrokerSurvey idle = SurveyOf(s, first.version);
  SendNumbered(s, 3);
  const wire::BrokerSurvey sent = SurveyOf(s, idle.version);
  EXPECT_TRUE(client::DeleteTopicInBroker(ctx, s.client(), first.address, "orders").has_value());
  const wire::BrokerSurvey deleted = SurveyOf(s, sent.version);
  ASSERT_TRUE(s.StopBroker());
  s.cluster().StartBroker(0);
  s.SleepFor(seconds(5));

  EXPECT_TRUE(first.whole);
  EXPECT_GT(first.topics.size(), 10U);
  EXPECT_FALSE(idle.whole);
  EXPECT_THAT(idle.topics, IsEmpty());
  EXPECT_THAT(idle.groups, IsEmpty());
  ASSERT_EQ(sent.topics.size(), 1U);
  EXPECT_EQ(sent.topics[0].queues.at(0).max, 3);
  EXPECT_GT(sent.topics[0].queues.at(0).last_write, 0);
  EXPECT_THAT(deleted.gone_topics, ElementsAre("orders"));
  EXPECT_TRUE(SurveyOf(s, deleted.version).whole);
}

// CONSOLE-1. Each consumer group has a row for each of the 1,024 queues of this topic.
SIM_TEST(Survey, OfALargeBrokerComesInPagesWhichTheConsoleJoins) {
  constexpr int kGroups = 60;
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  for (int i = 0; i < kGroups; ++i) {
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kHeartBeat);
    request.body = Bytes::Copy(fmt::format(
        R"({{"clientID":"c","consumerDataSet":[{{"groupName":"large{}","subscriptionDataSet":)"
        R"([{{"topic":"BenchmarkTest","subString":"*"}}]}}]}})",
        i));
    client::AskServer(ctx, s.client(), s.cluster().broker_address(0), request, "heartbeat").value();
  }

  const wire::BrokerSurvey first = SurveyOf(s, "none");
  EXPECT_TRUE(first.more);
  EXPECT_LT(std::ssize(first.groups), kGroups);
  Desk desk(s);
  desk.Watch(seconds(2));
  EXPECT_EQ(std::ssize(desk.Get("groups?q=large&limit=100").Each("items", "name")), kGroups);
}

SIM_TEST(Console, ShowsBrokersTopicsAndGroups) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  SendNumbered(s, 1);
  SendNumbered(s, 1, Scenario::Queue(1, 1));
  {
    const Reader reader(s, {.group = "billing"});
    s.SleepFor(seconds(6));
  }
  SendNumbered(s, 7);
  SendNumbered(s, 2, Scenario::Queue(1, 1));
  desk.Watch(seconds(30));

  const Answer overview = desk.Get("overview");
  EXPECT_THAT(overview.Each("brokers", "name"), ElementsAre("broker-a", "broker-b"));
  EXPECT_THAT(overview.Each("nameServers", "up"), ElementsAre("true", "true"));
  EXPECT_EQ(overview["lag"], "9");
  EXPECT_THAT(overview.Each("alarms", "code"), ElementsAre("no_members"));
  EXPECT_THAT(desk.Get("topics").Each("items", "name"), ElementsAre("orders"));
  EXPECT_THAT(desk.Get("topics?kind=retry&q=BILL").Each("items", "name"),
              ElementsAre("%RETRY%billing"));
  EXPECT_THAT(desk.Get("topics/orders").Each("queueList", "max"), ElementsAre("8", "0", "0", "3"));
  EXPECT_EQ(desk.Get("topics?kind=all&sort=-messages&limit=1")["items.0.name"], "orders");
  EXPECT_EQ(desk.Get("topics/%25RETRY%25billing")["kind"], "retry");
  EXPECT_NEAR(desk.Get("groups/billing").Number("lagSeconds"), 29, 2);
  EXPECT_EQ(desk.Get("names?q=bill")["items.0.kind"], "group");
  EXPECT_EQ(desk.Get("topics/ordres")["error.code"], "not_found");
  EXPECT_THAT(desk.Get("topics?sort=colour")["error.remedy"], HasSubstr("lastWrite"));
  EXPECT_THAT(desk.Get("topics?limit=x")["error.cause"], HasSubstr("limit is 'x'"));
}

SIM_TEST(Console, LagInSecondsDoesNotDependOnTheBrokersClock) {
  Scenario s(ctx, sim, {.brokers = 1});
  sim.StepWallClock(s.machine(), -hours(1));
  s.Begin();
  SendNumbered(s, 1);
  Desk desk(s);
  {
    const Reader reader(s, {.group = "billing"});
    s.SleepFor(seconds(6));
  }
  SendNumbered(s, 1);
  desk.Watch(seconds(10));

  EXPECT_NEAR(desk.Get("groups/billing").Number("lagSeconds"), 9, 2);
}

// CONSOLE-21.
SIM_TEST(Console, RatesAreThoseOfTheTrafficAndHaveAHistory) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader reader(s, {.group = "billing", .persist_interval = seconds(1)});
  http::Client page = desk.Listen("stream");
  const Tick begin = ctx.Now();
  for (int i = 1; i <= 300; ++i) {
    SendNumbered(s, 1);
    (void)ctx.SleepUntil(begin + milliseconds(100) * i);
  }

  EXPECT_NEAR(desk.Get("topics/orders").Number("inRate"), 10, 0.5);
  EXPECT_NEAR(desk.Get("groups/billing").Number("outRate"), 10, 1.5);
  EXPECT_NEAR(desk.Get("overview").Number("inRate"), 10, 0.5);
  const auto rates = desk.Get("history?of=topic&name=orders").Each("series.inRate");
  EXPECT_THAT(rates, Contains("0"));
  EXPECT_NEAR(std::stod(rates.back()), 10, 0.5);
  EXPECT_EQ(page.NextEvent(ctx).value().name, "state");
}

// CONSOLE-21.
SIM_TEST(Console, TheRateOfTheOverviewIsThatOfItsTopicsWithoutTraces) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const http::Client page = desk.Listen("stream");
  const Tick begin = ctx.Now();
  for (int i = 1; i <= 150; ++i) {
    SendNumbered(s, 1);
    SendNumbered(s, 1, {.topic = "RMQ_SYS_TRACE_TOPIC", .broker_name = "broker-a"});
    (void)ctx.SleepUntil(begin + milliseconds(100) * i);
  }

  const Answer overview = desk.Get("overview");
  EXPECT_NEAR(overview.Number("inRate"), 10, 0.5);
  EXPECT_EQ(overview["inRate"], overview["busiest.0.inRate"]);
}

// CONSOLE-60.
TEST(LoadMeter, HasNoLatencyWithoutSendsAndNoRateAcrossARestart) {
  console::LoadMeter meter;
  const auto report = [&](int64_t at, const char* sends, const char* micros) {
    console::BrokerState broker;
    broker.status = {
        {"sendRequestsTotal", sends}, {"sendMicrosTotal", micros}, {"processCpuMicros", micros}};
    return meter.Add(at, broker, /*window_ms=*/1000);
  };

  EXPECT_EQ(report(1000, "10", "100000").cpu_cores, std::nullopt);
  EXPECT_EQ(report(2000, "110", "600000").send_ms, 5);
  EXPECT_EQ(report(3000, "110", "600000").send_ms, std::nullopt);
  EXPECT_EQ(report(4000, "0", "0").cpu_cores, std::nullopt);
  EXPECT_EQ(report(5000, "1", "250000").cpu_cores, 0.25);
}

// CONSOLE-21.
TEST(History, KeepsFourteenDaysInFewPoints) {
  console::History history;
  console::State state;
  constexpr int64_t kDay = 86'400'000;
  for (state.at = kDay; state.at <= 21 * kDay; state.at += 2000) {
    state.lag = state.at / 1000;
    history.Add(state);
  }

  const auto lags =
      history.Read(console::History::Of::kCluster, "", "lag", {21 * kDay - 60'000, 10 * kDay});
  EXPECT_EQ(lags[0], 21 * 86'400 - 60);
  EXPECT_NEAR(lags[1].value(), 10 * 86'400, 3600);
  EXPECT_LT(history.point_count(), 900U);
  EXPECT_LE(history.Times(7 * kDay, 21 * kDay, 400).size(), 400U);
}

// CONSOLE-3.
SIM_TEST(Console, AsksRarelyWhileNobodyLooks) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  s.SleepFor(seconds(20));
  const int before = StatusRequests(s);
  s.SleepFor(seconds(60));
  const int idle = StatusRequests(s);
  const http::Client second_page = desk.Listen("stream");
  desk.Watch(seconds(60));

  EXPECT_NEAR(idle - before, 1 + 4, 1);
  EXPECT_NEAR(StatusRequests(s) - idle, 1 + 30, 1);
}

// CONSOLE-4.
SIM_TEST(Console, AHungBrokerIsMarkedAndDelaysNothing) {
  Scenario s(ctx, sim, {});
  s.Begin();
  SendNumbered(s, 4, Scenario::Queue(0, 1));
  Desk desk(s);
  sim.Pause(s.cluster().broker(1), seconds(30));
  desk.Watch(seconds(7));
  SendNumbered(s, 1);
  desk.Watch(seconds(3));

  const Tick begin = ctx.Now();
  const Answer topics = desk.Get("topics");
  const Answer messages = desk.Get("topics/orders/messages");
  EXPECT_LT(ctx.Now() - begin, milliseconds(100));
  EXPECT_EQ(topics["items.0.messages"], "5");
  EXPECT_THAT(topics.Each("missing", "server"), ElementsAre("broker-b"));
  EXPECT_THAT(messages.Each("items", "broker"), ElementsAre("broker-a"));
  EXPECT_THAT(messages.Each("missing", "why"), ElementsAre("no response within 3 s"));
  EXPECT_EQ(desk.Get("brokers")["items.1.inRate"], "null");
  EXPECT_EQ(desk.Get("brokers")["items.1.unknown.inRate"], "it does not respond");
  desk.Watch(seconds(25));
  EXPECT_THAT(desk.Get("topics").Each("missing"), IsEmpty());
}

// CONSOLE-4.
SIM_TEST(Console, AKilledBrokerStaysInView) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  s.cluster().KillBroker(1);
  s.cluster().KillNameServer(0);
  desk.Watch(seconds(5));

  EXPECT_THAT(desk.Get("brokers").Each("items", "up"), ElementsAre("true", "false"));
  EXPECT_THAT(desk.Get("overview").Each("alarms", "code"),
              ElementsAre("nameserver_down", "broker_down"));
  s.SleepFor(hours(1));
  EXPECT_THAT(desk.Get("brokers").Each("items", "up"), ElementsAre("true", "false"));
}

std::vector<std::string> Reasons(Desk& desk) {
  return desk.Get("groups/billing").Each("findings", "code");
}

// CONSOLE-2, CONSOLE-6.
SIM_TEST(WhyItLags, NothingIsSaidOfAHealthyGroup) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader one(s, {.group = "billing"}, nullptr, "a || b");
  const Reader two(s, {.group = "billing"}, nullptr, "b||a");
  for (int i = 0; i < 40; ++i) {
    SendNumbered(s, 1);
    s.SleepFor(seconds(2));
    EXPECT_THAT(Reasons(desk), IsEmpty()) << i;
  }

  const auto owners = desk.Get("groups/billing").Each("queueList", "owner");
  EXPECT_THAT(owners, testing::IsSupersetOf({one.id(), two.id()}));
}

// CONSOLE-6.
SIM_TEST(WhyItLags, ConsumptionIsSwitchedOffOrTheTopicUnreadable) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader reader(s, {.group = "billing"});
  s.SleepFor(seconds(1));

  desk.Call("PATCH", "groups/billing", R"({"consumeEnable": false})");
  EXPECT_THAT(Reasons(desk), ElementsAre("switched_off"));
  desk.Call("PATCH", "groups/billing", R"({"consumeEnable": true})");
  desk.Call("PATCH", "topics/orders", R"({"perm": "W"})");
  EXPECT_THAT(Reasons(desk), ElementsAre("unreadable"));
}

// CONSOLE-2, CONSOLE-6.
SIM_TEST(WhyItLags, AListenerHangs) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader reader(s, {.group = "billing", .max_cached_count = 5},
                      [](Context& own, const auto& message) {
                        if (message.body.text() != "m0" && message.body.text() != "m1")
                          (void)own.SleepFor(hours(1));
                        return ConsumeResult::kSuccess;
                      });
  SendNumbered(s, 50);
  desk.Watch(seconds(100));

  EXPECT_THAT(Reasons(desk), ElementsAre("stuck_queue"));
  EXPECT_THAT(
      desk.Get("groups/billing")["why"],
      testing::AllOf(HasSubstr("broker-a/orders/0 has stood at offset 2"), HasSubstr(reader.id())));
}

// CONSOLE-2, CONSOLE-6.
SIM_TEST(WhyItLags, NoMemberTakesAQueue) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const auto first_alone = [](const auto&, const auto& queues, const auto&) {
    return std::vector<MessageQueue>{queues.front()};
  };
  const Reader reader(s, {.group = "billing", .allocation = first_alone});
  SendNumbered(s, 3, Scenario::Queue(1));
  desk.Watch(seconds(25));

  EXPECT_THAT(Reasons(desk), ElementsAre("queue_without_owner"));
  EXPECT_THAT(desk.Get("groups/billing")["why"], HasSubstr("broker-a/orders/1, with 3 messages"));
}

// CONSOLE-6.
SIM_TEST(WhyItLags, EachStuckQueueHasItsOwnMessage) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader reader(s, {.group = "billing"}, [](Context& own, const auto& message) {
    if (message.body.text() == "m3") (void)own.SleepFor(hours(1));
    return ConsumeResult::kSuccess;
  });
  SendNumbered(s, 5, Scenario::Queue(1), 2);
  desk.Watch(seconds(20));
  SendNumbered(s, 5, Scenario::Queue(0));
  desk.Watch(seconds(70));

  const Answer group = desk.Get("groups/billing");
  EXPECT_THAT(group["why"], testing::StartsWith("2 queues have stood"));
  EXPECT_THAT(group.Each("findings.0.places"),
              ElementsAre("broker-a/orders/1/1", "broker-a/orders/0/3"));
  EXPECT_THAT(group["findings.0.remedy"], HasSubstr("skipped messages are never delivered"));
  EXPECT_THAT(group["findings.0.remedy"], testing::Not(HasSubstr("orderly")));
  desk.Call("PATCH", "groups/billing", R"({"consumeMessageOrderly": true})");
  EXPECT_THAT(desk.Get("groups/billing")["findings.0.remedy"],
              HasSubstr("consumer group is orderly"));
}

// CONSOLE-42.
SIM_TEST(WhyItLags, ABrokerThatHasNotHeardOfTheGroupCounts) {
  Scenario s(ctx, sim, {});
  s.Begin();
  Desk desk(s);
  SendNumbered(s, 3);
  SendNumbered(s, 4, Scenario::Queue(1, 1));
  const auto heartbeat = [&] {
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kHeartBeat);
    request.body = Bytes::Copy(R"({"clientID": "near", "consumerDataSet": [{"groupName":
        "billing", "subscriptionDataSet": [{"topic": "orders", "subString": "*"}]}]})");
    return client::TellServer(ctx, s.client(), s.cluster().broker_address(0), std::move(request),
                              "join");
  };
  ASSERT_TRUE(heartbeat().has_value());
  desk.Watch(seconds(5));

  const Answer group = desk.Get("groups/billing");
  EXPECT_THAT(group.Each("brokers"), ElementsAre("broker-a"));
  EXPECT_EQ(group["lag"], "7");
  EXPECT_THAT(group.Each("queueList", "lag"), ElementsAre("3", "0", "0", "4"));
  EXPECT_THAT(group.Each("byBroker", "lag"), ElementsAre("3", "4"));
  desk.Watch(seconds(25));
  EXPECT_EQ(desk.Get("groups/billing")["why"],
            "No member reads broker-a/orders/0, with 3 messages waiting.");
  desk.Watch(seconds(20));
  EXPECT_THAT(desk.Get("groups/billing")["why"], HasSubstr("(and 1 other queue), with 7 messages"));
}

// CONSOLE-6.
SIM_TEST(WhyItLags, ItIsSlowerThanItsProducersAndThenCatchesUp) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader reader(s, {.group = "billing", .concurrency = 1}, [](Context& own, const auto&) {
    (void)own.SleepFor(milliseconds(500));
    return ConsumeResult::kSuccess;
  });
  const http::Client page = desk.Listen("stream");
  for (int i = 0; i < 30; ++i) {
    SendNumbered(s, 10);
    s.SleepFor(seconds(1));
  }

  EXPECT_THAT(Reasons(desk), ElementsAre("too_slow"));
  s.SleepFor(seconds(20));
  EXPECT_THAT(Reasons(desk), ElementsAre("catching_up"));
  EXPECT_NEAR(desk.Get("groups/billing").Number("drainSeconds"), 100, 25);
}

// Whether the group is called stuck at any time within `duration`.
bool IsEverStuck(Scenario& s, Desk& desk, nanoseconds duration) {
  for (const Tick end = s.ctx().Now() + duration; s.ctx().Now() < end; s.SleepFor(seconds(2))) {
    if (std::ranges::count(Reasons(desk), "stuck_queue") > 0) return true;
  }
  return false;
}

Reader::Handle TakingFor(nanoseconds duration) {
  return [duration](Context& own, const client::MessageExt&) {
    (void)own.SleepFor(duration);
    return ConsumeResult::kSuccess;
  };
}

// CONSOLE-6. The member's one thread works through a batch of one queue while the others wait.
SIM_TEST(WhyItLags, AQueueThatWaitsForItsTurnAtASlowMemberIsNotStuck) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin(4);
  for (int queue = 0; queue < 4; ++queue) SendNumbered(s, 32, Scenario::Queue(queue));
  Desk desk(s);
  const Reader reader(s, {.group = "billing", .concurrency = 1}, TakingFor(seconds(3)));

  EXPECT_FALSE(IsEverStuck(s, desk, minutes(5)));
  EXPECT_THAT(Reasons(desk), ElementsAre(testing::AnyOf("catching_up", "too_slow")));
}

// CONSOLE-6.
SIM_TEST(WhyItLags, AListenerThatTakesMinutesIsNotStuckOnceItsPaceIsKnown) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader reader(s, {.group = "billing", .concurrency = 1}, TakingFor(seconds(100)));
  SendNumbered(s, 10);

  EXPECT_FALSE(IsEverStuck(s, desk, seconds(55)));
  desk.Watch(seconds(60));
  EXPECT_FALSE(IsEverStuck(s, desk, minutes(6)));
}

// CONSOLE-6.
SIM_TEST(WhyItLags, AMemberThatHasJustJoinedAnOldBacklogIsNotStuck) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  SendNumbered(s, 1);
  {
    const Reader earlier(s, {.group = "billing"});
    s.SleepFor(seconds(6));
  }
  SendNumbered(s, 10);
  s.SleepFor(minutes(5));
  const Reader reader(s, {.group = "billing", .concurrency = 1}, TakingFor(seconds(20)));

  EXPECT_FALSE(IsEverStuck(s, desk, minutes(2)));
}

// CONSOLE-6. No page is open, so the Console looks every 15 s.
SIM_TEST(WhyItLags, AQueueIsStuckWhileItsMemberKeepsUpWithAnother) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  const Reader reader(s, {.group = "billing"}, [](Context& own, const auto& message) {
    if (message.queue.queue_id == 0) (void)own.SleepFor(hours(1));
    return ConsumeResult::kSuccess;
  });
  SendNumbered(s, 1);
  for (int i = 0; i < 100; ++i) {
    SendNumbered(s, 1, Scenario::Queue(1));
    s.SleepFor(seconds(1));
  }

  EXPECT_THAT(Reasons(desk), ElementsAre("stuck_queue"));
}

// CONSOLE-5.
SIM_TEST(Console, ShowsTheSameOfABrokerThatHasOnlyApachesRequests) {
  sim::Machine& front = sim.AddMachine("front");
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"brokerIP1", front.ip().ToString()}}});
  sim::Process& relay = StartApacheFront(s, front);
  s.Begin();
  {
    Desk desk(s);
    const Reader reader(s, {.group = "billing"}, [](Context& own, const auto& message) {
      if (message.body.text() == "m2") (void)own.SleepFor(hours(1));
      return ConsumeResult::kSuccess;
    });
    SendNumbered(s, 5);
    desk.Watch(seconds(70));

    EXPECT_EQ(desk.Get("brokers")["items.0.native"], "false");
    EXPECT_EQ(desk.Get("topics/orders")["messages"], "5");
    const Answer group = desk.Get("groups/billing");
    EXPECT_EQ(group["lag"], "3");
    EXPECT_NEAR(group.Number("lagSeconds"), 69, 3);
    EXPECT_THAT(group["why"], HasSubstr(reader.id() + " does not get past"));
    EXPECT_EQ(desk.Get("config/brokers")["keys.0.type"], "null");
    EXPECT_EQ(desk.Call("POST", "topics", R"({"name": "refunds"})")["ok"], "true");
    EXPECT_EQ(desk.Get("topics/refunds")["queues"], "8");
  }
  sim.Kill(relay);
}

}  // namespace
}  // namespace rmq::simtest
