// What Prometheus and probes see of a group of brokers agrees with what was sent and with who is
// the master; and the dashboard, the alerts and the manual speak of the metrics that there are.
#include <fstream>
#include <regex>
#include <set>
#include <sstream>

#include "base/source_path_for_test.h"
#include "broker/broker.h"
#include "controller/controller_for_test.h"
#include "harness/cluster/proxies.h"
#include "metrics/scrape_for_test.h"
#include "namesrv/name_server.h"
#include "proxy/proxy.h"
#include "scenarios/replica_scenario.h"
#include "scenarios/two_sites.h"
#include "tls/tls_network.h"

namespace rmq::simtest {
namespace {

struct WatchedGroup : ReplicaScenario {
  WatchedGroup(Context& context, sim::Simulation& simulation, GroupMode mode, int size)
      : ReplicaScenario(context, simulation,
                        {.mode = mode,
                         .size = size,
                         .keys = {{"metricsExporterType", "PROM"}, {"haMaxGapNotInSync", "1000"}}}),
        ctx(context),
        sim(simulation) {}
  Endpoint At(int member) { return {group().machine(member).ip(), 5557}; }
  metrics::Scraped Scrape(int member) { return metrics::Scrape(ctx, sim.runtime(), At(member)); }
  std::string Ready(int member) {
    return metrics::Probe(ctx, sim.runtime(), At(member), "/readyz");
  }

