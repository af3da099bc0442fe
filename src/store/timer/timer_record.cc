#include "store/timer/timer_record.h"

#include <fmt/format.h>

#include "base/parse_integer.h"
#include "wire/message_properties.h"

namespace rmq::store {
std::optional<TimerRecord> ParseTimerRecord(std::string_view properties) {
  TimerRecord record;
  std::string_view out;
  for (const auto [name, value] : wire::PropertiesView(properties)) {
    if (name == wire::kPropertyTimerOutMs) out = value;
    if (name == wire::kPropertyTimerDequeueMs) {
      record.dequeued.ms = ParseLeadingInteger(value).value_or(record.dequeued.ms);
    }
    if (name == wire::kPropertyRealTopic) record.topic = value;
    if (name == wire::kPropertyUniqKey) record.unique_key = value;
    if (name == wire::kPropertyTimerDelUniqKey) record.recalls = value;
  }
  const auto out_ms = ParseInteger(out);
  if (!out_ms.has_value()) return std::nullopt;
  record.out.ms = *out_ms;
  return record;
}

std::string ExactName(const wire::StoredMessage& message) {
  const wire::PropertiesView properties(message.properties);
  return fmt::format("{}@{}.{}.{}.{}", properties.Find(wire::kPropertyUniqKey).value_or(""),
                     message.born_time.ms, message.body_crc, message.reconsume_times,
                     properties.Find(kPropertyMovedTimes).value_or("0"));
}

}  // namespace rmq::store
