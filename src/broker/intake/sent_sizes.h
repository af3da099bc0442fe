// The sizes of a message that is sent, and what its producer is told when they are beyond a limit.
#pragma once

#include <cstddef>
#include <string>

#include "broker/config/broker_config.h"

namespace rmq::broker {

struct SentSizes {
  size_t body_bytes = 0;        // of a batch: all of it
  size_t properties_bytes = 0;  // of a batch: the largest
};

// BROKER-106: whether a CommitLog file also holds the copies of a message that waits, which have
// another topic and more properties.
bool LeavesRoomForCopies(const SentSizes& sizes, const BrokerConfig& config);

// Remarks for MESSAGE_ILLEGAL. Each names the size and the limit.
std::string WhyPropertiesAreRefused(const SentSizes& sizes);
std::string WhyRecordIsRefused(const SentSizes& sizes, const BrokerConfig& config);

}  // namespace rmq::broker
