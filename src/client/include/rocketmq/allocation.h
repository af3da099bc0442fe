// How the members of a consumer group share the queues of a topic. Each member computes its own
// part, so all of them need the same Allocation, also those in other languages.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "rocketmq/message.h"

namespace rocketmq {

// Returns the queues of `self`, a client id. `queues` and `members` are sorted. It runs on the
// client's own thread: it must not wait, or call this library. If it throws, `self` gets no queue.
// In a namespace, the topic of a queue is "namespace%topic", as for Java's members of the group.
using Allocation = std::function<std::vector<MessageQueue>(
    const std::string& self, const std::vector<MessageQueue>& queues,
    const std::vector<std::string>& members)>;

// Neighbouring queues go to the same member. The default.
Allocation AllocateAveragely();
// One queue after the other goes to one member after the other.
Allocation AllocateByCircle();
// Few queues move when a member comes or goes. Each has `virtual_nodes` points on a ring, at
// least 1.
Allocation AllocateByConsistentHash(int virtual_nodes = 10);
// These queues, whoever else there is.
Allocation AllocateByConfig(std::vector<MessageQueue> queues);
// Queues go to the members of their own room (data centre, zone), by `within`. Those of a room
// without members go to all members.
Allocation AllocateNearby(std::function<std::string(const MessageQueue&)> room_of_queue,
                          std::function<std::string(const std::string& client_id)> room_of_member,
                          Allocation within = AllocateAveragely());

}  // namespace rocketmq
