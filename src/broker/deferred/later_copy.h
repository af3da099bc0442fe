// Finds what the broker has made of a message: a record that was stored behind it and has its
// UNIQ_KEY and its born time.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "store/message_store.h"
#include "wire/message.h"

namespace rmq::broker {

// Visits the readable records of `topic` that lie at or behind `from` and have one of `keys` as
// their UNIQ_KEY, some of them twice. The index answers for the log that it covers, and the queue
// `queue_id` is read for the rest. Errors are the store's.
using KeyedVisitor = std::function<void(const wire::StoredMessage& message, const Bytes& record)>;
Result<void> VisitByUniqueKeys(Context& ctx, store::MessageStore& store, std::string_view topic,
                               int32_t queue_id, const std::set<std::string>& keys,
                               CommitLogOffset from, const KeyedVisitor& visit);

// The newest readable copy of `original` in `topic`, found in that way; empty if there is none.
Result<std::optional<Bytes>> FindLaterCopy(Context& ctx, store::MessageStore& store,
                                           const wire::StoredMessage& original,
                                           std::string_view topic, int32_t queue_id);

}  // namespace rmq::broker
