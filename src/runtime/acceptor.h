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

// Logs one in a thousand refused connections. One executor.
class RefusalCounter {
 public:
  RefusalCounter(Log& log, std::string_view area) : log_(log), area_(area) {}

  void Note(uint16_t port, std::string_view why);
  void NoteNoRoom(uint16_t port) { Note(port, "as many are open as there may be"); }

 private:
  Log& log_;
  const std::string_view area_;
  uint64_t count_ = 0;
};

struct AcceptOptions {
  std::string_view area;                  // of its lines in the log
  nanoseconds pause = milliseconds(100);  // after a failed accept, mostly for want of descriptors
  // False: it had no room, and has dropped the stream. Must not suspend.
  UniqueFunction<bool(std::unique_ptr<Stream>)> admit;
};

// Returns when `ctx` ends; no failure of the listener ends it.
void AcceptAll(Context& ctx, Listener& listener, Log& log, AcceptOptions options);

}  // namespace rmq::runtime
