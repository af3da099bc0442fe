#include "broker/deferred/earlier_copies.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "store/first_behind.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"

namespace rmq::broker {
namespace {

constexpr int64_t kMessagesPerLook = 32;

// A message that is tried again has the same key, and one try more.
std::string Identity(std::string_view properties, int32_t reconsume_times, WallTime born) {
  const auto key = wire::PropertiesView(properties).Find(wire::kPropertyUniqKey);
  return fmt::format("{} {} {}", key.value_or(""), reconsume_times, born.ms);
}

bool WasHidden(const wire::StoredMessage& message) {
  return wire::TransactionTypeOf(message.sys_flag) == wire::TransactionType::kCommit ||
         wire::PropertiesView(message.properties).Find(wire::kPropertyRealTopic).has_value();
}

}  // namespace

Result<bool> EarlierCopies::Has(Context& ctx, const store::MessageToStore& copy, WallTime due) {
  const QueueOffset max = store_.MaxOffset(copy.topic, copy.queue_id).value_or(QueueOffset{});
  if (end_ == CommitLogOffset{} || max == QueueOffset{}) return false;
  const auto [found, is_new] = queues_.try_emplace({copy.topic, copy.queue_id}, Queue{.from = max});
  Queue& queue = found->second;
  RMQ_TRY(const QueueOffset from, FirstCandidate(ctx, copy, queue.from, due));
  if (from < queue.from) {
    RMQ_TRY(Look(ctx, copy, from, queue.from, queue));
    queue.from = from;
  }
  if (queue.origins.contains(copy.prepared_transaction_offset)) {
    RMQ_REACHED("broker: a message that waited has been delivered before the start");
    return true;
  }
  const auto same =
      queue.identities.find(Identity(copy.properties, copy.reconsume_times, copy.born_time));
  if (same == queue.identities.end()) return false;
  queue.identities.erase(same);
  return true;
}

// The first message of the queue that may be such a copy; `max` if there is none in front of it.
Result<QueueOffset> EarlierCopies::FirstCandidate(Context& ctx, const store::MessageToStore& copy,
                                                  QueueOffset max, WallTime due) {
  if (!behind_.has_value()) {
    return store_.OffsetByTime(ctx, copy.topic, copy.queue_id, due, store::TimeBoundary::kLower);
  }
  // A copy lies behind its original.
  const CommitLogOffset behind = std::max(*behind_, copy.prepared_transaction_offset);
  return store::FirstBehind(ctx, store_, copy.topic, copy.queue_id, behind, max);
}

Result<void> EarlierCopies::Look(Context& ctx, const store::MessageToStore& copy, QueueOffset from,
                                 QueueOffset until, Queue& queue) {
  for (QueueOffset at = from; at < until;) {
    const auto count = static_cast<int32_t>(std::min(until - at, kMessagesPerLook));
    RMQ_TRY(
        const store::GetResult got,
        store_.Get(
            ctx, {.topic = copy.topic, .queue_id = copy.queue_id, .from = at, .max_count = count}));
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
      if (message.queue_offset >= until || message.physical_offset >= end_) return {};
      // The first message of a log lies at 0: copies of that name nothing.
      if (message.prepared_transaction_offset != CommitLogOffset{}) {
        queue.origins.insert(message.prepared_transaction_offset);
      } else if (WasHidden(message)) {
        queue.identities.insert(
            Identity(message.properties, message.reconsume_times, message.born_time));
      }
    }
    if (got.next_begin <= at) break;
    at = got.next_begin;
  }
  return {};
}

}  // namespace rmq::broker
