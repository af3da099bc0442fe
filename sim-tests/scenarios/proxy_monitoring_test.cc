// What Prometheus, probes and gRPC's health checks see of a proxy, and probes under TLS.
#include "health.pb.h"
#include "metrics/scrape_for_test.h"
#include "namesrv/name_server.h"
#include "proxy/proxy.h"
#include "scenarios/proxy_scenario.h"
#include "tls/tls_network.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr std::string_view kCallCount = "rocketmq_rpc_latency_milliseconds_count";

class WatchedProxy : public ProxyScenario {
 public:
  using HealthCall = std::shared_ptr<proxy::TestClient::Stream>;

  WatchedProxy(Context& ctx, sim::Simulation& sim, const Configure& configure = {})
      : ProxyScenario(ctx, sim, [&](proxy::ProxyConfig& config) {
          config.metrics_type = "PROM";
          config.worker_count = 4;
          if (configure) configure(config);
        }) {}

  Endpoint At() { return {proxies->machine(0).ip(), 5557}; }
  metrics::Scraped Scrape() { return metrics::Scrape(ctx(), sim().runtime(), At()); }
  std::string Probe(std::string_view path) {
    return metrics::Probe(ctx(), sim().runtime(), At(), path);
  }

  HealthCall AskHealth(const std::string& method, const std::string& service = "") {
    HealthCall stream = first->Open(limited, "/grpc.health.v1.Health/" + method).value();
    grpc::health::v1::HealthCheckRequest request;
    request.set_service(service);
    stream->call().Write(proxy::Framed(request));
    stream->call().Finish();
    return stream;
  }
  // The next status, or the error with which the call ends; "silent" after a minute.
  std::string NextHealth(const HealthCall& stream) {
    Context timed = ctx().WithTimeout(minutes(1));
    const auto next = stream->Next(timed);
    if (!timed.Check().has_value()) return "silent";
    if (!next.has_value()) return next.error().message();
    grpc::health::v1::HealthCheckResponse response;
    if (!next->has_value() || !response.ParseFromString(**next)) return "no status";
    return grpc::health::v1::HealthCheckResponse::ServingStatus_Name(response.status());
  }
  std::string CheckHealth(const std::string& service = "") {
    return NextHealth(AskHealth("Check", service));
  }
};

// METRICS-22. Machines have consecutive addresses, so each gets another thread.
SIM_TEST(ProxyMetrics, CountTheClientsAndCallsOfAllThreads) {
  WatchedProxy s(ctx, sim, [](proxy::ProxyConfig& config) {
    config.name = "edge-1";
    config.metrics_labels = "zone:a";
  });
  const auto send_and_stay = [&](Context& own, runtime::Runtime& runtime) {
    Context limited = own.WithTimeout(seconds(20));
    proxy::TestClient client(runtime, {.address = s.proxies->address(0),
                                       .id = runtime.network().LocalAddress().ToString(),
                                       .language = "JAVA"});
    client.Send(limited, s.Order("a")).value();
    static_cast<void>(limited.SleepUntil(kNever));
  };
  for (int user = 1; user <= 4; ++user) {
    sim.Start(sim.AddMachine(fmt::format("user-{}", user)), "user", send_and_stay);
  }
  s.SleepFor(seconds(2));
  ASSERT_EQ(s.Take(*s.first).status.code(), v2::OK);
  s.Put(proxy::MakeTestMessage("missing", "id", "b"));

  const metrics::Scraped page = s.Scrape();
  EXPECT_EQ(page.series.at(R"(rocketmq_proxy_up{cluster="sim",node_id="edge-1",node_type="proxy",)"
                           R"(proxy_mode="cluster",zone="a"})"),
            1);
  EXPECT_EQ(page.Sum(kCallCount, {R"(protocol_type="grpc")", R"(request_code="send_message")",
                                  R"(response_code="ok")", R"(result="success")"}),
            4);
  EXPECT_EQ(page.Sum(kCallCount, {R"(response_code="topic_not_found")"}), 1);
  EXPECT_EQ(page.Sum(kCallCount, {R"(request_code="receive_message")", R"(response_code="ok")",
                                  R"(is_long_polling="true")"}),
            1);
  EXPECT_GT(page.Sum("rocketmq_rpc_latency_milliseconds_sum"), 0);
  EXPECT_EQ(page.Sum("rocketmq_proxy_connections", {R"(protocol_type="grpc")"}), 5);
  EXPECT_EQ(page.Sum("rocketmq_proxy_clients", {R"(client_type="producer")", R"(language="java")"}),
            4);
  EXPECT_EQ(page.Sum("rocketmq_proxy_clients", {R"(consumer_group="billing")"}), 1);
  s.SleepFor(seconds(20));
}

