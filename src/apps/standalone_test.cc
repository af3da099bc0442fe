// mqstandalone's cluster, on a machine of the simulator.
#include "apps/standalone.h"

#include <gtest/gtest.h>

#include "apps/demo.h"
#include "apps/proxy_thread.h"
#include "client/admin/admin.h"
#include "client/client_instance.h"
#include "http/client_for_test.h"
#include "http/server.h"
#include "sim/sim_test.h"
#include "tls/tls_network.h"

namespace rmq::apps {
namespace {

StandaloneOptions Options(sim::Simulation& sim) {
  return {.data = "/data",
          .broker_ip = sim.test_machine().ip().ToString(),
          .broker_keys = {{"mappedFileSizeCommitLog", "1048576"},
                          {"mappedFileSizeConsumeQueue", "2000"},
                          {"maxHashSlotNum", "100"},
                          {"maxIndexNum", "1000"}}};
}

SIM_TEST(Standalone, ServesWhoeverAsksItsNameServer) {
  Standalone cluster(sim.runtime(), Options(sim));
  const Result<void> started = cluster.Start(ctx);
  EXPECT_TRUE(started.has_value()) << started.error().ToString();
  const auto shown = RunDemo(ctx, sim.runtime(), cluster.name_server(), 100);
  EXPECT_TRUE(shown.has_value()) << shown.error().ToString();
  EXPECT_EQ(shown.value_or(DemoResult()).consumed, 100);
  EXPECT_TRUE(cluster.Stop(ctx).has_value());
}

SIM_TEST(Standalone, StartsWithABrokerThatCreatesNoTopics) {
  StandaloneOptions options = Options(sim);
  options.broker_keys.emplace_back("autoCreateTopicEnable", "false");
  Standalone cluster(sim.runtime(), options);
  EXPECT_TRUE(cluster.Start(ctx).has_value());
  EXPECT_TRUE(cluster.Stop(ctx).has_value());
}

// CONSOLE-19.
SIM_TEST(Standalone, ItsConsoleShowsTheDemonstrationAlsoIfItsPortIsTaken) {
  const auto other = http::Server::Listen(ctx, sim.runtime(), {IpAddress::Loopback(), 8082},
                                          [](Context&, const auto&) { return http::Response(); });
  StandaloneOptions options = Options(sim);
  options.console_port = 8082;
  Standalone cluster(sim.runtime(), options);
  EXPECT_TRUE(cluster.Start(ctx).has_value());
  EXPECT_TRUE(RunDemo(ctx, sim.runtime(), cluster.name_server(), 10).has_value());
  EXPECT_TRUE(ctx.SleepFor(seconds(1)).has_value());

  const auto page =
      http::Get(ctx, sim.runtime(), cluster.console().value(), "/api/v1/topics/demo/messages");
  EXPECT_NE(cluster.console()->port, 8082);
  EXPECT_TRUE(page.value().body.contains("hello, ")) << page->body;
  EXPECT_TRUE(cluster.Stop(ctx).has_value());
  other.value()->Close(ctx);
}

// CONSOLE-63.
SIM_TEST(Standalone, TheConsoleOfAClosedClusterNeedsALoginOnLoopbackToo) {
  StandaloneOptions options = Options(sim);
  options.console_port = 8082;
  options.broker_keys.insert(
      options.broker_keys.end(),
      {{"authenticationEnabled", "true"},
       {"initAuthenticationUser", R"({"username":"admin","password":"secret"})"}});
  Standalone cluster(sim.runtime(), options);
  EXPECT_TRUE(cluster.Start(ctx).has_value());
  const auto status_with = [&](const http::Fields& headers) {
    return http::Get(ctx, sim.runtime(), cluster.console().value(), "/api/v1/topics", headers)
        .value()
        .status;
  };
  EXPECT_EQ(status_with({}), 401);
  EXPECT_EQ(status_with({{"Authorization", "Bearer " + cluster.console_token()}}), 200);
  EXPECT_TRUE(cluster.Stop(ctx).has_value());
}

// CONN-24.
SIM_TEST(Standalone, ItsNameServerAndItsProxyTrustTheBalancersOfItsBroker) {
  StandaloneOptions options = Options(sim);
  options.broker_keys.emplace_back("trustedBalancers", "192.0.2.0/24");
  Standalone cluster(sim.runtime(), options);
  EXPECT_TRUE(cluster.Start(ctx).has_value());
  const auto admin =
      client::ClientInstance::Create(sim.runtime(), {.name_servers = cluster.name_server()})
          .value();
  const auto keys = admin->Call(ctx, cluster.name_server(),
                                wire::MakeRequest(wire::RequestCode::kGetNamesrvConfig));
  EXPECT_TRUE(keys.value().body.text().contains("trustedBalancers=192.0.2.0/24"));
  proxy::ProxyConfig proxy_keys;
  proxy_keys.AdoptAccess(cluster.access_options());
  EXPECT_EQ(proxy_keys.trusted_balancers, "192.0.2.0/24");
  admin->Close(ctx);
  EXPECT_TRUE(cluster.Stop(ctx).has_value());
}

// METRICS-21.
SIM_TEST(ProxyThread, TellsItsProcessWhenItsCertificateExpires) {
  const WallTime now = sim.runtime().clock().WallNow();
  const tls::Identity identity = tls::MakeIdentity("mq", now).value();
  sim.disk().WriteFile("/proxy.pem", identity.certificates);
  sim.disk().WriteFile("/proxy.key", identity.key);
  const proxy::ProxyConfig config{.name_servers = "127.0.0.1:9876",
                                  .worker_count = 1,
                                  .tls_certificate_path = "/proxy.pem",
                                  .tls_key_path = "/proxy.key"};
  tls::RunWithTls(ctx, sim.runtime(), tls::Role::kServer, {}, [&](runtime::Runtime& secured) {
    ProxyThread thread(secured);
    EXPECT_TRUE(thread.Start(ctx, config).has_value());
    EXPECT_TRUE(ctx.SleepFor(seconds(1)).has_value());
    const auto expiry = runtime::SecureNetwork::Of(secured.network())->CertificateExpiry();
    EXPECT_EQ(expiry.value_or(WallTime()).ms / 1000, now.ms / 1000 + 3650 * 86'400);
    thread.Stop(ctx);
    return Result<void>();
  }).value();
}

// CONSOLE-19.
SIM_TEST(Standalone, ASettingThatIsChangedSurvivesARestart) {
  for (const std::string_view before : {"72", "7"}) {
    Standalone cluster(sim.runtime(), Options(sim));
    EXPECT_TRUE(cluster.Start(ctx).has_value());
    const auto admin =
        client::ClientInstance::Create(sim.runtime(), {.name_servers = cluster.name_server()})
            .value();
    EXPECT_EQ(client::FetchBrokerConfig(ctx, *admin, cluster.broker()).value()["fileReservedTime"],
              before);
    EXPECT_EQ(client::UpdateBrokerConfig(ctx, *admin, cluster.broker(), {{"fileReservedTime", "7"}})
                  .value(),
              "");
    admin->Close(ctx);
    EXPECT_TRUE(cluster.Stop(ctx).has_value());
  }
}

// CONSOLE-19: the image's volume, as releases before 0.2.0 wrote it.
SIM_TEST(Standalone, OpensTheStoreInItsDataDirectoryWhateverStoreIsNamed) {
  StandaloneOptions options = Options(sim);
  for (const std::string_view store : {"", "/data", "/elsewhere"}) {
    options.store = store;
    Standalone cluster(sim.runtime(), options);
    EXPECT_TRUE(cluster.Start(ctx).has_value());
    const auto admin =
        client::ClientInstance::Create(sim.runtime(), {.name_servers = cluster.name_server()})
            .value();
    EXPECT_EQ(client::FetchBrokerConfig(ctx, *admin, cluster.broker()).value()["storePathRootDir"],
              "/data/store");
    admin->Close(ctx);
    EXPECT_TRUE(cluster.Stop(ctx).has_value());
  }
}

// 32 messages at a time take 0.3 s.
SIM_TEST(Standalone, ADemonstrationMayTakeMinutes) {
  Standalone cluster(sim.runtime(), Options(sim));
  EXPECT_TRUE(cluster.Start(ctx).has_value());
  sim.ChangeLink(sim.test_machine(), sim.test_machine(), {.latency = milliseconds(150)});
  const Tick begin = ctx.Now();
  EXPECT_TRUE(RunDemo(ctx, sim.runtime(), cluster.name_server(), 10'000).has_value());
  EXPECT_GT(ctx.Now() - begin, seconds(90));
  EXPECT_TRUE(cluster.Stop(ctx).has_value());
}

SIM_TEST(Standalone, SaysThatSomethingIsTakenByAnother) {
  Standalone cluster(sim.runtime(), Options(sim));
  EXPECT_TRUE(cluster.Start(ctx).has_value());
  StandaloneOptions options = Options(sim);
  for (const bool same_files : {false, true}) {
    if (same_files) {
      options.name_server_port = 19'876;
      options.broker_port = 20'911;
    }
    Standalone second(sim.runtime(), options);
    EXPECT_EQ(second.Start(ctx).error().code(), ErrorCode::kAlreadyExists) << same_files;
    static_cast<void>(second.Stop(ctx));
  }
  EXPECT_TRUE(cluster.Stop(ctx).has_value());
}

// ACCESS-37.
SIM_TEST(Standalone, ClosesItsRoutesIfTheBrokersFileSaysSo) {
  sim.disk().WriteFile("/data/broker.conf",
                       "authenticationEnabled=true\nrouteAuthenticationEnabled=true\n"
                       R"(initAuthenticationUser={"username":"root","password":"secret"})");
  Standalone cluster(sim.runtime(), Options(sim));
  EXPECT_TRUE(cluster.Start(ctx).has_value());
  EXPECT_TRUE(
      RunDemo(ctx, sim.runtime(), cluster.name_server(), 1, cluster.inner_user()).has_value());
  const auto stranger =
      client::ClientInstance::Create(sim.runtime(), {.name_servers = cluster.name_server()});
  Context limited = ctx.WithTimeout(seconds(10));
  EXPECT_FALSE(stranger.value()->routes().Refresh(limited, "demo").has_value());
  stranger.value()->Close(ctx);
  EXPECT_TRUE(cluster.Stop(ctx).has_value());
}

// ACCESS-35.
SIM_TEST(Standalone, ItsPartsShareOneInnerUserIfTheAclFileHasNoAdmin) {
  sim.disk().WriteFile("/data/broker.conf", "aclEnable=true\n");
  sim.disk().WriteFile("/data/plain_acl.yml", "accounts: [{accessKey: shop, secretKey: s}]");
  Standalone cluster(sim.runtime(), Options(sim));
  EXPECT_TRUE(cluster.Start(ctx).has_value());
  EXPECT_TRUE(
      RunDemo(ctx, sim.runtime(), cluster.name_server(), 1, cluster.inner_user()).has_value());
  EXPECT_TRUE(cluster.Stop(ctx).has_value());
}

// So that the program ends, too, and whoever supervises it can start it again.
SIM_TEST(Standalone, WaitsUntilItsBrokerHasFailed) {
  StandaloneOptions options = Options(sim);
  options.broker_keys.emplace_back("flushDiskType", "SYNC_FLUSH");
  Standalone cluster(sim.runtime(), options);
  EXPECT_TRUE(cluster.Start(ctx).has_value());
  EXPECT_TRUE(RunDemo(ctx, sim.runtime(), cluster.name_server(), 1).has_value());
  Context brief = ctx.WithTimeout(seconds(20));
  EXPECT_TRUE(cluster.Wait(brief).has_value());
  sim.disk().FailNextSync(sim::SyncFailure::kKeepCache);
  static_cast<void>(RunDemo(ctx, sim.runtime(), cluster.name_server(), 1));
  Context longer = ctx.WithTimeout(minutes(5));
  EXPECT_FALSE(cluster.Wait(longer).has_value());
  EXPECT_FALSE(cluster.Stop(ctx).has_value());
}

}  // namespace
}  // namespace rmq::apps
