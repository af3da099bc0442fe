// The loop that takes the connections of a Listener, for every port of every daemon (CONN-10).
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "base/unique_function.h"
#include "runtime/log.h"
#include "runtime/network.h"

namespace rmq::runtime {

struct AcceptOptions {
  std::string_view area;    // of its lines in the log
  milliseconds pause{100};  // after a failed accept, mostly for want of descriptors
  // False: it had no room, and has dropped the stream. Must not suspend.
  UniqueFunction<bool(std::unique_ptr<Stream>)> admit;
};

// Returns when `ctx` ends; no failure of the listener ends it. Refused connections are logged once
// in a thousand.
inline void AcceptAll(Context& ctx, Listener& listener, Log& log, AcceptOptions options) {
  constexpr uint64_t kRefusalsPerLine = 1000;
  uint64_t refused = 0;
  const auto note_refusal = [&](std::string_view why) {
    if (refused++ % kRefusalsPerLine != 0) return;
    RMQ_LOG(log, kWarn, options.area, "port {}: {} connections refused so far: {}",
            listener.local().port, refused, why);
  };
  // A flood of connections must leave the executor time for its other work.
  while (ctx.Yield().has_value()) {
    Result<std::unique_ptr<Stream>> stream = listener.Accept(ctx);
    if (stream.has_value()) {
      if (!options.admit(*std::move(stream))) note_refusal("as many are open as there may be");
    } else if (stream.error().code() == ErrorCode::kUnavailable) {
      note_refusal(stream.error().message());
    } else if (ctx.Check().has_value()) {
      RMQ_LOG(log, kWarn, options.area, "port {}: accept: {}", listener.local().port,
              stream.error().ToString());
      static_cast<void>(ctx.SleepFor(options.pause));
    }
  }
}

}  // namespace rmq::runtime
