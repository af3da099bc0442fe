// A BrokerTap sits on a broker's side of a client's connection, above TLS. It cuts both directions
// into frames, and lets a RequestWatch see, drop or change them. The broker does not know of it.
//
// Bytes that are no frames pass unseen, and so does all that follows them.
#pragma once

#include <memory>

#include "runtime/network.h"
#include "serve/request_watch.h"

namespace rmq::simtest {

// `accepted` belongs to `executor`, of `process`.
std::unique_ptr<runtime::Stream> TapBrokerStream(sim::Process& process, runtime::Executor& executor,
                                                 std::unique_ptr<runtime::Stream> accepted,
                                                 RequestWatch watch);

}  // namespace rmq::simtest
