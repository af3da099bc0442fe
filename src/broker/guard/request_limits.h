// RequestLimits holds users, topics and groups to all their limits. A request that one limit
// refuses counts against no other. One executor. Rules: ACCESS-19, ACCESS-23, ACCESS-59 to
// ACCESS-61.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "broker/config/access_config.h"
#include "broker/guard/refusal_counts.h"
#include "broker/guard/request_rates.h"
#include "broker/tables/stored_bytes.h"
#include "config/limit_lists.h"
#include "wire/remoting_command.h"
#include "wire/response_code.h"

namespace rmq::broker {

class RequestLimits {
 public:
  enum class Rates : uint8_t { kCharge, kAlreadyCharged };
  struct Excess {
    RefusalReason reason = RefusalReason::kRateLimit;
    wire::ResponseCode code = wire::ResponseCode::kSystemBusy;
    std::string remark;
  };

  // Both outlive it.
  RequestLimits(const AccessConfig& config, const StoredBytes& stored);

  [[nodiscard]] bool limits_sends() const {
    return !send_rates_.empty() || !send_byte_rates_.empty() || !stored_limits_.empty();
  }
  [[nodiscard]] bool empty() const { return !limits_sends() && pull_rates_.empty(); }
  // Counts `request`, or else returns the limit that it exceeds. `user` may be empty.
  std::optional<Excess> Take(const wire::RemotingCommand& request, std::string_view user,
                             Rates rates, Tick now);
  // The same for a send whose body and properties have `bytes`.
  std::optional<Excess> TakeSend(const RequestRates::Names& names, int64_t bytes, Rates rates,
                                 Tick now);

  // Whether `user` has stored as much as its limit allows.
  bool IsFull(std::string_view user) { return CheckStored(ByteOwner::kUser, user, 1).has_value(); }

 private:
  std::optional<Excess> TakeRead(const wire::RemotingCommand& request, std::string_view user,
                                 Tick now);
  std::optional<Excess> CheckStored(ByteOwner owner, std::string_view name, int64_t bytes);

  const StoredBytes& stored_;
  RequestRates send_rates_;
  RequestRates send_byte_rates_;
  RequestRates pull_rates_;
  config::LiveLimits stored_limits_;
};

}  // namespace rmq::broker
