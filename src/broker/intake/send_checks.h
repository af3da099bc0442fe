// What a client's message has to pass before it is stored, whichever request has brought it. Rules:
// spec/wire/broker.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/broker_parts.h"
#include "wire/send_headers.h"

namespace rmq::broker {

struct SendRefusal {
  wire::ResponseCode code = wire::ResponseCode::kSystemError;
  std::string remark;
};

// A send passes them in this order, which is that of Apache's broker. Empty: it passes.
std::optional<SendRefusal> CheckRequest(const BrokerParts& parts,
                                        const wire::SendMessageRequestHeader& header);
// `topic` is null if it does not exist yet.
std::optional<SendRefusal> CheckTopicName(const BrokerParts& parts,
                                          const wire::SendMessageRequestHeader& header,
                                          const wire::TopicConfig* topic);
std::optional<SendRefusal> CheckQueue(const wire::SendMessageRequestHeader& header,
                                      const wire::TopicConfig& topic);
// BROKER-5, BROKER-7: why a message with these properties is refused; empty: it is not.
std::string WhyPropertiesAreRefused(const BrokerParts& parts, std::string_view topic,
                                    std::string_view properties, bool in_batch);

// BROKER-100: all of them, for a reply. It is of no transaction.
std::optional<SendRefusal> CheckReply(const BrokerParts& parts,
                                      const wire::SendMessageRequestHeader& header,
                                      const wire::TopicConfig& topic);

}  // namespace rmq::broker
