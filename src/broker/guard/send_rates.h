// SendRates holds users and topics to the rates of sendRateLimits (ACCESS-19). One executor.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "broker/config/access_config.h"

namespace rmq::broker {

class SendRates {
 public:
  // `limits` outlives it, and may change.
  explicit SendRates(const std::string& limits) : limits_(limits) {}

  [[nodiscard]] bool empty() const { return limits_.empty(); }
  // Counts a send, or else returns the limit that it exceeds. `user` may be empty.
  std::optional<std::string> Take(std::string_view user, std::string_view topic, Tick now);

 private:
  const std::string& limits_;
  std::string parsed_limits_;
  RatesByName rates_;
  // When the sends so far would be over at their rate. A name that is absent is not ahead.
  std::map<std::string, Tick> busy_until_;
  Tick next_sweep_;
};

}  // namespace rmq::broker
