// MessageAges finds the place in the log that parts the old messages of a topic from its young
// ones. Ages are by the wall clock, but a clock that is set ahead while this object lives makes no
// message older. One executor. Rule: RETAIN-16.
#pragma once

#include <optional>
#include <string>

#include "broker/common/local_broker.h"
#include "store/message_store.h"

namespace rmq::broker {

class MessageAges {
 public:
  // Both outlive it.
  MessageAges(const LocalBroker& self, store::MessageStore& store)
      : self_(self), store_(store), begun_(self.runtime.clock().Now()), begun_wall_(self.now()) {}

  struct Boundary {
    CommitLogOffset at;      // No younger message of the topic lies in front of this.
    bool has_older = false;  // Readers still get a message in front of it.
  };
  Result<Boundary> FindYounger(Context& ctx, const std::string& topic, milliseconds age);

 private:
  const LocalBroker& self_;
  store::MessageStore& store_;
  const Tick begun_;
  const WallTime begun_wall_;
};

}  // namespace rmq::broker
