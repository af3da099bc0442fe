#include "broker/tables/member_filters.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include <numeric>
#include <tuple>
#include "base/assert.h"
#include "base/hash.h"
#include "base/sim_assert.h"
#include "filter/canonical_expression.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr ptrdiff_t kMostFiltersWithoutMember = 16;

bool IsSharedTopic(std::string_view topic) {
  return !wire::IsRetryTopic(topic) && !wire::IsLmq(topic);
}

bool IsInGraceTime(const KnownFilter& filter) {
  return filter.left_at.has_value();
}

bool IsForgotten(const KnownFilter& filter) {
  return filter.member_count == 0 && !filter.is_recorded && !filter.left_at.has_value();
}

// MEMBERS-2: ends the grace time of the filter that has had it longest, if there are too many.
void LimitGraceTimes(TopicFilters& topic) {
  auto waiting = topic.filters | std::views::values | std::views::filter(IsInGraceTime);
  if (std::ranges::distance(waiting) <= kMostFiltersWithoutMember) return;
  (*std::ranges::min_element(waiting, {}, &KnownFilter::left_at)).left_at.reset();
}

}  // namespace

SelectorPtr ParseFilter(const FilterKey& key) {
  if (!key.is_sql) {
    auto tags = filter::TagExpression::Parse(key.expression);
    if (!tags.has_value()) return nullptr;
    return std::make_shared<const filter::MessageSelector>(*std::move(tags));
  }
  auto sql = filter::SqlExpression::Parse(key.expression);
  if (!sql.has_value()) return nullptr;
  return std::make_shared<const filter::MessageSelector>(
      std::make_shared<const filter::SqlExpression>(*std::move(sql)));
}

int64_t SetIdOf(const MemberSubscriptions& subscriptions) {
  constexpr uint64_t kLargestId = (uint64_t{1} << 52) - 1;  // Any parser of JSON reads it exactly.
  std::string text;
  for (const auto& [topic, named] : subscriptions) {
    if (!IsSharedTopic(topic)) continue;
    fmt::format_to(std::back_inserter(text), "{} {} {:?}\n", topic, named.key.is_sql,
                   named.key.expression);
  }
  return static_cast<int64_t>(StableHash(text) % kLargestId) + 1;
}

FilterKey FilterKey::Of(std::string_view type, std::string_view expression) {
  return {.is_sql = type == filter::kSqlType,
          .expression = filter::CanonicalExpression(type, expression)};
}

FilterKey FilterKey::Of(const wire::SubscriptionData& subscription) {
  return Of(subscription.class_filter_mode ? filter::kSqlType
                                           : std::string_view(subscription.expression_type),
            subscription.sub_string);
}

const TopicFilters* GroupFilters::Find(std::string_view topic) const {
  const auto found = topics.find(topic);
  return found == topics.end() ? nullptr : &found->second;
}

bool GroupFilters::DiffersIn(std::string_view topic) const {
  const TopicFilters* found = Find(topic);
  return found != nullptr && found->differs();
}

bool GroupFilters::TakesAnyRetry() const {
  return std::ranges::any_of(sets | std::views::values, &KnownSet::takes_any_retry);
}

void MemberFilters::JoinSet(Groups::iterator group, const MemberSubscriptions& subscriptions) {
  const auto [entry, is_new] = group->second.sets.try_emplace(SetIdOf(subscriptions));
  KnownSet& set = entry->second;
  ++set.member_count;
  set.left_at.reset();
  const std::string retry_topic = wire::RetryTopic(group->first);
  set.reads_retries = subscriptions.contains(retry_topic);
  for (const auto& [topic, named] : subscriptions) {
    if (topic == retry_topic) continue;
    set.takes_any_retry |= !IsSharedTopic(topic) || wire::IsDlqTopic(topic);
    if (!is_new || !IsSharedTopic(topic)) continue;
    set.filters.push_back({topic, named.key.is_sql, named.key.expression});
  }
  set.takes_any_retry |= set.filters.empty();
  if (is_new) set.number = ++version_;
}

void MemberFilters::LeaveSet(GroupFilters& group, const MemberSubscriptions& subscriptions,
                             bool has_grace) {
  const auto set = group.sets.find(SetIdOf(subscriptions));
  if (--set->second.member_count > 0) return;
  set->second.left_at = executor_.Now();
  if (!has_grace || group.sets.size() >= kMostSets) group.sets.erase(set);
}