// METRICS-22.
SIM_TEST(ProxyMetrics, CountRelayedRequestsAndCancelledCalls) {
  WatchedProxy s(ctx, sim);
  wire::RemotingCommand route = wire::MakeRequest(wire::RequestCode::kGetRouteInfoByTopic);
  route.ext_fields.Set("topic", Scenario::kTopic);
  s.client().Call(ctx, s.proxies->address(0), route).value();
  s.client().Call(ctx, s.proxies->address(0), wire::MakeRequest(wire::RequestCode{9999})).value();
  s.first->Open(s.limited, "AckMessage").value();
  s.SleepFor(seconds(1));
  s.first->Disconnect();
  s.SleepFor(seconds(1));

  const metrics::Scraped page = s.Scrape();
  EXPECT_EQ(page.Sum(kCallCount, {R"(protocol_type="remoting")", R"(response_code="success")",
                                  R"(request_code="get_routeinfo_by_topic")"}),
            1);
  EXPECT_EQ(page.Sum(kCallCount, {R"(request_code="unknown")"}), 1);
  EXPECT_EQ(page.Sum(kCallCount, {R"(request_code="ack_message")", R"(result="cancelled")"}), 1);
  EXPECT_EQ(page.Sum("rocketmq_proxy_connections", {R"(protocol_type="remoting")"}), 1);
}

// METRICS-5, PROXY-1.
SIM_TEST(ProxyMetrics, ABadKeyEndsTheStartAndATakenPortDoesNot) {
  proxy::ProxyConfig config = SimulatedProxyConfig("10.9.9.9:9876");
  proxy::ReadProxyConfig(R"({"metricsExporterType": "PROMETHEUS"})", config).value();
  Context brief = ctx.WithTimeout(seconds(1));
  EXPECT_THAT(proxy::RunProxy(brief, sim.runtime(), {.config = config}).error().message(),
              HasSubstr("metricsExporterType"));

  WatchedProxy s(ctx, sim, [](proxy::ProxyConfig& own) { own.metrics_port = own.remoting_port; });
  EXPECT_EQ(s.Put(s.Order("it")).status().code(), v2::OK);
}

// METRICS-23, PROXY-32.
SIM_TEST(ProxyProbes, AreReadyFromTheFirstAnswerOfANameServerOn) {
  WatchedProxy s(ctx, sim);
  const auto kill_name_servers = [&] {
    for (int i = 0; i < s.cluster().name_server_count(); ++i) s.cluster().KillNameServer(i);
  };
  kill_name_servers();
  s.proxies->Kill(0);
  s.proxies->Start(0);
  s.SleepFor(seconds(10));
  EXPECT_EQ(s.Probe("/livez"), "200 alive");
  EXPECT_THAT(s.Probe("/readyz"), StartsWith("503 not ready: waits for a NameServer: "));
  const auto watch = s.AskHealth("Watch");
  EXPECT_EQ(s.NextHealth(watch), "NOT_SERVING");

  s.cluster().StartNameServer(0);
  EXPECT_EQ(s.NextHealth(watch), "SERVING");
  EXPECT_EQ(s.Probe("/readyz"), "200 ready: serves");

  kill_name_servers();
  EXPECT_EQ(s.NextHealth(watch), "silent");
  EXPECT_EQ(s.Probe("/readyz"), "200 ready: serves");
}

