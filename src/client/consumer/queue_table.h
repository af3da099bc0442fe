// QueueTable: the queues this consumer owns, each with the fiber that pulls it. What a queue that
// is given up still owes (its offset, its lock) is paid by a fiber of its own, so that nobody waits
// for it. One executor.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "client/consumer/consumer_parts.h"
#include "client/consumer/process_queue.h"

namespace rmq::client {

// What becomes of the offset of a queue that is given up.
struct Leave {
  enum Kind {
    kCommit,   // committed as far as it is finished
    kAbandon,  // somebody else may have it already: nothing is committed
    kReset,    // `reset_to` is committed, backwards too
  };
  Kind kind = kCommit;
  QueueOffset reset_to;
};

// CLIENT-61: the time that a queue's owner has to commit it before the next one reads the offset.
inline constexpr milliseconds kHandOver{500};

class QueueTable {
 public:
  // `left` is called when a queue that was given up could be taken again.
  QueueTable(ConsumerParts& parts, UniqueFunction<void()> left)
      : parts_(parts), left_(std::move(left)) {}

  // REQUIRES: !Has(queue).
  void Take(const MessageQueue& queue, QueueOffset from, Tick locked_until);
  // Nothing happens if it is not ours. One that is being reset can be reset again.
  void GiveUp(const MessageQueue& queue, Leave leave);
  // Unlocks a queue that may have been locked, and was never taken. REQUIRES: !Has(queue).
  void ReturnLock(const MessageQueue& queue);
  // Where to begin in a queue that was reset and not taken since. Empty: it was not reset, or the
  // broker has confirmed the offset and can be asked.
  std::optional<QueueOffset> FindReset(const MessageQueue& queue) const;
  // Grows when a queue is reset again before it was taken: who has looked for its begin meanwhile
  // must look again.
  uint64_t resets_again() const { return resets_again_; }
  // Forgets pending resets of queues of `topic` that are not in `ours`: their new owners handle
  // them.
  void ForgetOtherResets(std::string_view topic, const std::set<MessageQueue>& ours);
  // Commits all of them as far as they are finished.
  void SaveAll(Context& ctx);
  // The end of a consumer whose listeners are done: pays all debts, unlocks the queues in `locked`,
  // too, and owns nothing any more.
  void Close(Context& ctx, std::set<MessageQueue> locked);

  // Ours, or just being given up.
  bool Has(const MessageQueue& queue) const {
    return owned_.contains(queue) || leaving_.contains(queue);
  }
  ProcessQueuePtr Find(const MessageQueue& queue) const;
  const std::map<MessageQueue, ProcessQueuePtr>& owned() const { return owned_; }
  // Whose locks we still need: ours, and those being given up that a listener is at work on.
  std::set<MessageQueue> LockedQueues() const;
  void WakeAll();

 private:
  struct Leaving {
    ProcessQueuePtr queue;
    Leave leave;
    QueueOffset offset() const {
      return leave.kind == Leave::kReset ? leave.reset_to : queue->committable();
    }
  };
  void StartLeaving(const Leaving& leaving);
  void ResetAgain(const MessageQueue& queue, QueueOffset to);
  void PayDebts(Context& ctx, const Leaving& leaving);
  void Unlock(Context& ctx, const MessageQueue& queue);

  ConsumerParts& parts_;
  UniqueFunction<void()> left_;
  std::map<MessageQueue, ProcessQueuePtr> owned_;
  std::map<MessageQueue, Leaving> leaving_;
  std::map<MessageQueue, QueueOffset> resets_;
  uint64_t resets_again_ = 0;
};

}  // namespace rmq::client
