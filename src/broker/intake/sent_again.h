// A consumer may send on a message that it has received, with all its properties. Some of those
// belong to the message's first way through the broker. Rule: BROKER-108.
#pragma once

#include <string>

#include "wire/send_headers.h"

namespace rmq::broker {

// Removes the marks of a transaction that was committed and of a timer that was delivered. Returns
// whether the header has changed. Its properties are then a view of `storage`.
bool ForgetEarlierWaits(wire::SendHeaderView& header, std::string& storage);

}  // namespace rmq::broker
