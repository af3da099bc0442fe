// What a piece of work takes, and the middle of several tries.
#pragma once

#include <vector>

#include "base/time.h"

namespace rmq::bench_store {

struct Cost {
  nanoseconds time{0};
  nanoseconds cpu{0};  // of all threads of this process, also the kernel's part
};

// The time since the process began, and the processor time since.
Cost Now();
inline Cost Since(const Cost& begin) {
  const Cost now = Now();
  return {.time = now.time - begin.time, .cpu = now.cpu - begin.cpu};
}
inline Cost operator/(const Cost& cost, int64_t count) {
  return {.time = cost.time / count, .cpu = cost.cpu / count};
}

// Of each on its own. REQUIRES: not empty.
Cost Median(const std::vector<Cost>& costs);
// The value that the share `part` does not exceed. REQUIRES: not empty.
nanoseconds Percentile(std::vector<nanoseconds> values, double part);

}  // namespace rmq::bench_store
