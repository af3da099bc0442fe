// The real sockets at which a served cluster listens. SERVE-3.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "serve/owned_descriptor.h"
#include "serve/setup.h"

namespace rmq::simtest {

struct ListeningPort {
  uint16_t port = 0;
  OwnedDescriptor socket;  // It does not block.
};

// Listens at Apache's ports, or at free ones where those are taken, and writes them into `setup`.
// kInvalidArgument: `address` is no IPv4 address. kUnavailable: it is not one of this machine, or
// there is no free port.
Result<std::vector<ListeningPort>> ListenAtPorts(const std::string& address, ServedSetup& setup);

}  // namespace rmq::simtest
