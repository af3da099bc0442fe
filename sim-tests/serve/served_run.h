// A served run: a simulated cluster whose clients are real, or recorded. It starts, serves under
// faults until the clients stop it, heals, and is checked. Rules: spec/sim/serve.md.
#pragma once

#include <functional>

#include "serve/clients.h"
#include "serve/served_report.h"
#include "serve/setup.h"

namespace rmq::simtest {

struct ServedRunOptions {
  SwarmOptions observers;  // Only its sinks and `watch` take effect.
  // These may be empty, and must not change the run.
  std::function<void(sim::Simulation&)> begins;  // The Simulation lives until RunServed returns.
  std::function<void(const Fault&)> on_fault;
  std::function<void(Tick at, const Violation&)> on_violation;
};

// REQUIRES: CheckBrokerKeys(setup).
ServedReport RunServed(const ServedSetup& setup, Clients& clients, const ServedRunOptions& options);

// kInvalidArgument names a key that the broker refuses or lacks, or that the run sets itself.
Result<void> CheckBrokerKeys(const ServedSetup& setup);

}  // namespace rmq::simtest
