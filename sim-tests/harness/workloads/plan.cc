#include "harness/workloads/plan.h"

#include <algorithm>

#include "harness/cluster/proxies.h"
#include "harness/occasions.h"

namespace rmq::simtest {

KeyValues Plan::BrokerKeys() const {
  KeyValues keys = producers.BrokerKeys();
  if (has_short_grace) keys.emplace_back("subscriptionGraceMillis", "3000");
  if (std::ranges::any_of(topics, &TopicPlan::has_light_queues)) {
    keys.insert(keys.end(), {{"enableLmq", "true"}, {"enableMultiDispatch", "true"}});
  }
  if (std::ranges::count(topics, TopicType::kLite, &TopicPlan::type) > 0) {
    keys.insert(keys.end(), {{"minLiteTTl", "0"}, {"liteTtlCheckInterval", "5000"}});
  }
  return keys;
}

bool Plan::changes_routes() const {
  return std::ranges::any_of(
      topics, [](const TopicPlan& topic) { return topic.is_deleted || topic.loses_permissions; });
}

bool Plan::changes_tags() const {
  return std::ranges::any_of(groups, [](const GroupPlan& group) {
    return !group.uses_sql && group.filters.front().text != group.filters.back().text;
  });
}

const TopicPlan& Plan::topic(std::string_view name) const {
  const auto found = std::ranges::find(topics, name, &TopicPlan::name);
  RMQ_ASSERT(found != topics.end());
  return *found;
}

std::vector<std::string> Plan::TopicNames() const {
  std::vector<std::string> names(topics.size());
  std::ranges::transform(topics, names.begin(), &TopicPlan::name);
  return names;
}

std::vector<std::string> Plan::GroupNames() const {
  std::vector<std::string> names;
  for (const GroupPlan& group : groups) {
    if (group.has_offsets()) names.push_back(group.name);
  }
  return names;
}

Plan DrawPlan(sim::Draws& draws, const PlanChoices& choices) {
  Plan plan;
  plan.is_set_up = (draws.Chance("workload: set up", sim::kNoObject, 4, 5) || choices.grows ||
                    choices.is_strict || choices.is_tour) &&
                   choices.may_use_clocks;
  plan.has_proxies = (Pick(draws, "cluster: proxies", {false, true}) || choices.is_tour) &&
                     plan.is_set_up && !choices.has_mistakes && kBuildHasProxies;
  plan.header_type =
      Pick(draws, "workload: headers", {wire::HeaderType::kJson, wire::HeaderType::kRocketmq});
  const uint64_t topics = Pick(draws, "workload: topics", {1, 2, 2, 3, 3, 4});
  for (uint64_t i = 0; i < topics; ++i) {
    plan.topics.push_back(plan.is_set_up ? DrawTopic(draws, i)
                                         : TopicPlan{.name = std::string(kTopicNames.at(i))});
  }
  for (TopicPlan& topic : plan.topics) {
    // To create a topic again would undo the drain of a broker.
    if (choices.grows) topic.is_deleted = topic.loses_permissions = topic.gets_byte_limits = false;
    if (choices.is_strict) {
      topic.is_deleted = topic.is_purged = false;
      topic.reserve_time = topic.lite_expiration = {};
    }
    if (choices.has_mistakes) topic.loses_permissions = topic.gets_byte_limits = false;
  }
  if (choices.has_old_store || choices.has_mistakes)
    plan.topics.front() = {.name = plan.topics.front().name};
  const uint64_t groups = 1 + draws.Draw("workload: groups", sim::kNoObject, kMostConsumerGroups);
  for (uint64_t i = 0; i < groups; ++i) {
    // No drain can see the offsets of a member that broadcasts.
    plan.groups.push_back(DrawGroup(draws, i,
                                    {.topics = plan.topics,
                                     .has_proxies = plan.has_proxies,
                                     .is_plain = !plan.is_set_up,
                                     .may_broadcast = !choices.grows && !choices.has_mistakes,
                                     .may_differ = !choices.is_strict}));
    // The Model, which knows the last attempt of a popped message, sees nothing of the mistakes.
    if (choices.has_mistakes) plan.groups.back().max_reconsume = -1;
    // A drain waits for messages that no group reads.
    if (choices.grows && i == 0) plan.groups.back().topics = plan.TopicNames();
    if (!choices.may_use_clocks) plan.groups.back().failing_one_in = 0;
  }
  plan.has_short_grace = std::ranges::any_of(plan.groups, &GroupPlan::has_releases) &&
                         draws.Chance("knob: short grace of filters", sim::kNoObject, 1, 4);
  plan.producers = DrawProducers(draws, choices.may_wait_long && choices.may_use_clocks);
  plan.producers.some_wait = choices.may_use_clocks;
  plan.producers.checks_types &=
      std::ranges::count(plan.topics, TopicType::kAny, &TopicPlan::type) == 0;
  if (!choices.may_use_clocks) {
    plan.producers.longest_wait = {};
    plan.producers.resets_connections = false;
  }
  if (choices.grows) {
    plan.producers.send_pause *= 10;   // Such a run takes minutes.
    plan.producers.longest_wait *= 4;  // A drain moves the timers that wait for over 60 s.
  }
  if (choices.is_strict) plan.producers.send_pause *= 2;  // Its faults take longer.
  if (choices.has_mistakes) plan.producers.send_pause *= 2;
  return plan;
}

Plan SimplestPlan() {
  return {.topics = {TopicPlan{.name = "orders"}},
          .groups = {GroupPlan{.name = "g0", .topics = {"orders"}}}};
}

}  // namespace rmq::simtest
