// FloorKeeper makes the queues follow the Floors: it finds the first offset of each above its
// floor, and removes the light queues that have ended. Rules: RETAIN-15, LITE-9.
//
// Part of one MessageStore, on its executor.
#pragma once

#include <string>
#include <vector>

#include "runtime/mutex.h"
#include "store/store_state.h"
#include "store/write/checkpointer.h"

namespace rmq::store {

class FloorKeeper {
 public:
  // All outlive it.
  FloorKeeper(StoreState& state, Checkpointer& checkpointer)
      : state_(state), checkpointer_(checkpointer) {}

  // Until `ctx` ends or the store fails.
  void Run(Context& ctx);
  // As MessageStore::SettleFloors.
  Result<void> Settle(Context& ctx);

 private:
  Result<void> SettleTopic(Context& ctx, const std::string& topic);
  Result<void> SettleQueue(Context& ctx, const ConsumeQueueStore::QueueRef& queue);
  Result<void> RemoveEnded(Context& ctx);

  StoreState& state_;
  Checkpointer& checkpointer_;
  runtime::Mutex settling_;
  std::vector<ConsumeQueueStore::QueueRef> ended_;
};

}  // namespace rmq::store
