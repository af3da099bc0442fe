// LeaseAnswers holds the answers to pops, acks and changes until their record is committed (POP-2).
// One executor.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "broker/common/answers.h"
#include "broker/tables/cursors.h"
#include "runtime/executor.h"

namespace rmq::broker {

class LeaseAnswers {
 public:
  struct Waiting {
    Request request;
    wire::RemotingCommand response;
    std::vector<Bytes> messages;
    // Called if the caller will not get `response`. May be empty.
    UniqueFunction<void()> undelivered;
  };

  // Both outlive it.
  LeaseAnswers(runtime::Executor& executor, const Cursors& cursors)
      : executor_(executor), cursors_(cursors), timeout_(executor) {}

  // As Cursors::CheckRoom, and fails also if too many answers wait or the session ends.
  [[nodiscard]] Result<void> CheckRoom() const;
  // Answers when all changes that were submitted so far are committed.
  void Add(Waiting answer);
  // The same for `count` requests that `reply` answers, and for which it keeps `size_bytes`.
  using Reply = UniqueFunction<void(const Result<void>& outcome)>;
  void Add(size_t count, size_t size_bytes, Reply reply);
  // From Cursors::Listener.
  void Logged(uint64_t number, const Result<void>& outcome);
  // Waits for the commits until `ctx` ends, and refuses what is left and what comes later.
  void Finish(Context& ctx);

  [[nodiscard]] size_t count() const { return count_; }

 private:
  struct Entry {
    uint64_t number = 0;
    Tick deadline;
    size_t count = 0;
    size_t size_bytes = 0;
    Reply reply;
  };

  void AnswerFirst(const Result<void>& outcome);
  void RefuseLate();

  runtime::Executor& executor_;
  const Cursors& cursors_;
  std::deque<Entry> entries_;
  size_t count_ = 0;
  size_t size_bytes_ = 0;
  bool finished_ = false;
  runtime::Timer timeout_;
  runtime::Condition emptied_;
};

}  // namespace rmq::broker
