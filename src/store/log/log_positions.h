// LogPositions says how far the CommitLog of a store has come, and asserts their order (STORE-101):
//
//   committed ≤ readable ≤ held ≤ written          synced ≤ held
//
// Each of these only grows, until the log is cut.
#pragma once

#include <algorithm>

#include "base/assert.h"
#include "base/ids.h"

namespace rmq::store {

class LogPositions {
 public:
  // The end of what is in the page cache.
  CommitLogOffset written() const { return written_; }
  // The end of what is on the disk.
  CommitLogOffset synced() const { return synced_; }
  // The end of what is written or synced, as its flush mode promises.
  CommitLogOffset held() const { return held_; }
  // The end of what replicas may copy (HA-5). It includes the batch that a leader is writing.
  CommitLogOffset offered() const { return needs_quorum_ ? std::max(written_, writing_) : held_; }
  // The end of what is dispatched to the ConsumeQueues.
  CommitLogOffset readable() const { return readable_; }
  // The end of what no election takes back. It is readable(), except at a DLedger follower.
  CommitLogOffset committed() const { return committed_; }

  bool needs_quorum() const { return needs_quorum_; }

  // The bytes from written() to `end` are in the hot tail, and their write begins (HA-37).
  void OfferUnwritten(CommitLogOffset end) {
    RMQ_ASSERT(needs_quorum_ && written_ < end);
    writing_ = end;
  }
  // Their write has failed.
  void WithdrawUnwritten() { writing_ = written_; }
  void MarkWritten(CommitLogOffset end) { Advance(written_, end); }
  void MarkHeld(CommitLogOffset end) { Advance(held_, end); }
  void MarkSynced(CommitLogOffset end) {
    held_ = std::max(held_, end);
    Advance(synced_, end);
  }
  void MarkReadable(CommitLogOffset end) {
    Advance(readable_, end);
    if (!needs_quorum_) committed_ = end;
  }
  // Takes as much of `end` as is readable here.
  void MarkCommitted(CommitLogOffset end) {
    committed_ = std::max(committed_, std::min(end, readable_));
  }

  // From now on only MarkCommitted commits. What the log has behind `begin` is not committed yet.
  void RequireQuorum(CommitLogOffset begin) {
    needs_quorum_ = true;
    committed_ = std::min(begin, readable_);
  }
  // The first step of a cut: readers see nothing behind `end`.
  void HideFrom(CommitLogOffset end) {
    RMQ_ASSERT(end <= readable_);
    readable_ = end;
    committed_ = std::min(committed_, end);
  }
  // The log was recovered, cut or begun, and ends at `end`, durably.
  void ResetTo(CommitLogOffset end) {
    writing_ = written_ = synced_ = held_ = readable_ = end;
    committed_ = needs_quorum_ ? std::min(committed_, end) : end;
  }

 private:
  void Advance(CommitLogOffset& position, CommitLogOffset end) {
    RMQ_ASSERT(position <= end);
    position = end;
    RMQ_ASSERT(committed_ <= readable_ && readable_ <= held_ && held_ <= written_);
    RMQ_ASSERT(synced_ <= held_);
  }

  CommitLogOffset writing_;
  CommitLogOffset written_;
  CommitLogOffset synced_;
  CommitLogOffset held_;
  CommitLogOffset readable_;
  CommitLogOffset committed_;
  bool needs_quorum_ = false;
};

}  // namespace rmq::store
