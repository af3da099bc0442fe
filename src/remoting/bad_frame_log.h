// BadFrameLog warns of connections that have sent undecodable bytes, at a rate that peers can't
// raise (CONN-2). The connections of one port share it. One executor.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string_view>
#include <utility>

#include "base/endpoint.h"
#include "runtime/runtime.h"

namespace rmq::remoting {

class BadFrameLog {
 public:
  void Note(runtime::Runtime& runtime, Tick now, uint64_t connection_id, const Endpoint& peer,
            std::string_view why) {
    if (now < quiet_until_) {
      ++unlogged_;
      return;
    }
    quiet_until_ = now + seconds(1);
    const int64_t unlogged = std::exchange(unlogged_, 0);
    RMQ_LOG(runtime.log(), kWarn, "remoting", "connection {} to {} closed: {}{}", connection_id,
            peer.ToString(), why,
            unlogged == 0 ? "" : fmt::format(" (and {} more since the last such line)", unlogged));
  }

 private:
  Tick quiet_until_;
  int64_t unlogged_ = 0;
};

}  // namespace rmq::remoting
