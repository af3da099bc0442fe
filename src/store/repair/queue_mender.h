// QueueMender repairs the ConsumeQueues of a running store. There is one repair: the entries of a
// page are taken from the CommitLog, and replace that page (STORE-95). It serves
//
//   a page that is corrupt or unreadable, or that its file lacks (CHECKSUM-6)
//   a page that may have been wrong before it got its checksum (CHECKSUM-7)
//   a page that lacks a message which a replica has brought back (HA-15)
//
// A start does not know the queues' bounds yet, and replays the log instead (recovery.h).
// Part of one MessageStore, on its executor; any number of fibers may call.
#pragma once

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
  // Looks for more bad pages in each file that has failed or was repaired, and makes repaired pages
  // durable, until `ctx` ends: a fiber of the store.
  void CheckFiles(Context& ctx);

  // Gives the queues the units that they lack for `copies`, which are in the log again.
  // REQUIRES: the Checkpointer's lock.
  Result<void> Restore(Context& ctx, std::span<const Appender::Copy> copies);

 private:
  Result<void> RepairPage(Context& ctx, const PageRepairs::Request& request);
  void LogRepair(const PageRepairs::Request& request, const QueuePages::Page& page);
  Result<void> CheckSuspects(Context& ctx);

  StoreState& state_;
  Appender& appender_;
  Checkpointer& checkpointer_;
  UnitSearch search_;
  bool needs_checkpoint_ = false;  // A page was replaced since the last one that this wrote.
};

}  // namespace rmq::store
