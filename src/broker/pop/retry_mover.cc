#include "broker/pop/retry_mover.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "base/buggify.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr seconds kRetryMovePeriod{10};
// A member that waits for messages asks again within 30 s.
constexpr seconds kPullIsRecentFor{60};

}  // namespace

void RetryMover::Run(Context& ctx) {
  while (ctx.SleepFor(kRetryMovePeriod).has_value()) {
    for (const PopTarget& queue : QueuesLeftBehind(ctx)) {
      Context limited = ctx.WithTimeout(kRetryMovePeriod);
      static_cast<void>(Move(limited, queue));  // The next round goes on where this one has failed.
    }
  }
}

std::vector<PopTarget> RetryMover::QueuesLeftBehind(Context& ctx) {
  const Tick now = ctx.Now();
  const auto is_recent = [&](const auto& pull) { return now - pull.second.at <= kPullIsRecentFor; };
  std::vector<PopTarget> queues;
  const auto examine = [&](const std::string& name, const ConsumerGroup& group) {
    if (!group.subscriptions.contains(wire::RetryTopic(name))) return;
    for (const auto& [topic, pulls] : group.pulls) {
      if (wire::IsRetryTopic(topic) || std::ranges::none_of(pulls, is_recent)) continue;
      std::ranges::move(PopRetryQueues(metadata_, topic, name), std::back_inserter(queues));
    }
  };
  static_cast<void>(ForEachInSteps(ctx, metadata_.clients().consumers(), examine));
  return queues;
}

Result<void> RetryMover::Move(Context& ctx, const PopTarget& queue) {
  const std::string group(GroupOfKey(queue.key));
  Cursors& cursors = metadata_.cursors();
  const auto committed = [&] {
    return metadata_.cursors().OffsetOf(group, queue.topic, queue.queue_id);
  };
  while (true) {
    RMQ_TRY(ctx.Pace());
    const auto before = committed();
    const QueueOffset from = before.value_or(QueueOffset{});
    if (store_.MaxOffset(queue.topic, queue.queue_id) <= from) return {};
    RMQ_TRY(
        const store::GetResult got,
        store_.Get(
            ctx, {.topic = queue.topic, .queue_id = queue.queue_id, .from = from, .max_count = 1}));
    if (got.next_begin <= from) return {};
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
      const int64_t offset = message.queue_offset.value;
      const PopQueue* popped = cursors.LeasesOf(queue.key, queue.queue_id);
      if (popped != nullptr && offset < popped->next() && popped->Find(offset) == nullptr) continue;
      RMQ_TRY(retries_.Retry(ctx, group, message));
    }
    RMQ_BUGGIFY_PAUSE(ctx, "broker: a retry is moved slowly");
    RMQ_TRY(cursors.CheckRoom());
    if (committed() != before) return {};  // An ack, a reset or a deletion has come.
    metadata_.cursors().Commit(group, queue.topic, queue.queue_id, got.next_begin);
  }
}

}  // namespace rmq::broker
