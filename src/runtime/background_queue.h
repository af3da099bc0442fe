// The BackgroundQueue of an executor holds the fibers that work in long steps, and lets them give
// way to short requests. Fibers enter it through Context::Pace and Context::AwaitTurn.
//
// A request passes through the run queue several times. If such fibers only yielded, it would wait
// for a step of each of them at every pass. Here it waits for one step in all.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "runtime/context.h"
#include "runtime/mutex.h"

namespace rmq::runtime {

class BackgroundQueue {
 public:
  // A busy executor still grants a turn after this many passes of its run queue, or after this
  // time.
  static constexpr int kMostPasses = 8;
  static constexpr microseconds kLongestWait{500};

  // As Context::AwaitTurn.
  Result<void> Await(Context& ctx);

 private:
  Mutex next_;
};

}  // namespace rmq::runtime
