// Health is the service grpc.health.v1.Health of one worker. It needs no signature (PROXY-32).
// One executor.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "http2/session.h"

namespace rmq::proxy {

class Health {
 public:
  static bool Serves(const http2::Call& call);

  // As in http2::CallHandler. REQUIRES: Serves(*call).
  void MessageArrived(const http2::CallPtr& call, std::string_view message);

  // Watchers are told of a change.
  void SetServing(bool serving);
  // Tells the watchers NOT_SERVING, and ends their calls.
  void Stop();

 private:
  struct Watcher {
    http2::CallPtr call;
    bool knows_service = false;
  };

  std::map<uint64_t, Watcher> watchers_;  // by a running number; the sessions' budget bounds them
  uint64_t last_watcher_ = 0;
  bool serving_ = false;
  bool stopped_ = false;
};

}  // namespace rmq::proxy
