// QueueMender is the one way in which a running store repairs a ConsumeQueue: units are taken from
// the CommitLog and written in the place of
//
//   a page that is corrupt (CHECKSUM-6)                                       RepairPages
//   a stretch that the disk can't read, or that a file lacks (STORE-95)       Run
//   the holes of lost messages that a replica has brought back (HA-15)        Restore
//
// A start does not know the queues' bounds yet, and replays the log instead (recovery.h).
// Part of one MessageStore, on its executor; any number of fibers may call.
#pragma once

#include <functional>
#include <optional>
#include <span>

#include "base/result.h"
#include "store/queue/consume_queue_store.h"
#include "store/repair/unit_search.h"
#include "store/store_state.h"
#include "store/write/appender.h"
#include "store/write/checkpointer.h"

namespace rmq::store {

class QueueMender {
 public:
  QueueMender(StoreState& state, Appender& appender, Checkpointer& checkpointer)
      : state_(state), appender_(appender), checkpointer_(checkpointer), search_(state) {}

  // A reader has not found message `at` where `unit` says, for the reason `why` (STORE-78). Returns
  // a unit that leads to it. Empty: it has expired, or is lost, which has been noted.
  Result<std::optional<ConsumeQueueUnit>> FindMessage(Context& ctx,
                                                      const ConsumeQueueStore::QueueRef& queue,
                                                      QueueOffset at, const ConsumeQueueUnit& unit,
                                                      const Error& why);

  // Serves the PageRepairs until `ctx` ends: a fiber of the store.
  void RepairPages(Context& ctx);
  // Mends the files at which reading or writing has failed, until `ctx` ends: a fiber of the store.
  void Run(Context& ctx);

  // Gives the queues the units that they lack for `copies`, which are in the log again.
  // REQUIRES: the Checkpointer's lock.
  Result<void> Restore(Context& ctx, std::span<const Appender::Copy> copies);

 private:
  Result<void> RepairPage(Context& ctx, const PageRepairs::Request& request);
  Result<void> MendNextStretch(Context& ctx);
  Result<void> WriteRepairedPages(Context& ctx);
  Result<void> WriteDurably(Context& ctx, const std::function<Result<void>()>& write);

  StoreState& state_;
  Appender& appender_;
  Checkpointer& checkpointer_;
  UnitSearch search_;
};

}  // namespace rmq::store
