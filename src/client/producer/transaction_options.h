// What a TransactionProducer is told besides its ProducerOptions, and the program's part in a
// transaction.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "client/half_message.h"
#include "client/message.h"
#include "runtime/context.h"

namespace rmq::client {

// The program's work for a message that is stored under `msg_id`. May suspend, and should then obey
// its Context, which is cancelled when the producer closes and its grace is over.
using LocalTransaction =
    std::function<TransactionState(Context& ctx, const Message& message, std::string_view msg_id)>;
// How the work for a half message ended, perhaps in a process that died. What was never begun is
// kRollback. May suspend; an answer after the Context's deadline comes too late.
using TransactionCheck = std::function<TransactionState(Context& ctx, const MessageExt& half)>;

// The defaults are those of Apache's Java client, which knows no timeout (CLIENT-70).
struct TransactionOptions {
  // Brokers of these topics can ask before anything was sent. Empty: those of TBW102.
  std::vector<std::string> topics;
  int check_concurrency = 1;
  size_t max_checks = 2000;            // under way and waiting
  milliseconds check_timeout{30'000};  // from the broker's question to the answer
};

}  // namespace rmq::client
