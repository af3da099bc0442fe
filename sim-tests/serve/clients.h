// Clients is the far side of the Gateway: real sockets, or a recording of what they have sent.
// Only the inputs and their times reach the simulation, so both give the same run (SERVE-2).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sim/simulation.h"

namespace rmq::simtest {

struct Input {
  // The numbers are in recordings.
  enum class Kind : uint8_t {
    kConnect = 1,
    kBytes = 2,
    kEndOfStream = 3,
    kReset = 4,
    kStop = 5,         // The run ends with its checks.
    kStopAtLimit = 6,  // The same, without the checks that need much memory.
  };
  Kind kind = Kind::kStop;
  uint32_t connection = 0;
  uint16_t port = 0;  // of kConnect
  std::string bytes;
};

class Clients {
 public:
  virtual ~Clients() = default;

  // As sim::Outside. TakeInput follows each time that AwaitInput has returned.
  virtual std::optional<Tick> AwaitInput(sim::Simulation& sim, Tick next_event) = 0;
  virtual Input TakeInput(sim::Simulation& sim) = 0;

  // What the simulation tells. None of it has to be done for a recording.

  // The cluster serves from now on. `certificate` is that of all ports, as PEM.
  virtual void Ready(std::string_view /*certificate*/) {}
  virtual void Write(uint32_t /*connection*/, std::string_view /*bytes*/) {}
  // No input of this connection is wanted any more. Without `reset`, written bytes still arrive.
  virtual void Close(uint32_t /*connection*/, bool /*reset*/) {}
  // While a connection is held, no more of its bytes are wanted.
  virtual void Hold(uint32_t /*connection*/, bool /*held*/) {}
  // Kills the application, which starts again after kApplicationRestartPause.
  virtual void KillApplication() {}
  // The simulation is to be this much further ahead of the wall clock.
  virtual void GetAhead(nanoseconds /*duration*/) {}
};

}  // namespace rmq::simtest
