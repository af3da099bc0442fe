#include "broker/consume/unread_alarm.h"

#include <fmt/format.h>

#include <string>

#include "base/marks.h"
#include "broker/tables/backlog.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

// Whether a group that has not begun in a queue of `topic` will begin at its first message.
bool WillBeginAtFirst(Metadata& metadata, std::string_view group, std::string_view topic) {
  const ConsumerGroup* online = metadata.clients().FindConsumers(group);
  if (online != nullptr && online->message_model != wire::MessageModel::kClustering) return false;
  return wire::IsLmq(topic) || metadata.cursors().Of(group, topic) != nullptr ||
         (online != nullptr && online->consume_from_where == wire::ConsumeFromWhere::kFirstOffset);
}

}  // namespace

void UnreadAlarm::Expiring(const store::Expiry& expiry) {
  Going(expiry.forced ? Cause{DropReason::kDeletedUnread, "the disk is nearly full"}
                      : Cause{DropReason::kExpiredUnread, "fileReservedTime is over"},
        expiry.queues);
}

void UnreadAlarm::Going(const Cause& cause, std::span<const store::Expiry::Queue> queues) {
  const Consumers consumers(metadata_);
  for (const store::Expiry::Queue& queue : queues) {
    const store::QueueInfo going{.topic = std::string(queue.topic),
                                 .queue_id = queue.queue_id,
                                 .min = queue.old_min,
                                 .max = queue.new_min};
    for (const std::string& group : consumers.Of(queue.topic)) {
      const Backlog lost = BacklogIn(metadata_, group, going);
      if (lost.count() == 0) continue;
      if (!lost.consumed.has_value() && !WillBeginAtFirst(metadata_, group, queue.topic)) continue;
      RMQ_REACHED("broker: unread messages expire");
      const std::string detail = fmt::format(
          "{}: group {} loses {} unread messages of {} queue {}, offsets {} to {}", cause.text,
          group, lost.count(), queue.topic, queue.queue_id, lost.first.value, lost.end.value - 1);
      dropped_.Report(cause.reason,
                      {.topic = queue.topic, .detail = detail, .count = lost.count()});
    }
  }
}

}  // namespace rmq::broker
