// BackgroundTurns lets fibers that work in long steps give way to short requests.
//
// A request passes through the run queue several times. If such fibers only yielded, it would wait
// for a step of each of them at every pass. Here it waits for one step in all.
//
// It belongs to one executor, and outlives the fibers that wait in it.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "runtime/context.h"
#include "runtime/mutex.h"

namespace rmq::runtime {

class BackgroundTurns {
 public:
  // A busy executor still grants a turn after this many passes of its run queue, or after this
  // time.
  static constexpr int kMostPasses = 8;
  static constexpr microseconds kLongestWait{500};

  // Returns when the caller may do its next step: the callers before it have had their turns, and
  // nothing else is ready to run. It fails only if `ctx` ends.
  Result<void> Await(Context& ctx);

 private:
  Mutex next_;
};

}  // namespace rmq::runtime
