#include "broker/guard/request_rates.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "wire/name_rules.h"

namespace rmq::broker {

constexpr seconds kRateBurst{1};

std::optional<std::string> RequestRates::Take(const Names& names, Tick now) {
  if (parsed_limits_ != limits_) {
    parsed_limits_ = limits_;
    rates_ = ParseRateLimits(limits_).value();  // as checked
    busy_until_.clear();
  }
  if (now >= next_sweep_) {
    std::erase_if(busy_until_, [&](const auto& entry) { return entry.second <= now; });
    next_sweep_ = now + kRateBurst;
  }
  std::vector<std::pair<std::string, Tick>> charges;
  for (const auto& [type, name] :
       {std::pair("User", names.user),
        std::pair("Topic", names.topic.substr(0, wire::kMaxRetryOrDlqTopicLength)),
        std::pair("Group", names.group.substr(0, wire::kMaxGroupLength))}) {
    if (name.empty()) continue;
    std::string key = fmt::format("{}:{}", type, name);
    auto rate = rates_.find(key);
    if (rate == rates_.end()) rate = rates_.find(fmt::format("{}:*", type));
    if (rate == rates_.end()) continue;
    const auto known = busy_until_.find(key);
    const Tick until = (known == busy_until_.end() ? now : std::max(known->second, now)) +
                       nanoseconds(seconds(1)) / rate->second;
    if (until > now + kRateBurst)
      return fmt::format("{0} may {1} {2} times a second ({1}RateLimits)", key, verb_,
                         rate->second);
    charges.emplace_back(std::move(key), until);
  }
  for (auto& [key, until] : charges) busy_until_[std::move(key)] = until;
  return std::nullopt;
}

}  // namespace rmq::broker
