// UnreadAlarm reports messages that retention is about to delete although a consumer group has not
// read them: one report for each group and queue (RETAIN-7, museum M10). One executor.
#pragma once

#include <span>
#include <string_view>

#include "base/ids.h"
#include "broker/stats/dropped_messages.h"
#include "broker/tables/client_table.h"
#include "broker/tables/consumer_offsets.h"
#include "store/message_store.h"

namespace rmq::broker {

class UnreadAlarm {
 public:
  UnreadAlarm(DroppedMessages& dropped, const ConsumerOffsets& offsets, const ClientTable& clients)
      : dropped_(dropped), offsets_(offsets), clients_(clients) {}

  // The store's word that messages are about to go.
  void Expiring(const store::Expiry& expiry);
  // The same for messages that go for another cause.
  struct Cause {
    DropReason reason = DropReason::kExpiredUnread;
    std::string_view text;
  };
  void Going(const Cause& cause, std::span<const store::Expiry::Queue> queues);

 private:
  void Lost(const Cause& cause, const store::Expiry::Queue& queue, std::string_view group,
            QueueOffset next);

  DroppedMessages& dropped_;
  const ConsumerOffsets& offsets_;
  const ClientTable& clients_;
};

}  // namespace rmq::broker
