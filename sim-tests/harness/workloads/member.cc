#include "harness/workloads/member.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "harness/checkers/same_message.h"
#include "harness/cluster/loot.h"
#include "harness/occasions.h"
#include "store/timer/timer_record.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kCalmHandling{10};
constexpr seconds kMeanTimeOfACondition{6};

Reading ReadingOf(const GroupPlan& group) {
  if (group.kind <= GroupKind::kBroadcasting) return Reading::kHandsOver;
  return group.pops() && !group.reads_light_queues ? Reading::kLeases : Reading::kOverlaps;
}

}  // namespace

std::vector<std::string> NamesToRead(const GroupPlan& group, const TopicPlan& topic) {
  if (!group.reads_light_queues) return {topic.name};
  std::vector<std::string> names(kLiteTopics);
  for (uint64_t i = 0; i < kLiteTopics; ++i) names[i] = topic.LightQueue(i);
  return names;
}

Member::Member(Scene& its_scene, const Program& program, client::ClientInstance& instance)
    : scene(its_scene), self(program), group(*program.group), client(instance) {
  if (scene.is_healed) {
    TakeRelease(LastRelease());
  } else if (group.rollout == Rollout::kStalled) {
    TakeRelease(self.number);
  } else {
    TakeRelease(group.rollout == Rollout::kByRestart ? (self.life - 1) % 2 : 0);
  }
}

uint64_t Member::Draw(runtime::Site site, uint64_t below) {
  return scene.is_healed ? 0 : scene.cluster.sim().draws().Draw(site, self.draws, below);
}

size_t Member::LastRelease() const {
  const bool has_one = group.ends_narrow || group.filters.front().text == group.filters.back().text;
  return group.filters.size() - (has_one ? 1 : 0);
}

void Member::TakeRelease(size_t release) {
  release_ = release;
  for (size_t i = 0; i < group.filters.size(); ++i) {
    if (release == i || release == group.filters.size()) filters_held_.insert(i);
  }
}

std::string Member::filter() const {
  if (release_ < group.filters.size()) return std::string(group.filters[release_].text);
  const std::string_view first = group.filters.front().text;
  const std::string_view last = group.filters.back().text;
  if (group.uses_sql) return fmt::format("({}) OR ({})", first, last);
  if (first == "*" || last == "*") return "*";
  // Brokers take filters with the same tags for the same one, and the model goes by their text.
  if (first == kTag || last == kTag) return std::string(first == kTag ? last : first);
  return fmt::format("{} || {}", kTag, fmt::join(kCollidingTags, " || "));
}

void Member::ChangeFilters(Context& ctx, const std::function<void(Context&)>& changed) {
  Context running = UntilStop(ctx);
  for (bool is_last = release_ == LastRelease() && scene.is_healed; !is_last;) {
    const Tick until = ctx.Now() + DrawPause(scene.cluster.sim().draws(), "condition: pause",
                                             self.draws, kMeanTimeOfACondition);
    // Probes that only the last release selects have a deadline (ORACLE-39).
    while (ctx.Now() < until && !(group.has_releases() && scene.is_healed)) {
      const Tick next = group.has_releases() ? std::min(until, ctx.Now() + seconds(1)) : until;
      if (!running.SleepUntil(next).has_value()) return;
    }
    is_last = scene.is_healed;
    if (is_last) {
      TakeRelease(LastRelease());
    } else if (group.rollout == Rollout::kBackAndForth) {
      TakeRelease((release_ + 1) % group.filters.size());
    } else if (group.rollout == Rollout::kInPlace) {
      TakeRelease(1);
    }
    changed(running);
  }
  (void)running.SleepUntil(kNever);
}

// A member may still handle what it has read with its former filter.
bool Member::HasSelected(const client::MessageExt& message) const {
  return std::ranges::any_of(filters_held_, [&](size_t i) {
    return Selects(group.filters[i], message.tags(), message.properties);
  });
}

