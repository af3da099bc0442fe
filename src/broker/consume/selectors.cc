#include "broker/consume/selectors.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "wire/unicode_escape.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

// Some 200 bytes, in whole characters.
std::string_view BeginOf(std::string_view expression) {
  size_t end = 0;
  while (end < std::min<size_t>(expression.size(), 200)) {
    end += std::max<size_t>(wire::Utf8CharacterSize(expression.substr(end)), 1);
  }
  return expression.substr(0, end);
}

}  // namespace

std::expected<filter::MessageSelector, Selectors::Refusal> Selectors::Select(
    const BrokerConfig& config, std::string_view type, std::string_view expression) {
  const auto refuse = [](ResponseCode code, std::string remark) {
    return std::unexpected(Refusal{.code = code, .remark = std::move(remark)});
  };
  if (type.empty() || type == filter::kTagType) {
    if (expression == filter::kSubscribeAll) return filter::MessageSelector();
    auto tags = filter::TagExpression::Parse(expression);
    if (tags.has_value()) return filter::MessageSelector(*std::move(tags));
    return refuse(ResponseCode::kSubscriptionParseFailed,
                  "parse the consumer's subscription failed");
  }
  if (type != filter::kSqlType || !config.enable_property_filter) {
    return refuse(
        ResponseCode::kSystemError,
        fmt::format("The broker does not support consumer to filter message by {}", type));
  }
  const auto known = conditions_.find(expression);
  if (known != conditions_.end()) return filter::MessageSelector(known->second);
  auto condition = filter::SqlExpression::Parse(expression);
  if (!condition.has_value()) {
    RMQ_REACHED("broker: a condition makes no sense");
    return refuse(ResponseCode::kSubscriptionParseFailed,
                  fmt::format("the SQL filter \"{}\" can't be read: {}", BeginOf(expression),
                              condition.error().message()));
  }
  if (conditions_.size() >= kMostKept) conditions_.clear();
  auto kept = std::make_shared<const filter::SqlExpression>(*std::move(condition));
  conditions_.emplace(expression, kept);
  return filter::MessageSelector(std::move(kept));
}

}  // namespace rmq::broker
