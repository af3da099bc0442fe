// Truncation brings everything that follows the CommitLog back to one point, together: the log's
// files, the queues' units and files, the index, the tail in memory, the checkpoint and the
// positions of the store (STORE-73, spec/store/recovery.md).
//
//   checkpoint lowered ─► log, later files first ─► queue files ─► index ─► positions
//
// Wherever the power goes in between, the next start finds a whole store that ends somewhere
// between the point and the old end; whoever truncates then does it again.
//
// Recovery uses it for what a crash has left, LocalMessageStore::TruncateTo for a store that is
// open: a replica's log that differs from its master's.
#pragma once

#include <optional>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/file_system.h"
#include "store/store_state.h"

namespace rmq::store {

class Truncation {
 public:
  struct Point {
    CommitLogOffset end;  // a record begins, or would begin, there
    WallTime last_time;   // the store time of the last message in front of it
    // What the checkpoint may promise meanwhile: the queues in memory, and their files, have the
    // units of all messages in [queues_begin, queues_end).
    CommitLogOffset queues_end;
    CommitLogOffset queues_begin;
  };

  explicit Truncation(StoreState& state) : state_(state), directory_(*state.directory) {}

  // REQUIRES: nobody appends, syncs, indexes or writes checkpoints; the queues in memory hold no
  // unit behind point.end. After a failure the store must not go on.
  Result<void> To(Context& ctx, const Point& point);

  // The queues are about to be built again: nobody may believe what is only half done, though it
  // have the sums of the checkpoint. REQUIRES: there are none in memory.
  Result<void> PromiseNoQueues(Context& ctx);

  // Before a log that begins behind 0 is cut to 0: removes all queues, which would keep the offsets
  // of expired messages, and the expired files.
  Result<void> DropExpired(Context& ctx);

  // The store time of the newest message that has a unit; 0: there is none.
  Result<WallTime> NewestTime(Context& ctx);
  // Its unit; empty: there is none, or it has expired.
  Result<std::optional<ConsumeQueueUnit>> NewestUnit(Context& ctx);

 private:
  Result<void> LowerCheckpoint(Context& ctx, const Point& point);
  Result<void> OpenAndWrite(Context& ctx, const Checkpoint& checkpoint);

  StoreState& state_;
  runtime::Directory& directory_;
};

}  // namespace rmq::store
