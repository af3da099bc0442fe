#include "store/queue/dispatch.h"

#include <algorithm>
#include <optional>

#include "base/parse_integer.h"
#include "wire/java_hash.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::store {
namespace {

constexpr size_t kMaxFileName = 255;
// Whoever mounts a file system for the queues has this directory there, and may not read it.
constexpr std::string_view kNoTopic = "lost+found";

int64_t TagsCodeOf(const wire::StoredMessage& message,
                   const std::vector<milliseconds>& delay_levels) {
  const wire::PropertiesView view(message.properties);
  if (message.topic == wire::kScheduleTopic && !delay_levels.empty()) {
    const std::optional<std::string_view> text = view.Find(wire::kPropertyDelayTimeLevel);
    const int32_t level = ParseLeadingInteger<int32_t>(text.value_or("")).value_or(0);
    if (level > 0) {
      const size_t index = std::min(static_cast<size_t>(level), delay_levels.size()) - 1;
      return message.store_time.ms + delay_levels[index].count();
    }
  }
  const std::optional<std::string_view> tags = view.Find(wire::kPropertyTags);
  return tags.has_value() ? wire::TagsCode(*tags) : 0;
}

}  // namespace

ConsumeQueueUnit UnitOf(const wire::StoredMessage& message,
                        const std::vector<milliseconds>& delay_levels) {
  return {.offset = message.physical_offset,
          .size = static_cast<int32_t>(message.total_size),
          .tags_code = TagsCodeOf(message, delay_levels)};
}

bool HasUnit(const wire::StoredMessage& message) {
  return wire::EntersConsumeQueue(message.sys_flag) &&
         (message.sys_flag & wire::kInnerBatchFlag) == 0 &&
         IsStorableQueue(message.topic, message.queue_id);
}

std::vector<wire::LightPlace> LightUnitsOf(const wire::StoredMessage& message) {
  std::vector<wire::LightPlace> units = wire::LightPlacesOf(message.topic, message.properties);
  std::erase_if(units, [&](const wire::LightPlace& unit) {
    return !HasUnit(message) || !IsStorableQueue(unit.queue, 0) || unit.offset >= kNoQueueOffset;
  });
  return units;
}

std::optional<QueueOffset> OffsetIn(const ConsumeQueue& queue, const wire::StoredMessage& message) {
  if (message.topic == queue.topic() && message.queue_id == queue.queue_id()) {
    return HasUnit(message) ? std::optional(message.queue_offset) : std::nullopt;
  }
  if (!wire::IsLmq(queue.topic())) return std::nullopt;
  for (const wire::LightPlace& unit : LightUnitsOf(message)) {
    if (unit.queue == queue.topic()) return unit.offset;
  }
  return std::nullopt;
}

bool IsStorableQueue(std::string_view topic, int32_t queue_id) {
  return queue_id >= 0 && !topic.empty() && topic.size() <= kMaxFileName && topic != "." &&
         topic != ".." && topic != kNoTopic && topic.find('/') == topic.npos &&
         topic.find('\0') == topic.npos;
}

}  // namespace rmq::store
