// How long a group's messages wait before they come again (CONSOLE-39).
#include "client/admin/admin.h"
#include "console/handlers.h"

namespace rmq::console {
namespace {

using PolicyType = wire::GroupRetryPolicyType;

// Apache's list stands for the delay levels, and the first retry has the third of them.
constexpr size_t kUnusedWaits = 2;
constexpr size_t kMostWaits = 64;
constexpr int64_t kLongestWaitMs = int64_t{365} * 24 * 3600 * 1000;

Json PolicyRow(const wire::GroupRetryPolicy& policy) {
  if (policy.type == PolicyType::kExponential) {
    const auto growth = policy.exponential_retry_policy.value_or(wire::ExponentialRetryPolicy{});
    return Json::Object({{"type", "EXPONENTIAL"},
                         {"initial", growth.initial},
                         {"max", growth.max},
                         {"multiplier", growth.multiplier}});
  }
  const auto waits = policy.customized_retry_policy.value_or(wire::CustomizedRetryPolicy{}).next;
  if (waits.empty()) return Json::Object({{"type", "LEVELS"}});
  const auto used = waits | std::views::drop(std::min(kUnusedWaits, waits.size() - 1));
  return Json::Object({{"type", "CUSTOMIZED"}, {"waits", Json::Array(used)}});
}

Result<wire::GroupRetryPolicy> ReadPolicy(Input& input) {
  const auto type = input.OneOf("type", {"LEVELS", "EXPONENTIAL", "CUSTOMIZED"});
  if (!type.has_value()) input.Refuse("type", "is missing");
  wire::GroupRetryPolicy policy;
  if (type == "EXPONENTIAL") {
    policy.type = PolicyType::kExponential;
    wire::ExponentialRetryPolicy& growth = policy.exponential_retry_policy.emplace();
    growth.initial = input.Int("initial", 1, kLongestWaitMs).value_or(growth.initial);
    growth.max = input.Int("max", growth.initial, kLongestWaitMs)
                     .value_or(std::max(growth.max, growth.initial));
    growth.multiplier = input.Int("multiplier", 1, 1000).value_or(growth.multiplier);
  } else if (type == "CUSTOMIZED") {
    std::vector<int64_t>& waits = policy.customized_retry_policy.emplace().next;
    for (const wire::JsonValue& item : input.Items("waits", kMostWaits)) {
      const int64_t ms = item.AsInt().value_or(0);
      if (ms < 1 || ms > kLongestWaitMs) input.Refuse("waits", "must be ms, from 1 to a year");
      waits.insert(waits.end(), waits.empty() ? kUnusedWaits + 1 : 1, ms);
    }
  }
  RMQ_TRY(input.Check());
  return policy;
}

}  // namespace

Reply GetRetryPolicy(Call& call) {
  RMQ_TRY(const GroupState* group, call.Group(call.names[0]));
  const BrokerState* broker = std::ranges::max(BrokersWith(*group), {}, &BrokerState::up);
  RMQ_TRY(const auto config,
          client::FetchGroupConfig(call.ctx, *call.client, broker->address, call.names[0]));
  return PolicyRow(config.group_retry_policy);
}

Reply PutRetryPolicy(Call& call) {
  RMQ_TRY(const wire::GroupRetryPolicy policy, ReadPolicy(call.input));
  call.Renew();
  RMQ_TRY(const GroupState* group, call.Group(call.names[0]));
  call.change = {.subject = call.names[0], .before = Json::Object({})};
  const auto brokers = WithUnseenBrokers(*call.state, BrokersWith(*group));
  return call.Results(call.OnCluster(
      client::ChangeKind::kConsumerGroups, brokers,
      [&](Context& ctx, const BrokerState& broker) -> Result<void> {
        RMQ_TRY(auto config,
                client::FetchGroupConfig(ctx, *call.client, broker.address, call.names[0]));
        call.change.before.Set(broker.name, PolicyRow(config.group_retry_policy));
        config.attributes.clear();  // They stay.
        config.group_retry_policy = policy;
        return client::CreateGroup(ctx, *call.client, broker.address, config);
      }));
}

}  // namespace rmq::console
