// UnreadAlarm reports messages that retention is about to delete although a consumer group has not
// read them: one report for each group and queue (RETAIN-7, museum M10). One executor.
#pragma once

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

 private:
  void Lost(const store::Expiry& expiry, const store::Expiry::Queue& queue, std::string_view group,
            QueueOffset next);

  DroppedMessages& dropped_;
  const ConsumerOffsets& offsets_;
  const ClientTable& clients_;
};

}  // namespace rmq::broker
