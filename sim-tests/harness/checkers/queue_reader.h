// Reads a whole queue as a consumer would, of a simulated or of a real broker.
#pragma once

#include <string>

#include "client/consumer/pull_consumer.h"
#include "harness/checkers/oracle.h"
#include "harness/checkers/same_message.h"

namespace rmq::simtest {

// From the first to the last offset that the queue has when this begins. The oracle is told of each
// message, and I2 if an offset in between has none. Requests are tried again (retry.h).
// kCorruption: the broker leads nowhere.
Result<Oracle::QueueContents> ReadQueue(Context& ctx, client::PullConsumer& consumer,
                                        const MessageQueue& queue, Oracle& oracle);

// The same for a queue that the oracle knows nothing of, in one attempt.
Result<std::vector<client::MessagePtr>> ReadMessages(Context& ctx, client::PullConsumer& reader,
                                                     const MessageQueue& queue);

// ORACLE-69 for the dead letters of `group` that one attempt can read. ORACLE-59 and ORACLE-64 say
// which ones must exist.
void CompareDeadLetters(Context& ctx, client::ClientInstance& client, const std::string& group,
                        Oracle& oracle);

}  // namespace rmq::simtest
