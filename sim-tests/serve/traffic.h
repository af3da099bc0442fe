// Traffic is what the watches of all connections share with one another and with the test process.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "serve/message_faults.h"
#include "serve/message_ledger.h"

namespace rmq::simtest {

struct Traffic {
  MessageLedger& ledger;
  FaultLog& faults;
  Cluster& cluster;
  MessageFaults message_faults{cluster.sim(), faults};
  // It does not suspend.
  std::function<void()> kill_application = {};
  Tick application_killed_at = kNever;  // the last time
  // The consumer group whose ack has set off that kill, until it asks for messages again.
  std::string absent_group = {};
  Tick application_returned_at = {};  // then, or when the random faults began

  // --- producers ---
  uint64_t answered_sends = 0;  // with SEND_OK
  bool has_python_producer = false;
  // The recall handle of a duplicate, by that of its original, where the two differ.
  std::map<std::string, std::string> recall_handles = {};

  // --- consumers ---
  struct LostCommits {
    int fault = 0;
    Tick until;
  };
  std::map<GroupQueue, LostCommits> lost_commits = {};
  std::set<std::string> broadcasting_groups = {};
  // The consumer groups whose members have said that they are push consumers which pull.
  std::set<std::string> pushed_groups = {};
  // The topics of each consumer group that has a member, unless it is broadcasting.
  std::map<std::string, std::set<std::string>> readers = {};
  struct Locks {
    std::set<MessageQueue> queues;
    std::weak_ptr<const void> connection;  // over which they were last taken
  };
  std::map<std::string, std::map<std::pair<int, std::string>, Locks>> locks =
      {};  // by consumer group, then by broker and client id
  // The last pop of each holder (POP-12), by broker and name. Old ones are removed.
  struct HeldPop {
    Tick began;
    Tick answered = kNever;
  };
  std::map<std::pair<int, std::string>, HeldPop> held_pops = {};
  // Where the last reset has left the queues. Their `group` is empty.
  std::map<GroupQueue, int64_t> queue_starts = {};

  [[nodiscard]] Tick Now() const { return cluster.sim().Now(); }
  [[nodiscard]] int64_t StartOf(GroupQueue queue) const {
    queue.group.clear();
    const auto found = queue_starts.find(queue);
    return found == queue_starts.end() ? 0 : found->second;
  }
};

}  // namespace rmq::simtest
