#include "broker/intake/timed_message.h"

#include <fmt/format.h>

#include "base/marks.h"
#include "base/parse_integer.h"
#include "broker/intake/waiting_message.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"
#include "wire/recall_handle.h"

namespace rmq::broker {
namespace {

constexpr int64_t kLongestMs = int64_t{100} * 365 * 24 * 3600 * 1000;

Result<int64_t> ParseMs(std::string_view name, std::string_view text) {
  const int64_t number = ParseInteger(text).value_or(INT64_MAX);
  const int64_t unit = name == wire::kPropertyTimerDelaySec ? 1000 : 1;
  if (number > kLongestMs || number < -kLongestMs) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}={}: no such time", name, text));
  }
  return number * unit;
}

}  // namespace

Result<std::optional<WallTime>> TimeOfDelivery(std::string_view properties, WallTime now) {
  if (!MentionsTimer(properties)) return std::nullopt;
  const wire::PropertiesView view(properties);
  if (view.Find(wire::kPropertyTimerOutMs).has_value()) return std::nullopt;
  const std::string_view level = view.Find(wire::kPropertyDelayTimeLevel).value_or("0");
  if (level != "0" && !level.starts_with('-')) return std::nullopt;
  for (const std::string_view name :
       {wire::kPropertyTimerDelaySec, wire::kPropertyTimerDelayMs, wire::kPropertyTimerDeliverMs}) {
    const auto text = view.Find(name);
    if (!text.has_value()) continue;
    RMQ_TRY(const int64_t ms, ParseMs(name, *text));
    return WallTime{name == wire::kPropertyTimerDeliverMs ? ms : now.ms + ms};
  }
  return std::nullopt;
}

std::string WhyTimeIsRefused(std::string_view properties, const BrokerConfig& config,
                             WallTime now) {
  const Result<std::optional<WallTime>> time = TimeOfDelivery(properties, now);
  if (!time.has_value()) return time.error().message();
  if (!time->has_value()) return {};
  if (!config.timer_wheel_enable) {
    return "accurate timer message is not enabled, timerWheelEnable is false";
  }
  const int64_t most = int64_t{config.timer_max_delay_sec} * 1000;
  const int64_t ahead = (*time)->ms - now.ms;
  const bool late_mark =
      ahead <= 0 &&
      wire::PropertiesView(properties).Find(wire::kPropertyTimerDelUniqKey).has_value();
  if (ahead <= most && !late_mark) return {};
  RMQ_REACHED("broker: a time of delivery is refused");
  return fmt::format(
      "timer message illegal, the delay time should not be bigger than the max delay {}ms; or if "
      "set del msg, the delay time should be bigger than the current time",
      most);
}

// BROKER-75.
std::optional<milliseconds> HideUntilItsTime(store::MessageToStore& message,
                                             const BrokerConfig& config, WallTime now) {
  const Result<std::optional<WallTime>> time = TimeOfDelivery(message.properties, now);
  if (!config.timer_wheel_enable || !time.has_value() || !time->has_value() || **time <= now) {
    return std::nullopt;
  }
  RMQ_REACHED("broker: a message waits for its moment");
  HideUntil(message, **time, config);
  return milliseconds((*time)->ms - now.ms);
}

// The time is rounded down to the begin of a slot, which is due at its end.
void HideUntil(store::MessageToStore& message, WallTime time, const BrokerConfig& config) {
  const int64_t precision = config.timer_precision_ms;
  const int64_t out = (time.ms - 1) / precision * precision;
  wire::AppendProperty(message.properties, wire::kPropertyTimerOutMs, fmt::to_string(out));
  HideIn(message, wire::kTimerTopic, 0);
}

void HideAgainUntil(store::MessageToStore& message, WallTime time, const BrokerConfig& config) {
  wire::Properties properties = wire::Properties::Parse(message.properties);
  for (const std::string_view name :
       {wire::kPropertyTimerOutMs, wire::kPropertyTimerEnqueueMs, wire::kPropertyTimerDequeueMs,
        wire::kPropertyTimerRollTimes, kPropertyDelayLevelMs}) {
    properties.Remove(name);
  }
  message.properties = properties.ToString();
  HideUntil(message, time, config);
}

std::string RecallHandleOf(const store::MessageToStore& message, const BrokerConfig& config) {
  if (message.topic != wire::kTimerTopic) return {};
  const wire::PropertiesView properties(message.properties);
  const std::string_view out = properties.Find(wire::kPropertyTimerOutMs).value_or("");
  const auto uniq_id = properties.Find(wire::kPropertyUniqKey);
  const Result<int64_t> time = ParseMs(wire::kPropertyTimerOutMs, out);
  if (!time.has_value() || !uniq_id.has_value()) return {};
  // A millisecond later, so that it is rounded to the same slot.
  return wire::RecallHandle{
      .topic = std::string(properties.Find(wire::kPropertyRealTopic).value_or("")),
      .broker_name = config.broker_name,
      .deliver_time = {*time + 1},
      .uniq_id = std::string(*uniq_id)}
      .ToString();
}

}  // namespace rmq::broker
