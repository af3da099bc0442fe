// The type of a message, and the type that its topic's attribute message.type demands. BROKER-19.
#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "wire/message_properties.h"
#include "wire/topic_config.h"

namespace rmq::broker {

enum class MessageType : uint8_t { kNormal, kPriority, kFifo, kDelay, kLite, kTransaction };

// Of a message that is several, the last of the list.
MessageType TypeOfMessage(std::string_view properties, bool in_transaction);
std::string_view NameOf(MessageType type);  // "FIFO"

// By a level, a duration or a moment.
bool AsksForDelay(wire::PropertiesView properties);

// Why `topic` takes no message with these properties; empty: it does.
std::string WhyTypeIsRefused(const wire::TopicConfig& topic, std::string_view properties,
                             bool in_transaction);

// The same for the messages of a batch, as far as it can be read.
std::string WhyBatchIsRefused(const wire::TopicConfig& topic, Slice batch);

}  // namespace rmq::broker
