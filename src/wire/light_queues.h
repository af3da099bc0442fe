// A light queue (LMQ) is a queue that its first message makes. The message is stored once, in its
// own topic, and its properties say where it lies in each light queue. The lite topic `x` of the
// parent topic `P` is the light queue `%LMQ%$P$x`. Pure. Rules: spec/wire/lite.md.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace rmq::wire {

inline constexpr std::string_view kLiteQueuePrefix = "%LMQ%$";
// The name is that of a directory.
inline constexpr size_t kMaxLightQueueLength = 255;

inline bool IsLiteQueue(std::string_view queue) {
  return queue.starts_with(kLiteQueuePrefix);
}
// With an empty `lite_topic`: what the queues of all lite topics of `parent` begin with.
std::string LiteQueueName(std::string_view parent, std::string_view lite_topic);
// Both are empty if `queue` is not that of a lite topic.
std::string_view ParentOfLiteQueue(std::string_view queue);
std::string_view LiteTopicOfQueue(std::string_view queue);

// kInvalidArgument says what is wrong with the name.
Result<void> ValidateLiteTopic(std::string_view parent, std::string_view lite_topic);
Result<void> ValidateLightQueue(std::string_view queue);

// False for topics that hold copies and waiting messages: these enter no light queue.
bool FeedsLightQueues(std::string_view topic);

// LITE-1: the light queues that a new message of `topic` enters, each once. Invalid names are left
// out. `multi_dispatch`: the property INNER_MULTI_DISPATCH takes effect.
std::vector<std::string> LightQueuesAskedFor(std::string_view topic, std::string_view properties,
                                             bool multi_dispatch);

struct LightPlace {
  std::string_view queue;  // a view of the properties; the queue id is 0
  QueueOffset offset;
};
// Where a stored message of `topic` lies, each queue once.
std::vector<LightPlace> LightPlacesOf(std::string_view topic, std::string_view properties);

}  // namespace rmq::wire
