// RetryMover copies a group's pop retries to its pull retries (pop_target.h) once its members pull:
// those never read the former. Only a master uses it. One executor. Rule: POP-21.
#pragma once

#include <vector>

#include "broker/pop/pop_target.h"
#include "broker/produce/retry_processor.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"

namespace rmq::broker {

class RetryMover {
 public:
  // All outlive it.
  RetryMover(store::MessageStore& store, Metadata& metadata, RetryProcessor& retries)
      : store_(store), metadata_(metadata), retries_(retries) {}

  // Until `ctx` ends.
  void Run(Context& ctx);

 private:
  std::vector<PopTarget> QueuesLeftBehind(Context& ctx);
  Result<void> Move(Context& ctx, const PopTarget& queue);

  store::MessageStore& store_;
  Metadata& metadata_;
  RetryProcessor& retries_;
};

}  // namespace rmq::broker
