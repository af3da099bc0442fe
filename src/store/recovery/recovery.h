// Recovery brings the files of a store that has ended in any way into one consistent state: it
// finds the end of the log, cuts everything to it, rebuilds the derived state from where the
// checkpoint stops promising it, and makes the result durable (spec/store/recovery.md).
//
// MessageStore::Open runs it once, before anybody else uses the store.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "store/files/checkpoint.h"
#include "store/files/failing_pages.h"
#include "store/log/log_scanner.h"
#include "store/queue/queue_snapshot.h"
#include "store/recovery/queue_replay.h"
#include "store/store_state.h"

namespace rmq::store {

// STORE-91: whether a start may go on without a small file that it can't load for the reason `why`.
// The error has advice for the operator.
Result<void> AcceptLossOfFile(const StoreState& state, const Error& why);

// STORE-91: calls `read` for a small file, and repeats that before the start would give the file
// up.
template <typename Read>
auto ReadBeforeGivingUp(Context& ctx, const StoreState& state, const Read& read) {
  return state.options.accept_data_loss ? RepeatUntilSectorIsBad(ctx, read) : read();
}

class Recovery {
 public:
  // `checkpoint` is what the earlier run wrote last; `was_aborted`: its mark of a running store is
  // still there.
  Recovery(StoreState& state, std::optional<Checkpoint> checkpoint, bool was_aborted)
      : state_(state),
        directory_(*state.directory),
        checkpoint_(std::move(checkpoint)),
        was_aborted_(was_aborted) {}

  // Fills in state.log, queues, index and the offsets. kCorruption: bytes that the checkpoint
  // promises are missing or wrong; nothing was changed, unless options allow the loss.
  // kWouldBlock: what the disk returns has changed meanwhile, and the start has to begin anew.
  Result<void> Run(Context& ctx);

 private:
  // Of the checkpoint; null: there is none, or it is Java's.
  const Checkpoint::Positions* promises() const {
    return checkpoint_.has_value() && checkpoint_->positions.has_value() ? &*checkpoint_->positions
                                                                         : nullptr;
  }
  // A disk that has lost a file which the checkpoint names may also have lost a later checkpoint.
  bool clean() const {
    return !damaged_ && !was_aborted_ && !checksums_.is_lost && promises() != nullptr &&
           promises()->clean_exit;
  }
  // The last run was one of Java's broker.
  bool java_has_run() const { return checkpoint_.has_value() && promises() == nullptr; }

  Result<void> Open(Context& ctx);
  Result<void> LoadStateFiles(Context& ctx);
  Result<void> RepairStateFiles(Context& ctx);
  Result<void> LoadChecksums(Context& ctx);
  Result<void> ForgetOverwrittenDamage(Context& ctx);
  void ForgetExpired();

  Result<CommitLogOffset> ScanStart(Context& ctx);
  Result<CommitLogOffset> ScanStartByTimes(Context& ctx);
  Result<std::optional<wire::StoredMessage>> FirstMessage(Context& ctx, CommitLogOffset file);

  Result<void> FindEnd(Context& ctx, CommitLogOffset start);
  bool IsDamage(CommitLogOffset at, CommitLogOffset records_end) const;
  bool IsPromised(CommitLogOffset at, WallTime last_time) const;
  Result<bool> GoesOnBehind(Context& ctx, CommitLogOffset at, WallTime last_time);
  int64_t MostUnreadable() const;
  ScanOptions scan_options() const;

  Result<void> CheckPromises(Context& ctx);
  Result<void> GoOnWithout(Context& ctx, const std::string& lost);
  Result<void> GoOnWithoutEnd(Context& ctx, const std::string& lost);

  Result<bool> LoadJavasQueues(Context& ctx);
  CommitLogOffset DispatchedEnd() const;
  Result<bool> LoadQueuesUpTo(Context& ctx, CommitLogOffset start);
  Result<bool> LoadFromSnapshotOrFiles(Context& ctx, CommitLogOffset start);
  Result<bool> LoadFromSnapshot(Context& ctx, CommitLogOffset start);
  Result<bool> LoadFromFiles(Context& ctx, CommitLogOffset start);
  [[nodiscard]] bool ChecksumsEndAt(CommitLogOffset start) const;
  ConsumeQueueStore::Totals PromisedTotals() const;
  ConsumeQueueStore::Totals TotalsWithoutRemoved(CommitLogOffset start) const;
  CommitLogOffset PromisedBegin() const;
  Result<bool> UnitsMatchLog(Context& ctx);
  std::vector<ConsumeQueueStore::QueueRef> DeletedQueues(CommitLogOffset start) const;
  Result<void> FinishDeletions(Context& ctx,
                               const std::vector<ConsumeQueueStore::QueueRef>& deleted);
  Result<bool> CheckNewest(Context& ctx);
  Result<void> CheckRebuild(Context& ctx);

  Result<void> Settle(Context& ctx, CommitLogOffset queues_end);
  CommitLogOffset DurableUntil() const;
  Result<void> RebuildQueues(Context& ctx, QueueReplay& replay);
  Result<void> NoteAsUnwritten(Context& ctx, const std::vector<QueueState>& queues);
  Result<void> RecoverIndex(Context& ctx);

  StoreState& state_;
  runtime::Directory& directory_;
  const std::optional<Checkpoint> checkpoint_;
  const bool was_aborted_;
  bool damaged_ = false;               // bytes are given up that were promised
  bool restored_ = false;              // the queues are those of the snapshot
  std::vector<QueueState> unwritten_;  // queues whose files do not say where they end
  ChecksumFiles::Saved checksums_;
  std::vector<QueueChecksums::Saved> queue_checksums_;  // views of checksums_
  CommitLogOffset end_;
  std::optional<CommitLogOffset> rewritten_from_;
  WallTime last_time_;
  std::string end_reason_;
};

}  // namespace rmq::store
