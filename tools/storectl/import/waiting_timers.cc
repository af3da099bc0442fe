#include "storectl/import/waiting_timers.h"

#include <fmt/format.h>

#include <string_view>

#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::storectl {
namespace {

// FNV-1a. With 32 bits, two of a second's timers could well get the same hash.
uint64_t HashOfText(std::string_view text) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : text) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return hash;
}

}  // namespace

WaitingTimers::Identity WaitingTimers::IdentityOf(const wire::StoredMessage& message,
                                                  const store::TimerRecord& timer) {
  const std::string_view topic = message.topic == wire::kTimerTopic ? timer.topic : message.topic;
  return {.out_ms = timer.out.ms,
          .unique_key_hash = HashOfText(timer.unique_key),
          .rest_hash = HashOfText(fmt::format("{} {} {} {}", topic, message.born_time.ms,
                                              message.reconsume_times, message.body_crc))};
}

std::optional<CommitLogOffset> WaitingTimers::TakeRecordOf(const wire::StoredMessage& message) {
  if (records_.empty() || !message.properties.contains(wire::kPropertyTimerDequeueMs)) {
    return std::nullopt;
  }
  const std::optional<store::TimerRecord> timer = store::ParseTimerRecord(message.properties);
  if (!timer.has_value() || !timer->recalls.empty()) return std::nullopt;
  const Identity identity = IdentityOf(message, *timer);
  const auto oldest = records_.lower_bound(identity);
  if (oldest == records_.end() || oldest->first != identity) return std::nullopt;
  return records_.extract(oldest).mapped();
}

void WaitingTimers::Add(const wire::StoredMessage& message, CommitLogOffset offset) {
  if (message.topic != wire::kTimerTopic) return;
  const std::optional<store::TimerRecord> timer = store::ParseTimerRecord(message.properties);
  if (!timer.has_value()) return;
  if (timer->recalls.empty()) {
    records_.emplace(IdentityOf(message, *timer), offset);
    return;
  }
  // TIMER-35: the mark is in the log, so the recalled message needs no link.
  std::string_view key = timer->recalls;
  if (key.starts_with(fmt::format("{}+", timer->topic))) key.remove_prefix(timer->topic.size() + 1);
  const uint64_t hash = HashOfText(key);
  records_.erase(records_.lower_bound({timer->out.ms, hash, 0}),
                 records_.upper_bound({timer->out.ms, hash, UINT64_MAX}));
}

}  // namespace rmq::storectl
