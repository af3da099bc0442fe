#include "apps/process_stats.h"

#include <sys/types.h>

#include <ctime>

namespace rmq::apps {

nanoseconds ProcessorTime(const std::vector<int64_t>& pids) {
  nanoseconds sum{0};
  for (const int64_t pid : pids) {
    clockid_t clock = 0;
    timespec used{};
    if (::clock_getcpuclockid(static_cast<pid_t>(pid), &clock) != 0) continue;
    if (::clock_gettime(clock, &used) == 0) sum += seconds(used.tv_sec) + nanoseconds(used.tv_nsec);
  }
  return sum;
}

}  // namespace rmq::apps
