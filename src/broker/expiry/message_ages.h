// MessageAges finds the place in the log that parts the old messages of a topic from its young
// ones. Ages are by the wall clock, but a clock that is set ahead while this object lives makes no
// message older. One executor. Rule: RETAIN-16.
#pragma once

#include <optional>
#include <string>

#include "runtime/runtime.h"
#include "store/message_store.h"

namespace rmq::broker {

class MessageAges {
 public:
  // Both outlive it.
  MessageAges(const runtime::Clock& clock, store::MessageStore& store)
      : clock_(clock), store_(store), begun_(clock.Now()), begun_wall_(clock.WallNow()) {}

  struct Boundary {
    CommitLogOffset at;      // No younger message of the topic lies in front of this.
    bool has_older = false;  // Readers still get a message in front of it.
  };
  Result<Boundary> FindYounger(Context& ctx, const std::string& topic, milliseconds age);
  // The same in one queue, as a queue offset.
  Result<QueueOffset> FirstYounger(Context& ctx, const store::QueueInfo& queue, milliseconds age);

 private:
  const runtime::Clock& clock_;
  store::MessageStore& store_;
  const Tick begun_;
  const WallTime begun_wall_;
};

}  // namespace rmq::broker
