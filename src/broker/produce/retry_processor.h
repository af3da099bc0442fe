// RetryProcessor takes back the messages that consumers could not handle: CONSUMER_SEND_MSG_BACK
// (36). Each comes again in its group's retry topic after a delay, or goes to the group's dead
// letters once it has been tried often enough. Rules: BROKER-14 in spec/wire/broker.md.
#pragma once

#include "broker/broker_parts.h"
#include "broker/intake/message_intake.h"
#include "wire/message.h"

namespace rmq::broker {

// Counts and logs a message of `topic` that goes to the dead letters of `group`.
void ReportDeadLetter(BrokerParts& parts, std::string_view group, std::string_view topic,
                      std::string_view properties);

class RetryProcessor {
 public:
  RetryProcessor(BrokerParts& parts, MessageIntake& intake) : parts_(parts), intake_(intake) {}

  Answer SendBack(Context& ctx, Request& request);

 private:
  store::MessageToStore CopyForRetry(const wire::StoredMessage& original,
                                     const wire::TopicConfig& topic, int32_t delay_level);

  BrokerParts& parts_;
  MessageIntake& intake_;
  int64_t next_queue_ = 0;
};

}  // namespace rmq::broker
