// ProxyScenario is a Scenario with two proxies, and a gRPC client of each. The topic takes messages
// of all types.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/admin.h"
#include "harness/cluster/proxies.h"
#include "proxy/client_for_test.h"
#include "scenarios/scenario.h"

namespace rmq::simtest {

namespace v2 = proxy::v2;

inline std::vector<std::string> BodiesIn(const proxy::Received& received) {
  std::vector<std::string> bodies;
  for (const v2::Message& message : received.messages) bodies.push_back(message.body());
  return bodies;
}

class ProxyScenario : public Scenario {
 public:
  static constexpr const char* kGroup = "billing";
  using Configure = std::function<void(proxy::ProxyConfig&)>;

  ProxyScenario(Context& ctx, sim::Simulation& sim, const Configure& configure = {},
                ClusterOptions options = {.brokers = 1})
      : Scenario(ctx, sim, WithKeys(std::move(options))), limited(ctx.WithTimeout(hours(1))) {
    Begin();
    SetType(kTopic, "MIXED");
    proxy::ProxyConfig config = SimulatedProxyConfig(cluster().name_server_list());
    if (configure) configure(config);
    proxies.emplace(sim, oracle(), Proxies(config));
    first.emplace(sim.runtime(), proxy::TestClientOptions{proxies->address(0), "first"});
    second.emplace(sim.runtime(), proxy::TestClientOptions{proxies->address(1), "second"});
    SleepFor(seconds(1));
  }
  ~ProxyScenario() {
    for (size_t i = 0; i < proxies->size(); ++i) proxies->Kill(i);
  }

  // Makes the topic, with two queues on each broker, if it is missing.
  void SetType(const std::string& topic, const std::string& type) {
    client::CreateTopicInCluster(ctx(), client(), "sim",
                                 {.attributes = {{"+message.type", type}},
                                  .read_queue_nums = 2,
                                  .topic_name = topic,
                                  .write_queue_nums = 2})
        .value();
    SleepFor(seconds(1));
  }
  void MakeOrderlyGroup() {
    wire::SubscriptionGroupConfig group{.group_name = kGroup};
    group.consume_message_orderly = true;
    group.retry_max_times = 4;
    client::CreateGroup(ctx(), client(), cluster().broker_address(0), group).value();
  }

  static v2::Message Order(std::string_view body) {
    return proxy::MakeTestMessage(kTopic, fmt::format("id-{}", body.substr(0, 20)), body);
  }
  v2::SendResultEntry Put(const v2::Message& message) {
    return first->Send(limited, message).value();
  }
  // As a simple consumer, unless `invisible` is empty.
  proxy::Received Take(proxy::TestClient& by, milliseconds poll = seconds(1),
                       std::optional<milliseconds> invisible = minutes(10),
                       const std::string& topic = kTopic) {
    return by
        .Receive(limited, {.group = kGroup, .topic = topic, .invisible = invisible, .poll = poll})
        .value();
  }

  Context limited;  // Calls need a deadline.
  std::optional<Fleet> proxies;
  std::optional<proxy::TestClient> first;
  std::optional<proxy::TestClient> second;

 private:
  static ClusterOptions WithKeys(ClusterOptions options) {
    options.broker_keys.emplace_back("mappedFileSizeCommitLog", "1048576");
    options.broker_keys.emplace_back("enableMixedMessageType", "true");
    return options;
  }
};

}  // namespace rmq::simtest
