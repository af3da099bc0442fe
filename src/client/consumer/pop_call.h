// The requests and answers of POP as a client sees them, without I/O. Rules: spec/wire/pop.md.
#pragma once

#include <string_view>
#include <vector>

#include "client/message.h"
#include "wire/pop_headers.h"
#include "wire/receipt_handle.h"
#include "wire/remoting_command.h"

namespace rmq::client {

struct PoppedMessage {
  MessagePtr message;          // Its reconsume_times counts the deliveries before this one.
  wire::ReceiptHandle handle;  // with the CommitLog offset
};

// The messages of the answer that `broker_name` has given to `request`; none if the poll has ended
// empty. kRejected (answer_error.h), also for POLLING_FULL; kCorruption.
Result<std::vector<PoppedMessage>> ReadPopAnswer(const wire::PopMessageRequestHeader& request,
                                                 std::string_view broker_name,
                                                 const wire::RemotingCommand& answer);

// Both go to the broker that the handle names. NO_MESSAGE: the handle will never be good.
wire::RemotingCommand MakeAck(std::string_view group, std::string_view topic,
                              const wire::ReceiptHandle& handle);
// `suspend`: the present delivery does not count as an attempt.
wire::RemotingCommand MakeChangeInvisibleTime(std::string_view group, std::string_view topic,
                                              const wire::ReceiptHandle& handle,
                                              milliseconds invisible_time, bool suspend);

}  // namespace rmq::client
