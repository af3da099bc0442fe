#include "runtime/acceptor.h"

#include <utility>

#include "base/marks.h"

namespace rmq::runtime {

void RefusalCounter::Note(uint16_t port, std::string_view why) {
  constexpr uint64_t kRefusalsPerLine = 1000;
  if (count_++ % kRefusalsPerLine != 0) return;
  RMQ_LOG(log_, kWarn, area_, "port {}: {} connections refused so far: {}", port, count_, why);
}

void AcceptAll(Context& ctx, Listener& listener, Log& log, AcceptOptions options) {
  RefusalCounter refusals(log, options.area);
  const uint16_t port = listener.local().port;
  // A flood of connections must leave the executor time for its other work.
  while (ctx.Yield().has_value()) {
    Result<std::unique_ptr<Stream>> stream = listener.Accept(ctx);
    if (stream.has_value()) {
      if (!options.admit(*std::move(stream))) refusals.NoteNoRoom(port);
    } else if (stream.error().code() == ErrorCode::kUnavailable) {
      refusals.Note(port, stream.error().message());
    } else if (ctx.Check().has_value()) {
      RMQ_REACHED("runtime: accept fails");
      RMQ_LOG(log, kWarn, options.area, "port {}: accept: {}", port, stream.error().ToString());
      static_cast<void>(ctx.SleepFor(options.pause));
    }
  }
}

}  // namespace rmq::runtime
