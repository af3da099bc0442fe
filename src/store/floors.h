// Floors hide the old messages of single topics from readers, while their bytes stay in the log
// (RETAIN-15). A floor is a place in the log, so it never touches a later message, whatever queue
// offset that gets. A light queue whose own floor covers all its messages has ended (LITE-9).
//
// The store keeps floors in memory only: the broker's table of them sets them at each start.
// Part of one MessageStore, on its executor.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "runtime/mutex.h"
#include "store/queue/consume_queue.h"

namespace rmq::store {

class Floors {
 public:
  using ByTopic = std::map<std::string, CommitLogOffset, std::less<>>;

  [[nodiscard]] const ByTopic& all() const { return floors_; }
  // Never lowers a floor.
  void Raise(std::string_view topic, CommitLogOffset floor);
  void Replace(ByTopic floors);
  // Forgets the floors of light queues that lie at or in front of `log_begin`.
  void ForgetEndsUpTo(CommitLogOffset log_begin);
  // Lowers the floors that lie behind `log_end`. False: there was none.
  bool ClampTo(CommitLogOffset log_end);

  // Messages in front of this are hidden. The floor of a parent holds for its lite topics.
  [[nodiscard]] CommitLogOffset Of(std::string_view topic) const {
    return floors_.empty() ? CommitLogOffset{} : Find(topic);
  }
  // The own floor of a light queue; 0 for other topics.
  [[nodiscard]] CommitLogOffset EndOfLastLife(std::string_view topic) const;
  [[nodiscard]] bool HasEnded(const ConsumeQueue& queue) const;
  // The first offset that readers get. It may lie in front of the floor until that is settled.
  [[nodiscard]] QueueOffset MinOf(const ConsumeQueue& queue) const {
    return floors_.empty() ? queue.min() : MinAboveFloor(queue);
  }

  // --- for the FloorKeeper: the topics whose queues have to find their floor ---
  void MarkUnsettled(std::string_view topic);
  std::set<std::string, std::less<>> TakeUnsettled() { return std::exchange(unsettled_, {}); }
  Result<void> WaitForUnsettled(Context& ctx);

 private:
  [[nodiscard]] CommitLogOffset Own(std::string_view topic) const;
  [[nodiscard]] CommitLogOffset Find(std::string_view topic) const;
  [[nodiscard]] QueueOffset MinAboveFloor(const ConsumeQueue& queue) const;

  ByTopic floors_;
  std::set<std::string, std::less<>> unsettled_;
  runtime::Condition unsettled_added_;
};

}  // namespace rmq::store
