// RequestRates holds users, topics and groups to the rates of sendRateLimits (ACCESS-19) or of
// pullRateLimits (ACCESS-23). One executor.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "broker/config/access_config.h"

namespace rmq::broker {

class RequestRates {
 public:
  // An empty name has no limit.
  struct Names {
    std::string_view user;
    std::string_view topic;
    std::string_view group;
  };

  // `limits` outlives it, and may change. `verb` is "send" or "pull", and has static storage.
  RequestRates(const std::string& limits, std::string_view verb) : limits_(limits), verb_(verb) {}

  [[nodiscard]] bool empty() const { return limits_.empty(); }
  // Counts a request, or else returns the limit that it exceeds.
  std::optional<std::string> Take(const Names& names, Tick now);

 private:
  const std::string& limits_;
  const std::string_view verb_;
  std::string parsed_limits_;
  RatesByName rates_;
  // When the requests so far would be over at their rate. A name that is absent is not ahead.
  std::map<std::string, Tick> busy_until_;
  Tick next_sweep_;
};

}  // namespace rmq::broker
