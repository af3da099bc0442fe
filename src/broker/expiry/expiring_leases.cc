#include "broker/expiry/expiring_leases.h"

#include <algorithm>

#include "wire/light_queues.h"
#include "wire/name_rules.h"

namespace rmq::broker {

std::vector<LeasedQueue> ExpiringLeases::QueuesOf(std::string_view topic) const {
  const Cursors::PoppedTopics& all = metadata_.cursors().popped();
  std::vector<LeasedQueue> queues;
  for (const std::string& prefix : {OffsetKey(topic, ""), wire::LiteQueueName(topic, "")}) {
    for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix);
         ++at) {
      for (const auto& [id, queue] : at->second->popped()) queues.push_back({at->first, id});
    }
  }
  return queues;
}

const Lease* ExpiringLeases::FindDelivered(const LeasedQueue& queue, int64_t offset) const {
  const PopQueue* popped = metadata_.cursors().LeasesOf(queue.key, queue.queue_id);
  const Lease* lease = popped == nullptr ? nullptr : popped->Find(offset);
  return lease != nullptr && lease->deliveries > 0 ? lease : nullptr;
}

Result<void> ExpiringLeases::DeadLetter(Context& ctx, std::string_view topic,
                                        CommitLogOffset floor) {
  // A dead letter of a dead letter could come back to the same group for ever.
  if (wire::IsDlqTopic(topic)) return {};
  for (const LeasedQueue& queue : QueuesOf(topic)) {
    if (metadata_.groups().FindAdmitted(GroupOfKey(queue.key)) == nullptr) continue;
    RMQ_TRY(DeadLetterOf(ctx, queue, floor));
    RMQ_TRY(ctx.AwaitTurn());
  }
  return {};
}

Result<void> ExpiringLeases::DeadLetterOf(Context& ctx, const LeasedQueue& queue,
                                          CommitLogOffset floor) {
  Cursors& cursors = metadata_.cursors();
  const PopQueue* popped = cursors.LeasesOf(queue.key, queue.queue_id);
  if (popped == nullptr) return {};
  const int64_t begun = popped->begun();
  std::vector<int64_t> offsets;
  for (const Lease& lease : popped->pending()) offsets.push_back(lease.offset);

  const PopTarget target{.topic = std::string(TopicOfKey(queue.key))};
  const std::string group(GroupOfKey(queue.key));
  for (const int64_t offset : offsets) {
    if (FindDelivered(queue, offset) == nullptr) continue;
    RMQ_TRY(const store::GetResult got, store_.Get(ctx, {.topic = target.topic,
                                                         .queue_id = queue.queue_id,
                                                         .from = QueueOffset{offset},
                                                         .max_count = 1}));
    if (got.messages.empty()) continue;  // It is gone already, or corrupt.
    RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(got.messages[0].view()));
    if (target.OffsetOf(message) != offset) continue;
    if (message.physical_offset >= floor) break;
    const Lease* lease = FindDelivered(queue, offset);  // An ack may have come during the read.
    if (lease == nullptr) continue;
    RMQ_TRY(cursors.CheckRoom());
    RMQ_TRY(retries_.DeadLetter(ctx, group, message, std::max(lease->attempts(), 1U)));
    RMQ_TRY(cursors.CheckRoom());
    cursors.Submit({.key = queue.key,
                    .queue_id = queue.queue_id,
                    .begun = begun,
                    .done = std::vector{offset}});
  }
  return {};
}

void ExpiringLeases::WakePops(std::string_view topic) {
  for (const LeasedQueue& queue : QueuesOf(topic)) pops_.Wake(queue.key);
}

}  // namespace rmq::broker
