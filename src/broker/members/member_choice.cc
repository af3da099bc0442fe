#include "broker/members/member_choice.h"

#include <algorithm>
#include <utility>

#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {

bool SelectsExactly(const filter::MessageSelector* selector, std::string_view properties) {
  return selector != nullptr &&
         selector->MatchesTag(
             wire::PropertiesView(properties).Find(wire::kPropertyTags).value_or("")) &&
         selector->MatchesProperties(properties);
}

bool AnySelects(const std::vector<SelectorPtr>& selectors, std::string_view properties) {
  return std::ranges::any_of(
      selectors, [&](const SelectorPtr& one) { return SelectsExactly(one.get(), properties); });
}

std::string_view OriginOf(std::string_view topic, std::string_view properties) {
  if (!wire::IsRetryTopic(topic)) return topic;
  return wire::PropertiesView(properties).Find(wire::kPropertyRetryTopic).value_or(topic);
}

std::vector<SelectorPtr> SelectorsOf(const TopicFilters* topic, bool with_idle) {
  std::vector<SelectorPtr> selectors;
  if (topic == nullptr || !topic->is_shared) return selectors;
  for (const auto& [key, known] : topic->filters) {
    if (known.selector != nullptr && (with_idle || !known.is_idle)) {
      selectors.push_back(known.selector);
    }
  }
  return selectors;
}

SelectorPtr SelectorOfMember(const GroupFilters& group, const MemberSubscriptions& member,
                             std::string_view topic) {
  const auto own = member.find(topic);
  return own == member.end() ? nullptr : group.Find(topic)->filters.at(own->second.key).selector;
}

MemberChoice MemberChoice::ForTopic(SelectorPtr own, std::vector<SelectorPtr> known) {
  MemberChoice choice;
  choice.of_topic_.own = own == nullptr ? known : std::vector{std::move(own)};
  choice.of_topic_.known = std::move(known);
  return choice;
}

MemberChoice MemberChoice::ForRetries(const GroupFilters* group,
                                      const MemberSubscriptions* member) {
  MemberChoice choice;
  choice.is_for_retries_ = true;
  if (group == nullptr) return choice;
  for (const auto& [name, topic] : group->topics) {
    if (!topic.is_shared) continue;
    Filters& filters = choice.by_origin_[name];
    filters.known = SelectorsOf(&topic);
    if (member != nullptr) {
      filters.own = {SelectorOfMember(*group, *member, name)};
    } else if (!group->IsLackedBySome(topic) || topic.member_count == 0) {
      filters.own = filters.known;
    }
  }
  return choice;
}

MemberChoice::Verdict MemberChoice::Filters::Judge(std::string_view properties) const {
  const auto selects = [&](const SelectorPtr& one) {
    return SelectsExactly(one.get(), properties);
  };
  if (!own.empty() && std::ranges::all_of(own, selects)) return Verdict::kForCaller;
  return AnySelects(known, properties) ? Verdict::kOwed : Verdict::kUnwanted;
}

MemberChoice::Verdict MemberChoice::Judge(std::string_view properties) const {
  if (!is_for_retries_) return of_topic_.Judge(properties);
  const auto origin = wire::PropertiesView(properties).Find(wire::kPropertyRetryTopic);
  const auto filters = by_origin_.find(origin.value_or(""));
  return filters == by_origin_.end() ? Verdict::kUnwanted : filters->second.Judge(properties);
}

bool MemberChoice::MatchesTagsCode(int64_t tags_code) const {
  const auto matches = [&](const SelectorPtr& one) { return one->MatchesCode(tags_code); };
  return is_for_retries_ || std::ranges::any_of(of_topic_.own, matches) ||
         std::ranges::any_of(of_topic_.known, matches) || std::ranges::any_of(also_read_, matches);
}

bool MemberChoice::MatchesProperties(std::string_view properties) const {
  return Judge(properties) != Verdict::kUnwanted || AnySelects(also_read_, properties);
}

}  // namespace rmq::broker
