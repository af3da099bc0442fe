// Which topics and queues count towards the lag of a group. GET_CONSUME_STATS, the metrics and the
// status snapshot share these rules: POP-22, BROKER-117.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "broker/tables/metadata.h"
#include "store/message_store.h"

namespace rmq::broker {

// False for a topic that the members no longer subscribe to: they would never work that lag off.
bool IsStillConsumed(const ClientTable& clients, std::string_view group, std::string_view topic);

// The numbers of messages that `group` has left beyond the read queues of `topic`, by queue id.
// None of them is 0.
std::map<int32_t, int64_t> UnreadBeyondReadQueues(const store::MessageStore& store,
                                                  Metadata& metadata, std::string_view group,
                                                  const wire::TopicConfig& topic);

}  // namespace rmq::broker
