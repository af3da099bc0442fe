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
#include "store/message_store.h"
#include "wire/response_code.h"

namespace rmq::broker {

// A selector as the store applies it.
class SelectorFilter : public store::MessageFilter {
 public:
  explicit SelectorFilter(const filter::MessageSelector& selector) : selector_(selector) {}
  bool MatchesTagsCode(int64_t tags_code) const override {
    return selector_.MatchesCode(tags_code);
  }
  bool looks_at_properties() const override { return selector_.looks_at_properties(); }
  bool MatchesProperties(std::string_view properties) const override {
    return selector_.MatchesProperties(properties);
  }

 private:
  const filter::MessageSelector& selector_;
};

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
