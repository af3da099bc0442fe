#include "broker/expiry/filter_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/hash.h"

namespace rmq::broker {
namespace {

constexpr seconds kFilterWatchInterval{1};
constexpr milliseconds kPauseAfterFilterChange{10};
constexpr seconds kBeginQueuesTimeout{5};

std::string GraceNameOfFilter(const std::string& group, const std::string& topic,
                              const FilterKey& key) {
  return fmt::format("filter {} {} {:x}", group, topic, StableHash(key.expression));
}

}  // namespace

void FilterWatch::Run(Context& ctx) {
  filters_.OnChange([this](std::string_view group, std::string_view topic,
                           MemberFilters::Change change) { Changed(group, topic, change); });
  while (ctx.Check().has_value()) {
    const milliseconds grace(self_.config.subscription_grace_ms);
    filters_.Expire({.grace = grace,
                     .grace_without_members =
                         std::max(grace, milliseconds(self_.config.channel_expired_timeout_ms)),
                     .idle = milliseconds(self_.config.max_wait_for_member_ms)});
    metadata_.owed().ForgetUnusedProgress();
    for (const auto& [group, topic] : TopicsWithUnreadQueues()) {
      Context timed = ctx.WithTimeout(kBeginQueuesTimeout);
      static_cast<void>(offsets_.BeginInAllQueues(timed, group, topic));  // or in the next round
    }
    Context waiting = ctx.WithTimeout(kFilterWatchInterval);
    if (changed_.Wait(waiting).has_value()) {
      static_cast<void>(ctx.SleepFor(kPauseAfterFilterChange));
    }
  }
  filters_.OnChange(nullptr);
}

void FilterWatch::Changed(std::string_view group, std::string_view topic,
                          MemberFilters::Change change) {
  changed_.NotifyAll();
  if (!self_.role.master()) return;
  if (change == MemberFilters::Change::kCameOrWent) pulls_.FiltersChanged(group, topic);
  // MEMBERS-16: pops have to read the messages that they have left for other filters again.
  const std::string key = OffsetKey(topic, group);
  if (metadata_.leases().ForgetRejections(key)) pops_.Wake(key);
}

// MEMBERS-14.
std::vector<FilterWatch::GroupAndTopic> FilterWatch::TopicsWithUnreadQueues() const {
  std::vector<GroupAndTopic> found;
  if (!self_.role.master()) return found;
  for (const auto& [name, group] : filters_.differing()) {
    for (const auto& [topic, filters] : group->topics) {
      if (group->broadcasts || filters.member_count == 0 || !group->IsLackedBySome(filters))
        continue;
      if (BeginsAtTheEnd(name, topic)) found.emplace_back(name, topic);
    }
  }
  return found;
}

// Only push consumers say truly where they begin.
bool FilterWatch::BeginsAtTheEnd(const std::string& group, const std::string& topic) const {
  const RequestMode* mode = metadata_.request_modes().Find(topic, group);
  const bool pops =
      (mode == nullptr ? self_.config.default_message_request_mode : mode->mode) == "POP";
  const ConsumerGroup* online = metadata_.clients().FindConsumers(group);
  return !pops && online != nullptr && std::ranges::all_of(online->members, [&](const auto& entry) {
    const ClientChannel& member = entry.second;
    return member.subscriptions == nullptr || !member.subscriptions->contains(topic) ||
           (member.consume_type == wire::ConsumeType::kPassively &&
            member.consume_from_where == wire::ConsumeFromWhere::kLastOffset);
  });
}

void FilterWatch::ResumeGracePeriods() {
  const milliseconds grace(self_.config.subscription_grace_ms);
  filters_.Backdate([&](const std::string& group, const std::string& topic, const FilterKey& key) {
    const nanoseconds left =
        metadata_.grace_periods().Left(GraceNameOfFilter(group, topic, key), grace);
    return std::max<nanoseconds>(grace - left, {});
  });
}

// A filter that no other differs from holds nothing up, so its grace time may begin anew.
void FilterWatch::ListGracePeriods(GracePeriods::List& list) const {
  const Tick now = self_.runtime.clock().Now();
  const milliseconds grace(self_.config.subscription_grace_ms);
  for (const auto& [name, group] : filters_.differing()) {
    for (const auto& [topic, filters] : group->topics) {
      for (const auto& [key, filter] : filters.filters) {
        if (!filter.left_at.has_value()) continue;
        list.Add(GraceNameOfFilter(name, topic, key), {.left = grace - (now - *filter.left_at)});
      }
    }
  }
  pulls_.ListGracePeriods(list);
}

}  // namespace rmq::broker
