// The state of a send between its attempts. For the source files of Producer alone.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "client/producer/producer.h"

namespace rmq::client {

// What one attempt came to.
struct Producer::Outcome {
  Result<SendResult> result;
  bool retry = false;  // another attempt may help
};

// The attempts of one send.
struct Producer::Round {
  std::optional<MessageQueue> bound;
  RoutePtr route;               // unless it is bound
  std::set<std::string> tried;  // brokers
  std::set<std::string> busy;   // those whose last answer was SYSTEM_BUSY
  int attempts_left = 0;
  std::optional<SendResult> stored;
  std::optional<Error> maybe_stored;  // of an attempt whose outcome is unknown
  std::optional<Error> last;
};

}  // namespace rmq::client
