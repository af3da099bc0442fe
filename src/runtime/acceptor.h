// The loop that takes the connections of a Listener, for every port of every daemon (CONN-10).
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "base/time.h"
#include "base/unique_function.h"
#include "runtime/log.h"
#include "runtime/network.h"

namespace rmq::runtime {

struct AcceptOptions {
  std::string_view area;                  // of its lines in the log
  nanoseconds pause = milliseconds(100);  // after a failed accept, mostly for want of descriptors
  // False: it had no room, and has dropped the stream. Must not suspend.
  UniqueFunction<bool(std::unique_ptr<Stream>)> admit;
};

// Returns when `ctx` ends; no failure of the listener ends it. Refused connections are logged once
// in a thousand.
void AcceptAll(Context& ctx, Listener& listener, Log& log, AcceptOptions options);

}  // namespace rmq::runtime
