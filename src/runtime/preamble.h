// The preamble of the PROXY protocol, versions 1 and 2. A load balancer writes it before a client's
// first byte, and names the client's address in it (CONN-24). Pure; any thread.
#pragma once

#include <optional>
#include <string_view>

#include "base/endpoint.h"
#include "base/result.h"

namespace rmq::runtime {

// The size of the preamble with which `received` begins; 0 if it begins with none. Empty: more
// bytes are needed. kCorruption: the preamble has more than 4 KiB.
Result<std::optional<size_t>> MeasurePreamble(std::string_view received);

// The client's connection to the balancer.
struct ClientConnection {
  Endpoint client;
  Endpoint dialed;
};

// Empty: it names no TCP client, as that of a health check. kCorruption says what is wrong.
// REQUIRES: MeasurePreamble has given the size of `preamble`.
Result<std::optional<ClientConnection>> ParsePreamble(std::string_view preamble);

}  // namespace rmq::runtime
