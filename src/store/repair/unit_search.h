// UnitSearch finds out from the CommitLog what units of a ConsumeQueue should say. It writes no
// unit, and notes the damage that it meets in the log. It also reads what a truncation has hidden
// but not cut yet. Part of the QueueMender; any number of fibers may call.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "store/queue/consume_queue_store.h"
#include "store/store_state.h"

namespace rmq::store {

class UnitSearch {
 public:
  using QueueRef = ConsumeQueueStore::QueueRef;

  explicit UnitSearch(StoreState& state) : state_(state) {}

  // What the log says the entries of `page` are; a hole where there is no message. `hints` has one
  // guess for each. It searches only for those that don't lead to their message, between their
  // nearest good neighbours. The entry of a lost message stays. If the page is intact, so does what
  // the log can't tell: expired entries, and tags codes that are no hash.
  Result<std::vector<ConsumeQueueUnit>> RightUnits(Context& ctx, const QueueRef& queue,
                                                   const QueuePages::Page& page,
                                                   std::span<const ConsumeQueueUnit> hints);
  // `unit` is right, but a reader has not found its message, for the reason `why`. False: a second
  // read doesn't find it either, and it is noted as lost; or it has expired.
  Result<bool> ReadAgain(Context& ctx, const ConsumeQueue& queue, QueueOffset at,
                         const ConsumeQueueUnit& unit, const Error& why);

 private:
  struct Surroundings {
    CommitLogOffset from;
    CommitLogOffset to;
    uint64_t cut_count = 0;  // of the log, before they were found
  };
  // What a place of the log has.
  struct Probe {
    int32_t size = 0;                      // 0: no record begins there
    std::string corruption;                // empty: the record is intact
    std::optional<ConsumeQueueUnit> unit;  // if it is the message that was looked for
  };

  Surroundings WholeLog(const ConsumeQueue& queue) const;
  Result<Probe> ProbeAt(Context& ctx, const ConsumeQueue& queue, QueueOffset at,
                        CommitLogOffset place);
  Result<std::optional<ConsumeQueueUnit>> FollowHint(Context& ctx, const ConsumeQueue& queue,
                                                     QueueOffset at, const ConsumeQueueUnit& hint);
  Result<bool> IsOfLostMessage(Context& ctx, const ConsumeQueueUnit& hint,
                               const Surroundings& where);
  Result<Surroundings> SurroundingsOf(Context& ctx, const QueueRef& queue, QueueOffset from,
                                      QueueOffset to);
  Result<std::vector<ConsumeQueueUnit>> FindInLog(Context& ctx, const QueueRef& queue,
                                                  QueueOffset from, QueueOffset to,
                                                  Surroundings where);
  Result<void> NoteDamage(uint64_t cut_count, LogDamage::Range range);

  StoreState& state_;
};

}  // namespace rmq::store
