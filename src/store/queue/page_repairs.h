// PageRepairs hands the pages of ConsumeQueues that need a repair to the one fiber that does it.
//
// A repair may search much of the log. It goes on when its readers give up, and readers of the same
// page share it. That fiber takes no lock, so a reader may hold any.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "base/result.h"
#include "base/time.h"
#include "runtime/mutex.h"
#include "store/queue/consume_queue.h"

namespace rmq::store {

class PageRepairs {
 public:
  // The entry of a lost message that a replica has brought back (HA-15).
  struct Restored {
    QueueOffset at;
    ConsumeQueueUnit entry;
    uint32_t life = 0;  // of the queue: after a truncation, the offset has another message
    bool operator==(const Restored&) const = default;
  };
  struct Request {
    std::shared_ptr<ConsumeQueue> queue;
    QueueOffset page;                  // its first entry
    bool even_if_intact = false;       // it is compared with the log, whatever its checksum says
    std::optional<Restored> restored;  // what the page lacks
    bool operator==(const Request&) const = default;
  };
  using Repair = std::function<Result<void>(Context&, const Request&)>;

  // Returns the outcome of the repair. Fails at `deadline`, and at once before Open; the request
  // stays then.
  Result<void> Submit(Context& ctx, const Request& request, Tick deadline);
  // From now on Submit waits. Serve has to follow.
  void Open() { is_open_ = true; }
  // Calls `repair` for each request, until `ctx` ends.
  void Serve(Context& ctx, const Repair& repair);

 private:
  struct Pending {
    Request request;
    std::optional<Result<void>> outcome;
  };

  std::deque<std::shared_ptr<Pending>> pending_;  // the first one may be under way
  runtime::Condition submitted_;
  runtime::Condition finished_;
  bool is_open_ = false;
};

}  // namespace rmq::store
