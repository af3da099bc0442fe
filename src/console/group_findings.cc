// The findings of a consumer group: why it lags, and what else is wrong with it.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>
#include <set>

#include "console/differences.h"
#include "console/findings.h"
#include "console/member_findings.h"
#include "console/pop_mode.h"
#include "console/refusal_findings.h"
#include "wire/name_rules.h"
#include "wire/pop_headers.h"
#include "wire/topic_config.h"

namespace rmq::console {
namespace {

// Members commit every 5 s, Java's first after 10 s: messages of a healthy group seem to wait so
// long.
constexpr double kBehindSeconds = 15;
// The offset passes messages that a filter leaves out only when a long poll ends.
constexpr double kBehindSecondsWithFilter = 45;
// Members look for new brokers every 30 s.
constexpr double kSecondsToFindBroker = 45;
// A listener may take its time: an offset is stuck when it has stood for a minute, and much longer
// than the group's offsets have lately stood before they moved on.
constexpr double kLeastStuckSeconds = 60;
constexpr double kStuckPauses = 3;
constexpr double kMostStuckSeconds = 15 * 60;  // Java's consumers give up on a listener then.
constexpr size_t kMostMessagesNamed = 8;
constexpr int64_t kRecentMs = 10 * 60 * 1000;

std::string QueueName(const QueueLag& queue) {
  return fmt::format("{}/{}/{}", queue.broker->name, queue.topic, queue.queue);
}

std::string AndOthers(size_t count) {
  return count == 1
             ? ""
             : fmt::format(" (and {})", Counted(static_cast<int64_t>(count) - 1, "other queue"));
}

void FindSharedClientId(const GroupState& group, Findings& findings) {
  for (const GroupState::Part& part : group.parts) {
    const auto& members = part.row->members;
    const auto twice = std::ranges::adjacent_find(members, {}, &wire::SurveyedMember::client_id);
    if (twice == members.end() || !part.broker->is_settled_master()) continue;
    return findings.push_back(
        {"same_client_id", Level::kWarning,
         fmt::format("{} and {} have the same client id {}, so they read the same queues.",
                     twice->address, std::next(twice)->address, twice->client_id),
         "Give each member its own instance name. A member that has just reconnected also appears "
         "twice, for two minutes."});
  }
}

// BROKER-117.
void FindLagBeyondReadQueues(const GroupState& group, const TopicState& topic, Findings& findings) {
  for (const TopicState::Part& part : topic.parts) {
    int64_t lag = 0;
    for (const QueueLag& queue : group.queues) {
      if (queue.queue < part.row->read_queues || queue.broker != part.broker) continue;
      if (queue.topic == topic.name) lag += queue.lag;
    }
    if (lag == 0) continue;
    findings.push_back({"unreadable", Level::kError,
                        fmt::format("{} has {} beyond its read queues on {}.", topic.name,
                                    Counted(lag, "message"), part.broker->name),
                        "Raise its number of read queues until those messages are consumed."});
  }
}

// CONSOLE-92. Whether the consumers of the group may be running although no broker lists them.
bool MayBeReconnecting(const GroupState& group) {
  bool expected = false;
  for (const GroupState::Part& part : group.parts) {
    if (part.row->progress.empty()) continue;
    if (part.broker->is_settled_master()) return false;
    expected |= part.had_members;
  }
  return expected;
}

// True: messages can't be consumed, whatever the members do.
bool FindObstacles(const GroupState& group, const State& state, Findings& findings) {
  const size_t before = findings.size();
  std::vector<std::string_view> off;
  for (const GroupState::Part& part : group.parts) {
    if (!part.row->settings.consume_enable) off.push_back(part.broker->name);
  }
  if (!off.empty()) {
    findings.push_back({"switched_off", Level::kError,
                        fmt::format("Consumption is switched off on {}.", fmt::join(off, ", ")),
                        "Switch consumeEnable on in the consumer group's settings."});
  }
  for (const std::string_view name : group.topics) {
    FindLagBeyondReadQueues(group, *state.FindTopic(name), findings);
    for (const TopicState::Part& part : state.FindTopic(name)->parts) {
      const bool of_topic = (part.row->perm & wire::kPermRead) == 0;
      if (!of_topic && (part.broker->permission & wire::kPermRead) != 0) continue;
      findings.push_back(
          {"unreadable", Level::kError,
           fmt::format("{} may not be read on {}.", name, part.broker->name),
           of_topic ? "Give the topic the permission RW." : "Set brokerPermission to 6."});
      break;
    }
  }
  const bool answers = std::ranges::any_of(group.parts, [](const GroupState::Part& part) {
    return part.broker->up() && part.row->counted;
  });
  if (group.members.empty() && answers && !MayBeReconnecting(group)) {
    const int64_t lag = group.lag.value_or(0);
    findings.push_back(
        {"no_members", lag > 0 ? Level::kError : Level::kInfo,
         lag > 0
             ? fmt::format("No consumer is connected, with {} waiting.", Counted(lag, "message"))
             : "No consumer is connected.",
         "Start a consumer, or delete this consumer group if it is no longer used."});
  }
  return findings.size() > before || group.members.empty();
}

Finding UnownedFinding(const GroupState& group, const std::vector<const QueueLag*>& unowned) {
  int64_t lag = 0;
  for (const QueueLag* queue : unowned) lag += queue->lag;
  return {"queue_without_owner", Level::kError,
          fmt::format("No member reads {}{}, with {} waiting.", QueueName(*unowned.front()),
                      AndOthers(unowned.size()), Counted(lag, "message")),
          group.members.size() == 1
              ? "Check that the only consumer can reach this broker, and "
                "look at its log and its allocation strategy."
              : "All members must subscribe to the same topics, have the same "
                "allocation strategy, and reach this broker."};
}

// For how long the offset has stood in front of a message.
double SecondsAtMessage(const QueueLag* queue) {
  return std::min(queue->still_seconds, queue->lag_seconds.value_or(0));
}

// A listener can be orderly without the group's setting, so the other remedy names no cause.
Finding StuckFinding(const GroupState& group, std::vector<const QueueLag*> stuck) {
  const auto offset_of = [](const QueueLag* queue) {
    return std::max(queue->committed, queue->min);
  };
  std::ranges::stable_sort(stuck, std::greater<>(), SecondsAtMessage);
  const QueueLag* longest = stuck.front();
  const std::string span = SpanInWords(SecondsAtMessage(longest));
  const bool orderly = IsOrderlyEverywhere(group);
  Finding finding{
      "stuck_queue", Level::kError,
      stuck.size() == 1
          ? fmt::format("{} has stood at offset {} for {}: {} does not get past that message.",
                        QueueName(*longest), offset_of(longest), span,
                        longest->owner.value_or("its member"))
          : fmt::format("{} queues have stood for up to {}, each at a message that its member does "
                        "not get past.",
                        stuck.size(), span),
      orderly
          ? "This consumer group is orderly, so a message on which the listener hangs or fails "
            "blocks all later ones. Look at the message, and at the member's threads and log. "
            "Reset the offset only as a last resort, because skipped messages are never delivered."
          : "The listener does not finish the message. Look at the message, and at the member's "
            "threads and log. Reset the offset only as a last resort, because skipped messages are "
            "never delivered."};
  for (const QueueLag* queue : stuck | std::views::take(kMostMessagesNamed)) {
    finding.messages.push_back({queue->broker->name, queue->topic, queue->queue, offset_of(queue)});
  }
  return finding;
}

bool StandsStill(const QueueLag& queue, double timeout) {
  if (!queue.subscribed || !queue.broker->is_settled_master() || queue.lag == 0) return false;
  if (!queue.known_to_broker) return queue.still_seconds >= kSecondsToFindBroker;
  return queue.lag_seconds.value_or(0) >= timeout && queue.still_seconds >= kBehindSeconds;
}

// The members that have moved on in a backlog within `seconds`. Their other queues wait for a free
// thread.
std::set<std::optional<std::string_view>> BusyMembers(const GroupState& group, double timeout,
                                                      double seconds) {
  std::set<std::optional<std::string_view>> busy;
  for (const QueueLag& queue : group.queues) {
    if (queue.lag_seconds_at_move >= timeout && queue.still_seconds < seconds) {
      busy.insert(queue.owner);
    }
  }
  return busy;
}

// True: there are some. Those that wait for another member have their own finding (CONSOLE-112).
bool FindStillQueues(const GroupState& group, double timeout, Findings& findings) {
  const double stuck_seconds =
      std::clamp(kStuckPauses * group.longest_pause_seconds, kLeastStuckSeconds, kMostStuckSeconds);
  const auto busy = BusyMembers(group, timeout, stuck_seconds);
  std::vector<const QueueLag*> unowned;
  std::vector<const QueueLag*> stuck;
  bool waits_for_member = false;
  for (const QueueLag& queue : group.queues) {
    if (!StandsStill(queue, timeout)) continue;
    if (queue.owner == "") {
      unowned.push_back(&queue);
    } else if (MayWaitForMember(group, queue)) {
      waits_for_member = true;
    } else if (SecondsAtMessage(&queue) >= stuck_seconds && !busy.contains(queue.owner)) {
      stuck.push_back(&queue);
    }
  }
  if (!unowned.empty()) findings.push_back(UnownedFinding(group, unowned));
  if (!stuck.empty()) findings.push_back(StuckFinding(group, stuck));
  return !unowned.empty() || !stuck.empty() || waits_for_member;
}

// CONSOLE-92. The age of the oldest waiting message that the consumers could have read.
double SettledLagSeconds(const GroupState& group) {
  const auto is_settled = [](const auto& row) { return row.broker->is_settled_master(); };
  double oldest = 0;
  for (const QueueLag& queue : group.queues) {
    if (queue.subscribed && is_settled(queue))
      oldest = std::max(oldest, queue.lag_seconds.value_or(0));
  }
  for (const GroupState::Part& part : group.parts) {
    if (is_settled(part)) oldest = std::max(oldest, part.lite_lag_seconds);
  }
  return oldest;
}

void FindPace(const GroupState& group, double timeout, Findings& findings) {
  if (SettledLagSeconds(group) < timeout || !group.in_rate || !group.out_rate) return;
  const std::string rates =
      fmt::format("{:.1f} messages a second while {:.1f} arrive", *group.out_rate, *group.in_rate);
  if (const auto drain = group.DrainSeconds()) {
    return findings.push_back({"catching_up", Level::kInfo,
                               fmt::format("Catching up: consumes {}, and is done in about {}.",
                                           rates, SpanInWords(*drain)),
                               "Wait, or add members to be done sooner."});
  }
  const auto queues = std::ranges::count_if(group.queues, [](const QueueLag& queue) {
    return queue.subscribed && !wire::IsRetryTopic(queue.topic);
  });
  findings.push_back(
      {"too_slow", Level::kWarning,
       fmt::format("Too slow: consumes {}, and is {} behind.", rates,
                   SpanInWords(*group.lag_seconds)),
       IsPop(group.consume_type) ? "Add members, or make them faster."
       : std::ssize(group.members) < queues
           ? fmt::format("Add members, up to {}, or make the listener faster.", queues)
           : "Make the listener faster, or add queues. Each queue already has its own member."});
}

// CONSOLE-53. A message that waits for its retry is old, and holds up no other. So only the number
// of messages shows whether a group that pops is behind.
void FindPopBacklog(const GroupState& group, double timeout, Findings& findings) {
  if (SettledLagSeconds(group) < timeout) return;
  const int64_t lag = group.lag.value_or(0);
  const double rate = std::max(group.in_rate.value_or(0), group.out_rate.value_or(0));
  if (lag > wire::kMaxPopCount && rate > 0 && static_cast<double>(lag) >= rate * timeout) {
    return FindPace(group, timeout, findings);
  }
  findings.push_back(
      {"not_acknowledged", Level::kInfo,
       fmt::format("The consumers have not acknowledged {}. The oldest has waited for {}.",
                   Counted(lag, "message"), SpanInWords(*group.lag_seconds)),
       "A message is delivered again when its invisible time ends. If the number does not fall, "
       "look at the members' logs."});
}

// CONSOLE-69. A few retries are what retries are for.
Finding RetriesFinding(const GroupState& group, const TopicState& retries, const State& state) {
  constexpr double kAlarmingShare = 0.1;
  double arrived = 0;
  for (const std::string_view name : group.topics)
    arrived += state.FindTopic(name)->recent_messages;
  const double share = retries.recent_messages /
                       std::max({arrived, group.recent_messages, retries.recent_messages, 1.0});
  const std::string ago = SpanInWords(static_cast<double>(state.at - retries.last_arrival) / 1000);
  return {
      "retries", share >= kAlarmingShare ? Level::kWarning : Level::kInfo,
      share >= kAlarmingShare
          ? fmt::format(
                "The listener fails: {:.0f} % of the messages are retried, the last one {} ago.",
                share * 100, ago)
          : fmt::format("A few messages were retried, the last one {} ago.", ago),
      fmt::format("Look at the consumers' logs and at the messages of {}.", retries.name)};
}

void FindFailures(const GroupState& group, const State& state, Findings& findings) {
  const auto is_recent = [&](const TopicState* topic) {
    return topic != nullptr && topic->last_arrival > 0 &&
           state.at - topic->last_arrival < kRecentMs;
  };
  const TopicState* retries = state.FindTopic(wire::RetryTopic(group.name));
  if (is_recent(retries)) findings.push_back(RetriesFinding(group, *retries, state));
  if (group.open_dead_letters > 0) {
    findings.push_back(
        {"dead_letters",
         is_recent(state.FindTopic(wire::DlqTopic(group.name))) ? Level::kWarning : Level::kInfo,
         fmt::format("This consumer group has dead-lettered {}.",
                     Counted(group.open_dead_letters, "message")),
         "Fix the cause, then resend or dismiss the dead letters."});
  }
}

void FindLeftBehind(const GroupState& group, Findings& findings) {
  int64_t expired = 0;
  std::map<std::string_view, int64_t> left;
  for (const QueueLag& queue : group.queues) {
    if (!queue.subscribed && queue.lag > 0) left[queue.topic] += queue.lag;
    if (queue.subscribed && queue.committed >= 0) {
      expired += std::max<int64_t>(queue.min - queue.committed, 0);
    }
  }
  for (const auto& [topic, lag] : left) {
    findings.push_back(
        {"not_subscribed", Level::kInfo,
         fmt::format("No member subscribes to {} any more, with {} unread.", topic,
                     Counted(lag, "message")),
         "Subscribe again if those messages are needed. They are not counted as lag."});
  }
  if (expired > 0) {
    findings.push_back(
        {"expired", Level::kWarning,
         fmt::format("{} expired before being consumed.", Counted(expired, "message")),
         "Raise fileReservedTime, or consume sooner."});
  }
}

bool IsWaitingAt(const GroupState& group, const BrokerState& broker) {
  return group.members.empty() || std::ranges::any_of(group.queues, [&](const QueueLag& queue) {
           return queue.broker == &broker && queue.lag_seconds >= kBehindSeconds;
         });
}

// CONSOLE-92.
void FindBrokerOutages(const GroupState& group, Findings& findings) {
  for (const GroupState::Part& part : group.parts) {
    const BrokerState& broker = *part.broker;
    if (broker.is_settled_master() || part.row->progress.empty()) continue;
    if (!broker.up()) {
      findings.push_back(
          {"broker_missing", Level::kWarning,
           fmt::format("{} does not respond, so its queues are shown as last seen.", broker.name),
           "The overview shows what is wrong with that broker."});
    } else if (!broker.master()) {
      findings.push_back(
          {"broker_missing", Level::kWarning,
           fmt::format("{} has no master, so consumption there may pause.", broker.name),
           "The overview shows what is wrong with that broker."});
    } else if (part.had_members && IsWaitingAt(group, broker)) {
      findings.push_back(
          {"reconnecting", Level::kInfo,
           fmt::format(
               "{} has just failed over or restarted, so consumers may still be reconnecting.",
               broker.name),
           "Clients find the new master by themselves, usually within a minute."});
    }
  }
}

}  // namespace

std::vector<Finding> FindingsOf(const GroupState& group, const State& state) {
  Findings findings;
  const bool blocked = FindObstacles(group, state, findings);
  const double timeout = UsesFilter(group) ? kBehindSecondsWithFilter : kBehindSeconds;
  FindDifferentSubscriptions(group, timeout, findings);
  if (!blocked && group.lag.value_or(0) > 0) {
    if (IsPop(group.consume_type)) {
      FindPopBacklog(group, timeout, findings);
    } else if (!FindStillQueues(group, timeout, findings)) {
      FindPace(group, timeout, findings);
    }
  }
  FindRefusedConsumers(group, findings);
  FindDifferences(group, findings);
  FindSharedClientId(group, findings);
  FindFailures(group, state, findings);
  FindLeftBehind(group, findings);
  FindBrokerOutages(group, findings);
  return WorstFirst(std::move(findings));
}

}  // namespace rmq::console
