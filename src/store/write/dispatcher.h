// Dispatcher makes the messages of a committed batch readable: it appends their units to the
// ConsumeQueues, tells whoever waits for them, and hands their keys to the index.
//
// Part of one MessageStore, on its executor.
#pragma once

#include <utility>

#include "base/unique_function.h"
#include "store/store_state.h"
#include "store/write/write_batch.h"

namespace rmq::store {

class Dispatcher {
 public:
  using Arrived = UniqueFunction<void(const MessageArrival&)>;

  // `state` outlives it. `arrived` is called for each message that becomes readable.
  Dispatcher(StoreState& state, Arrived arrived) : state_(state), arrived_(std::move(arrived)) {}

  // `committed` is false at a replica, which learns the commit position from its master (HA-9).
  // REQUIRES: all in front of the batch is readable.
  void Dispatch(WriteBatch& batch, bool committed);

 private:
  StoreState& state_;
  Arrived arrived_;
};

}  // namespace rmq::store
