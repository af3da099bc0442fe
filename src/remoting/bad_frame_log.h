// BadFrameLog warns of connections that have sent undecodable bytes, at a rate that peers can't
// raise (CONN-2). The connections of one port share it. One executor.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/endpoint.h"
#include "runtime/log_throttle.h"
#include "runtime/runtime.h"

namespace rmq::remoting {

class BadFrameLog {
 public:
  void Note(runtime::Runtime& runtime, Tick now, uint64_t connection_id, const Endpoint& peer,
            std::string_view why) {
    if (!throttle_.Admit(now)) return;
    RMQ_LOG(runtime.log(), kWarn, "remoting", "connection {} to {} closed: {}{}", connection_id,
            peer.ToString(), why, throttle_.TakeSuffix());
  }

 private:
  runtime::LogThrottle throttle_{/*most_lines=*/1, seconds(1)};
};

}  // namespace rmq::remoting
