// ConcurrentService: at most `concurrency` listener calls at a time, in any order. One executor.
#pragma once

#include <deque>
#include <vector>

#include "base/intrusive_list.h"
#include "client/consumer/backlog.h"
#include "client/consumer/consumer_parts.h"

namespace rmq::client {

class ConcurrentService final : public ConsumeService {
 public:
  explicit ConcurrentService(ConsumerParts& parts) : parts_(parts) {}

  void Arrived(const ProcessQueuePtr& queue, std::vector<MessagePtr> messages) override;
  void Close(Context& ctx, nanoseconds grace) override;

 private:
  struct Task {
    ProcessQueuePtr queue;
    std::vector<MessagePtr> messages;
  };
  // A listener call under way, on its worker's stack.
  struct Call : ListNode {
    Call(const Task& what, Tick now) : task(what), begun(now) {}
    const Task& task;
    const Tick begun;
  };
  struct Delayed {
    Tick due;
    Task task;
  };

  void Add(Task task);
  void Work(Context& ctx);
  void Consume(Context& ctx, const Task& task);
  void WatchCalls(Context& ctx);
  void Failed(Context& ctx, const Task& task, int32_t delay_level);
  void ReturnFailed(Context& ctx, const Task& task, int32_t delay_level);
  void AddLater(Task task);
  void RunDelayed(Context& ctx);

  ConsumerParts& parts_;
  Backlog<Task> tasks_;
  int workers_ = 0;
  IntrusiveList<Call> in_time_;  // the oldest first; a call that is overdue is in it no more
  bool watching_ = false;
  std::deque<Delayed> delayed_;  // by time: all wait equally long
  bool delaying_ = false;
  bool closing_ = false;
  runtime::Condition idle_;
  runtime::Gate gate_;
};

}  // namespace rmq::client
