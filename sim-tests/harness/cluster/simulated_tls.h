// SimulatedTls gives real TLS to each process that a simulation starts (SWARM-47). The test process
// stays plain.
//
// The trace gets the plain text of each encrypted connection, as if it were one more connection. So
// the LinkWitness and the timeline read what they read without TLS.
//
// Make it before the run; it outlives the run.
#pragma once

#include <map>
#include <string>

#include "harness/cluster/seeded_openssl.h"
#include "sim/simulation.h"
#include "tls/settings.h"

namespace rmq::simtest {

class SimulatedTls {
 public:
  explicit SimulatedTls(sim::Simulation& sim);

 private:
  void RunMain(Context& ctx, sim::Process& process, sim::Process::Main& main);

  SeededOpenSsl openssl_;
  tls::Identity identity_;  // of all servers
  tls::Settings settings_;
  std::map<IpAddress, std::string> machine_names_;
};

}  // namespace rmq::simtest
