// PullBacklog keeps the pulls that can't be served yet, because their answers would find no memory
// or because enough reads of the disk are running. They cost no fiber there. Connections take
// turns, so one that asks for much does not delay the others. One executor. Rule: BROKER-118.
#pragma once

#include <list>
#include <map>

#include "broker/consume/pull_hold.h"

namespace rmq::broker {

class PullBacklog {
 public:
  // None may suspend.
  struct Owner {
    UniqueFunction<bool(const PullRequest&)> can_serve;
    UniqueFunction<void(PullRequest)> serve;  // may call Add
    UniqueFunction<void(PullRequest)> give_up;
  };

  PullBacklog(runtime::Executor& executor, Owner owner)
      : executor_(executor), owner_(std::move(owner)), next_round_(executor) {}
  ~PullBacklog();

  void Add(PullRequest pull);
  // A pull may have become servable. Without this call that is noticed some milliseconds later.
  void Wake();
  void GiveUpAll();

 private:
  struct Waiting {
    PullRequest pull;
    Tick deadline;
  };
  using ByConnection = std::map<uint64_t, std::list<Waiting>>;  // No list is empty.

  void ServeInTurns();
  PullRequest TakeFirst(ByConnection::iterator connection);

  runtime::Executor& executor_;
  Owner owner_;
  ByConnection waiting_;
  size_t count_ = 0;
  uint64_t last_served_ = 0;
  runtime::Timer next_round_;
};

}  // namespace rmq::broker
