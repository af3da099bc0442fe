// A stored message as gRPC clients get it (PROXY-13). Pure.
#pragma once

#include <string_view>

#include "proxy/protocol.h"
#include "wire/message.h"

namespace rmq::proxy {

// Fills all of `to` but the receipt handle and the invisible duration. REQUIRES: `to` is clear.
void FillMessage(const wire::StoredMessage& stored, std::string_view topic, v2::Message& to);

}  // namespace rmq::proxy
