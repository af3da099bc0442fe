// The Rebalancer decides which queues this consumer owns: every 20 s, and when it is woken because
// the group, a route or a subscription changed. As long as something is amiss (no route, no list of
// members, a lock that somebody else holds) it looks again after 1 s, then 2 s, and so on.
//
// What can't be found out changes nothing: the queues stay as they are (CLIENT-40). One fiber runs
// it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "client/consumer/consumer_parts.h"
#include "client/consumer/queue_table.h"

namespace rmq::client {

class Rebalancer {
 public:
  Rebalancer(ConsumerParts& parts, QueueTable& table) : parts_(parts), table_(table) {}

  void Wake() {
    woken_ = true;
    wake_.NotifyAll();
  }
  // Until ctx ends.
  void Run(Context& ctx);
  // Queues that it did not take, though their locks may be ours.
  const std::set<MessageQueue>& untaken() const { return untaken_; }

 private:
  // Lets the brokers know us before they are asked for our group.
  void Introduce(Context& ctx);
  // True: everything is as it should be.
  bool RebalanceAll(Context& ctx);
  bool RebalanceTopic(Context& ctx, const std::string& topic);
  void DropUnsubscribed();
  std::vector<std::string> Topics() const;

  Result<std::set<MessageQueue>> OurQueues(Context& ctx, const std::string& topic);
  void ReturnLocks(const std::string& topic, const std::set<MessageQueue>& ours);
  // The members of our group, sorted. Not empty.
  Result<std::vector<std::string>> Members(Context& ctx, const TopicRoute& route);
  // Adds what other brokers say.
  void AddMembersOf(Context& ctx, std::span<const std::string> brokers,
                    std::set<std::string>& members);
  Result<std::vector<std::string>> MembersAt(Context& ctx, const std::string& address);

  bool TakeNew(Context& ctx, const std::set<MessageQueue>& queues);
  bool TakeAtBroker(Context& ctx, const std::set<MessageQueue>& queues);
  Result<QueueOffset> StartOffset(Context& ctx, const MessageQueue& queue);
  Result<QueueOffset> SavedOrFirstOffset(Context& ctx, const MessageQueue& queue);
  Result<QueueOffset> FirstOffset(Context& ctx, const MessageQueue& queue);
  Result<QueueOffset> OffsetSince(Context& ctx, const MessageQueue& queue, Tick since);
  // Says what is amiss: as one warning when it has lasted, for most of it passes after a start.
  void Report(const std::string& problem) const;

  ConsumerParts& parts_;
  QueueTable& table_;
  std::set<MessageQueue> untaken_;
  std::set<std::string> silent_;   // brokers that did not answer in this pass
  std::set<std::string> members_;  // as of the last answer
  Tick round_began_;
  Tick handed_over_;                          // CLIENT-61: no queue is taken before
  int rounds_of_hand_over_ = 0;               // in a row
  bool awaits_hand_over_ = false;             // this round has left queues untaken for that
  std::map<std::string, Tick> wanted_since_;  // topics, by the first round that knew them
  seconds pause_{0};                          // after the round under way, if something is amiss
  bool woken_ = false;
  runtime::Condition wake_;
};

}  // namespace rmq::client
