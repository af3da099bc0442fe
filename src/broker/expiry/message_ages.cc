#include "broker/expiry/message_ages.h"

#include <algorithm>

namespace rmq::broker {

Result<QueueOffset> MessageAges::FirstYounger(Context& ctx, const store::QueueInfo& queue,
                                              milliseconds age) {
  const int64_t now =
      std::min(clock_.WallNow().ms, begun_wall_.ms + (ctx.Now() - begun_) / milliseconds(1));
  return store_.OffsetByTime(ctx, queue.topic, queue.queue_id, WallTime{now - age.count()},
                             store::TimeBoundary::kLower);
}

Result<MessageAges::Boundary> MessageAges::FindYounger(Context& ctx, const std::string& topic,
                                                       milliseconds age) {
  Boundary boundary{.at = store_.MaxCommitLogOffset()};
  CommitLogOffset oldest = boundary.at;
  // `offset` and what follows may be holes, or hidden meanwhile.
  const auto lower_to = [&](CommitLogOffset& place, const store::QueueInfo& queue,
                            QueueOffset offset) -> Result<void> {
    for (; offset < queue.max; offset = offset + 1) {
      const auto unit = store_.UnitAt(ctx, topic, queue.queue_id, offset);
      if (!unit.has_value() && unit.error().code() == ErrorCode::kNotFound) continue;
      RMQ_TRY(unit);
      place = std::min(place, unit->offset);
      break;
    }
    return {};
  };
  for (const store::QueueInfo& queue : store_.Queues(topic)) {
    if (queue.min == queue.max) continue;
    RMQ_TRY(const QueueOffset young, FirstYounger(ctx, queue, age));
    RMQ_TRY(lower_to(boundary.at, queue, young));
    if (young > queue.min) RMQ_TRY(lower_to(oldest, queue, queue.min));
  }
  boundary.has_older = oldest < boundary.at;
  return boundary;
}

}  // namespace rmq::broker
