// The Plan is all that a seed draws for its one workload: topics, consumer groups and producers.
// SWARM-4.
#pragma once

#include <string>
#include <vector>

#include "harness/workloads/group_plan.h"
#include "harness/workloads/producer_plan.h"
#include "harness/workloads/topic_plan.h"
#include "wire/remoting_command.h"

namespace rmq::simtest {

struct Plan {
  std::vector<TopicPlan> topics;
  std::vector<GroupPlan> groups;
  ProducerPlan producers;
  // False: sends create the topics, and heartbeats the consumer groups, so faults can meet a
  // cluster at its first start. True: an operator creates them on all replicas before the faults.
  bool is_set_up = false;
  bool has_proxies = false;
  wire::HeaderType header_type = wire::HeaderType::kJson;
  bool has_short_grace = false;  // SWARM-96

  // The settings that the brokers need for this.
  [[nodiscard]] KeyValues BrokerKeys() const;
  // Whether the operator may take a topic out of a route.
  [[nodiscard]] bool changes_routes() const;
  // Whether the members of a consumer group have different tags. Then messages have more of them.
  [[nodiscard]] bool changes_tags() const;
  // REQUIRES: the plan has it.
  [[nodiscard]] const TopicPlan& topic(std::string_view name) const;
  [[nodiscard]] std::vector<std::string> TopicNames() const;
  // Of the groups whose offsets the brokers keep.
  [[nodiscard]] std::vector<std::string> GroupNames() const;
};

// What the rest of a run allows.
struct PlanChoices {
  bool may_use_clocks = true;  // TWIN-3: else nothing waits, expires or is retried.
  bool may_wait_long = true;   // See DrawProducers.
  bool grows = false;          // SWARM-80
  bool has_old_store = false;  // It has the first topic, without attributes.
  bool is_strict = false;      // SWARM-101
  bool has_mistakes = false;   // SWARM-91
  bool is_tour = false;        // TOUR-1
};

Plan DrawPlan(sim::Draws& draws, const PlanChoices& choices);
// Plain messages of the topic "orders", for two members of one consumer group.
Plan SimplestPlan();

}  // namespace rmq::simtest
