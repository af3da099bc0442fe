// Charges a pull or a pop that waits for messages to the memory budget. Rule BROKER-141.
#pragma once

#include <cstddef>
#include <optional>

#include "filter/message_selector.h"
#include "remoting/memory_budget.h"
#include "remoting/memory_share.h"

namespace rmq::broker {

// `text_bytes` is the size of the strings in the request's header. Empty: the share is used up.
inline std::optional<remoting::MemoryShare::Charge> ChargeLongPoll(
    remoting::MemoryBudget& memory, size_t text_bytes, const filter::MessageSelector& selector) {
  // The request with its timer, and its nodes in the tables of the hold.
  constexpr size_t kBytesOfPoll = 1024;
  // A tag is in two sets, by its name and by its hash.
  constexpr size_t kBytesOfTag = 128;
  return memory.long_polls().TryCharge(kBytesOfPoll + text_bytes +
                                       selector.tag_count() * kBytesOfTag);
}

}  // namespace rmq::broker
