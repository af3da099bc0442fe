// What the system says about running processes, of this machine.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/process_usage.h"
#include "base/time.h"

namespace rmq::apps {

// The time that the processes have spent on processors, in user and kernel mode. 0 for a process
// that can't be read.
nanoseconds ProcessorTime(const std::vector<int64_t>& pids);

// Of this process. Empty without /proc. Any thread; it takes longer with many descriptors.
std::optional<ProcessUsage> ReadProcessUsage();

}  // namespace rmq::apps
