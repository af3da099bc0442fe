// RMQ_SIM_ASSERT is an assertion that only a simulation checks. It is for conditions that are too
// slow for production, such as a count against the table that it summarizes, and for those that a
// corrupt disk, a peer or an edited file might make false.
//
// Elsewhere it is a load and a branch that is not taken. The condition must have no effect: it may
// not draw, log or suspend. Its work does not count (base/work.h).
#pragma once

#include <atomic>

#include "base/assert.h"
#include "base/work.h"

namespace rmq {

// Set by the first sim::Simulation of a process.
inline constinit std::atomic<bool> checks_sim_asserts = false;

}  // namespace rmq

#define RMQ_SIM_ASSERT(...)                                                          \
  (__builtin_expect(::rmq::checks_sim_asserts.load(std::memory_order_relaxed), 0) && \
           !(::rmq::UncountedWork(), (__VA_ARGS__))                                  \
       ? ::rmq::AssertionFailed(#__VA_ARGS__, __FILE__, __LINE__)                    \
       : static_cast<void>(0))
