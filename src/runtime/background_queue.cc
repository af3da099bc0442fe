#include "runtime/background_queue.h"

#include "runtime/executor.h"

namespace rmq::runtime {

Result<void> BackgroundQueue::Await(Context& ctx) {
  RMQ_TRY(const Mutex::Guard is_next, next_.Lock(ctx));
  Executor& executor = ctx.executor();
  // A post passes through the driver, which looks at the sockets meanwhile. So the requests that
  // arrived during the last step are in the run queue afterwards.
  Waiter polled(ctx);
  executor.Post([&polled] { polled.Wake(); });
  polled.WaitForWake();
  const Tick until = ctx.Now() + kLongestWait;
  for (int pass = 0; pass < kMostPasses && executor.ready_count() > 0 && ctx.Now() < until;
       ++pass) {
    RMQ_TRY(ctx.Yield());
  }
  return ctx.Check();
}

}  // namespace rmq::runtime
