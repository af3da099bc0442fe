// What a message leaves behind in derived state.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "store/queue/consume_queue.h"
#include "wire/light_queues.h"
#include "wire/message.h"

namespace rmq::store {

// The ConsumeQueue unit of a stored message: its third field is the hash of the tag, or for
// messages of SCHEDULE_TOPIC_XXXX the time of their delivery (STORE-21).
ConsumeQueueUnit UnitOf(const wire::StoredMessage& message,
                        const std::vector<milliseconds>& delay_levels);

// Whether a message that is found in a log has a unit.
bool HasUnit(const wire::StoredMessage& message);

// The light queues in which a message has a unit as well (STORE-92).
std::vector<wire::LightPlace> LightUnitsOf(const wire::StoredMessage& message);

// The offset of `message` in `queue`. Empty: it has no unit there.
std::optional<QueueOffset> OffsetIn(const ConsumeQueue& queue, const wire::StoredMessage& message);

// Java's broker, with enableConsumeQueueExt, has kept the tags code elsewhere and its place here
// (STORE-21).
inline bool IsPlaceOfTagsCode(int64_t tags_code) {
  return tags_code < std::numeric_limits<int32_t>::min();
}

// No queue gets there, and its files' names would overflow a little further.
inline constexpr QueueOffset kNoQueueOffset{int64_t{1} << 56};

// Whether a queue can be kept under these names: they are directories on disk (STORE-3).
bool IsStorableQueue(std::string_view topic, int32_t queue_id);

}  // namespace rmq::store
