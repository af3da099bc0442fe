// Watches tells waiting polls that a broker has messages for their group (PROXY-14).
//
// All polls that wait for one group, topic, filter and broker share one NOTIFICATION. Each answer
// wakes one of them, so that a message does not make thousands of consumers pop. It is sent for the
// first of them, and a poll that the broker refuses is not woken. One executor.
#pragma once

#include <map>
#include <string>

#include "proxy/brokers.h"

namespace rmq::proxy {

class Watches {
 public:
  struct Key {
    std::string group;
    std::string topic;
    std::string broker;
    bool orderly = false;
    std::string lite_client = {};  // The members of a lite group wait for different messages.
    std::string filter = {};       // So do members with different filters (MEMBERS-15).
    auto operator<=>(const Key&) const = default;
  };
  // Destroying it ends its wait. `wake` may do that.
  struct Ticket : ListNode {
    uint64_t number = 0;  // Add sets it.
    access::Principal principal = access::Principal::Anonymous();
    UniqueFunction<void()> wake;
  };

  Watches(runtime::Executor& executor, Brokers& brokers) : executor_(executor), brokers_(brokers) {}

  // The ticket is woken once at most, and never from within this call. With too many watches it is
  // not woken.
  void Add(const Key& key, Ticket& ticket);
  // A pop has found nothing. A NOTIFICATION ignores filters, and may say "yes" again at once.
  void Pause(const Key& key);

 private:
  struct Watch {
    explicit Watch(runtime::Executor& executor) : pause(executor) {}
    IntrusiveList<Ticket> tickets;
    runtime::Timer pause;
    Tick paused_until;
    uint64_t asked_for = 0;  // a ticket's number
  };
  using Table = std::map<Key, Watch>;

  void Ask(Table::iterator watch);
  void Answered(Table::iterator watch, const Result<wire::RemotingCommand>& answer);

  runtime::Executor& executor_;
  Brokers& brokers_;
  uint64_t last_ticket_ = 0;
  Table watches_;  // Each has a request under way, or its timer armed.
};

}  // namespace rmq::proxy
