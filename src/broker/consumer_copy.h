// ConsumerCopy is what a master knows of its consumers from their heartbeats and locks, as its
// replicas keep it. A new master begins with it, so that consumers go on before their next
// heartbeat, and a queue stays with the member that consumes it in order (HA-45). In memory alone.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "broker/client_table.h"

namespace rmq::broker {

struct ConsumerCopy {
  struct Locks {
    std::string group;
    std::string client_id;
    std::set<MessageQueue> queues;
    bool operator==(const Locks&) const = default;

    template <typename V>
    void Fields(V& v) {
      v.Field("clientId", client_id);
      v.Field("group", group);
      v.Field("queues", queues);
    }
  };
  std::vector<wire::ConsumerData> groups;
  std::vector<Locks> locks;
  bool operator==(const ConsumerCopy&) const = default;

  static ConsumerCopy Of(const ClientTable& clients, const QueueLocks& queue_locks, Tick now);
  // The locks count as renewed `now`.
  void GiveTo(ClientTable& clients, QueueLocks& queue_locks, Tick now) const;

  template <typename V>
  void Fields(V& v) {
    v.Field("groups", groups);
    v.Field("locks", locks);
  }
};

}  // namespace rmq::broker
