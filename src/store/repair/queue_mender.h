// QueueMender is the one way in which a running store mends a ConsumeQueue: the units of a stretch
// are taken from the CommitLog and written in its place. A stretch is
//
//   one unit that does not lead to its message (STORE-78)                     Correct
//   a page that the disk can't read, or what a file lacks (STORE-95)          Run
//   the units of lost messages that a replica has brought back (HA-15)        Restore
//
// A start does not know the queues' bounds yet, and replays the log instead (recovery.h).
// Part of one MessageStore, on its executor; any number of fibers may call.
#pragma once

#include <functional>
#include <optional>
#include <span>

#include "base/result.h"
#include "store/queue/consume_queue_store.h"
#include "store/record_reader.h"
#include "store/repair/unit_search.h"
#include "store/store_state.h"
#include "store/write/appender.h"
#include "store/write/checkpointer.h"

namespace rmq::store {

class QueueMender {
 public:
  QueueMender(StoreState& state, Appender& appender, Checkpointer& checkpointer,
              RecordReader& records)
      : state_(state), appender_(appender), checkpointer_(checkpointer), search_(state, records) {}

  // `unit` of message `at` does not lead to it, as `why` says. Returns the right one. Empty: the
  // message is lost, which has been noted.
  Result<std::optional<ConsumeQueueUnit>> Correct(Context& ctx,
                                                  const ConsumeQueueStore::QueueRef& queue,
                                                  QueueOffset at, const ConsumeQueueUnit& unit,
                                                  const Error& why);

  // Mends the files at which reading or writing has failed, until `ctx` ends: a fiber of the store.
  void Run(Context& ctx);

  // Gives the queues the units that they lack for `copies`, which are in the log again.
  // REQUIRES: the Checkpointer's lock.
  Result<void> Restore(Context& ctx, std::span<const Appender::Copy> copies);

 private:
  Result<void> MendNextStretch(Context& ctx);
  Result<void> WriteDurably(Context& ctx, const std::function<Result<void>()>& write);

  StoreState& state_;
  Appender& appender_;
  Checkpointer& checkpointer_;
  UnitSearch search_;
};

}  // namespace rmq::store
