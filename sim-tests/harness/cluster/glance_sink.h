// A TraceSink that also wants to look into brokers. A run is the same with and without it.
#pragma once

#include <functional>
#include <string>

#include "broker/broker.h"
#include "harness/trace_relay.h"
#include "sim/simulation.h"

namespace rmq::simtest {

class GlanceSink : public sim::TraceSink {
 public:
  // `glance` holds until the next call for that machine, or until its broker dies.
  virtual void Offered(const std::string& machine, broker::Glance glance) = 0;
};

// BrokerOptions::offer_glance for a broker on `machine`; empty unless the run's trace goes to such
// a sink.
inline std::function<void(broker::Glance)> OfferToTrace(sim::Simulation& sim,
                                                        const sim::Machine& machine) {
  sim::TraceSink* trace = sim.scheduler().trace();
  while (const auto* relay = dynamic_cast<TraceRelay*>(trace)) trace = relay->next();
  auto* sink = dynamic_cast<GlanceSink*>(trace);
  if (sink == nullptr) return nullptr;
  return [sink, name = machine.name()](broker::Glance glance) {
    sink->Offered(name, std::move(glance));
  };
}

}  // namespace rmq::simtest
