#include "broker/guard/request_limits.h"

#include <fmt/format.h>

#include <utility>

#include "access/refusal_log.h"
#include "base/marks.h"
#include "broker/guard/request_rules.h"
#include "wire/name_rules.h"
#include "wire/request_code.h"
#include "wire/send_headers.h"

namespace rmq::broker {
namespace {

// A reply is stored like any other message, in the topic that it names.
bool IsSendRequest(wire::RequestCode code) {
  using enum wire::RequestCode;
  return wire::IsSend(code) || code == kSendReplyMessage || code == kSendReplyMessageV2;
}

bool IsPullRequest(wire::RequestCode code) {
  return code == wire::RequestCode::kPullMessage || code == wire::RequestCode::kLitePullMessage;
}

bool IsReadRequest(wire::RequestCode code) {
  using enum wire::RequestCode;
  return IsPullRequest(code) || code == kPopMessage || code == kPopLiteMessage ||
         code == kPeekMessage;
}

RequestLimits::Excess ExcessOfRate(std::string_view limit) {
  return {.remark = "[RATE_LIMIT]" + access::Printable(limit)};
}

}  // namespace

RequestLimits::RequestLimits(const AccessConfig& config, const StoredBytes& stored)
    : stored_(stored),
      send_rates_(config::kSendRateLimits, config.send_rate_limits),
      send_byte_rates_(config::kSendByteRateLimits, config.send_byte_rate_limits),
      pull_rates_(config::kPullRateLimits, config.pull_rate_limits),
      stored_limits_(config::kStoredByteLimits, config.stored_byte_limits) {}

std::optional<RequestLimits::Excess> RequestLimits::Take(const wire::RemotingCommand& request,
                                                         std::string_view user, Rates rates,
                                                         Tick now) {
  if (empty()) return std::nullopt;
  const wire::RequestCode code = request.request_code();
  if (IsSendRequest(code)) {
    const std::string_view topic_field = FindRule(code)->topic_field;
    const std::string_view properties =
        request.ext_fields.Find(topic_field == "topic" ? "properties" : "i").value_or("");
    return TakeSend({.user = user, .topic = request.ext_fields.Find(topic_field).value_or("")},
                    static_cast<int64_t>(request.body.size() + properties.size()), rates, now);
  }
  if (IsReadRequest(code) && rates == Rates::kCharge) return TakeRead(request, user, now);
  return std::nullopt;
}

std::optional<RequestLimits::Excess> RequestLimits::TakeSend(const RequestRates::Names& names,
                                                             int64_t bytes, Rates rates, Tick now) {
  if (auto excess = CheckStored(ByteOwner::kUser, names.user, bytes)) return excess;
  if (auto excess = CheckStored(ByteOwner::kTopic, names.topic, bytes)) return excess;
  if (rates == Rates::kAlreadyCharged) return std::nullopt;
  auto of_requests = send_rates_.Check(names, 1, now);
  if (!of_requests.has_value()) return ExcessOfRate(of_requests.error());
  auto of_bytes = send_byte_rates_.Check(names, bytes, now);
  if (!of_bytes.has_value()) {
    RMQ_REACHED("broker: a send exceeds a rate in bytes");
    return ExcessOfRate(of_bytes.error());
  }
  send_rates_.Charge(*std::move(of_requests));
  send_byte_rates_.Charge(*std::move(of_bytes));
  return std::nullopt;
}

std::optional<RequestLimits::Excess> RequestLimits::TakeRead(const wire::RemotingCommand& request,
                                                             std::string_view user, Tick now) {
  const RequestRule& rule = *FindRule(request.request_code());
  auto charges =
      pull_rates_.Check({.user = user,
                         .topic = request.ext_fields.Find(rule.topic_field).value_or(""),
                         .group = request.ext_fields.Find(rule.group_field).value_or("")},
                        1, now);
  if (charges.has_value()) {
    pull_rates_.Charge(*std::move(charges));
    return std::nullopt;
  }
  Excess excess = ExcessOfRate(charges.error());
  if (IsPullRequest(request.request_code())) excess.code = wire::ResponseCode::kFlowControl;
  return excess;
}

// ACCESS-60. A replica leaves the check to its master, whose counts are current.
std::optional<RequestLimits::Excess> RequestLimits::CheckStored(ByteOwner owner,
                                                                std::string_view name,
                                                                int64_t bytes) {
  if (stored_limits_.empty() || name.empty() || !stored_.is_counting()) return std::nullopt;
  stored_limits_.Refresh();
  const std::string key = LimitKeyOf(owner, name.substr(0, wire::kMaxRetryOrDlqTopicLength));
  const std::optional<int64_t> limit = stored_limits_.Find(key);
  if (!limit.has_value()) return std::nullopt;
  const int64_t used = stored_.UsedBy(owner, name);
  if (used + bytes <= *limit) return std::nullopt;
  RMQ_REACHED("broker: a send exceeds a limit of stored bytes");
  return Excess{.reason = RefusalReason::kStorageLimit,
                .remark = access::Printable(fmt::format(
                    "[STORAGE_LIMIT]{} may store {} bytes, and has stored {} within the "
                    "retention time (storedByteLimits)",
                    key, *limit, used))};
}

}  // namespace rmq::broker
