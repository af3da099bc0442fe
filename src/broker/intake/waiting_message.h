// A message that waits for its time, or for the end of its transaction, lies in a topic of the
// system. Its properties REAL_TOPIC and REAL_QID name where it belongs, as in Apache's stores.
#pragma once

#include <string>
#include <string_view>

#include "base/endpoint.h"
#include "base/result.h"
#include "broker/stats/dropped_messages.h"
#include "store/message_store.h"
#include "wire/message.h"

namespace rmq::broker {

// On a message in SCHEDULE_TOPIC_XXXX: the delay that its level had when it was stored (BROKER-71).
inline constexpr std::string_view kPropertyDelayLevelMs = "DELAY_LEVEL_MS";

// On a copy that a recovery has made: its id, and the log offset and queue offset of the original,
// with colons between them (RECOVER-5).
inline constexpr std::string_view kPropertyRecoveredFrom = "RECOVERED_FROM";

// Why the store has refused a copy.
std::string_view WhyCopyIsRefused(store::PutStatus status);

// Sends `message` to a queue of the system's `topic` first.
void HideIn(store::MessageToStore& message, std::string_view topic, int32_t queue_id);

// A copy of `original` for the same queue, which does not name its original.
store::MessageToStore UnlinkedCopy(const wire::StoredMessage& original, Endpoint store_host);

// A copy of `waiting` for the queue where it belongs, stored by the broker at `store_host`. The
// copy names the place of the original in prepared_transaction_offset: EarlierCopies knows it by
// that. kCorruption if `waiting` does not name a topic and a queue.
Result<store::MessageToStore> Revealed(const wire::StoredMessage& waiting, Endpoint store_host);
// Makes a result of Revealed a new message, which does not end the wait of its original.
void Unlink(store::MessageToStore& revealed);

// Empty if `waiting` names none.
std::string_view RealTopicOf(const wire::StoredMessage& waiting);

// USAGE-1: the topic for which a record of `topic` counts. That is its real topic if it waits.
std::string_view OwningTopicOf(std::string_view topic, std::string_view properties);

// BROKER-106: removes properties that the broker has added for information, as many as it takes to
// fit into a record. The producer's properties stay.
void ShrinkToFit(std::string& properties);

void ReportDropped(DroppedMessages& dropped, DropReason reason, const wire::StoredMessage& waiting,
                   std::string_view detail);

}  // namespace rmq::broker
