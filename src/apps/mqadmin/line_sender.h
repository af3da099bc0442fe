// Sends the lines of stdin as messages, for `sendMessage --lines`. Rule MQADMIN-32.
#pragma once

#include "apps/mqadmin/session.h"
#include "client/producer/producer.h"

namespace rmq::mqadmin {

// Sends a copy of `model` for each line that is not empty, with the line as its body, and prints
// their number. kInvalidArgument: `model` is wrong, and nothing was sent. kRejected: a line has
// failed; the error names it, and says which lines are stored.
Result<void> SendLines(Context& ctx, Session& s, client::Producer& producer,
                       const client::Message& model, client::SendOptions target);

}  // namespace rmq::mqadmin
