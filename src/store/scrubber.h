// Scrubber reads the CommitLog and the ConsumeQueues in the background, at a bounded rate, so that
// corruption is found before a reader meets it (STORE-102, spec/store/recovery.md).
//
// It repairs nothing itself. A corrupt range of the log is noted as damage, which replication
// fetches from a replica. A queue that differs from the log is read as a consumer would read it,
// which corrects its units.
//
// One fiber of a MessageStore.
#pragma once

#include <cstdint>
#include <map>

#include "store/message_reader.h"
#include "store/store_state.h"
#include "store/write/checkpointer.h"

namespace rmq::store {

class Scrubber {
 public:
  // All outlive it.
  Scrubber(StoreState& state, Checkpointer& checkpointer, MessageReader& reader)
      : state_(state), checkpointer_(checkpointer), reader_(reader) {}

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
  Result<void> ReadAsConsumer(Context& ctx, const ExpectedUnits& expected);
  Result<void> Pace(Context& ctx, int64_t bytes);

  StoreState& state_;
  Checkpointer& checkpointer_;
  MessageReader& reader_;
  uint64_t cuts_ = 0;                           // of the log, when this pass began
  int64_t unpaced_bytes_ = 0;                   // read since the last pause
  std::map<uint64_t, ExpectedUnits> expected_;  // by the queue's number
};

}  // namespace rmq::store
