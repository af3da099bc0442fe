// StopDelay keeps a member of an elected group at work after a stop signal, for clients that still
// have its address in their routes. Meanwhile the member hands over, leaves the routes, and
// forwards as any follower does. One executor. Rules: BROKER-135 to BROKER-137.
#pragma once

#include "broker/broker_core.h"
#include "broker/frontend.h"

namespace rmq::broker {

class StopDelay {
 public:
  // All outlive it. `second_stop` may be null.
  StopDelay(BrokerCore& core, const Frontend& frontend, runtime::Cancellation* second_stop)
      : core_(core), frontend_(frontend), second_stop_(second_stop) {}

  // Starts to wait for the signal. Close `gate` before this dies. REQUIRES: the core has its
  // replication.
  void Start(runtime::Gate& gate);
  // Cancelled when the broker is to stop serving. Without a delay this is the signal itself.
  runtime::Cancellation& over() { return is_wanted() ? over_ : core_.runtime.stop(); }

 private:
  [[nodiscard]] bool is_wanted() const {
    return core_.config.shutdown_forward_ms > 0 && core_.config.ha.elects();
  }
  void Forward(Context& ctx);

  BrokerCore& core_;
  const Frontend& frontend_;
  runtime::Cancellation* const second_stop_;
  runtime::Cancellation over_;
};

}  // namespace rmq::broker
