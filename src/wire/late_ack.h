// What a broker tells the holder of a message that a late ack has ended (POP-23).
#pragma once

#include <string_view>

namespace rmq::wire {

// A field of ours in the answer to CHANGE_MESSAGE_INVISIBLETIME.
inline constexpr std::string_view kAcknowledgedField = "acknowledged";

}  // namespace rmq::wire
