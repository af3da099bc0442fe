// Checkpointer follows the log with the files that are derived from it, and writes the checkpoint
// that says how far they have come, so that the next start need not begin at the first message.
//
//   log ─► queue files ─► index files ─► damage, deletions ─► snapshots ─► checksums ─► checkpoint
//
// What a checkpoint promises is durable before it is written (spec/store/recovery.md).
//
// Part of one MessageStore, on its executor. One fiber runs it, any may call; whoever removes
// something that a checkpoint counts holds its lock.
#pragma once

#include <optional>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/mutex.h"
#include "store/files/checkpoint.h"
#include "store/queue/queue_snapshot.h"
#include "store/store_state.h"
#include "store/write/appender.h"

namespace rmq::store {

class Checkpointer {
 public:
  // Both outlive it.
  Checkpointer(StoreState& state, Appender& appender) : state_(state), appender_(appender) {}

  // Brings queues to their files soon after they have grown, and writes a checkpoint from time to
  // time, until `ctx` is cancelled or the store fails. REQUIRES: one was written.
  void Run(Context& ctx);

  // While the guard lives, only its holder writes checkpoints, removes or truncates: nobody else
  // may see half of that.
  Result<runtime::Mutex::Guard> Lock(Context& ctx) { return busy_.Lock(ctx); }

  // Makes everything durable and promises it. `clean_exit`: nothing comes after it.
  Result<void> Write(Context& ctx, bool clean_exit);
  // The same. REQUIRES: the lock is held.
  Result<void> WriteLocked(Context& ctx, bool clean_exit);
  // Tells the checkpoint on the disk where the log begins now. REQUIRES: the lock is held, and only
  // messages before promised() have expired.
  Result<void> WriteFrontLocked(Context& ctx);
  // The log before this is promised by the checkpoint on the disk, with all queues' units.
  // REQUIRES: one was written.
  CommitLogOffset promised() const { return last_.positions->queues_durable; }
  // The checkpoint of a clean exit is written: nothing may follow it.
  bool closed() const { return last_.positions.has_value() && last_.positions->clean_exit; }

  // To be called before queues lose something that their snapshot says they have. REQUIRES: the
  // lock is held.
  Result<void> ForgetQueueSnapshot(Context& ctx);
  // To be called before whole queues are removed or begin anew (STORE-110). It needs no space.
  // REQUIRES: the lock is held.
  Result<void> PrepareRemoval(Context& ctx);
  // The same if the reason for the removal is in the log, where a power cut must not take it.
  Result<void> SyncLogAndPrepareRemoval(Context& ctx);
  // Brings what is synced of the log to the queues' files, which are not synced yet.
  Result<void> WriteQueuesBack(Context& ctx);

 private:
  bool IndexIsFarBehind() const;
  Result<void> FlushIndex(Context& ctx, Checkpoint& checkpoint, ChecksumFiles::Saved& checksums);
  Result<std::optional<Checkpoint::Checksums>> SaveChecksums(Context& ctx,
                                                             const ChecksumFiles::Saved& checksums);
  std::optional<QueueSnapshot> TakeQueueSnapshot() const;
  Result<void> SaveQueueSnapshot(Context& ctx, const std::optional<QueueSnapshot>& snapshot);
  Result<void> SaveUnwrittenQueues(Context& ctx);

  StoreState& state_;
  Appender& appender_;
  runtime::Mutex busy_;
  Checkpoint last_;                   // as it is on the disk; empty before the first one
  bool has_queue_snapshot_ = true;    // perhaps
  bool has_unwritten_queues_ = true;  // a file of them; perhaps
};

}  // namespace rmq::store
