#include "broker/expiry/filter_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/hash.h"

namespace rmq::broker {
namespace {

constexpr seconds kFilterWatchInterval{1};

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
    pulls_.ForgetUnusedWaits();
    static_cast<void>(ctx.SleepFor(kFilterWatchInterval));
  }
  filters_.OnChange(nullptr);
}

void FilterWatch::Changed(std::string_view group, std::string_view topic,
                          MemberFilters::Change change) {
  if (!self_.role.master()) return;
  if (change == MemberFilters::Change::kCameOrWent) pulls_.FiltersChanged(group, topic);
  // MEMBERS-16: pops have to read the messages that they have left for other filters again.
  const std::string key = OffsetKey(topic, group);
  if (metadata_.cursors().ForgetRejections(key)) pops_.Wake(key);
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
