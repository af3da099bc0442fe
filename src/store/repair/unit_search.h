// UnitSearch finds out from the CommitLog what units of a ConsumeQueue should say, between their
// nearest good neighbours. It writes no unit. Part of the QueueMender; any number of fibers may
// call.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.h"
#include "store/queue/consume_queue_store.h"
#include "store/record_reader.h"
#include "store/store_state.h"

namespace rmq::store {

class UnitSearch {
 public:
  UnitSearch(StoreState& state, RecordReader& records) : state_(state), records_(records) {}

  // `unit` of message `at` does not lead to it, as `why` says. Returns the right one, or a hole if
  // the log has none. Empty: the unit is right and its message is lost, which has been noted.
  Result<std::optional<ConsumeQueueUnit>> RightUnit(Context& ctx,
                                                    const ConsumeQueueStore::QueueRef& queue,
                                                    QueueOffset at, const ConsumeQueueUnit& unit,
                                                    const Error& why);
  // What the log says the units [from, to) are; a hole where there is no message. Searches as much
  // of the log as it has to.
  Result<std::vector<ConsumeQueueUnit>> UnitsInLog(Context& ctx,
                                                   const ConsumeQueueStore::QueueRef& queue,
                                                   QueueOffset from, QueueOffset to);

 private:
  struct Surroundings {
    CommitLogOffset from;
    CommitLogOffset to;
    uint64_t cut_count = 0;  // of the log, before they were found
  };
  Result<Surroundings> SurroundingsOf(Context& ctx, const ConsumeQueueStore::QueueRef& queue,
                                      QueueOffset from, QueueOffset to);
  Result<bool> LeadsToItsMessage(Context& ctx, const ConsumeQueueStore::QueueRef& queue,
                                 QueueOffset at, const ConsumeQueueUnit& unit);
  Result<ConsumeQueueUnit> UnitIfThere(Context& ctx, const ConsumeQueueStore::QueueRef& queue,
                                       QueueOffset at, CommitLogOffset place);
  Result<bool> BelongsToNobody(Context& ctx, const ConsumeQueueUnit& unit);
  Result<bool> BeginsRecord(Context& ctx, const ConsumeQueueUnit& unit);
  Result<bool> IsDamagedRecord(Context& ctx, const ConsumeQueueUnit& unit);
  Result<std::vector<ConsumeQueueUnit>> FindInLog(Context& ctx,
                                                  const ConsumeQueueStore::QueueRef& queue,
                                                  QueueOffset from, QueueOffset to,
                                                  Surroundings where,
                                                  CommitLogOffset* reached = nullptr);
  Result<ConsumeQueueUnit> SearchUnit(Context& ctx, const ConsumeQueueStore::QueueRef& queue,
                                      QueueOffset at, Surroundings where);
  Result<std::optional<ConsumeQueueUnit>> GiveUp(const Surroundings& where,
                                                 const ConsumeQueueUnit& unit, const Error& why);
  Result<void> NoteDamage(const Surroundings& where, LogDamage::Range range);

  StoreState& state_;
  RecordReader& records_;
  // How far searches have come that were not done in time; by queue number and message.
  std::map<std::pair<uint64_t, QueueOffset>, CommitLogOffset> searched_;
};

}  // namespace rmq::store
