// MessageReader answers what MessageStore is asked about stored messages: by queue and offset, by
// position, by time. Hot data comes from memory without suspending, as views of the hot tail; the
// rest is read from the CommitLog's files, or by a KeptReader from the extracts.
//
// Readers see nothing at or behind StoreState::readable (invariant I4). Part of one MessageStore,
// on its executor; any number of fibers may call.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "store/kept_reader.h"
#include "store/message_store.h"
#include "store/queue/consume_queue_store.h"
#include "store/record_reader.h"
#include "store/repair/queue_mender.h"
#include "store/store_state.h"

namespace rmq::store {

class MessageReader {
 public:
  MessageReader(StoreState& state, RecordReader& records, QueueMender& mender)
      : state_(state), records_(records), mender_(mender), kept_(state) {}

  // `ctx` null: never suspends, kWouldBlock instead.
  Result<GetResult> Get(Context* ctx, const GetRequest& request);
  // As MessageStore::MessageAt.
  Result<Bytes> MessageAt(Context& ctx, CommitLogOffset offset);
  Result<ConsumeQueueUnit> UnitAt(Context& ctx, std::string_view topic, int32_t queue_id,
                                  QueueOffset offset);
  Result<std::vector<ConsumeQueueUnit>> UnitsFrom(Context& ctx, std::string_view topic,
                                                  int32_t queue_id, QueueOffset from, size_t count);
  Result<WallTime> StoreTimeOf(Context& ctx, const ConsumeQueueStore::QueueRef& queue,
                               QueueOffset offset);
  Result<QueueOffset> OffsetByTime(Context& ctx, std::string_view topic, int32_t queue_id,
                                   WallTime time, TimeBoundary boundary);
  KeptReader& kept() { return kept_; }
  // Of the first message of the log.
  Result<WallTime> FirstStoreTime(Context& ctx);

 private:
  class Collector;

  std::optional<GetStatus> StatusOutside(const GetRequest& request, const ConsumeQueue* queue,
                                         GetResult& result) const;
  [[nodiscard]] bool IsBelowFloorOfItsTopic(Slice record) const;
  // HA-15. `repair_count` is that of the store before the holes were read.
  [[nodiscard]] bool HolesMayBeMessages(uint64_t repair_count) const {
    return state_.AwaitsRepair() || state_.repair_count != repair_count;
  }
  [[nodiscard]] bool MayGrowAtFront(const ConsumeQueue& queue) const;
  Result<std::vector<ConsumeQueueUnit>> ReadRepairedUnits(Context& ctx,
                                                          const ConsumeQueueStore::QueueRef& queue,
                                                          QueueOffset from, size_t count);
  Result<void> CheckRecord(const GetRequest& request, QueueOffset at, const ConsumeQueueUnit& unit,
                           Slice record) const;
  // A unit whose message has passed the checks of bytes from a file (STORE-104).
  struct Verified {
    ConsumeQueueUnit unit;
    bool matches = false;  // the filter
  };
  // One Get's place in the log.
  struct Cursor {
    RecordReader::Block block;
    std::span<const ConsumeQueueUnit> ahead;  // the units behind the one that is read
    std::vector<Verified> verified;           // in `block`, by offset
    uint64_t cut_count = 0;                   // of the log, before the units were read
    bool is_prefetched = false;               // `ahead` has been announced to the disk

    const Verified* FindVerified(const ConsumeQueueUnit& unit) const;
  };
  void VerifyAhead(Context& ctx, const GetRequest& request, const ConsumeQueueUnit& first,
                   Cursor& cursor) const;
  Result<void> Load(Context* ctx, const GetRequest& request, const ConsumeQueueUnit& unit,
                    Cursor& cursor);
  // The views of these two are of `cursor.block`.
  Result<Slice> Checked(Context* ctx, const GetRequest& request, QueueOffset at,
                        const ConsumeQueueUnit& unit, Cursor& cursor);
  // Empty: the message is lost, which has been reported.
  Result<Slice> MessageOf(Context* ctx, const GetRequest& request,
                          const ConsumeQueueStore::QueueRef& queue, QueueOffset at,
                          const ConsumeQueueUnit& unit, Cursor& cursor);
  struct Dated {
    QueueOffset at;
    WallTime time;  // of storing
  };
  Result<std::optional<Dated>> NextDated(Context& ctx, const ConsumeQueueStore::QueueRef& queue,
                                         QueueOffset from, QueueOffset until);
  Result<WallTime> StoreTimeAt(Context& ctx, CommitLogOffset at);

  StoreState& state_;
  RecordReader& records_;
  QueueMender& mender_;
  KeptReader kept_;
};

}  // namespace rmq::store