  Context& ctx;
  sim::Simulation& sim;
};

// METRICS-6, METRICS-7, METRICS-12.
SIM_TEST_SEEDS(Monitoring, ShowsHowFarASlaveIsBehind, 3) {
  WatchedGroup pair(ctx, sim, GroupMode::kAsyncMaster, 2);
  pair.Begin();
  pair.SendMany(0, "early", 30);
  pair.Pull(0, 0);
  pair.Commit(0, 10);
  pair.SleepFor(seconds(15));
  const metrics::Scraped before = pair.Scrape(0);
  EXPECT_EQ(before.Sum("rocketmq_messages_in_total"), 30);
  EXPECT_EQ(before.Sum("rocketmq_consumer_lag_messages"), 20);
  EXPECT_EQ(before.Sum("rocketmq_replicas_in_sync"), 1);
  EXPECT_EQ(before.Sum("rocketmq_name_servers_registered"), 1);
  EXPECT_EQ(pair.Scrape(1).Sum("rocketmq_consumer_lag_messages"), std::nullopt);
  EXPECT_EQ(pair.Ready(1), "200 ready: slave, 0 bytes behind");

  sim.Pause(pair.group().process(1), seconds(3));
  pair.SendMany(0, "late", 20);
  const metrics::Scraped after = pair.Scrape(0);
  EXPECT_EQ(after.Sum("rocketmq_replica_lag_bytes"),
            *after.Sum("rocketmq_storage_commit_log_bytes") -
                *before.Sum("rocketmq_storage_commit_log_bytes"));
  EXPECT_EQ(after.Sum("rocketmq_replicas_in_sync"), 0);

  pair.SleepFor(seconds(10));
  pair.group().Kill(0);
  pair.SleepFor(seconds(30));
  EXPECT_EQ(pair.Ready(1), "200 ready: slave without a master");
  EXPECT_EQ(pair.Scrape(1).Sum("rocketmq_master_connected"), 0);
}

// METRICS-12.
SIM_TEST(Monitoring, ASlaveIsNotReadyWhileItCatchesUp) {
  WatchedGroup pair(ctx, sim, GroupMode::kAsyncMaster, 2);
  pair.Begin();
  pair.group().Kill(1);
  pair.SendMany(0, "missed", 2000);
  pair.group().Start(1);
  std::string state;
  for (int i = 0; i < 20'000 && !state.contains("behind"); ++i) {
    state = pair.Ready(1);
    if (state == "no answer") pair.SleepFor(milliseconds(1));
  }
  EXPECT_THAT(state, testing::StartsWith("503 not ready: slave, "));
  ASSERT_TRUE(pair.AwaitEqualLogs(0, 1));
  pair.SleepFor(seconds(1));
  EXPECT_EQ(pair.Ready(1), "200 ready: slave, 0 bytes behind");
}

// METRICS-11, METRICS-12.
SIM_TEST_SEEDS(Monitoring, FollowsTheLeaderOfDLedger, 3) {
  WatchedGroup trio(ctx, sim, GroupMode::kDLedger, 3);
  const int first = trio.Begin();
  trio.SendMany(first, "m", 5);
  trio.SleepFor(seconds(2));
  EXPECT_EQ(trio.Ready(first), "200 ready: leader");
  EXPECT_EQ(trio.Ready((first + 1) % 3), "200 ready: follower, 0 bytes behind");

  trio.group().Kill(first);
  const int second = trio.AwaitMaster(1);
  ASSERT_GE(second, 0);
  trio.SendMany(second, "n", 7);
  const metrics::Scraped page = trio.Scrape(second);
  EXPECT_EQ(page.Sum("rocketmq_broker_role", {R"(role="leader")", R"(broker_id="0")"}), 1);
  EXPECT_EQ(page.Sum("rocketmq_messages_in_total"), 7);

  trio.group().Kill(second);
  trio.SleepFor(seconds(30));
  const int last = 3 - first - second;
  EXPECT_THAT(trio.Ready(last), testing::StartsWith("503"));
  EXPECT_EQ(trio.Scrape(last).Sum("rocketmq_ready"), 0);
}

// METRICS-20, here and in the next three.
SIM_TEST(Monitoring, ALeaderExpectsADeadMemberUntilItIsRemoved) {
  WatchedGroup trio(ctx, sim, GroupMode::kDLedger, 3);
  const int dead = trio.Begin();
  trio.group().Kill(dead);
  const int leader = trio.AwaitMaster(1);
  ASSERT_GE(leader, 0);
  EXPECT_EQ(trio.Scrape(leader).Sum("rocketmq_replicas_expected"), 2);
  EXPECT_EQ(trio.Scrape(leader).Sum("rocketmq_replicas_in_sync"), 1);

  const std::string living = trio.group().Peers({leader, 3 - leader - dead});
  ASSERT_TRUE(trio.group().SetPeers(ctx, trio.client(), leader, living).has_value());
  trio.SleepFor(seconds(10));
  EXPECT_EQ(trio.Scrape(leader).Sum("rocketmq_replicas_expected"), 1);
}

SIM_TEST(Monitoring, ALearnerIsExpectedAndInSync) {
  WatchedGroup trio(ctx, sim, GroupMode::kDLedger, 3);
  const int leader = trio.Begin();
  const std::string peers = trio.group().Peers({leader, (leader + 1) % 3}, {(leader + 2) % 3});
  ASSERT_TRUE(trio.group().SetPeers(ctx, trio.client(), leader, peers).has_value());
  trio.SleepFor(seconds(10));
  EXPECT_EQ(trio.Scrape(leader).Sum("rocketmq_replicas_expected"), 2);
  EXPECT_EQ(trio.Scrape(leader).Sum("rocketmq_replicas_in_sync"), 2);
}

SIM_TEST(Monitoring, ASyncMasterExpectsTheSlavesThatItWaitsFor) {
  WatchedGroup trio(ctx, sim, GroupMode::kSyncMaster, 3);
  trio.Begin();
  trio.group().Kill(2);
  trio.SleepFor(seconds(10));
  EXPECT_EQ(trio.Scrape(0).Sum("rocketmq_replicas_expected"), 2);
  EXPECT_EQ(trio.Scrape(0).Sum("rocketmq_replicas_in_sync"), 1);
  EXPECT_EQ(trio.Scrape(1).Sum("rocketmq_replicas_expected"), std::nullopt);
}

SIM_TEST(Monitoring, ALoneBrokerExpectsNoReplica) {
  WatchedGroup lone(ctx, sim, GroupMode::kAsyncMaster, 1);
  lone.Begin();
  EXPECT_EQ(lone.Scrape(0).Sum("rocketmq_replicas_expected"), 0);
}

struct WatchedSites : TwoSites {
  WatchedSites(Context& context, sim::Simulation& simulation, GroupMode mode)
      : TwoSites(context, simulation, mode, {{"metricsExporterType", "PROM"}}),
        ctx(context),
        sim(simulation) {}
  metrics::Scraped Scrape(int member) {
    return metrics::Scrape(ctx, sim.runtime(), {group().machine(member).ip(), 5557});
  }
  void ExpectCompleteHome(int master) {
    const int at_each_site = group().size() / 2;
    const metrics::Scraped page = Scrape(master);
    EXPECT_EQ(page.Sum("rocketmq_replicas_expected"), at_each_site - 1);
    EXPECT_EQ(page.Sum("rocketmq_replicas_in_sync"), at_each_site - 1);
    EXPECT_EQ(page.Sum("rocketmq_replicas_far"), at_each_site);
  }
  void ExpectReadyMembersWithHome(const std::string& home) {
    for (int member = 0; member < group().size(); ++member) {
      const metrics::Scraped page = Scrape(member);
      EXPECT_EQ(page.Sum("rocketmq_site_is_home"), SiteOf(member) == home ? 1 : 0) << member;
      EXPECT_EQ(page.Sum("rocketmq_ready"), 1) << member;
      EXPECT_EQ(page.Sum("rocketmq_name_servers_registered"), 1) << member;
    }
  }

