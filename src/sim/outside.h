// Outside is the world beyond a simulation: a source of inputs that no seed determines, such as
// the bytes of real clients. The scheduler asks it whenever nothing is ready to run. A run is then
// a function of its options and of these answers. Rule SIM-OUT-1 of spec/sim/network.md.
#pragma once

#include <optional>

#include "base/time.h"

namespace rmq::sim {

class Outside {
 public:
  virtual ~Outside() = default;

  // Returns the time of the next input, which lies in [now, next_event). Empty: the event comes
  // first. It may block the thread, and so sets the pace of the run.
  virtual std::optional<Tick> AwaitInput(Tick now, Tick next_event) = 0;
  // Called once for each time that AwaitInput has returned, at that time and between two steps.
  virtual void DeliverInput() = 0;
};

}  // namespace rmq::sim
