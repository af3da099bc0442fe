#include "runtime/acceptor.h"

#include <utility>

#include "base/marks.h"

namespace rmq::runtime {

void AcceptAll(Context& ctx, Listener& listener, Log& log, AcceptOptions options) {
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
      RMQ_REACHED("runtime: accept fails");
      RMQ_LOG(log, kWarn, options.area, "port {}: accept: {}", listener.local().port,
              stream.error().ToString());
      static_cast<void>(ctx.SleepFor(options.pause));
    }
  }
}

}  // namespace rmq::runtime
