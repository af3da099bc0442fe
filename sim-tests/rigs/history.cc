#include "rigs/history.h"

#include <algorithm>
#include <utility>

#include "harness/occasions.h"

namespace rmq::simtest::rigs {

History::History(Context& ctx, sim::Simulation& sim, Tally& tally, OnViolation on_violation)
    : ctx_(ctx),
      sim_(sim),
      tally_(tally),
      on_violation_(std::move(on_violation)),
      sites_(sim.draws()) {}

Ms History::now() const {
  return sim_.runtime().clock().WallNow().ms;
}

void History::Sleep(nanoseconds duration) {
  if (!is_violated_) static_cast<void>(ctx_.SleepFor(duration));
}

void History::SleepUntil(Ms time) {
  if (time > now()) Sleep(milliseconds(time - now()));
}

bool History::Await(milliseconds limit, const std::function<bool()>& is_done) {
  const Ms deadline = now() + limit.count();
  for (milliseconds pause(1); !is_done(); pause = std::min(2 * pause, milliseconds(100))) {
    if (is_violated_ || now() >= deadline) return false;
    Sleep(pause);
  }
  return true;
}

bool History::BeginCommand() {
  return DrawHappens(sim_.draws(), "command: happens", ++command_) && !is_violated_;
}

int History::Draw(runtime::Site site, int64_t bound) {
  return static_cast<int>(sim_.draws().Draw(site, command_, bound));
}

void History::Note(std::string_view text) {
  RMQ_LOG(sim_.runtime().log(), kInfo, "rig", "{}", text);
}

void History::NoteFault(const std::string& kind) {
  ++tally_.faults[kind];
  Note("fault: " + kind);
}

void History::Violate(std::string_view invariant, std::string text) {
  if (std::exchange(is_violated_, true)) return;
  on_violation_(invariant, std::move(text));
}

}  // namespace rmq::simtest::rigs