void Member::BeginHandling(const MessageId& id, const client::MessageExt& message,
                           const MessageQueue& queue) {
  Cluster& cluster = scene.cluster;
  const Tick now = cluster.sim().Now();
  const int broker = Cluster::BrokerNamed(queue.broker_name);
  // A broker judges by its wall clock how long a message has waited before its start (ORACLE-31).
  const bool was_moved = message.properties.Find(store::kPropertyMovedTimes).has_value();
  const bool may_use_clock =
      was_moved || cluster.group(broker) != nullptr || cluster.LifeOf(broker) > 1;
  if (!wire::IsRetryTopic(queue.topic)) {
    const std::optional<int> clocks = was_moved ? std::nullopt : std::optional(broker);
    scene.oracle.HandlingBegan(
        id, now,
        may_use_clock ? cluster.ClockDoubt(clocks, now + -cluster.LongestDelay()) : nanoseconds(0));
  }
  if (Loot* loot = cluster.LootAt(broker); loot != nullptr && !group.pops()) {
    loot->consumed = Loot::Consumed{.group = group.name,
                                    .queue = queue,
                                    .queue_offset = message.queue_offset,
                                    .commit_log_offset = message.commit_log_offset,
                                    .key = id,
                                    .msg_id = message.msg_id,
                                    .offset_msg_id = message.offset_msg_id};
  }
  RMQ_LOG(client.runtime().log(), kDebug, "swarm", "begins with {} from {} offset {}", id,
          ToString(queue), message.queue_offset.value);
}

// A message counts as delivered when it has been handled, not when handling begins: a client may be
// killed in between.
bool Member::Handle(Context& ctx, const client::MessageExt& message, const MessageQueue& queue,
                    const std::string& topic, ClientProtocol protocol) {
  sim::Simulation& sim = scene.cluster.sim();
  const char* how = wire::IsRetryTopic(queue.topic) ? "retried" : "consumed";
  const MessageId id = CheckSameMessage(message, how, scene.oracle, protocol);
  // ORACLE-28.
  if (group.has_releases() && !HasSelected(message)) {
    // Like Apache's clients, it acknowledges a popped message whose tag only has the right hash.
    const bool may_collide = group.kind == GroupKind::kPop && !group.uses_sql &&
                             std::ranges::count(kCollidingTags, message.tags()) > 0;
    if (may_collide) return true;
    if (!scene.oracle.Excuses(Promise::kUnchanged, {.record = id})) {
      scene.oracle.Report("I6", fmt::format("{}-{} got '{}', which its own filter rejects",
                                            group.name, self.number, id));
    }
  }
  BeginHandling(id, message, queue);
  const bool broadcasts = group.kind == GroupKind::kBroadcasting;
  // What a member reads again takes no time, so the messages of other brokers keep their deadline.
  const bool is_timed =
      scene.is_calm &&
      !(broadcasts && (scene.cluster.MaySendReadersBack(Cluster::BrokerNamed(queue.broker_name)) ||
                       scene.oracle.WasDeleted(queue.broker_name, queue.topic)));
  if (is_timed) scene.promptness.Handed(self.audience(), id, sim.Now(), ReadingOf(group));
  if (id.contains('?')) scene.deaf.erase({topic, self.audience()});

  nanoseconds time = is_timed ? kCalmHandling : nanoseconds(0);
  if (group.handling.count() > 0 && !scene.is_healed) {
    time += nanoseconds(
        sim.draws().Exponential("workload: handling", self.draws, group.handling.count()));
  }
  if (time > nanoseconds(0) && !ctx.SleepFor(time).has_value()) return false;

  // Some popped messages fail each time. What a broadcasting member fails with does not come again.
  const bool may_fail = group.failing_one_in > 0 && !broadcasts;
  const bool is_poison =
      may_fail && group.pops() && group.max_reconsume >= 0 && !scene.is_calm && id.ends_with("17");
  if (is_poison || (may_fail && Draw("workload: a listener fails", group.failing_one_in) == 1)) {
    RMQ_LOG(client.runtime().log(), kDebug, "swarm", "fails with {}", id);
    // Only a push consumer sends a message back. LeaseRule knows the last attempt of a popped one.
    if (group.kind != GroupKind::kPush) return false;
    if (group.max_reconsume >= 0 && message.reconsume_times >= group.max_reconsume) {
      scene.oracle.GivenUp(group.name, id);
    } else if (!group.is_ordered) {
      scene.oracle.HandedBack(group.name, id, message.reconsume_times);
    }
    return false;
  }
  // LeaseRule judges the order of pops.
  // A broker that sees neither a lock nor the group's setting lets pulls pass owed messages.
  const bool seems_concurrent =
      group.has_releases() && !scene.plan.is_set_up && group.kind != GroupKind::kPush;
  const bool keeps_order =
      group.is_ordered && !group.pops() && !group.reads_light_queues && !seems_concurrent;
  scene.oracle.Delivered(self.audience(), keeps_order, id, queue, message.queue_offset.value);
  RMQ_LOG(client.runtime().log(), kDebug, "swarm", "{} handled from {} offset {}", id,
          ToString(queue), message.queue_offset.value);
  return true;
}

}  // namespace rmq::simtest
