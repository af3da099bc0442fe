// Reads a broker's heartbeat, and bounds everything in it that a controller keeps. No I/O.
// Rules: spec/ha/controller-server.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "raft/heartbeat.h"

namespace rmq::controller {

inline constexpr size_t kMostGroups = 1024;
inline constexpr size_t kMostMembers = 64;  // of a roster, of an in-sync set, and alive in a group
inline constexpr size_t kLongestName = 127;
inline constexpr size_t kLongestAddress = 300;
inline constexpr size_t kLargestHeartbeat = size_t{128} << 10;
// Terms, epochs and broker ids are below it, so each reader of JSON gets them exactly.
inline constexpr int64_t kNumberLimit = int64_t{1} << 53;

// The error names the field that is wrong, or the version that this controller does not know.
Result<raft::Heartbeat> DecodeHeartbeat(std::string_view body);

}  // namespace rmq::controller
