// What Prometheus and probes see of one broker.
#include <gmock/gmock.h>

#include "broker/broker_for_test.h"
#include "http/client_for_test.h"
#include "metrics/scrape_for_test.h"
#include "wire/client_headers.h"
#include "wire/message.h"
#include "wire/message_id.h"
#include "wire/route_data.h"

namespace rmq::broker {
namespace {

using metrics::Scraped;

constexpr std::string_view kOfT = R"(topic="T")";

struct WatchedBroker : TestBroker {
  WatchedBroker(Context& context, sim::Simulation& simulation, KeyValues keys = {})
      : TestBroker(simulation), ctx(context), sim(simulation), client(ctx, sim) {
    keys.emplace_back("metricsExporterType", "PROM");
    EXPECT_TRUE(StartAndWait(ctx, std::move(keys)));
  }
  Scraped Scrape() { return metrics::Scrape(ctx, sim.runtime(), {machine().ip(), 5557}); }
  std::string Probe(std::string_view path) {
    return metrics::Probe(ctx, sim.runtime(), {machine().ip(), 5557}, path);
  }
  wire::RemotingCommand Ask(wire::RemotingCommand request) {
    return client.Ask(*this, std::move(request));
  }
  void Sleep(seconds time) { ctx.SleepFor(time).value(); }

  Context& ctx;
  sim::Simulation& sim;
  TestClient client;
};

// METRICS-6.
SIM_TEST(Monitor, CountsWhatWasStoredAndHandedOut) {
  WatchedBroker broker(ctx, sim, {{"metricsLabel", "zone:a"}});
  broker.Ask(SendRequest({}));
  broker.Ask(SendRequest({.body = std::string(2000, 'x')}));
  broker.Ask(SendRequest({.properties = Property("__SHARDINGKEY", "k")}));
  broker.Ask(SendRequest({.queue_id = 99}));
  const auto bytes = static_cast<double>(broker.Ask(PullRequestOf({})).body.size());
  broker.Ask(PullRequestOf({.offset = 3, .suspend_ms = 1500}));

  const Scraped page = broker.Scrape();
  EXPECT_EQ(page.series.at(R"(rocketmq_messages_in_total{cluster="c",node_id="broker-a",)"
                           R"(node_type="broker",zone="a",is_system="false",)"
                           R"(message_type="normal",topic="T"})"),
            2);
  EXPECT_EQ(page.Sum("rocketmq_messages_in_total", {R"(message_type="fifo")"}), 1);
  EXPECT_EQ(page.Sum("rocketmq_message_size_bucket", {R"(le="1024.0")"}), 2);
  EXPECT_EQ(page.Sum("rocketmq_message_size_bucket", {R"(le="4096.0")"}), 3);
  EXPECT_EQ(page.Sum("rocketmq_throughput_in_total"), bytes);
  const auto status = broker.Ask(wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo));
  EXPECT_EQ(page.Sum("rocketmq_storage_commit_log_bytes"),
            std::stod(wire::FromJson<wire::KVTable>(status.body)->table["commitLogMaxOffset"]));
  EXPECT_EQ(page.Sum("rocketmq_throughput_out_total", {R"(consumer_group="G")", kOfT}), bytes);
  EXPECT_EQ(page.Sum("rocketmq_messages_out_total"), 3);

