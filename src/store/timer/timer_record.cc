#include "store/timer/timer_record.h"

#include <fmt/format.h>

#include <system_error>

#include "wire/from_chars.h"
#include "wire/message_properties.h"

namespace rmq::store {
std::optional<TimerRecord> ParseTimerRecord(std::string_view properties) {
  TimerRecord record;
  std::string_view out;
  for (const auto [name, value] : wire::PropertiesView(properties)) {
    if (name == wire::kPropertyTimerOutMs) out = value;
    if (name == wire::kPropertyTimerDequeueMs) {
      wire::FromChars(value.data(), value.data() + value.size(), record.dequeued.ms);
    }
    if (name == wire::kPropertyRealTopic) record.topic = value;
    if (name == wire::kPropertyUniqKey) record.unique_key = value;
    if (name == wire::kPropertyTimerDelUniqKey) record.recalls = value;
  }
  const char* const end = out.data() + out.size();
  const auto [rest, error] = wire::FromChars(out.data(), end, record.out.ms);
  if (out.empty() || error != std::errc() || rest != end) return std::nullopt;
  return record;
}

std::string ExactName(const wire::StoredMessage& message) {
  const wire::PropertiesView properties(message.properties);
  return fmt::format("{}@{}.{}.{}.{}", properties.Find(wire::kPropertyUniqKey).value_or(""),
                     message.born_time.ms, message.body_crc, message.reconsume_times,
                     properties.Find(kPropertyMovedTimes).value_or("0"));
}

}  // namespace rmq::store
