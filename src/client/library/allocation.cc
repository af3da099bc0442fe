#include "rocketmq/allocation.h"

#include <algorithm>

#include "client/consumer/allocation.h"
#include "client/library/subscribe.h"

namespace rocketmq {
namespace {

// The strategies see the names that they are given.
Allocation PublicAllocation(rmq::client::Allocation core) {
  return [core = std::move(core)](const std::string& self, const std::vector<MessageQueue>& queues,
                                  const std::vector<std::string>& members) {
    const internal::Namespace none("");
    return ToPublic(none, core(self, ToCore(none, queues), members));
  };
}

}  // namespace

// A ring of hashes needs the names that Java's members of the group hash, those with the namespace.
rmq::client::Allocation internal::CoreAllocation(Allocation allocation) {
  if (!allocation) return rmq::client::AllocateAveragely();
  return [allocation = std::move(allocation)](
             const std::string& self, const std::vector<rmq::MessageQueue>& queues,
             const std::vector<std::string>& members) -> std::vector<rmq::MessageQueue> {
    const Namespace none("");
    try {
      const auto chosen = ToCore(none, allocation(self, ToPublic(none, queues), members));
      return rmq::client::AllocateByConfig(chosen)(self, queues, members);
    } catch (...) {
      return {};
    }
  };
}

Allocation AllocateAveragely() {
  return PublicAllocation(rmq::client::AllocateAveragely());
}

Allocation AllocateByCircle() {
  return PublicAllocation(rmq::client::AllocateByCircle());
}

Allocation AllocateByConsistentHash(int virtual_nodes) {
  return PublicAllocation(rmq::client::AllocateByConsistentHash(std::max(virtual_nodes, 1)));
}

Allocation AllocateByConfig(std::vector<MessageQueue> queues) {
  return [queues = std::move(queues)](const std::string&, const std::vector<MessageQueue>&,
                                      const std::vector<std::string>&) { return queues; };
}

Allocation AllocateNearby(std::function<std::string(const MessageQueue&)> room_of_queue,
                          std::function<std::string(const std::string&)> room_of_member,
                          Allocation within) {
  const auto of_queue = [room_of_queue = std::move(room_of_queue)](const rmq::MessageQueue& queue) {
    return room_of_queue(ToPublic(internal::Namespace(""), queue));
  };
  return PublicAllocation(rmq::client::AllocateNearby({of_queue, std::move(room_of_member)},
                                                      internal::CoreAllocation(std::move(within))));
}

}  // namespace rocketmq
