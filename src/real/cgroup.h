// The limits that control groups put on this process: a container's, or a systemd unit's.
// Versions 1 and 2 both count, and so does each visible group above the process's own.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace rmq::real {

// Empty: there is no limit, or it can't be read.
struct CgroupLimits {
  std::optional<int64_t> memory_bytes;
  std::optional<int64_t> processor_count;  // the CPU quota, rounded down
};

// Reads /proc and the mounted cgroup file systems. Tests put a directory `root` before each path.
CgroupLimits ReadCgroupLimits(const std::string& root = {});

}  // namespace rmq::real
