// A Pin keeps the log's files from expiring while one of their records is still needed (RETAIN-12).
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/ids.h"

namespace rmq::store {

struct Pin {
  enum class Holder : uint8_t {
    kTimer,
    kDelay,
    kTransaction,
    kReplica,  // It has not copied the records yet.
    kMaster,   // This follower lets a file expire only after its master has (HA-7).
    kTables,
    kRecovery,
    kKept,   // The extract of its kept messages has failed, for the reason in `name`.
    kStart,  // The broker does not know yet what it needs.
  };

  CommitLogOffset from{INT64_MAX};  // The default pins nothing.
  Holder holder = Holder::kStart;
  std::string name;  // The replica's id, or words about the message. It may be empty.
};

// The pin that holds more of the log; `first` if they are equal.
inline Pin Older(Pin first, Pin second) {
  return second.from < first.from ? std::move(second) : std::move(first);
}

}  // namespace rmq::store