  const std::string_view requests = "rocketmq_rpc_latency_milliseconds_count";
  const std::string_view sends = R"(request_code="send_message_v2")";
  EXPECT_EQ(page.Sum(requests, {sends, R"(response_code="success")"}), 3);
  EXPECT_EQ(page.Sum(requests, {sends, R"(response_code="invalid_parameter")"}), 1);
  EXPECT_GE(page.Sum("rocketmq_rpc_latency_milliseconds_sum", {R"(is_long_polling="true")"}), 1500);
}

// METRICS-5: such a file started a broker before the key had an effect.
SIM_TEST(Monitor, ABrokerServesThoughItsPortForMetricsCannotBeHad) {
  WatchedBroker broker(ctx, sim, {{"metricsPromExporterHost", "no-such-host"}});
  EXPECT_EQ(broker.Probe("/livez"), "no answer");
  EXPECT_EQ(broker.Ask(SendRequest({})).response_code(), wire::ResponseCode::kSuccess);
}

// METRICS-7.
SIM_TEST(Monitor, SplitsTheLagAndKeepsItWhenTheGroupIsAway) {
  WatchedBroker broker(ctx, sim);
  for (const int32_t queue_id : {0, 1, 0, 0, 1}) {
    broker.Ask(SendRequest({.queue_id = queue_id}));
    broker.Sleep(seconds(10));
  }
  broker.Ask(HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  broker.Ask(PullRequestOf({.count = 2}));
  broker.Ask(PullRequestOf({.queue_id = 1}));
  broker.Ask(CommitRequest("G", "T", 0, 1));
  const auto lag = [&] {
    const Scraped page = broker.Scrape();
    const auto of = [&](std::string_view name, int divisor) {
      const auto sum = page.Sum(fmt::format("rocketmq_consumer_{}", name), {kOfT});
      return sum.has_value() ? static_cast<int>(*sum) / divisor : -1;
    };
    return fmt::format("{} = {} + {}, {} s, {} s", of("lag_messages", 1),
                       of("inflight_messages", 1), of("ready_messages", 1),
                       of("lag_latency_milliseconds", 1000),
                       of("queueing_latency_milliseconds", 1000));
  };
  EXPECT_EQ(lag(), "4 = 3 + 1, 40 s, 20 s");
  EXPECT_EQ(broker.Scrape().Sum("rocketmq_consumer_connections", {R"(consume_mode="push")"}), 1);

  broker.client.Disconnect(broker);
  broker.Sleep(seconds(5));
  EXPECT_EQ(lag(), "4 = 0 + 4, 45 s, 45 s");
  EXPECT_EQ(broker.Scrape().Sum("rocketmq_consumer_connections"), std::nullopt);

  broker.Ask(CommitRequest("G", "T", 0, 3));
  broker.Ask(CommitRequest("G", "T", 1, 2));
  EXPECT_EQ(lag(), "0 = 0 + 0, 0 s, 0 s");

  broker.Ask(RawRequest(wire::RequestCode::kDeleteTopicInBroker, {{"topic", "T"}}));
  for (const auto& [series, value] : broker.Scrape().series) {
    EXPECT_THAT(series, testing::Not(testing::HasSubstr(kOfT)));
  }
}

// METRICS-9.
SIM_TEST(Monitor, ReadsTheAgeOfAMessageOnce) {
  WatchedBroker broker(ctx, sim);
  broker.Ask(SendRequest({}));
  MakeGroup(broker.client, broker, "G");
  broker.Ask(CommitRequest("G", "T", 0, 0));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  broker.Sleep(seconds(60));
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"metricsExporterType", "PROM"}, {"enableMessageStoreMetrics", "false"}}));
  const std::string_view age = "rocketmq_consumer_lag_latency_milliseconds";
  EXPECT_GE(broker.Scrape().Sum(age), 60'000);
  EXPECT_EQ(broker.Scrape().Sum("rocketmq_storage_full"), std::nullopt);
  broker.disk().StallFor(seconds(30));
  const Tick asked = ctx.Now();
  EXPECT_GE(broker.Scrape().Sum(age), 60'000);
  EXPECT_LT(ctx.Now() - asked, seconds(1));
}

// METRICS-8.
SIM_TEST(Monitor, CountsDeadLettersUnderTheirFirstTopic) {
  WatchedBroker broker(ctx, sim);
  broker.Ask(SendRequest({}));
  const auto pulled = broker.Ask(PullRequestOf({}));
  const std::string offset =
      fmt::to_string(wire::DecodeStoredMessage(pulled.body.view())->physical_offset.value);
  const auto dead = [&] {
    return broker.Scrape().Sum("rocketmq_send_to_dlq_messages_total",
                               {R"(consumer_group="G")", kOfT});
  };
  for (const char* level : {"0", "-1"}) {
    EXPECT_EQ(dead(), 0);
    broker.Ask(RawRequest(wire::RequestCode::kConsumerSendMsgBack,
                          {{"group", "G"}, {"offset", offset}, {"delayLevel", level}}));
  }
  EXPECT_EQ(dead(), 1);
  broker.Ask(SendRequest(
      {.topic = "%RETRY%G", .properties = Property("RETRY_TOPIC", "T"), .reconsume_times = 17}));
  EXPECT_EQ(dead(), 2);
  EXPECT_EQ(broker.Scrape().Sum("rocketmq_messages_in_total"), 1);
}

// METRICS-8.
SIM_TEST(Monitor, FollowsTimers) {
  WatchedBroker broker(ctx, sim);
  for (const char* delay : {"3", "200"}) {
    broker.Ask(SendRequest({.properties = Property("TIMER_DELAY_SEC", delay)}));
  }
  broker.Sleep(seconds(10));
  const Scraped page = broker.Scrape();
  EXPECT_EQ(page.Sum("rocketmq_messages_in_total", {R"(message_type="delay")", kOfT}), 2);
  EXPECT_EQ(page.Sum("rocketmq_timer_enqueue_total", {kOfT}), 2);
  EXPECT_EQ(page.Sum("rocketmq_timer_dequeue_total", {kOfT}), 1);
  EXPECT_EQ(page.Sum("rocketmq_timing_messages", {kOfT}), 1);
  EXPECT_EQ(page.Sum("rocketmq_delay_message_latency_seconds_sum"), 203);
  EXPECT_EQ(page.Sum("rocketmq_timer_message_snapshot", {R"(timer_bound_s="300")"}), 1);
  EXPECT_EQ(page.Sum("rocketmq_timer_message_snapshot"), 1);
}

// METRICS-8.
SIM_TEST(Monitor, FollowsTransactionsAlsoOfAnEarlierRun) {
  WatchedBroker broker(ctx, sim);
  for (const int32_t outcome : {8, 8, 12, 0}) {  // commit, roll back, unknown
    const auto sent = broker.Ask(
        SendRequest({.properties = Property("TRAN_MSG", "true") + Property("PGROUP", "P")}));
    broker.Sleep(seconds(2));
    const auto id = wire::OffsetMessageId::Parse(*sent.ext_fields.Find("msgId")).value();
    const wire::EndTransactionRequestHeader end{
        .producer_group = "P",
        .tran_state_table_offset = Number(sent, "queueOffset"),
        .commit_log_offset = id.physical_offset.value,
        .commit_or_rollback = outcome,
        .msg_id = std::string(*sent.ext_fields.Find("transactionId"))};
    broker.Ask(wire::MakeRequest(wire::RequestCode::kEndTransaction, end));
  }
  const Scraped page = broker.Scrape();
  EXPECT_EQ(page.Sum("rocketmq_messages_in_total", {R"(message_type="transaction")", kOfT}), 4);
  EXPECT_EQ(page.Sum("rocketmq_commit_messages_total", {kOfT}), 2);
  EXPECT_EQ(page.Sum("rocketmq_rollback_messages_total", {kOfT}), 1);
  EXPECT_EQ(page.Sum("rocketmq_finish_message_latency_milliseconds_sum"), 6);
  EXPECT_EQ(page.Sum("rocketmq_half_messages", {kOfT}), 1);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(broker.Scrape().Sum("rocketmq_half_messages", {kOfT}), 1);
}

// METRICS-10, METRICS-11.
SIM_TEST(Monitor, IsAliveAndNotReadyWhileTheStoreIsRecovered) {
  WatchedBroker broker(ctx, sim);
  broker.Ask(SendRequest({}));
  broker.Kill();
  broker.disk().StallFor(seconds(30));
  broker.Start();
  broker.Sleep(seconds(10));
  EXPECT_EQ(broker.Probe("/livez"), "200 alive");
  EXPECT_EQ(broker.Probe("/readyz"), "503 not ready: recovers its store");
  EXPECT_EQ(broker.Scrape().Sum("rocketmq_ready"), 0);
  broker.Sleep(seconds(30));
  EXPECT_EQ(broker.Probe("/readyz"), "200 ready: master");
}

// METRICS-4.
SIM_TEST_SEEDS(Monitor, AScrapeIsWholeOrRefusedWhenTheBrokerStops, 20) {
  WatchedBroker broker(ctx, sim);
  MakeGroup(broker.client, broker, "G");
  for (int i = 0; i < 5; ++i) {
    broker.Ask(SendRequest({.topic = fmt::format("T{}", i)}));
    broker.Ask(CommitRequest("G", fmt::format("T{}", i), 0, 0));
  }
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  runtime::TaskGroup scrapers(ctx);
  for (int i = 0; i < 20; ++i) {
    scrapers.Spawn("scrape", [&, i](Context& own) {
      own.SleepFor(microseconds(200) * i).value();
      const auto reply = http::Get(own, sim.runtime(), {broker.machine().ip(), 5557}, "/metrics");
      if (!reply.has_value() || reply->status == 503) return;
      EXPECT_EQ(reply->body.contains("rocketmq_broker_role"),
                reply->body.contains(R"(topic="T4")"));
    });
  }
  ctx.SleepFor(milliseconds(2)).value();
  EXPECT_TRUE(broker.StopAndWait(ctx));
  scrapers.Wait();
}

}  // namespace
}  // namespace rmq::broker
