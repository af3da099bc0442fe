#include "broker/guard/request_rates.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "base/buggify.h"
#include "base/sim_assert.h"
#include "wire/name_rules.h"

namespace rmq::broker {

constexpr seconds kRateBurst{1};

std::expected<RequestRates::Charges, std::string> RequestRates::Check(const Names& names,
                                                                      int64_t amount, Tick now) {
  if (limits_.Refresh()) busy_until_.clear();
  Charges charges;
  if (empty()) return charges;
  if (now >= next_sweep_ || RMQ_BUGGIFY("broker: rates are swept early")) {
    std::erase_if(busy_until_, [&](const auto& entry) { return entry.second <= now; });
    next_sweep_ = now + kRateBurst;
  }
  for (const auto& [type, name] :
       {std::pair("User", names.user),
        std::pair("Topic", names.topic.substr(0, wire::kMaxRetryOrDlqTopicLength)),
        std::pair("Group", names.group.substr(0, wire::kMaxGroupLength))}) {
    if (name.empty()) continue;
    std::string key = fmt::format("{}:{}", type, name);
    const std::optional<int64_t> rate = limits_.Find(key);
    if (!rate.has_value()) continue;
    const auto known = busy_until_.find(key);
    const Tick from = known == busy_until_.end() ? now : std::max(known->second, now);
    const Tick until = from + nanoseconds(seconds(amount)) / *rate;
    // A message of more than a second's worth passes if nothing is ahead of it.
    if (from > now && until > now + kRateBurst) {
      const config::LimitKind& kind = limits_.kind();
      return std::unexpected(fmt::format("{} may {} {} {} a second ({})", key,
                                         kind.takes_groups ? "pull" : "send", *rate,
                                         kind.counts_bytes ? "bytes" : "times", kind.setting));
    }
    charges.emplace_back(std::move(key), until);
  }
  return charges;
}

void RequestRates::Charge(Charges charges) {
  for (auto& [key, until] : charges) {
    Tick& busy_until = busy_until_[std::move(key)];
    RMQ_SIM_ASSERT(busy_until <= until);  // No other request was charged since the Check.
    busy_until = until;
  }
}

}  // namespace rmq::broker