  Context& ctx;
  sim::Simulation& sim;
};

// METRICS-34, METRICS-35.
void WatchAFarSiteThatIsAway(Context& ctx, sim::Simulation& sim, GroupMode mode) {
  WatchedSites sites(ctx, sim, mode);
  const int master = sites.Begin();
  const auto lag = [&] {
    return sites.Scrape(master).Sum("rocketmq_site_lag_seconds", {R"(far_site="west")"});
  };
  sites.SleepFor(seconds(5));
  sites.ExpectCompleteHome(master);
  sites.ExpectReadyMembersWithHome("east");
  EXPECT_THAT(lag(), testing::Optional(testing::Lt(1)));

  sites.Part();
  sites.Send(master, "only in the east");
  sites.SleepFor(seconds(70));
  sites.ExpectCompleteHome(master);
  EXPECT_THAT(lag(), testing::Optional(testing::DoubleNear(70, 2)));

  sites.Join();
  sites.AwaitComplete();
  sites.SleepFor(seconds(2));
  EXPECT_THAT(lag(), testing::Optional(testing::Lt(1)));
}

SIM_TEST(Monitoring, AFarSiteThatIsAwayLagsAndLeavesTheHomeCompleteWithDLedger) {
  WatchAFarSiteThatIsAway(ctx, sim, GroupMode::kDLedger);
}

SIM_TEST(Monitoring, AFarSiteThatIsAwayLagsAndLeavesTheHomeCompleteWithControllers) {
  WatchAFarSiteThatIsAway(ctx, sim, GroupMode::kController);
}

// METRICS-34, METRICS-35.
void WatchASwitchAndATakeover(Context& ctx, sim::Simulation& sim, GroupMode mode) {
  WatchedSites sites(ctx, sim, mode);
  sites.Begin();
  ASSERT_THAT(sites.Mqadmin("switchSite -c sim -z west"), testing::StartsWith("exit 0: "));
  sites.SleepFor(seconds(10));
  const int west = sites.AwaitComplete();
  sites.ExpectCompleteHome(west);
  sites.ExpectReadyMembersWithHome("west");

  sites.Part();
  sites.SleepFor(seconds(10));
  ASSERT_THAT(sites.Mqadmin("takeOverSite -c sim -z east --acceptLoss"),
              testing::StartsWith("exit 0: "));
  const int east = sites.MasterAt("east");
  EXPECT_EQ(sites.Scrape(west).Sum("rocketmq_site_generation", {R"(broker_site="west")"}), 0);
  EXPECT_THAT(sites.Scrape(east).Sum("rocketmq_site_generation", {R"(broker_site="east")"}),
              testing::Optional(testing::Gt(0)));

  sites.Join();
  sites.SleepFor(seconds(30));
  EXPECT_EQ(sites.Scrape(west).Sum("rocketmq_site_generation"), std::nullopt);
  sites.ExpectReadyMembersWithHome("east");
}

SIM_TEST(Monitoring, ShowsTheHomeAndBothMastersOfATakeoverWithDLedger) {
  WatchASwitchAndATakeover(ctx, sim, GroupMode::kDLedger);
}

SIM_TEST(Monitoring, ShowsTheHomeAndBothMastersOfATakeoverWithControllers) {
  WatchASwitchAndATakeover(ctx, sim, GroupMode::kController);
}

// METRICS-21.
SIM_TEST(Monitoring, AServerTellsWhenItsConfiguredCertificateExpires) {
  sim::Machine& machine = sim.AddMachine("watched-namesrv");
  // Returns the expiry. A self-made certificate is valid for 3650 days.
  const auto write_certificate = [&](int64_t days_left) {
    constexpr int64_t kDay = 86'400;
    const int64_t expiry = sim.runtime().clock().WallNow().ms / 1000 + days_left * kDay;
    const tls::Identity identity =
        tls::MakeIdentity("mq", WallTime{(expiry - 3650 * kDay) * 1000}).value();
    machine.disk().WriteFile("/mq.pem", identity.certificates);
    machine.disk().WriteFile("/mq.key", identity.key);
    return static_cast<double>(expiry);
  };
  const auto start = [&](const std::vector<tls::Option>& options) -> sim::Process& {
    return sim.Start(machine, "namesrv", [options](Context& own, runtime::Runtime& world) {
      const auto settings = tls::ReadSettings(own, world.files(), tls::Role::kServer, options);
      (void)tls::RunWithTls(own, world, tls::Role::kServer, settings.value(),
                            [&](runtime::Runtime& secured) {
                              return namesrv::RunNameServer(
                                  own, secured, {.overrides = {{"metricsExporterType", "PROM"}}});
                            });
    });
  };
  const auto exported = [&] {
    ctx.SleepFor(2 * tls::kRefreshInterval).value();
    return metrics::Scrape(ctx, sim.runtime(), {machine.ip(), 5558})
        .Sum("rocketmq_tls_certificate_expiry_time_seconds");
  };
  sim::Process& self_made = start({});
  EXPECT_EQ(exported(), std::nullopt);
  sim.Kill(self_made);

  const double first = write_certificate(7);
  sim::Process& configured = start({{.key = "tls.server.certPath", .value = "/mq.pem"},
                                    {.key = "tls.server.keyPath", .value = "/mq.key"}});
  EXPECT_EQ(exported(), first);
  const double renewed = write_certificate(90);
  EXPECT_EQ(exported(), renewed);
  sim.Kill(configured);
}

// Without the ends that the series of a histogram have.
std::set<std::string> MetricsNamedIn(const std::string& path) {
  std::stringstream file;
  file << std::ifstream(SourcePath(path)).rdbuf();
  const std::string text = file.str();
  const std::regex name(
      R"((rocketmq_\w+?|active_broker_num|\belection_total|\brequest_total)(_bucket|_count|_sum)?\b)");
  return {std::sregex_token_iterator(text.begin(), text.end(), name, 1), {}};
}

// METRICS-14.
SIM_TEST(Monitoring, DashboardAlertsAndManualNameWhatIsExported) {
  WatchedGroup pair(ctx, sim, GroupMode::kSyncMaster, 2);
  pair.Begin();
  pair.Send(0, "one");
  std::set<std::string> exported = pair.Scrape(0).families;
  exported.merge(pair.Scrape(1).families);

  sim::Machine& machine = sim.AddMachine("watched-namesrv");
  sim::Process& process = sim.Start(machine, "namesrv", [](Context& own, runtime::Runtime& world) {
    (void)namesrv::RunNameServer(own, world, {.overrides = {{"metricsExporterType", "PROM"}}});
  });
  pair.SleepFor(seconds(1));
  exported.merge(metrics::Scrape(ctx, sim.runtime(), {machine.ip(), 5558}).families);
  sim.Kill(process);

  proxy::ProxyConfig config = SimulatedProxyConfig(machine.ip().ToString() + ":9876");
  config.metrics_type = "PROM";
  sim::Process& watched = sim.Start(machine, "proxy", [&](Context& own, runtime::Runtime& world) {
    (void)proxy::RunProxy(own, world, {.config = config});
  });
  pair.SleepFor(seconds(1));
  exported.merge(metrics::Scrape(ctx, sim.runtime(), {machine.ip(), 5557}).families);
  sim.Kill(watched);

  sim::Process& keeper = sim.Start(machine, "keeper", [](Context& own, runtime::Runtime& world) {
    (void)broker::RunBroker(own, world,
                            {.overrides = {{"metricsExporterType", "PROM"},
                                           {"brokerName", "keeper"},
                                           {"catalogBrokerName", "keeper"},
                                           {"zone", "east"},
                                           {"namesrvAddr", "127.0.0.1:9876"},
                                           {"storePathRootDir", "/store"},
                                           {"mappedFileSizeCommitLog", "65536"}}});
  });
  pair.SleepFor(seconds(10));
  exported.merge(metrics::Scrape(ctx, sim.runtime(), {machine.ip(), 5557}).families);
  sim.Kill(keeper);

  controller::TestController controller(ctx, sim);
  ASSERT_EQ(controller.Start({{"metricsExporterType", "PROM"}}), "");
  exported.merge(metrics::Scrape(ctx, sim.runtime(), {controller.machine().ip(), 5559}).families);

  for (const char* path :
       {"packaging/monitoring/dashboard.json", "packaging/monitoring/alerts.yml"}) {
    EXPECT_THAT(MetricsNamedIn(path), testing::Not(testing::IsEmpty())) << path;
    EXPECT_THAT(MetricsNamedIn(path), testing::IsSubsetOf(exported)) << path;
  }
  EXPECT_THAT(MetricsNamedIn("docs/monitoring.md"), testing::ContainerEq(exported));
}

}  // namespace
}  // namespace rmq::simtest
