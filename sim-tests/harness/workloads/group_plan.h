// A consumer group of the workload. Each attribute is drawn independently of the others. SWARM-4.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "client/consumer/push_options.h"
#include "client/message.h"
#include "harness/workloads/conditions.h"
#include "harness/workloads/topic_plan.h"
#include "wire/subscription_group_config.h"

namespace rmq::simtest {

inline constexpr uint64_t kMostConsumerGroups = 4;

enum class GroupKind : uint8_t {
  kPush,
  kBroadcasting,
  kPolling,   // LitePullConsumers that subscribe
  kAssigned,  // LitePullConsumers with fixed queues
  kPull,      // PullConsumers with fixed queues
  // These pop.
  kSimple,  // SimpleConsumers
  kPop,     // Its members make each request themselves.
  kLite,    // The same for the lite topics of its one topic.
};

// How the members of a consumer group go from one release of their program to the other in the
// fault phase. SWARM-95.
enum class Rollout : uint8_t {
  kBackAndForth,  // Each changes every few seconds, without a restart.
  kInPlace,       // Each changes once, without a restart.
  kByRestart,     // Each start of a member has the other release.
  kStalled,       // The first member has the old release, and the second one the new release.
};

struct GroupPlan {
  std::string name;
  GroupKind kind = GroupKind::kPush;
  bool is_ordered = false;
  // How members of the kinds kPop and kLite reach the brokers. With both, they change at times.
  bool uses_remoting = true;
  bool uses_grpc = false;
  bool reads_light_queues = false;  // of its topics, in place of their queues
  bool has_wildcard = false;        // LITE-5
  int members = 2;
  std::vector<std::string> topics;  // that it subscribes to
  // The filter of each release of its members' program. There are one or two.
  std::vector<Condition> filters = {kTagFilters.front()};
  bool uses_sql = false;  // Else they select by tags.
  Rollout rollout = Rollout::kBackAndForth;
  bool adds_topic = false;  // The first release does not subscribe to the last topic.
  // When the faults are over, its members take the last filter. Else they take the union of both.
  bool ends_narrow = false;
  nanoseconds handling{0};        // the mean time that a listener takes
  int failing_one_in = 0;         // of a listener's calls; 0: none
  int32_t max_reconsume = -1;     // then a message is a dead letter; -1: none becomes one
  milliseconds retry_delay{300};  // for which a popping member hides a message that has failed
  int32_t retry_queues = 1;
  seconds persist_interval{5};  // between two commits
  // Limits of the client library.
  int concurrency = client::PushConsumerOptions().concurrency;
  size_t max_cached_count = client::PushConsumerOptions().max_cached_count;

  enum class Wish : uint8_t { kWanted, kUnwanted, kDependsOnTime };
  [[nodiscard]] Wish WishFor(const client::Message& message) const;
  [[nodiscard]] bool has_releases() const { return filters.size() > 1; }
  // Whether the brokers know its members' filters, and keep messages for them (MEMBERS-1).
  [[nodiscard]] bool has_known_filters() const {
    return (kind == GroupKind::kPush || kind == GroupKind::kPolling || kind == GroupKind::kSimple ||
            kind == GroupKind::kPop) &&
           !reads_light_queues;
  }
  [[nodiscard]] bool pops() const { return kind >= GroupKind::kSimple; }
  // Whether the brokers keep its offsets in the queues of its topics, and these pass only messages
  // that its members have seen. A broker counts a pop whose response is lost as an attempt.
  [[nodiscard]] bool has_offsets() const {
    return kind != GroupKind::kBroadcasting && kind != GroupKind::kLite && !reads_light_queues &&
           !(pops() && max_reconsume >= 0);
  }
  [[nodiscard]] wire::SubscriptionGroupConfig Config() const;
  // Who is owed each message: the group, or in a broadcasting one this member.
  [[nodiscard]] std::string AudienceOf(int member) const;
  [[nodiscard]] std::string ToString() const;
};

bool Selects(const Condition& filter, std::string_view tag, const wire::Properties& properties);

// What limits the draw.
struct GroupChoices {
  std::span<const TopicPlan> topics;
  bool has_proxies = false;
  bool is_plain = false;      // It needs no setting at the brokers, and no timer of theirs.
  bool may_broadcast = true;  // Else it has to have offsets in the queues of any topic.
  bool may_differ = true;     // Else its members have one filter.
};

GroupPlan DrawGroup(sim::Draws& draws, uint64_t number, const GroupChoices& choices);

}  // namespace rmq::simtest
