// SimulatedTls gives real TLS to each process that a simulation starts (SWARM-47). The test process
// stays plain.
//
// The trace gets the plain text of each encrypted connection, as if it were one more connection. So
// the LinkWitness and the timeline read what they read without TLS.
//
// Make it before the run; it outlives the run.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "harness/cluster/seeded_openssl.h"
#include "sim/simulation.h"
#include "tls/settings.h"

namespace rmq::simtest {

struct SimulatedTlsOptions {
  std::string host = "sim";  // that the certificate names
  // False: simulated processes call each other in plain text, and each port takes both.
  bool encrypts_all = true;
  // May replace a stream that a process has accepted on that executor. It sees plain text.
  std::function<std::unique_ptr<runtime::Stream>(sim::Process&, runtime::Executor&,
                                                 std::unique_ptr<runtime::Stream>)>
      decorate;
};

class SimulatedTls {
 public:
  // On each machine.
  static constexpr const char* kCertificateFile = "/tls/server.pem";
  static constexpr const char* kKeyFile = "/tls/server.key";

  explicit SimulatedTls(sim::Simulation& sim, SimulatedTlsOptions options = {});

  // Of all servers, as PEM.
  [[nodiscard]] const std::string& certificate() const { return identity_.certificates; }

 private:
  void RunMain(Context& ctx, sim::Process& process, sim::Process::Main& main);

  const SimulatedTlsOptions options_;
  SeededOpenSsl openssl_;
  tls::Identity identity_;  // of all servers
  tls::Settings settings_;
  std::map<IpAddress, std::string> machine_names_;
};

}  // namespace rmq::simtest
