// Tells which topic a stored message belongs to, while it lies in a topic of the system or of a
// consumer group.
#pragma once

#include <string>
#include <string_view>

#include "client/message.h"
#include "wire/name_rules.h"

namespace rmq::client {

// Of a copy that waits in a topic of the system, the topic where it will go; else its own.
inline std::string_view DestinationOf(const MessageExt& copy) {
  if (!wire::IsSystemTopic(copy.queue.topic)) return copy.queue.topic;
  return copy.properties.Find(wire::kPropertyRealTopic).value_or(copy.queue.topic);
}

// The topic that it was sent to, also if it waits, is retried or is dead.
inline std::string OriginOf(const MessageExt& message) {
  const wire::Properties& properties = message.properties;
  std::string_view topic = DestinationOf(message);
  if (!wire::IsRetryOrDlqTopic(topic)) return std::string(topic);
  topic = properties.Find(wire::kPropertyDlqOriginTopic).value_or(topic);
  return std::string(properties.Find(wire::kPropertyRetryTopic).value_or(topic));
}

}  // namespace rmq::client
