#include "harness/checkers/filter_history.h"

#include <algorithm>

#include "harness/model/sent_messages.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

const ParsedFilter* FilterOfTopic(const FiltersByTopic& filters, const std::string& topic) {
  const auto found = filters.find(topic);
  return found == filters.end() ? nullptr : found->second;
}

// MEMBERS-2: until when the broker is sure to know this filter of the member.
Tick KnownUntil(const MembersAtBroker& members, const MemberStay& stay, const std::string& topic,
                const ParsedFilter* filter, nanoseconds grace) {
  Tick until = stay.last_seen + grace;
  for (const FilterWithdrawal& one : members.withdrawals) {
    if (one.request.until < stay.last_seen) continue;
    if (!one.is_of_all && FilterOfTopic(one.filters, topic) != filter) continue;
    const auto stays_on = [&](const MemberStay& other) {
      return &other != one.leaver && other.steps.front().from <= one.request.from &&
             one.request.until <= other.last_seen;
    };
    if (one.leaver != nullptr && std::ranges::any_of(members.stays, stays_on)) continue;
    until = std::min(until, std::max(one.request.from, stay.last_seen));
  }
  return until;
}

std::vector<Interval> Overlaps(const std::vector<Interval>& some,
                               const std::vector<Interval>& others) {
  std::vector<Interval> both;
  for (const Interval& one : some) {
    for (const Interval& other : others) {
      const Interval common{std::max(one.from, other.from), std::min(one.until, other.until)};
      if (common.from <= common.until) both.push_back(common);
    }
  }
  return both;
}

// The times at which the broker was sure to count a filter that selects the message.
std::vector<Interval> TimesSelected(const MembersAtBroker& members, const std::string& topic,
                                    std::string_view properties, nanoseconds grace) {
  std::vector<Interval> all;
  for (const MemberStay& stay : members.stays) {
    for (size_t i = 0; i < stay.steps.size(); ++i) {
      std::vector<Interval> times = {
          {stay.steps[i].from, i + 1 < stay.steps.size() ? stay.steps[i + 1].from : kNever}};
      for (const FiltersByTopic& filters : stay.steps[i].possible) {
        const ParsedFilter* const filter = FilterOfTopic(filters, topic);
        if (filter == nullptr || !filter->Selects(properties)) times.clear();
        if (times.empty()) break;
        times = Overlaps(times, {{Tick{}, KnownUntil(members, stay, topic, filter, grace)}});
        if (members.pops) times = Overlaps(times, members.in_use.at({topic, filter}));
      }
      all.insert(all.end(), times.begin(), times.end());
    }
  }
  return all;
}

}  // namespace

void FilterHistory::MayForgetAll(const std::string& broker, Interval during) {
  for (auto& [names, members] : members_) {
    if (names.first != broker) continue;
    members.withdrawals.push_back({.request = during, .is_of_all = true});
  }
}

bool FilterHistory::Named::SomeLack(const std::string& topic) const {
  return std::ranges::any_of(topic_sets, [&](const auto& one) { return !one.contains(topic); });
}

bool FilterHistory::MayBeOwed(const std::string& group, const std::string& topic,
                              std::string_view properties) const {
  const auto named = named_.find(group);
  if (named == named_.end()) return false;
  const bool is_retry = wire::IsRetryTopic(topic);
  const std::string home(is_retry ? PropertyOf(properties, wire::kPropertyRetryTopic) : topic);
  const auto filters = named->second.filters.find(home);
  if (filters == named->second.filters.end()) return false;
  const auto selects = [&](const ParsedFilter* one) { return one->Selects(properties); };
  return std::ranges::any_of(filters->second, selects) &&
         (!std::ranges::all_of(filters->second, selects) ||
          (is_retry && named->second.SomeLack(home)));
}

bool FilterHistory::HasDiffered(const std::string& group, const std::string& topic) const {
  const auto named = named_.find(group);
  if (named == named_.end()) return false;
  const bool is_retry = wire::IsRetryTopic(topic);
  return (is_retry && named->second.topic_sets.size() > 1) ||
         std::ranges::any_of(named->second.filters, [&](const auto& of_topic) {
           return (is_retry || of_topic.first == topic) && of_topic.second.size() > 1;
         });
}

const std::string* FilterHistory::PropertiesOf(const std::string& group,
                                               const std::string& id) const {
  const auto of_group = followed_.find(group);
  if (of_group == followed_.end()) return nullptr;
  const auto found = of_group->second.find(id);
  return found == of_group->second.end() ? nullptr : &found->second;
}

const MembersAtBroker& FilterHistory::MembersOf(const Subject& subject) const {
  static const MembersAtBroker kNone;
  const auto found = members_.find({subject.broker, subject.group});
  return found == members_.end() ? kNone : found->second;
}

bool FilterHistory::MayHaveBeenUnselected(const Subject& subject, Tick until) const {
  const std::string* const properties = PropertiesOf(subject.group, subject.record);
  if (properties == nullptr) return false;
  std::vector<Interval> times =
      TimesSelected(MembersOf(subject), subject.topic, *properties, limits_.grace);
  std::ranges::sort(times, {}, &Interval::from);
  Tick selected_until = subject.began.at;
  for (const Interval& time : times) {
    if (time.from <= selected_until) selected_until = std::max(selected_until, time.until);
  }
  return selected_until < until;
}

const MembersAtBroker::Pass* FilterHistory::PassOf(const Subject& subject) const {
  const auto& passes = MembersOf(subject).passes;
  const auto found = passes.find(subject.record);
  return found == passes.end() ? nullptr : &found->second;
}

bool FilterHistory::MayBeUnnamed(const Subject& subject, const std::string& reason) const {
  const auto until = unnamed_until_.find({subject.broker, reason});
  return until != unnamed_until_.end() && subject.began.at <= until->second;
}

bool FilterHistory::MayBeReportedAsDropped(const Subject& subject) const {
  return MembersOf(subject).dropped.contains(subject.record) ||
         MayBeUnnamed(subject, "no_member_selects");
}

// The retry of any message is owed while a member lacks its topic (MEMBERS-11).
bool FilterHistory::MayBecomeDeadLetter(const Subject& subject) const {
  const auto named = named_.find(subject.group);
  return limits_.makes_dead_letters && !MembersOf(subject).pops && named != named_.end() &&
         (Follows(subject.group, subject.record) ||
          (subject.was_handed_back && named->second.SomeLack(subject.topic)));
}

bool FilterHistory::MayBeSkippedByFilterServer(const Subject& subject) const {
  const std::string* const properties = PropertiesOf(subject.group, subject.record);
  return properties != nullptr &&
         std::ranges::any_of(MembersOf(subject).admitted_until, [&](const auto& admission) {
           const auto& [topic, filter] = admission.first;
           return topic == subject.topic && subject.began.at <= admission.second &&
                  !filter->Selects(*properties);
         });
}

}  // namespace rmq::simtest
