#include "console/member_findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "filter/canonical_expression.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr std::string_view kSubscriptionsDiffer = "subscriptions_differ";

// Two clauses that say what different members do with one topic.
struct Contrast {
  std::string_view topic;
  std::string one;
  std::string other;
};

// A broker that compares its members' filters also counts this reason of a drop, from 0 on.
bool ServesEachMember(const BrokerState& broker) {
  return broker.native && broker.status.contains("droppedMessages.no_member_selects");
}

std::span<const wire::TopicDifference> ReportedBy(const GroupState::Part& part) {
  if (!part.row->differences.has_value()) return {};
  return *part.row->differences;
}

std::string Meaning(const wire::SimpleSubscriptionData& subscription) {
  return filter::CanonicalExpression(subscription.expression_type, subscription.expression);
}

std::optional<std::string> MeaningIn(const wire::SurveyedMember& member, std::string_view topic) {
  const auto found =
      std::ranges::find(member.subscriptions, topic, &wire::SimpleSubscriptionData::topic);
  if (found == member.subscriptions.end()) return std::nullopt;
  return Meaning(*found);
}

std::string Clause(std::string_view client_id, const std::optional<std::string>& expression) {
  return expression.has_value() ? fmt::format("{} subscribes to \"{}\"", client_id, *expression)
                                : fmt::format("{} does not subscribe to it", client_id);
}

// For brokers that report no differences.
std::optional<Contrast> CompareMembers(const GroupState& group) {
  const wire::SurveyedMember& first = *group.members.front();
  for (const wire::SurveyedMember* other : group.members) {
    if (other->subscriptions == first.subscriptions) continue;
    for (const wire::SurveyedMember* member : {&first, other}) {
      for (const wire::SimpleSubscriptionData& subscription : member->subscriptions) {
        const auto of_first = MeaningIn(first, subscription.topic);
        const auto of_other = MeaningIn(*other, subscription.topic);
        if (of_first == of_other || wire::IsRetryTopic(subscription.topic)) continue;
        return Contrast{.topic = subscription.topic,
                        .one = Clause(first.client_id, of_first),
                        .other = Clause(other->client_id, of_other)};
      }
    }
  }
  return std::nullopt;
}

// Present members come first.
std::optional<Contrast> ContrastIn(const wire::TopicDifference& difference) {
  std::vector<std::string> clauses;
  for (const wire::FilterOfMembers& filter : difference.filters) {
    if (filter.client_ids.empty()) continue;
    clauses.push_back(Clause(filter.client_ids.front(), filter.expression));
  }
  if (!difference.unsubscribed_client_ids.empty()) {
    clauses.push_back(Clause(difference.unsubscribed_client_ids.front(), std::nullopt));
  }
  for (const wire::FilterOfMembers& filter : difference.filters) {
    if (!filter.client_ids.empty()) continue;
    clauses.push_back(fmt::format("a former member subscribed to \"{}\"", filter.expression));
  }
  if (clauses.size() < 2) return std::nullopt;
  return Contrast{.topic = difference.topic, .one = clauses[0], .other = clauses[1]};
}

Finding ReportedFinding(const Contrast& contrast, int64_t owed_count, int64_t blocked_count,
                        bool is_held_up) {
  const auto& [topic, one, other] = contrast;
  Finding finding{.code = kSubscriptionsDiffer};
  if (blocked_count > 0) {
    finding.text = fmt::format(
        "Members disagree about {}: {}, but {}. To keep the order, the consumer group waits for "
        "another member in {}.",
        topic, one, other, Counted(blocked_count, "queue"));
  } else if (owed_count > 0) {
    finding.text = fmt::format(
        "Members disagree about {}: {}, but {}. The consumer group has {} waiting for another "
        "member.",
        topic, one, other, Counted(owed_count, "message"));
  } else {
    finding.text = fmt::format(
        "Members disagree about {}: {}, but {}. Each message goes to a member that selects it.",
        topic, one, other);
  }
  finding.level = is_held_up ? Level::kWarning : Level::kInfo;
  finding.remedy = is_held_up ? "Finish the deployment or roll it back. Messages that wait too "
                                "long are dropped or become dead letters."
                              : "This is normal during a rolling deployment.";
  return finding;
}

}  // namespace

void FindDifferentSubscriptions(const GroupState& group, double behind_seconds,
                                Findings& findings) {
  if (group.members.empty()) return;
  const bool may_skip = std::ranges::any_of(group.parts, [](const GroupState::Part& part) {
    return !part.row->members.empty() && !ServesEachMember(*part.broker);
  });
  if (const auto found = may_skip ? CompareMembers(group) : std::nullopt) {
    findings.push_back(
        {.code = kSubscriptionsDiffer,
         .level = Level::kError,
         .text = fmt::format(
             "Members disagree about {}: {}, but {}. Messages are skipped or stay unread.",
             found->topic, found->one, found->other),
         .remedy = "Give all members the same subscriptions, or use a separate consumer group for "
                   "each kind of member."});
    return;
  }
  std::optional<Contrast> contrast;
  int64_t owed_count = 0;
  int64_t blocked_count = 0;
  for (const GroupState::Part& part : group.parts) {
    for (const wire::TopicDifference& difference : ReportedBy(part)) {
      if (!contrast.has_value()) contrast = ContrastIn(difference);
      owed_count += difference.owed_count;
      blocked_count += std::ssize(difference.blocked_queue_ids);
    }
  }
  if (!contrast.has_value()) return;
  const bool is_held_up = std::ranges::any_of(group.queues, [&](const QueueLag& queue) {
    return queue.lag_seconds.value_or(0) >= behind_seconds && MayWaitForMember(group, queue);
  });
  findings.push_back(ReportedFinding(*contrast, owed_count, blocked_count, is_held_up));
}

bool MayWaitForMember(const GroupState& group, const QueueLag& queue) {
  const auto part = std::ranges::find(group.parts, queue.broker, &GroupState::Part::broker);
  if (part == group.parts.end()) return false;
  return std::ranges::any_of(ReportedBy(*part), [&](const wire::TopicDifference& difference) {
    if (difference.topic != queue.topic) return false;
    const auto& blocked = difference.blocked_queue_ids;
    if (blocked.empty()) return difference.owed_count > 0;
    return std::ranges::find(blocked, queue.queue) != blocked.end();
  });
}

bool UsesFilter(const GroupState& group) {
  return std::ranges::any_of(group.members, [](const wire::SurveyedMember* member) {
    return std::ranges::any_of(member->subscriptions, [](const auto& subscription) {
      return !wire::IsRetryTopic(subscription.topic) && Meaning(subscription) != "*";
    });
  });
}

}  // namespace rmq::console
