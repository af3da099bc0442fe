// What a process uses of its machine.
#pragma once

#include <cstdint>

#include "base/time.h"

namespace rmq {

struct ProcessUsage {
  nanoseconds processor_time{};  // in user and kernel mode
  WallTime started;
  int64_t resident_bytes = 0;
  int64_t virtual_bytes = 0;
  int64_t thread_count = 0;
  int64_t open_descriptor_count = 0;
  int64_t max_descriptor_count = 0;
};

}  // namespace rmq
