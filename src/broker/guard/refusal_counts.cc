#include "broker/guard/refusal_counts.h"

#include <fmt/format.h>

#include <array>

namespace rmq::broker {
namespace {

// In the order of RefusalReason.
constexpr auto kRefusalReasonNames = std::to_array<std::string_view>(
    {"unsigned", "unknown_user", "wrong_password", "former_password", "disabled", "no_permission",
     "bad_proxy", "rate_limit", "storage_limit"});
static_assert(kRefusalReasonNames.size() == static_cast<size_t>(RefusalReason::kStorageLimit) + 1);

constexpr size_t kMostRefusalSeries = 500;
constexpr size_t kMostRefusalStreaks = 200;
// A refused consumer of Apache's asks again every 20 or 30 s at least.
constexpr seconds kRefusalStreakTimeout{60};

std::string_view NameOfRefusal(RefusalReason reason) {
  return kRefusalReasonNames.at(static_cast<size_t>(reason));
}

}  // namespace

RefusalCounts::RefusalCounts() {
  for (size_t i = 0; i < kRefusalReasonNames.size(); ++i) {
    totals_[{static_cast<RefusalReason>(i), ""}] = 0;
  }
}

void RefusalCounts::Add(RefusalReason reason, std::string_view user, std::string_view group,
                        Tick now) {
  std::pair series(reason, std::string(user));
  if (totals_.size() >= kMostRefusalSeries && !totals_.contains(series)) series.second.clear();
  ++totals_[series];

  const auto is_over = [&](const auto& entry) {
    return now - entry.second.last > kRefusalStreakTimeout;
  };
  const std::string key =
      fmt::format("accessRefusals.{}.{}.{}", group, NameOfRefusal(reason), user);
  auto streak = streaks_.find(key);
  if (streak == streaks_.end() || is_over(*streak)) {
    std::erase_if(streaks_, is_over);
    if (streaks_.size() >= kMostRefusalStreaks) return;
    streak = streaks_.try_emplace(key).first;
  }
  streak->second = {.count = streak->second.count + 1, .last = now};
}

void RefusalCounts::Measure(metrics::Page& page) const {
  metrics::Family& refused = page.Counter("rocketmq_refused_requests_total",
                                          "Requests that access control or a limit has refused.");
  for (const auto& [series, count] : totals_) {
    refused.Add(
        count, metrics::Labels({{"reason", NameOfRefusal(series.first)}, {"user", series.second}}));
  }
}

void RefusalCounts::Describe(std::map<std::string, std::string>& status, Tick now) const {
  for (const auto& [key, streak] : streaks_) {
    if (now - streak.last <= kRefusalStreakTimeout) status[key] = fmt::to_string(streak.count);
  }
}

}  // namespace rmq::broker