void MemberFilters::Replace(const std::string& name, bool broadcasts,
                            const MemberSubscriptions* before, const MemberSubscriptions* now,
                            End end) {
  const auto group = groups_.try_emplace(name).first;
  GroupFilters& filters = group->second;
  filters.broadcasts = broadcasts;
  // A group that has stopped in good order may start again with other filters.
  const bool has_stopped =
      end == End::kUnregistered && filters.member_count == 1 && !differing_.contains(name);
  if (now != nullptr) {
    ++filters.member_count;
    JoinSet(group, *now);
    for (const auto& [topic, subscription] : *now) {
      KnownFilter& filter = Learn(group, subscription.data, subscription.key);
      ++filter.member_count;
      filter.left_at.reset();
      ++filters.topics.find(topic)->second.member_count;
    }
  }
  if (before != nullptr) {
    RMQ_ASSERT(filters.member_count > 0);
    --filters.member_count;
    const bool has_grace = end != End::kChanged && !has_stopped && !broadcasts;
    LeaveSet(filters, *before, has_grace);
    for (const auto& [topic, subscription] : *before) Release(filters, subscription, has_grace);
  }
  const auto key_of = [](const auto& entry) { return std::tie(entry.first, entry.second.key); };
  if (before == nullptr || now == nullptr ||
      !std::ranges::equal(*before, *now, {}, key_of, key_of)) {
    filters.version = ++version_;
  }
  Tidy(group);
}

KnownFilter& MemberFilters::Learn(Groups::iterator group,
                                  const wire::SubscriptionData& subscription,
                                  const FilterKey& key) {
  TopicFilters& topic = group->second.topics[subscription.topic];
  topic.is_shared = IsSharedTopic(subscription.topic);
  // The earlier filters of a light queue are forgotten with their members, which may be restarting.
  if (topic.filters.empty() && wire::IsLmq(subscription.topic)) topic.replaced_at = executor_.Now();
  const auto [known, is_new] = topic.filters.try_emplace(key);
  known->second.has_class_filter_mode |= subscription.class_filter_mode;
  if (!is_new) return known->second;
  known->second.subscription = subscription;
  known->second.selector = ParseFilter(key);
  Tell(group, subscription.topic, topic);
  return known->second;
}

void MemberFilters::Release(GroupFilters& group, const MemberSubscription& subscription,
                            bool has_grace) {
  TopicFilters& topic = group.topics.at(subscription.data.topic);
  KnownFilter& filter = topic.filters.at(subscription.key);
  RMQ_ASSERT(filter.member_count > 0 && topic.member_count >= filter.member_count);
  --topic.member_count;
  if (--filter.member_count > 0 || wire::IsRetryTopic(subscription.data.topic)) return;
  if (!has_grace || !topic.is_shared) {
    topic.replaced_at = executor_.Now();
    return;
  }
  filter.left_at = executor_.Now();
  LimitGraceTimes(topic);
}

void MemberFilters::Tell(Groups::iterator group, const std::string& topic, TopicFilters& filters) {
  group->second.version = ++version_;
  for (auto& [key, filter] : filters.filters) {
    filter.popped_at = executor_.Now();
    filter.is_idle = false;
  }
  if (changed_) changed_(group->first, topic, Change::kCameOrWent);
}

// Removes what is forgotten, which may be the group itself, and updates the two indexes.
void MemberFilters::Tidy(Groups::iterator group) {
  GroupFilters& filters = group->second;
  bool differs = false;
  bool has_grace = std::ranges::any_of(filters.sets | std::views::values,
                                       [](const KnownSet& set) { return set.member_count == 0; });
  for (auto& [name, topic] : filters.topics) {
    RMQ_SIM_ASSERT(std::cmp_equal(
        std::transform_reduce(
            topic.filters.begin(), topic.filters.end(), int64_t{0}, std::plus(),
            [](const auto& one) { return static_cast<int64_t>(one.second.member_count); }),
        topic.member_count));
    RMQ_SIM_ASSERT(topic.member_count <= filters.member_count);
    if (std::erase_if(topic.filters, [](const auto& one) { return IsForgotten(one.second); }) > 0) {
      Tell(group, name, topic);
    }
    differs |= topic.differs() || (!topic.filters.empty() && filters.IsLackedBySome(topic));
    has_grace |= topic.replaced_at.has_value() ||
                 std::ranges::any_of(topic.filters | std::views::values, IsInGraceTime);
  }
  std::erase_if(filters.topics, [](const auto& topic) { return topic.second.filters.empty(); });
  if (differs) {
    differing_[group->first] = &filters;
  } else {
    differing_.erase(group->first);
  }
  if (has_grace) {
    with_grace_.insert(group->first);
  } else {
    with_grace_.erase(group->first);
  }
  if (!filters.topics.empty() || filters.member_count > 0) return;
  with_grace_.erase(group->first);
  groups_.erase(group);
}

