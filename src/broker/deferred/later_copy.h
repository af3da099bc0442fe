// Finds what the broker has made of a message: a record that was stored behind it and has its
// UNIQ_KEY and its born time.
#pragma once

#include <optional>
#include <string_view>

#include "store/message_store.h"
#include "wire/message.h"

namespace rmq::broker {

// The newest readable copy of `original` in `topic`; empty if there is none. The index answers for
// the log that it covers, and the queue `queue_id` is read for the rest. Errors are the store's.
Result<std::optional<Bytes>> FindLaterCopy(Context& ctx, store::MessageStore& store,
                                           const wire::StoredMessage& original,
                                           std::string_view topic, int32_t queue_id);

}  // namespace rmq::broker
