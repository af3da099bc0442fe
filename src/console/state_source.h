// StateSource is where the API takes its States from: the Poller of a live cluster, or a Playback.
// The handlers of lists and pages can't tell which. One executor.
#pragma once

#include <memory>
#include <optional>

#include "console/history.h"
#include "console/state.h"
#include "runtime/context.h"

namespace rmq::console {

class StateSource {
 public:
  virtual ~StateSource() = default;

  // The State of that time, or the newest. Never null; suspends for some milliseconds at most.
  virtual std::shared_ptr<const State> At(Context& ctx, std::optional<int64_t> time) = 0;
  // Returns when there is a new State. Fails with the Context alone.
  virtual Result<void> WaitForNews(Context& ctx) = 0;
  virtual const History& history() const = 0;
};

}  // namespace rmq::console
