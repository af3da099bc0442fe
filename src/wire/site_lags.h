// The lag of each far site, from the HA status of a master. Rule: SITE-4.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "wire/stats_bodies.h"

namespace rmq::wire {

// In milliseconds, by site. A takeover uses the best copy of a site, so its lag is the site's.
inline std::map<std::string, int64_t> LagsOfSites(const HaRuntimeInfo& status) {
  std::map<std::string, int64_t> lags;
  const auto add = [&](const std::optional<FarReplica>& far) {
    if (!far.has_value() || far->site.empty()) return;
    int64_t& least = lags.try_emplace(far->site, far->lag_millis).first->second;
    least = std::min(least, far->lag_millis);
  };
  for (const HaConnectionRuntimeInfo& replica : status.ha_connection_info) add(replica.far);
  for (const auto& replica : status.missing_replicas.value_or(std::vector<MissingReplica>())) {
    add(replica.far);
  }
  return lags;
}

}  // namespace rmq::wire
