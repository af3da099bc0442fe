// Scrubber reads the CommitLog, the ConsumeQueues and the index in the background, at a bounded
// rate, so that corruption is found before a reader meets it (STORE-102, spec/store/recovery.md).
//
// It repairs nothing itself. A corrupt range of the log is noted as damage, which replication
// fetches from a replica. Reading a corrupt page of a queue or of the index starts its repair.
// Queues are also compared with the log: a page may have been wrong when it got its checksum.
//
// One fiber of a MessageStore.
#pragma once

#include <cstdint>
#include <map>

#include "store/store_state.h"
#include "store/write/checkpointer.h"

namespace rmq::store {

class Scrubber {
 public:
  // All outlive it.
  Scrubber(StoreState& state, Checkpointer& checkpointer)
      : state_(state), checkpointer_(checkpointer) {}

  // Makes one pass after the other until `ctx` ends.
  void Run(Context& ctx);

 private:
  // The units that one queue should have for a segment of the log.
  struct ExpectedUnits {
    ConsumeQueueStore::QueueRef queue;
    QueueOffset from;
    QueueOffset to;
    uint64_t digest = 0;  // the sum of their hashes
  };

  Result<void> Pass(Context& ctx);
  Result<void> ScrubFile(Context& ctx, CommitLogOffset file);
  Result<void> ScanSegment(Context& ctx, CommitLogOffset& at, CommitLogOffset end);
  void Expect(const wire::StoredMessage& message);
  Result<void> CompareQueue(Context& ctx, const ExpectedUnits& expected);
  Result<void> RepairQueue(Context& ctx, const ExpectedUnits& expected);
  Result<void> ScrubIndex(Context& ctx);
  Result<void> ScrubExtracts(Context& ctx);
  Result<void> Pace(Context& ctx, int64_t bytes);

  StoreState& state_;
  Checkpointer& checkpointer_;
  uint64_t cuts_ = 0;                           // of the log, when this pass began
  int64_t unpaced_bytes_ = 0;                   // read since the last pause
  std::map<uint64_t, ExpectedUnits> expected_;  // by the queue's number
};

}  // namespace rmq::store
