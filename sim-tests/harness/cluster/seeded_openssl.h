// While a SeededOpenSsl exists, OpenSSL takes this thread's random bytes from a simulation's draws
// (SWARM-47). Its provider is linked into the simulator alone. One at a time on a thread.
// From the first one on, the process ignores the TLS settings of openssl.cnf.
#pragma once

#include "sim/draws.h"

struct ossl_lib_ctx_st;

namespace rmq::simtest {

class SeededOpenSsl {
 public:
  explicit SeededOpenSsl(sim::Draws& draws);
  ~SeededOpenSsl();
  SeededOpenSsl(const SeededOpenSsl&) = delete;
  SeededOpenSsl& operator=(const SeededOpenSsl&) = delete;

 private:
  ossl_lib_ctx_st* const former_library_;
};

}  // namespace rmq::simtest