// PROXY-32.
SIM_TEST(ProxyProbes, TheHealthServiceNeedsNoSignature) {
  WatchedProxy s(ctx, sim, [](proxy::ProxyConfig& config) {
    config.inner_user = {"inner", "inner-secret"};
    config.authentication_enabled = true;
  });
  EXPECT_EQ(s.CheckHealth(), "SERVING");
  EXPECT_EQ(s.CheckHealth("apache.rocketmq.v2.MessagingService"), "SERVING");
  EXPECT_THAT(s.CheckHealth("other"), StartsWith("5: "));
  EXPECT_EQ(s.NextHealth(s.AskHealth("Watch", "other")), "SERVICE_UNKNOWN");
  EXPECT_THAT(s.first->CallRaw(s.limited, "/grpc.health.v1.Health/Check", "\xff").error().message(),
              StartsWith("13: "));

  const auto watch = s.AskHealth("Watch");
  EXPECT_EQ(s.NextHealth(watch), "SERVING");
  EXPECT_EQ(s.NextHealth(watch), "silent");  // Other strangers are closed after 10 s.
  EXPECT_NE(s.first->Heartbeat(s.limited).value(), v2::OK);

  s.proxies->Stop(0);
  EXPECT_EQ(s.NextHealth(watch), "NOT_SERVING");
  EXPECT_EQ(s.NextHealth(watch), "14: the proxy stops");
}

// PROXY-33.
SIM_TEST(ProxyProbes, FailWhileAStoppingProxyStillServes) {
  WatchedProxy s(ctx, sim, [](proxy::ProxyConfig& config) { config.shutdown_delay_seconds = 10; });
  s.proxies->Stop(0);
  s.SleepFor(seconds(8));
  EXPECT_EQ(s.CheckHealth(), "NOT_SERVING");
  EXPECT_EQ(s.Probe("/readyz"), "503 not ready: stops");
  EXPECT_EQ(s.Probe("/livez"), "200 alive");
  EXPECT_EQ(s.Put(s.Order("late")).status().code(), v2::OK);
  s.SleepFor(seconds(3));
  EXPECT_FALSE(s.proxies->Runs(0));
}

// METRICS-24. The probes of Kubernetes speak plain HTTP by default, and have no certificate.
SIM_TEST(Probes, NeedNoTlsUnlessTheKeyOfTheHttpPortsSaysSo) {
  sim::Machine& machine = sim.AddMachine("closed-namesrv");
  const tls::Identity identity = tls::MakeIdentity("mq", sim.runtime().clock().WallNow()).value();
  machine.disk().WriteFile("/mq.pem", identity.certificates);
  const auto start = [&](const std::string& http_mode) -> sim::Process& {
    const std::vector<tls::Option> options = {
        {.key = "tls.server.mode", .value = "enforcing"},
        {.key = "tls.server.need.client.auth", .value = "require"},
        {.key = "tls.server.trustCertPath", .value = "/mq.pem"},
        {.key = "tls.http.mode", .value = http_mode}};
    return sim.Start(machine, "namesrv", [options](Context& own, runtime::Runtime& world) {
      const auto settings = tls::ReadSettings(own, world.files(), tls::Role::kServer, options);
      const auto run = [&](runtime::Runtime& secured) {
        return namesrv::RunNameServer(own, secured,
                                      {.overrides = {{"metricsExporterType", "PROM"}}});
      };
      tls::RunWithTls(own, world, tls::Role::kServer, settings.value(), run).value();
    });
  };
  const auto get = [&](std::string_view path) {
    ctx.SleepFor(seconds(1)).value();
    return metrics::Probe(ctx, sim.runtime(), {machine.ip(), 5558}, path);
  };
  sim::Process& by_default = start("");
  EXPECT_EQ(get("/livez"), "200 alive");
  EXPECT_THAT(get("/readyz"), StartsWith("200 ready"));
  EXPECT_THAT(get("/metrics"), StartsWith("400 this port takes only HTTPS"));
  EXPECT_THAT(get("/"), StartsWith("400 this port takes only HTTPS"));
  sim.Kill(by_default);

  sim::Process& strict = start("enforcing");
  EXPECT_EQ(get("/livez"), "no answer");
  sim.Kill(strict);

  sim::Process& permissive = start("permissive");
  EXPECT_THAT(get("/metrics"), StartsWith("200 "));
  sim.Kill(permissive);
}

}  // namespace
}  // namespace rmq::simtest
