// RequestRates holds users, topics and groups to the rates of one setting: sendRateLimits
// (ACCESS-19), pullRateLimits (ACCESS-23) or sendByteRateLimits (ACCESS-59). One executor.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "config/limit_lists.h"

namespace rmq::broker {

class RequestRates {
 public:
  // An empty name has no limit.
  struct Names {
    std::string_view user;
    std::string_view topic;
    std::string_view group;
  };
  using Charges = std::vector<std::pair<std::string, Tick>>;

  // `limits` outlives it, and may change.
  RequestRates(const config::LimitKind& kind, const std::string& limits) : limits_(kind, limits) {}

  [[nodiscard]] bool empty() const { return limits_.empty(); }
  // What a request of `amount` requests or bytes would cost, or else the limit that it exceeds.
  std::expected<Charges, std::string> Check(const Names& names, int64_t amount, Tick now);
  // Counts the request of the last Check.
  void Charge(Charges charges);

 private:
  config::LiveLimits limits_;
  // When the requests so far would be over at their rate. A name that is absent is not ahead.
  std::map<std::string, Tick> busy_until_;
  Tick next_sweep_;
};

}  // namespace rmq::broker
