#include "proxy_for_fuzz.h"

#include "client/admin/admin.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/proxies.h"
#include "store_for_fuzz.h"

namespace rmq::fuzz {
namespace {

bool Sends(Context& ctx, proxy::TestClient& client) {
  Context limited = ctx.WithTimeout(seconds(5));
  const auto sent = client.Send(limited, proxy::MakeTestMessage("t", "id", "body"));
  return sent.has_value() && sent->status().code() == proxy::v2::OK;
}

void UseProxy(Context& ctx, sim::Simulation& sim, simtest::Cluster& cluster,
              simtest::Fleet& proxies,
              const std::function<void(Context&, const FuzzedProxy&)>& use) {
  simtest::WithClient(ctx, sim, cluster.name_server_list(), "admin", [&](auto& admin) {
    client::CreateTopic(ctx, admin, cluster.broker_address(0),
                        {.attributes = {{"+message.type", "MIXED"}},
                         .read_queue_nums = 1,
                         .topic_name = "t",
                         .write_queue_nums = 1})
        .value();
  });
  ctx.SleepFor(seconds(1)).value();
  proxy::TestClient client(sim.runtime(), {proxies.address(0)});
  Expect(Sends(ctx, client), "the proxy does not serve");
  Context limited = ctx.WithTimeout(seconds(5));
  const proxy::Received leased =
      client.Receive(limited, {.group = "g", .topic = "t", .invisible = minutes(1)}).value();
  Expect(leased.messages.size() == 1, "the proxy does not deliver");
  use(limited, {sim.runtime(), proxies.address(0), client});
  Expect(Sends(ctx, client), "the proxy serves no more");
  proxies.Stop(0);
  ctx.SleepFor(seconds(6)).value();
  Expect(!proxies.Runs(0), "the proxy has not stopped");
}

}  // namespace

void WithProxy(const std::function<void(Context&, const FuzzedProxy&)>& use) {
  Simulate([&](Context& ctx, sim::Simulation& sim) {
    simtest::Oracle oracle;
    simtest::Cluster cluster(sim, oracle,
                             {.name_servers = 1,
                              .brokers = 1,
                              .broker_keys = {{"enableMixedMessageType", "true"},
                                              {"mappedFileSizeCommitLog", "1048576"},
                                              {"mappedFileSizeConsumeQueue", "320"},
                                              {"maxHashSlotNum", "16"},
                                              {"maxIndexNum", "64"}}});
    cluster.HealAndWait(ctx, seconds(30));
    proxy::ProxyConfig config = simtest::SimulatedProxyConfig(cluster.name_server_list());
    config.tls_mode = proxy::kTlsPermissive;
    simtest::FleetOptions options = simtest::Proxies(config);
    options.count = 1;
    simtest::Fleet proxies(sim, oracle, options);
    UseProxy(ctx, sim, cluster, proxies, use);
    Expect(cluster.BrokerRuns(0), "the broker has ended");
    cluster.KillBroker(0);
    cluster.KillNameServer(0);
  });
}

}  // namespace rmq::fuzz
