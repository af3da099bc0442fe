// Selectors turns the subscriptions that clients name into what the broker filters by, and keeps
// the compiled conditions: each pull of a group names the same one. One executor.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "broker/config/broker_config.h"
#include "filter/message_selector.h"
#include "wire/response_code.h"

namespace rmq::broker {

class Selectors {
 public:
  struct Refusal {
    wire::ResponseCode code;
    std::string remark;
  };

  // `type` is TAG, empty or SQL92. BROKER-11, BROKER-36.
  std::expected<filter::MessageSelector, Refusal> Select(const BrokerConfig& config,
                                                         std::string_view type,
                                                         std::string_view expression);

 private:
  static constexpr size_t kMostKept = 1000;

  std::map<std::string, std::shared_ptr<const filter::SqlExpression>, std::less<>> conditions_;
};

}  // namespace rmq::broker
