#include "client/consumer/allocation.h"

#include <fmt/format.h>
#include <openssl/md5.h>

#include <algorithm>
#include <array>
#include <map>

#include "base/assert.h"
#include "base/bytes.h"
#include "wire/assignment.h"

namespace rmq::client {
namespace {

using Queues = std::vector<MessageQueue>;
using Members = std::vector<std::string>;

uint32_t RingHash(std::string_view key) {
  std::array<std::byte, MD5_DIGEST_LENGTH> digest{};
  MD5(reinterpret_cast<const unsigned char*>(key.data()), key.size(),
      reinterpret_cast<unsigned char*>(digest.data()));
  return LoadBigEndian<uint32_t>(digest.data());
}

// What Java's MessageQueue.toString() says.
std::string JavaText(const MessageQueue& queue) {
  return fmt::format("MessageQueue [topic={}, brokerName={}, queueId={}]", queue.topic,
                     queue.broker_name, queue.queue_id);
}

Queues ByConsistentHash(const std::string& self, const Queues& queues, const Members& members,
                        int virtual_nodes) {
  std::map<uint32_t, const std::string*> ring;
  for (const std::string& member : members) {
    for (int i = 0; i < virtual_nodes; ++i) {
      ring[RingHash(fmt::format("{}-{}", member, i))] = &member;
    }
  }
  Queues mine;
  for (const MessageQueue& queue : queues) {
    auto node = ring.lower_bound(RingHash(JavaText(queue)));
    if (node == ring.end()) node = ring.begin();
    if (*node->second == self) mine.push_back(queue);
  }
  return mine;
}

Queues Nearby(const std::string& self, const Queues& queues, const Members& members,
              const MachineRooms& rooms, const Allocation& within) {
  std::map<std::string, Queues> queues_by_room;
  for (const MessageQueue& queue : queues) queues_by_room[rooms.of_queue(queue)].push_back(queue);
  std::map<std::string, Members> members_by_room;
  for (const std::string& member : members) {
    members_by_room[rooms.of_member(member)].push_back(member);
  }
  const std::string own_room = rooms.of_member(self);
  Queues mine;
  for (const auto& [room, local] : queues_by_room) {
    const auto here = members_by_room.find(room);
    if (here != members_by_room.end() && room != own_room) continue;
    const Queues part = within(self, local, here == members_by_room.end() ? members : here->second);
    mine.insert(mine.end(), part.begin(), part.end());
  }
  return mine;
}

}  // namespace

Allocation AllocateAveragely() {
  return wire::QueuesAveragely;
}

Allocation AllocateByCircle() {
  return wire::QueuesByCircle;
}

Allocation AllocateByConsistentHash(int virtual_nodes) {
  RMQ_ASSERT(virtual_nodes > 0);
  return [virtual_nodes](const std::string& self, const Queues& queues, const Members& members) {
    return ByConsistentHash(self, queues, members, virtual_nodes);
  };
}

Allocation AllocateByConfig(Queues configured) {
  return [configured = std::move(configured)](const std::string&, const Queues& queues,
                                              const Members&) {
    Queues mine;
    std::copy_if(
        queues.begin(), queues.end(), std::back_inserter(mine), [&](const MessageQueue& queue) {
          return std::find(configured.begin(), configured.end(), queue) != configured.end();
        });
    return mine;
  };
}

Allocation AllocateNearby(MachineRooms rooms, Allocation within) {
  return [rooms = std::move(rooms), within = std::move(within)](
             const std::string& self, const Queues& queues, const Members& members) {
    return Nearby(self, queues, members, rooms, within);
  };
}

}  // namespace rmq::client
