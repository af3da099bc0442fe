// Connects to a server that is named as "host:port".
#pragma once

#include <memory>
#include <string_view>

#include "runtime/network.h"

namespace rmq::runtime {

// Tries the host's addresses in turn, each with its share of the time that `ctx` has left
// (CONN-14). Fails as Network::Resolve and Network::Connect do; kInvalidArgument: `address` is
// malformed. REQUIRES: `ctx` has a deadline.
Result<std::unique_ptr<Stream>> Dial(Context& ctx, Network& network, std::string_view address);

}  // namespace rmq::runtime
