// How an operator's tool tells its commit of an offset from those of consumers (ACCESS-43).
#pragma once

#include <string_view>

namespace rmq::wire {

// In UPDATE_CONSUMER_OFFSET. Apache's brokers ignore it.
inline constexpr std::string_view kByOperatorField = "byOperator";

}  // namespace rmq::wire
