// The real sockets on 127.0.0.1 at which a served cluster listens. SERVE-3.
#pragma once

#include <cstdint>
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
// kUnavailable: there is no free port.
Result<std::vector<ListeningPort>> ListenAtPorts(ServedSetup& setup);

}  // namespace rmq::simtest
