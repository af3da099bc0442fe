// Which message has been received, and whether it is the one that was sent: ORACLE-69, ORACLE-70.
#pragma once

#include <string>
#include <string_view>

#include "client/message.h"
#include "harness/checkers/oracle.h"

namespace rmq::simtest {

// A message's id is the first word of its body. This body is for a test that needs records of a
// known size: MessageContents does not know it, so only its id is compared.
std::string BodyOf(const MessageId& id, size_t padding);
MessageId IdOf(const Bytes& body);
// The same. A message whose record is damaged may also arrive still compressed (ORACLE-27).
MessageId IdOf(const Bytes& body, const Oracle& oracle);

// Reports I2 if `received` differs from the message that the oracle's messages() have made.
// `how` says how it came: "popped". Returns its id.
MessageId CheckSameMessage(const client::MessageExt& received, std::string_view how, Oracle& oracle,
                           ClientProtocol received_by = ClientProtocol::kRemoting);

}  // namespace rmq::simtest
