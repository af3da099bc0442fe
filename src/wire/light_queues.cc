#include "wire/light_queues.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/parse_integer.h"
#include "base/text.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::wire {
namespace {

constexpr char kLiteSeparator = '$';

bool IsLiteTopicCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
         c == '_';
}

// Of the second separator; npos if `queue` is not that of a lite topic.
size_t EndOfParent(std::string_view queue) {
  return IsLiteQueue(queue) ? queue.find(kLiteSeparator, kLiteQueuePrefix.size()) : queue.npos;
}

}  // namespace

std::string LiteQueueName(std::string_view parent, std::string_view lite_topic) {
  std::string name;
  name.reserve(kLiteQueuePrefix.size() + parent.size() + 1 + lite_topic.size());
  name.append(kLiteQueuePrefix).append(parent).append(1, kLiteSeparator).append(lite_topic);
  return name;
}

std::string_view ParentOfLiteQueue(std::string_view queue) {
  const size_t end = EndOfParent(queue);
  if (end == queue.npos) return {};
  return queue.substr(kLiteQueuePrefix.size(), end - kLiteQueuePrefix.size());
}

std::string_view LiteTopicOfQueue(std::string_view queue) {
  const size_t end = EndOfParent(queue);
  return end == queue.npos ? std::string_view() : queue.substr(end + 1);
}

Result<void> ValidateLiteTopic(std::string_view parent, std::string_view lite_topic) {
  const size_t most =
      kMaxLightQueueLength - kLiteQueuePrefix.size() - 1 - std::min(parent.size(), kMaxTopicLength);
  if (!lite_topic.empty() && lite_topic.size() <= most &&
      std::ranges::all_of(lite_topic, IsLiteTopicCharacter)) {
    return {};
  }
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("lite topic {:?}: a name has 1 to {} letters, digits, - and _",
                          lite_topic.substr(0, kMaxLightQueueLength), most));
}

// The tables of offsets put '@' between a queue and a group.
Result<void> ValidateLightQueue(std::string_view queue) {
  const auto is_odd = [](unsigned char c) { return c < ' ' || c == '/' || c == '@'; };
  if (queue.size() <= kMaxLightQueueLength && std::ranges::none_of(queue, is_odd)) return {};
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("light queue {:?}: a name has at most {} bytes, and no /, @ or control "
                          "character",
                          queue.substr(0, kMaxLightQueueLength), kMaxLightQueueLength));
}

bool FeedsLightQueues(std::string_view topic) {
  return !IsRetryOrDlqTopic(topic) && !IsSystemTopic(topic);
}

// A consumer that sends a message on leaves the queue of its former lite topic in the list.
std::vector<std::string> LightQueuesAskedFor(std::string_view topic, std::string_view properties,
                                             bool multi_dispatch) {
  const bool may_ask = properties.contains(kPropertyLiteTopic) ||
                       (multi_dispatch && properties.contains(kPropertyInnerMultiDispatch));
  if (!may_ask || !FeedsLightQueues(topic)) return {};
  const PropertiesView view(properties);
  if (const auto lite_topic = view.Find(kPropertyLiteTopic)) {
    if (!ValidateLiteTopic(topic, *lite_topic).has_value()) return {};
    return {LiteQueueName(topic, *lite_topic)};
  }
  std::vector<std::string> queues;
  std::set<std::string_view> seen = {topic};
  std::string_view names =
      multi_dispatch ? view.Find(kPropertyInnerMultiDispatch).value_or("") : "";
  while (!names.empty()) {
    const std::string_view name = TakePart(names, kMultiDispatchSeparator);
    if (!IsLmq(name) || IsLiteQueue(name) || !ValidateLightQueue(name).has_value()) continue;
    if (seen.insert(name).second) queues.emplace_back(name);
  }
  return queues;
}

std::vector<LightPlace> LightPlacesOf(std::string_view topic, std::string_view properties) {
  if (!properties.contains(kPropertyInnerMultiQueueOffset) || !FeedsLightQueues(topic)) return {};
  const PropertiesView view(properties);
  std::string_view offsets = view.Find(kPropertyInnerMultiQueueOffset).value_or("");
  std::string_view names = view.Find(kPropertyInnerMultiDispatch).value_or("");
  std::vector<LightPlace> places;
  while (!names.empty() && !offsets.empty()) {
    LightPlace place{.queue = TakePart(names, kMultiDispatchSeparator)};
    const std::string_view digits = TakePart(offsets, kMultiDispatchSeparator);
    place.offset.value = ParseLeadingInteger(digits).value_or(-1);
    if (IsLmq(place.queue) && place.queue != topic && place.offset.value >= 0 &&
        std::ranges::count(places, place.queue, &LightPlace::queue) == 0) {
      places.push_back(place);
    }
  }
  return places;
}

}  // namespace rmq::wire
