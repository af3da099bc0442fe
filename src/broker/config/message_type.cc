#include "broker/config/message_type.h"

#include <fmt/format.h>

#include <algorithm>

#include "wire/message_batch.h"
#include "wire/message_properties.h"

namespace rmq::broker {
namespace {

MessageType TypeByName(std::string_view name) {
  if (name == wire::kPropertyDelayTimeLevel || name == wire::kPropertyTimerDelaySec ||
      name == wire::kPropertyTimerDelayMs || name == wire::kPropertyTimerDeliverMs) {
    return MessageType::kDelay;
  }
  if (name == wire::kPropertyLiteTopic) return MessageType::kLite;
  if (name == wire::kPropertyShardingKey) return MessageType::kFifo;
  return name == wire::kPropertyPriority ? MessageType::kPriority : MessageType::kNormal;
}

MessageType TypeByProperties(wire::PropertiesView properties) {
  MessageType type = MessageType::kNormal;
  for (const auto& property : properties) type = std::max(type, TypeByName(property.name));
  return type;
}

}  // namespace

MessageType TypeOfMessage(std::string_view properties, bool in_transaction) {
  return in_transaction ? MessageType::kTransaction
                        : TypeByProperties(wire::PropertiesView(properties));
}

std::string_view NameOf(MessageType type) {
  constexpr std::string_view kNames[] = {"NORMAL", "PRIORITY", "FIFO",
                                         "DELAY",  "LITE",     "TRANSACTION"};
  return kNames[static_cast<size_t>(type)];
}

bool AsksForDelay(wire::PropertiesView properties) {
  return std::ranges::any_of(properties, [](const wire::Property& property) {
    return TypeByName(property.name) == MessageType::kDelay;
  });
}

std::string WhyTypeIsRefused(const wire::TopicConfig& topic, std::string_view properties,
                             bool in_transaction) {
  const auto attribute = topic.attributes.find("message.type");
  if (attribute == topic.attributes.end()) return {};
  const std::string& wanted = attribute->second;
  const std::string_view type = NameOf(TypeOfMessage(properties, in_transaction));
  if (wanted == type || wanted == "MIXED" || wanted == "UNSPECIFIED") return {};
  return fmt::format("topic[{}] takes messages of type {}, and this one is {}", topic.topic_name,
                     wanted, type);
}

std::string WhyBatchIsRefused(const wire::TopicConfig& topic, Slice batch) {
  wire::BatchReader reader(batch);
  while (const auto record = reader.Next().value_or(std::nullopt)) {
    std::string why = WhyTypeIsRefused(topic, record->properties, /*in_transaction=*/false);
    if (!why.empty()) return why;
  }
  return {};
}

}  // namespace rmq::broker
