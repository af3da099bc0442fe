// When a message of a queue was stored, for the answers that operators get.
#pragma once

#include <cstdint>
#include <string_view>

#include "store/message_store.h"
#include "wire/message.h"

namespace rmq::broker {

// In ms since 1970; 0 if there is no message at `offset`.
inline int64_t StoreTimeAt(Context& ctx, store::MessageStore& store, std::string_view topic,
                           int32_t queue_id, QueueOffset offset) {
  const auto unit = store.UnitAt(ctx, topic, queue_id, offset);
  if (!unit.has_value()) return 0;
  const auto record = store.MessageAt(ctx, unit->offset);
  if (!record.has_value()) return 0;
  const auto message = wire::DecodeStoredMessage(record->view());
  return message.has_value() ? message->store_time.ms : 0;
}

}  // namespace rmq::broker
