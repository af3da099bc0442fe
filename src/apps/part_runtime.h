// PartRuntime is the world as one of several daemons in a process sees it: everything is shared,
// except that each has a stop() of its own, so that they can be stopped one after the other.
//
// Made by a program's main fiber; outlives the daemon. Belongs to the executor of `world`.
#pragma once

#include "runtime/forwarding_runtime.h"

namespace rmq::apps {

class PartRuntime final : public runtime::ForwardingRuntime {
 public:
  using ForwardingRuntime::ForwardingRuntime;

  runtime::Cancellation& stop() override { return stop_; }

 private:
  runtime::Cancellation stop_;
};

}  // namespace rmq::apps
