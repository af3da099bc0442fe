// The Gateway stands for all real clients inside a simulation. It is a process on the machine
// "clients", and makes one simulated connection for each real one. SERVE-1.
//
// Made and used on fibers of the test process. It outlives the run.
#pragma once

#include <map>
#include <string>

#include "runtime/channel.h"
#include "runtime/gate.h"
#include "serve/clients.h"
#include "sim/outside.h"

namespace rmq::simtest {

class Gateway final : private sim::Outside {
 public:
  Gateway(sim::Simulation& sim, Clients& clients);

  // Inputs enter from now on.
  void Open();
  // Returns kStop or kStopAtLimit. All connections are reset then, and time runs at full speed.
  Input::Kind AwaitStop(Context& ctx);
  // After both, time goes on at the wall clock's pace. Hurry lets it pass at full speed, and Skip
  // makes it jump.
  Result<void> Hurry(Context& ctx, nanoseconds duration);
  void Skip(nanoseconds duration);

  sim::Machine& machine() { return machine_; }

 private:
  struct Connection {
    std::string unsent;  // from the client
    bool has_ended = false;
    bool is_held = false;
    runtime::Condition changed;
    runtime::Cancellation closed;
  };

  std::optional<Tick> AwaitInput(Tick now, Tick next_event) override;
  void DeliverInput() override;
  void Carry(Context& ctx, uint32_t number, uint16_t port);
  void CarryToServer(Context& ctx, uint32_t number, runtime::Stream& stream);
  // False: the server's side was reset.
  bool CarryToClient(Context& ctx, uint32_t number, runtime::Stream& stream);

  sim::Simulation& sim_;
  Clients& clients_;
  sim::Machine& machine_;
  sim::Process* process_ = nullptr;
  std::map<uint32_t, Connection> connections_;
  runtime::Future<Input::Kind> stop_;
  runtime::Gate gate_;  // of the process
};

}  // namespace rmq::simtest
