#include "broker/stop_delay.h"

#include <string_view>

namespace rmq::broker {
namespace {

constexpr milliseconds kClientCountInterval{100};

}  // namespace

void StopDelay::Start(runtime::Gate& gate) {
  if (!is_wanted()) {
    if (core_.config.shutdown_forward_ms == 0) return;
    RMQ_LOG(core_.runtime.log(), kWarn, "broker",
            "{}: shutdownForwardMillis has no effect without DLedger or controller mode",
            core_.settings.schema().Find("shutdownForwardMillis")->place);
    return;
  }
  core_.runtime.executor().Spawn(gate, "delay the stop", [this](Context& ctx) {
    Context running = ctx.WithCancellation(core_.runtime.stop());
    static_cast<void>(running.SleepUntil(kNever));
    if (ctx.Check().has_value() && frontend_.connection_count() > 0) Forward(ctx);
    over_.Cancel();
  });
}

void StopDelay::Forward(Context& ctx) {
  RMQ_LOG(
      core_.runtime.log(), kInfo, "broker",
      "before it stops, this member leaves the routes and forwards its clients' requests for up "
      "to {} ms (shutdownForwardMillis). A second signal ends that",
      core_.config.shutdown_forward_ms);
  core_.replication->BeginStopping();
  core_.metadata.topics().changed().NotifyAll();  // Registration waits for this.

  Context impatient = ctx.WithCancellation(second_stop_ == nullptr ? over_ : *second_stop_);
  Context timed = impatient.WithTimeout(milliseconds(core_.config.shutdown_forward_ms));
  while (frontend_.connection_count() > 0 && timed.SleepFor(kClientCountInterval).has_value()) {
  }
  if (!ctx.Check().has_value()) return;
  std::string_view why = "its time is over";
  if (frontend_.connection_count() == 0) {
    why = "no client is left";
  } else if (!impatient.Check().has_value()) {
    why = "there was a second signal";
  }
  RMQ_LOG(core_.runtime.log(), kInfo, "broker", "forwarding ends: {}", why);
}

}  // namespace rmq::broker
