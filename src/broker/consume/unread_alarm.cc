#include "broker/consume/unread_alarm.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/marks.h"
#include "broker/tables/drain_state.h"

namespace rmq::broker {
namespace {

// Groups that share their queues and begin at the oldest message, by topic.
std::multimap<std::string_view, std::string_view> WantOldMessages(const ClientTable& clients) {
  std::multimap<std::string_view, std::string_view> groups;
  for (const auto& [name, group] : clients.consumers()) {
    if (group.message_model != wire::MessageModel::kClustering) continue;
    if (group.consume_from_where != wire::ConsumeFromWhere::kFirstOffset) continue;
    for (const auto& [topic, subscription] : group.subscriptions) groups.emplace(topic, name);
  }
  return groups;
}

}  // namespace

void UnreadAlarm::Expiring(const store::Expiry& expiry) {
  Going(expiry.forced ? Cause{DropReason::kDeletedUnread, "the disk is nearly full"}
                      : Cause{DropReason::kExpiredUnread, "fileReservedTime is over"},
        expiry.queues);
}

void UnreadAlarm::Going(const Cause& cause, std::span<const store::Expiry::Queue> queues) {
  const auto newcomers = WantOldMessages(clients_);
  for (const store::Expiry::Queue& queue : queues) {
    for (const auto& [group, offsets] : offsets_.OfTopic(queue.topic)) {
      const auto committed = offsets->find(queue.queue_id);
      if (committed == offsets->end() || group == kDrainGroup) continue;
      Lost(cause, queue, group, QueueOffset{committed->second});
    }
    // Who has just come and has not committed anything yet.
    for (auto [at, end] = newcomers.equal_range(queue.topic); at != end; ++at) {
      if (offsets_.Find(at->second, queue.topic, queue.queue_id).has_value()) continue;
      Lost(cause, queue, at->second, queue.old_min);
    }
  }
}

void UnreadAlarm::Lost(const Cause& cause, const store::Expiry::Queue& queue,
                       std::string_view group, QueueOffset next) {
  const QueueOffset from = std::max(next, queue.old_min);
  if (from >= queue.new_min) return;
  RMQ_REACHED("broker: unread messages expire");
  const int64_t count = queue.new_min - from;
  const std::string detail = fmt::format(
      "{}: group {} loses {} unread messages of {} queue {}, offsets {} to {}", cause.text, group,
      count, queue.topic, queue.queue_id, from.value, queue.new_min.value - 1);
  dropped_.Report(cause.reason, {.topic = queue.topic, .detail = detail, .count = count});
}

}  // namespace rmq::broker
