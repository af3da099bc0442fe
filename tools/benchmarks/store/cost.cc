#include "benchmarks/store/cost.h"

#include <time.h>

#include <algorithm>

namespace rmq::bench_store {
namespace {

nanoseconds Read(clockid_t clock) {
  timespec time{};
  (void)::clock_gettime(clock, &time);
  return seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

}  // namespace

Cost Now() {
  return {.time = Read(CLOCK_MONOTONIC), .cpu = Read(CLOCK_PROCESS_CPUTIME_ID)};
}

Cost Median(const std::vector<Cost>& costs) {
  std::vector<nanoseconds> times;
  std::vector<nanoseconds> cpus;
  for (const Cost& cost : costs) {
    times.push_back(cost.time);
    cpus.push_back(cost.cpu);
  }
  return {.time = Percentile(std::move(times), 0.5), .cpu = Percentile(std::move(cpus), 0.5)};
}

nanoseconds Percentile(std::vector<nanoseconds> values, double part) {
  const auto at = static_cast<ptrdiff_t>(part * static_cast<double>(values.size() - 1));
  std::nth_element(values.begin(), values.begin() + at, values.end());
  return values[static_cast<size_t>(at)];
}

}  // namespace rmq::bench_store
