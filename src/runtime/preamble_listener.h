// A port that may stand behind load balancers which write a PROXY preamble (CONN-24 to CONN-26).
//
//   Network::Listen ──► WithPreambles ──► SecureListener ──► the server's limits and protocol
//
// Its streams give the bytes behind the preamble. A connection from a trusted balancer is accepted
// once its preamble has arrived: peer() is then the client, and local() the address that the client
// has dialed. Any other connection is accepted at once, and keeps its addresses.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "runtime/log.h"
#include "runtime/network.h"

namespace rmq::runtime {

struct PreambleOptions {
  std::function<bool(const IpAddress&)> is_trusted_balancer;  // Empty: none is.
  std::string_view setting = "trustedBalancers";              // for the warning; static storage
  // Whether a connection with a preamble that is not believed is served, or closed.
  bool serves_other_balancers = true;
};

// `log` outlives the listener and its streams.
std::unique_ptr<Listener> WithPreambles(std::unique_ptr<Listener> plain, Log& log,
                                        PreambleOptions options);

}  // namespace rmq::runtime
