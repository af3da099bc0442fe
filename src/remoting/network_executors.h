// NetworkExecutors are the threads that read, frame, decode, encode and write for a daemon's busy
// connections. The daemon's own executor gets whole commands from them in batches, and hands
// answers back in batches; its Connection and its handlers notice no difference.
//
// A connection begins on the daemon's executor, since two changes of threads would cost a lone
// request more than its decoding. It moves once its requests keep waiting behind others, to the
// executor that has the fewest, and returns once they keep coming alone. One with TLS moves at
// once, and stays. The executors share nothing but posts.
//
// Belongs to the daemon's executor, and outlives the open time of the connections that use it.
// Rules CONN-17 to CONN-19 and CONN-21 of spec/wire/connection.md.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "remoting/stream_line.h"
#include "runtime/runtime.h"

namespace rmq::remoting {

// A Line whose stream is on a network executor.
class AwayLine : public Line {
 public:
  using Back = UniqueFunction<void(std::shared_ptr<StreamLine>)>;
  // Asks for the stream back. If that works out, this line is closed, and `back` gets the one that
  // goes on with the same owner.
  virtual void Return(Back back) = 0;
};

class NetworkExecutors {
 public:
  struct Options {
    int32_t count = 0;
    // A connection moves when so many of its requests have waited behind others. 0: after its first
    // bytes.
    int64_t move_after = 10'000;
  };
  // How many suit a machine.
  static int32_t CountFor(int32_t processors);

  // Adds the executors to `runtime`, as `name`-0, `name`-1, …
  NetworkExecutors(runtime::Runtime& runtime, std::string_view name, Options options);
  ~NetworkExecutors();

  // To be called when a handler's MaxFrameSize has changed.
  void FollowFrameSizes();
  // By executor.
  std::vector<size_t> ConnectionCounts() const;

  // --- for Connection ---
  // `waited`: the requests that have waited behind others; `alone`: those that have not.
  bool Wants(int64_t waited) const { return options_.count > 0 && waited >= options_.move_after; }
  bool Releases(int64_t alone) const { return alone >= options_.move_after / 10 + 20; }
  // Goes on with `state` on one of the executors. `owner` is called on `home`.
  std::shared_ptr<AwayLine> Adopt(StreamLine::State state, runtime::Executor& home,
                                  Line::Owner& owner, size_t max_outbound_bytes);

 private:
  struct Thread;

  const Options options_;
  std::vector<std::unique_ptr<Thread>> threads_;
};

}  // namespace rmq::remoting
