// The records in a broker's response to a pull or a pop, for a watch that reads or rearranges them.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "wire/message.h"
#include "wire/receipt_handle.h"
#include "wire/remoting_command.h"

namespace rmq::simtest {

struct DeliveredRecord {
  wire::StoredMessage message;
  std::string_view bytes;
  std::optional<wire::ReceiptHandle> handle;  // if it was popped
};

// With views of `response`.
std::vector<DeliveredRecord> DeliveredRecordsOf(const wire::RemotingCommand& request,
                                                const wire::RemotingCommand& response,
                                                std::string_view broker_name);
// The body of a response with these records. Each popped one gets its handle as a property, because
// a client would otherwise derive the handle from the record's position in the response.
Bytes BodyWith(std::span<const DeliveredRecord> records);

}  // namespace rmq::simtest
