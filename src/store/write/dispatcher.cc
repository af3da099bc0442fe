#include "store/write/dispatcher.h"

#include <algorithm>

#include "base/assert.h"
#include "base/sim_assert.h"

namespace rmq::store {

void Dispatcher::Dispatch(WriteBatch& batch, bool committed) {
  RMQ_ASSERT(batch.begin == state_.positions.readable());
  RMQ_SIM_ASSERT(std::ranges::all_of(batch.keys.keys, [&](const IndexService::Keys::Key& key) {
    return batch.begin <= key.offset && key.offset < batch.end;
  }));
  state_.positions.MarkReadable(batch.end);
  if (committed) state_.positions.MarkCommitted(batch.end);
  if (!batch.entries.empty()) state_.readable_time = batch.store_time;
  for (const WriteBatch::Entry& entry : batch.entries) {
    if (entry.queue == nullptr) continue;
    RMQ_ASSERT(entry.queue->max() == entry.queue_offset);
    RMQ_ASSERT(entry.unit.offset >= batch.begin);
    RMQ_ASSERT(entry.unit.offset + entry.unit.size <= batch.end);
    state_.queues->Append(entry.queue, entry.unit);
  }
  for (const WriteBatch::Entry& entry : batch.entries) {
    if (entry.queue == nullptr) continue;
    arrived_(MessageArrival{.topic = entry.queue->topic(),
                            .queue_id = entry.queue->queue_id(),
                            .new_max = entry.queue_offset + 1,
                            .tags_code = entry.unit.tags_code,
                            .offset = entry.unit.offset});
  }
  if (state_.index != nullptr) state_.index->Remember(batch.keys);
  state_.hot.Trim(batch.begin);
  state_.published.NotifyAll();
}

}  // namespace rmq::store