void MemberFilters::SetRecorded(const wire::ConsumerData& recorded) {
  const auto group = groups_.try_emplace(recorded.group_name).first;
  for (auto& [name, topic] : group->second.topics) {
    for (auto& [key, filter] : topic.filters) filter.is_recorded = false;
  }
  if (recorded.message_model != wire::MessageModel::kBroadcasting) {
    for (const wire::SubscriptionData& subscription : recorded.subscription_data_set) {
      if (!IsSharedTopic(subscription.topic)) continue;
      Learn(group, subscription, FilterKey::Of(subscription)).is_recorded = true;
    }
  }
  Tidy(group);
}

void MemberFilters::EndRecorded(bool are_inherited) {
  for (auto group = groups_.begin(); group != groups_.end();) {
    for (auto& [name, topic] : group->second.topics) {
      for (auto& [key, filter] : topic.filters) {
        const bool was_recorded = std::exchange(filter.is_recorded, false);
        if (!are_inherited) continue;
        // The pops have gone to the master before this one.
        filter.popped_at = executor_.Now();
        filter.is_idle = false;
        if (was_recorded && filter.member_count == 0) filter.left_at = executor_.Now();
      }
    }
    Tidy(group++);
  }
}

void MemberFilters::Backdate(const Waited& waited) {
  for (const std::string& group : with_grace_) {
    for (auto& [name, topic] : groups_.at(group).topics) {
      for (auto& [key, filter] : topic.filters) {
        if (IsInGraceTime(filter)) filter.left_at = executor_.Now() + -waited(group, name, key);
      }
    }
  }
}

void MemberFilters::NotePop(std::string_view group, std::string_view topic, const FilterKey& key) {
  const auto filters = groups_.find(group);
  if (filters == groups_.end()) return;
  const auto of_topic = filters->second.topics.find(topic);
  if (of_topic == filters->second.topics.end()) return;
  const auto known = of_topic->second.filters.find(key);
  if (known == of_topic->second.filters.end()) return;
  known->second.popped_at = executor_.Now();
  known->second.is_idle = false;
}

void MemberFilters::Expire(const Timeouts& timeouts) {
  const Tick now = executor_.Now();
  std::set<std::string> names = with_grace_;
  for (const auto& [name, filters] : differing_) names.insert(name);
  for (const std::string& name : names) {
    const auto group = groups_.find(name);
    std::erase_if(group->second.sets, [&](const auto& set) {
      return set.second.member_count == 0 &&
             now - set.second.left_at.value_or(now) >=
                 (group->second.member_count > 0 ? timeouts.grace : timeouts.grace_without_members);
    });
    for (auto& [topic_name, topic] : group->second.topics) {
      const milliseconds grace =
          topic.member_count > 0 ? timeouts.grace : timeouts.grace_without_members;
      if (topic.replaced_at.has_value() && now - *topic.replaced_at >= timeouts.grace) {
        topic.replaced_at.reset();
        if (changed_) changed_(name, topic_name, Change::kBecameIdle);
      }
      for (auto& [key, filter] : topic.filters) {
        if (now - filter.left_at.value_or(now) >= grace) filter.left_at.reset();
        if (filter.is_idle || !topic.differs() || now - filter.popped_at < timeouts.idle) continue;
        filter.is_idle = true;
        if (changed_) changed_(name, topic_name, Change::kBecameIdle);
      }
    }
    Tidy(group);
  }
}

const GroupFilters* MemberFilters::Find(std::string_view group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second;
}

uint64_t MemberFilters::VersionOf(std::string_view group) const {
  const GroupFilters* found = Find(group);
  return found == nullptr ? 0 : found->version;
}

const GroupFilters* MemberFilters::LookUpDiffering(std::string_view group) const {
  const auto found = differing_.find(group);
  return found == differing_.end() ? nullptr : found->second;
}

}  // namespace rmq::broker
